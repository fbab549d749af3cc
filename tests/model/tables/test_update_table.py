"""UpdateTable: tables with global indexes, and limits on how often settings change."""

from typing import Any

import attrs
import cbor2
import pytest

from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import Member, read_request
from trinamo.model.settings.tags import with_tags
from trinamo.model.settings.throughput import DAY_S, HOUR_S
from trinamo.model.tables.create_table import CREATE_TABLE, table_spec
from trinamo.model.tables.specs import TableSpec, Tag, Throughput, stream_label, with_creation_time
from trinamo.model.tables.update_table import TableUpdate, check_update, update_table_shape, updated_table
from trinamo.wire import from_wire, to_wire

P = "One or more parameter values were invalid: "
SHAPE = update_table_shape(Member("TableName", String(), required=True))
NOW = 1_732_000_000.123
UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
MORE = {"ReadCapacityUnits": 6, "WriteCapacityUnits": 5}
X = [{"AttributeName": "x", "AttributeType": "S"}]
GSI: dict[str, Any] = {
    "IndexName": "gsi",
    "KeySchema": [{"AttributeName": "x", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}


def table(*, on_demand: bool = False) -> TableSpec:
    """Return a table with the global index `gsi`."""
    index = GSI if on_demand else {**GSI, "ProvisionedThroughput": UNITS}
    mode = {"BillingMode": "PAY_PER_REQUEST"} if on_demand else {"ProvisionedThroughput": UNITS}
    request = read_request(
        CREATE_TABLE,
        {
            "TableName": "tab",
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}, *X],
            "GlobalSecondaryIndexes": [index],
            **mode,
        },
    )
    spec = table_spec(request)
    return with_creation_time(spec, NOW)


def update(spec: TableSpec, now: float = NOW + 1, **members: Any) -> TableUpdate:
    request = read_request(SHAPE, {"TableName": "tab", **members})
    check_update(request)
    return updated_table(spec, request, now)


def after(spec: TableSpec, now: float = NOW + 1, **members: Any) -> TableSpec:
    """Return the table after the update."""
    shown, new = update(spec, now, **members)
    return new or shown


def reported(spec: TableSpec, now: float = NOW + 1, **members: Any) -> tuple[str, str | None]:
    with pytest.raises(ApiError) as caught:
        update(spec, now, **members)
    return caught.value.code, caught.value.message


def updates(*actions: dict[str, Any], **more: Any) -> dict[str, Any]:
    return {"GlobalSecondaryIndexUpdates": list(actions), **more}


@pytest.mark.parametrize(
    ("on_demand", "members", "text"),
    [
        (
            True,
            {"BillingMode": "PROVISIONED", "ProvisionedThroughput": UNITS},
            f"{P}ProvisionedThroughput must be specified for index: gsi",
        ),
        (
            True,
            updates({"Update": {"IndexName": "gsi", "ProvisionedThroughput": UNITS}}),
            (
                f"{P}The only Updates for index: gsi when TableThroughputMode is PAY_PER_REQUEST can be to"
                " OnDemandThroughput, WarmThroughput"
            ),
        ),
        (
            False,
            updates({"Update": {"IndexName": "gsi", "ProvisionedThroughput": UNITS}}),
            (
                "The provisioned throughput for the index gsi will not change."
                " The requested value equals the current value."
                " Current ReadCapacityUnits provisioned for index gsi: 5. Requested ReadCapacityUnits: 5."
                " Current WriteCapacityUnits provisioned for index gsi: 5. Requested WriteCapacityUnits: 5."
                " Refer to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits."
            ),
        ),
        (
            True,
            updates({"Create": GSI}, AttributeDefinitions=X),
            "Attempting to create an index which already exists",
        ),
        (
            True,
            updates(
                {"Create": {**GSI, "IndexName": "new", "ProvisionedThroughput": UNITS}},
                AttributeDefinitions=X,
            ),
            (
                f"{P}Neither ReadCapacityUnits nor WriteCapacityUnits can be specified for index: new"
                " when BillingMode is PAY_PER_REQUEST"
            ),
        ),
        (
            False,
            updates({"Create": {**GSI, "IndexName": "new"}}, AttributeDefinitions=X),
            f"{P}Both ReadCapacityUnits and WriteCapacityUnits must be specified for index: new",
        ),
        (
            True,
            updates({"Create": {**GSI, "IndexName": "new"}}, AttributeDefinitions=[]),
            (
                f"{P}Some index key attributes are not defined in AttributeDefinitions."
                " Keys: [x], AttributeDefinitions: []"
            ),
        ),
    ],
)
def test_updates_that_the_indexes_do_not_allow_are_refused(
    on_demand: bool, members: dict[str, Any], text: str
) -> None:
    assert reported(table(on_demand=on_demand), **members) == ("ValidationException", text)


def names(spec: TableSpec | None) -> list[str]:
    assert spec is not None
    return [index.name for index in spec.global_indexes]


def test_new_and_deleted_indexes_are_shown_during_the_update() -> None:
    new = {"Create": {**GSI, "IndexName": "new", "ProvisionedThroughput": UNITS}}
    shown, next_ = update(table(), **updates(new, AttributeDefinitions=X))
    assert (names(shown), names(next_)) == (["gsi", "new"], ["gsi", "new"])
    shown, next_ = update(table(), **updates({"Delete": {"IndexName": "gsi"}}))
    assert (names(shown), names(next_)) == (["gsi"], [])
    assert next_ is not None
    assert [each.name for each in shown.attributes] == ["pk", "x"]
    assert [each.name for each in next_.attributes] == ["pk"]


def test_an_index_shows_its_old_throughput_during_the_update() -> None:
    action = {"Update": {"IndexName": "gsi", "ProvisionedThroughput": MORE}}
    shown, next_ = update(table(), **updates(action))
    assert next_ is not None
    assert shown.global_indexes[0].throughput == Throughput(5, 5)
    assert next_.global_indexes[0].throughput == Throughput(6, 5)


def test_a_table_has_at_most_twenty_global_indexes() -> None:
    spec = table()
    full = attrs.evolve(
        spec, global_indexes=tuple(attrs.evolve(spec.global_indexes[0], name=f"i{n}") for n in range(20))
    )
    new = {**GSI, "IndexName": "new", "ProvisionedThroughput": UNITS}
    text = "Subscriber limit exceeded: Number of global secondary indexes exceeds per-table limit of 20"
    assert reported(full, **updates({"Create": new}, AttributeDefinitions=X)) == (
        "LimitExceededException",
        text,
    )


def test_a_table_shows_its_old_settings_during_the_update() -> None:
    spec = table()
    shown, new = update(spec, ProvisionedThroughput=MORE)
    assert shown == attrs.evolve(spec, changes=attrs.evolve(spec.changes, increased_at=NOW + 1))
    assert new is not None
    assert new.throughput == Throughput(6, 5)


def test_a_spec_with_a_change_history_survives_encoding() -> None:
    spec = table()
    for members in (
        {"ProvisionedThroughput": {"ReadCapacityUnits": 9, "WriteCapacityUnits": 1}},
        {"TableClass": "STANDARD_INFREQUENT_ACCESS"},
        {"BillingMode": "PAY_PER_REQUEST"},
        {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}},
    ):
        spec = after(spec, **members)
    changes = attrs.evolve(spec.changes, time_to_live_at=NOW, deletion_protection_at=NOW, policy_at=NOW)
    spec = attrs.evolve(spec, time_to_live="at", changes=changes)
    spec = with_tags(spec, spec.stream_label, [Tag("k", "v")], NOW)
    assert None not in attrs.astuple(spec.changes, recurse=False)
    assert from_wire(cbor2.loads(cbor2.dumps(to_wire(spec)))) == spec


@pytest.mark.parametrize(("since_last_s", "allowed"), [(HOUR_S - 0.001, False), (HOUR_S, True)])
def test_a_fifth_decrease_waits_for_an_hour_without_any(since_last_s: float, allowed: bool) -> None:
    day = NOW // DAY_S * DAY_S
    spec = table()
    spec = attrs.evolve(spec, changes=attrs.evolve(spec.changes, decreases=(day, day + 1, day + 2, day + 3)))
    less = {"ReadCapacityUnits": 4, "WriteCapacityUnits": 5}
    now = day + 3 + since_last_s
    if allowed:
        assert len(after(spec, now, ProvisionedThroughput=less).changes.decreases) == 5
    else:
        code, text = reported(spec, now, ProvisionedThroughput=less)
        assert code == "LimitExceededException"
        assert text is not None
        assert (
            "Next decrease can be made at Tuesday, November 19, 2024 at 1:00:03 AM Coordinated Universal Time"
            in text
        )


def test_throughput_decreases_at_most_27_times_a_day() -> None:
    day = NOW // DAY_S * DAY_S
    spec = table()
    spec = attrs.evolve(spec, changes=attrs.evolve(spec.changes, decreases=tuple(day + n for n in range(27))))
    less = {"ReadCapacityUnits": 4, "WriteCapacityUnits": 5}
    assert reported(spec, day + DAY_S - 1, ProvisionedThroughput=less)[0] == "LimitExceededException"
    assert after(spec, day + DAY_S, ProvisionedThroughput=less).changes.decreases == (day + DAY_S,)


def test_stream_labels_increase_even_if_the_clock_does_not() -> None:
    first = stream_label(NOW, None)
    assert first == "2024-11-19T07:06:40.123"
    assert stream_label(NOW, first) == "2024-11-19T07:06:40.124"
    assert stream_label(NOW - 5, first) == "2024-11-19T07:06:40.124"
    assert stream_label(NOW + 1, first) == "2024-11-19T07:06:41.123"
    assert stream_label(NOW + 0.8769, None) == "2024-11-19T07:06:41.000"
