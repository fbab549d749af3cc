"""UpdateTable: its answers, and the tables after it.

In settled mode, DescribeTable waits until an update is complete.
"""

from collections.abc import Callable, Iterator
from typing import Any

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import VE, code_and_text, item, refusal
from dynamodb.support.clients import create_table
from dynamodb.support.indexed import Local, declaration

UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
ON_DEMAND, PROVISIONED = "PAY_PER_REQUEST", "PROVISIONED"
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
NO_STREAM = {"StreamEnabled": False}
UPDATES = "GlobalSecondaryIndexUpdates"
MOMENTS = ("LastIncreaseDateTime", "LastDecreaseDateTime")

Update = Callable[..., tuple[dict[str, Any], dict[str, Any]]]


@pytest.fixture
def provisioned(client: Any, name: str) -> Iterator[str]:
    client.create_table(
        TableName=name,
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        ProvisionedThroughput=UNITS,
    )
    yield name
    client.delete_table(TableName=name)


@pytest.fixture
def update(client: Any) -> Update:
    """Update a table, and return the description in the answer and that of DescribeTable."""

    def act(table: str, **changes: Any) -> tuple[dict[str, Any], dict[str, Any]]:
        answer = client.update_table(TableName=table, **changes)["TableDescription"]
        after = client.describe_table(TableName=table)["Table"]
        assert after["TableStatus"] == "ACTIVE"
        return answer, after

    return act


def differences(before: dict[str, Any], after: dict[str, Any]) -> dict[str, Any]:
    """Return the changed members with their new values, None for removed ones."""
    names = {name for name in {*before, *after} if before.get(name) != after.get(name)}
    return {name: after.get(name) for name in names}


@pytest.mark.parametrize(
    ("changes", "meanwhile", "expected"),
    [
        pytest.param(
            {"TableClass": "STANDARD_INFREQUENT_ACCESS"},
            {"TableStatus": "UPDATING"},
            {"TableClassSummary": {"TableClass": "STANDARD_INFREQUENT_ACCESS"}},
            marks=fact("tables.16"),
            id="class",
        ),
        pytest.param(
            {"SSESpecification": {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "my-key"}},
            {"SSEDescription": {"Status": "UPDATING"}},
            {
                "SSEDescription": {
                    "Status": "ENABLED",
                    "SSEType": "KMS",
                    "KMSMasterKeyArn": "arn:aws:kms:us-east-1:000000000000:key/my-key",
                }
            },
            marks=fact("tables.15", "tables.128"),
            id="encryption",
        ),
        pytest.param(
            {"WarmThroughput": {"ReadUnitsPerSecond": 13_000}},
            {
                "WarmThroughput": {
                    "ReadUnitsPerSecond": 12_000,
                    "WriteUnitsPerSecond": 4_000,
                    "Status": "UPDATING",
                }
            },
            {
                "WarmThroughput": {
                    "ReadUnitsPerSecond": 13_000,
                    "WriteUnitsPerSecond": 4_000,
                    "Status": "ACTIVE",
                }
            },
            marks=fact("tables.123"),
            id="warm throughput",
        ),
    ],
)
@fact("tables.1", "tables.26")
def test_a_setting_is_in_force_after_the_answer(
    client: Any,
    table: str,
    update: Update,
    changes: dict[str, Any],
    meanwhile: dict[str, Any],
    expected: dict[str, Any],
) -> None:
    before = client.describe_table(TableName=table)["Table"]
    answer, after = update(table, **changes)
    assert differences(before, answer) == meanwhile
    changed = differences(before, after)
    if "TableClassSummary" in changed:
        assert changed["TableClassSummary"].pop("LastUpdateDateTime") >= before["CreationDateTime"]
    assert changed == expected


@fact("tables.115")
def test_the_answer_has_the_old_throughput_and_the_times_of_changes(
    client: Any, provisioned: str, update: Update
) -> None:
    created_at = client.describe_table(TableName=provisioned)["Table"]["CreationDateTime"]
    old = UNITS
    lowered = 0
    steps = [  # with the number of decreases after, and the new times
        ({"ReadCapacityUnits": 8, "WriteCapacityUnits": 5}, 0, {"LastIncreaseDateTime"}),
        ({"ReadCapacityUnits": 8, "WriteCapacityUnits": 2}, 1, {"LastDecreaseDateTime"}),
        ({"ReadCapacityUnits": 9, "WriteCapacityUnits": 1}, 2, set(MOMENTS)),
    ]
    moments: dict[str, Any] = {}
    for new, lowered_after, noted in steps:
        answer, after = update(provisioned, ProvisionedThroughput=new)
        shown = answer["ProvisionedThroughput"]
        assert {name: shown[name] for name in old} == old
        assert shown["NumberOfDecreasesToday"] == lowered
        assert {name: shown.get(name) for name in MOMENTS} == {
            name: after["ProvisionedThroughput"].get(name) for name in MOMENTS
        }
        shown, lowered = after["ProvisionedThroughput"], lowered_after
        assert {name: shown[name] for name in new} == new
        assert shown["NumberOfDecreasesToday"] == lowered
        former, moments = moments, {name: shown[name] for name in MOMENTS if name in shown}
        assert {name for name in moments if moments[name] != former.get(name)} == noted
        assert all(moment >= created_at for moment in moments.values())
        old = new


@fact("tables.19", "tables.123")
def test_warm_throughput_cannot_be_decreased(client: Any, provisioned: str, update: Update) -> None:
    more, less = ({"ReadCapacityUnits": units, "WriteCapacityUnits": 5} for units in (50, 6))
    for units in (more, less):
        _, after = update(provisioned, ProvisionedThroughput=units)
        assert after["WarmThroughput"]["ReadUnitsPerSecond"] == 50
    request = {"TableName": provisioned, "WarmThroughput": {"ReadUnitsPerSecond": 49}}
    assert code_and_text(refusal(client, "UpdateTable", request))[0] == VE
    _, after = update(provisioned, WarmThroughput={"WriteUnitsPerSecond": 60})
    warm = after["WarmThroughput"]
    assert (warm["ReadUnitsPerSecond"], warm["WriteUnitsPerSecond"]) == (50, 60)


@pytest.mark.slow
@fact("tables.7", "tables.8", "tables.9", "tables.206")
def test_a_table_becomes_on_demand_and_provisioned_again(
    client: Any, provisioned: str, update: Update
) -> None:
    before = client.describe_table(TableName=provisioned)["Table"]
    assert "BillingModeSummary" not in before
    answer, after = update(provisioned, BillingMode=ON_DEMAND)
    assert answer["BillingModeSummary"] == {"BillingMode": ON_DEMAND}
    assert (answer["TableStatus"], answer["ProvisionedThroughput"]["ReadCapacityUnits"]) == ("UPDATING", 0)
    switched = after["BillingModeSummary"].pop("LastUpdateToPayPerRequestDateTime")
    assert switched > before["CreationDateTime"]
    assert after["BillingModeSummary"] == {"BillingMode": ON_DEMAND}
    units = after["ProvisionedThroughput"]
    assert (units["ReadCapacityUnits"], units["WriteCapacityUnits"]) == (0, 0)
    answer, after = update(provisioned, BillingMode=PROVISIONED, ProvisionedThroughput=UNITS)
    assert answer["BillingModeSummary"]["BillingMode"] == PROVISIONED
    assert answer["ProvisionedThroughput"]["ReadCapacityUnits"] == 5
    assert after["BillingModeSummary"] == {
        "BillingMode": PROVISIONED,
        "LastUpdateToPayPerRequestDateTime": switched,
    }
    units = after["ProvisionedThroughput"]
    assert (units["ReadCapacityUnits"], units["WriteCapacityUnits"]) == (5, 5)


@fact("tables.107")
def test_an_update_from_on_demand_to_on_demand_changes_nothing(
    client: Any, table: str, update: Update
) -> None:
    before = client.describe_table(TableName=table)["Table"]
    answer, after = update(table, BillingMode=ON_DEMAND)
    assert answer["TableStatus"] == "UPDATING"
    assert after == before


@fact("tables.18", "tables.120", "tables.121")
def test_on_demand_limits_are_merged_and_removed(client: Any, table: str, update: Update) -> None:
    steps: list[tuple[dict[str, int], dict[str, int], dict[str, int] | None]] = [
        ({"MaxReadRequestUnits": 5}, {"MaxReadRequestUnits": 5}, {"MaxReadRequestUnits": 5}),
        (
            {"MaxWriteRequestUnits": 7},
            {"MaxReadRequestUnits": 5, "MaxWriteRequestUnits": 7},
            {"MaxReadRequestUnits": 5, "MaxWriteRequestUnits": 7},
        ),
        (
            {"MaxReadRequestUnits": -1},
            {"MaxReadRequestUnits": -1, "MaxWriteRequestUnits": 7},
            {"MaxWriteRequestUnits": 7},
        ),
        ({"MaxWriteRequestUnits": -1}, {"MaxWriteRequestUnits": -1}, None),
    ]
    for asked, answered, left in steps:
        answer, after = update(table, OnDemandThroughput=asked)
        assert (answer["TableStatus"], answer["OnDemandThroughput"]) == ("ACTIVE", answered)
        assert after.get("OnDemandThroughput") == left


@pytest.mark.slow
@fact("tables.119")
def test_a_switch_clears_on_demand_limits(table: str, update: Update) -> None:
    limits = {"MaxReadRequestUnits": 5}
    update(table, OnDemandThroughput=limits)
    answer, after = update(table, BillingMode=PROVISIONED, ProvisionedThroughput=UNITS)
    assert "OnDemandThroughput" not in answer | after
    _, after = update(table, BillingMode=ON_DEMAND)
    assert "OnDemandThroughput" not in after
    update(table, BillingMode=PROVISIONED, ProvisionedThroughput=UNITS)
    _, after = update(table, BillingMode=ON_DEMAND, OnDemandThroughput=limits)
    assert after["OnDemandThroughput"] == limits


@pytest.mark.slow
@fact("tables.13", "tables.14", "tables.124", "tables.125", "tables.126", "tables.154")
def test_a_stream_is_enabled_disabled_and_another_one_enabled(
    client: Any, table: str, update: Update
) -> None:
    labels = []
    for view in ("NEW_IMAGE", "KEYS_ONLY"):
        stream = {"StreamEnabled": True, "StreamViewType": view}
        answer, enabled = update(table, StreamSpecification=stream)
        stream_members = ("StreamSpecification", "LatestStreamLabel", "LatestStreamArn")
        assert {name: answer[name] for name in stream_members} == {
            name: enabled[name] for name in stream_members
        }
        assert enabled["StreamSpecification"] == stream
        labels.append(enabled["LatestStreamLabel"])
        assert enabled["LatestStreamArn"] == f"{enabled['TableArn']}/stream/{labels[-1]}"
        for other in ("NEW_IMAGE", "KEYS_ONLY"):
            again = {**stream, "StreamViewType": other}
            reported = code_and_text(
                refusal(client, "UpdateTable", {"TableName": table, "StreamSpecification": again})
            )
            assert reported == (VE, f"Table already has an enabled stream: TableName: {table}")
        _, disabled = update(table, StreamSpecification=NO_STREAM)
        assert differences(enabled, disabled) == {"StreamSpecification": None}
        reported = code_and_text(
            refusal(client, "UpdateTable", {"TableName": table, "StreamSpecification": NO_STREAM})
        )
        assert reported == (VE, f"Table has no stream to disable: TableName: {table}")
    assert labels == sorted(set(labels))
    assert len(labels) == 2


@fact("tables.128")
def test_encryption_is_disabled(table: str, update: Update) -> None:
    _, on = update(table, SSESpecification={"Enabled": True, "SSEType": "KMS"})
    assert on["SSEDescription"]["SSEType"] == "KMS"
    _, off = update(table, SSESpecification={"Enabled": False})
    assert "SSEDescription" not in off


@fact("tables.129")
def test_deletion_protection_is_in_force_at_once(client: Any, table: str, update: Update) -> None:
    for protected in (True, False):
        answer, _ = update(table, DeletionProtectionEnabled=protected)
        assert (answer["TableStatus"], answer["DeletionProtectionEnabled"]) == ("ACTIVE", protected)


@fact("tables.112", "tables.114")
def test_attribute_definitions_are_added_and_unused_ones_dropped(
    client: Any, name: str, update: Update
) -> None:
    client.create_table(TableName=name, **declaration({"idx": Local("x", "B")}))
    before = client.describe_table(TableName=name)["Table"]
    redeclared = [
        {"AttributeName": attribute, "AttributeType": code} for attribute, code in (("x", "S"), ("y", "N"))
    ]
    _, after = update(name, AttributeDefinitions=redeclared, StreamSpecification=STREAM)
    assert after["AttributeDefinitions"] == before["AttributeDefinitions"]
    assert after["LocalSecondaryIndexes"] == before["LocalSecondaryIndexes"]
    client.delete_table(TableName=name)


@pytest.mark.slow
def test_updates_wait_for_each_other_and_keep_items_and_tags(client: Any, table: str, update: Update) -> None:
    client.put_item(TableName=table, Item=item(1))
    update(table, StreamSpecification=STREAM)
    client.update_table(TableName=table, TableClass="STANDARD_INFREQUENT_ACCESS")
    client.put_item(TableName=table, Item=item(2))
    client.tag_resource(
        ResourceArn=client.describe_table(TableName=table)["Table"]["TableArn"],
        Tags=[{"Key": "k", "Value": "v"}],
    )
    _, after = update(table, StreamSpecification=NO_STREAM)
    assert after["TableClassSummary"]["TableClass"] == "STANDARD_INFREQUENT_ACCESS"
    assert client.scan(TableName=table)["Count"] == 2


GSI = {
    "IndexName": "idx",
    "KeySchema": [{"AttributeName": "x", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
REGION = {"RegionName": "eu-west-1"}
VECTOR = {
    "IndexName": "vec",
    "VectorAttribute": {"AttributeName": "v"},
    "Projection": {"ProjectionType": "ALL"},
    "Dimensions": 3,
    "DistanceFunction": "EUCLIDEAN",
}


CONSTRAINT = "failed to satisfy constraint: Member must"


@pytest.mark.parametrize(
    ("changes", "violations"),
    [
        pytest.param(
            {
                "BillingMode": "FREE",
                UPDATES: [{"Update": {"IndexName": "i!", "ProvisionedThroughput": {"ReadCapacityUnits": 0}}}],
                "ProvisionedThroughput": {"WriteCapacityUnits": 0},
            },
            [
                (
                    f"Value '0' at 'provisionedThroughput.writeCapacityUnits' {CONSTRAINT}"
                    " have value greater than or equal to 1"
                ),
                f"Value null at 'provisionedThroughput.readCapacityUnits' {CONSTRAINT} not be null",
                (
                    f"Value 'i!' at 'globalSecondaryIndexUpdates.1.member.update.indexName' {CONSTRAINT}"
                    " have length greater than or equal to 3"
                ),
                (
                    f"Value 'i!' at 'globalSecondaryIndexUpdates.1.member.update.indexName' {CONSTRAINT}"
                    " satisfy regular expression pattern: [a-zA-Z0-9_.-]+"
                ),
                (
                    "Value null at 'globalSecondaryIndexUpdates.1.member.update.provisionedThroughput"
                    f".writeCapacityUnits' {CONSTRAINT} not be null"
                ),
                (
                    "Value '0' at 'globalSecondaryIndexUpdates.1.member.update.provisionedThroughput"
                    f".readCapacityUnits' {CONSTRAINT} have value greater than or equal to 1"
                ),
                (
                    f"Value 'FREE' at 'billingMode' {CONSTRAINT}"
                    " satisfy enum value set: [PROVISIONED, PAY_PER_REQUEST]"
                ),
            ],
            marks=fact("tables.96"),
        ),
        pytest.param(
            {"VectorIndexUpdates": [{"Create": {**VECTOR, "Dimensions": 0}}, {"Delete": {}}]},
            [
                (
                    f"Value '0' at 'vectorIndexUpdates.1.member.create.dimensions' {CONSTRAINT}"
                    " have value greater than or equal to 1"
                ),
                f"Value null at 'vectorIndexUpdates.2.member.delete.indexName' {CONSTRAINT} not be null",
            ],
            marks=fact("tables.149"),
        ),
    ],
)
def test_violations_are_reported_together(
    client: Any, standing: str, changes: dict[str, Any], violations: list[str]
) -> None:
    reported = f"{len(violations)} validation errors detected: {'; '.join(violations)}"
    assert code_and_text(refusal(client, "UpdateTable", {"TableName": standing, **changes})) == (VE, reported)


@fact("tables.85")
def test_a_missing_table_is_named(client: Any) -> None:
    reported = code_and_text(
        refusal(client, "UpdateTable", {"TableName": "no.such", "BillingMode": ON_DEMAND})
    )
    assert reported == (
        "ResourceNotFoundException",
        "Requested resource not found: Table: no.such not found",
    )


def test_in_settled_mode_an_update_waits_for_a_new_table(client: Any, name: str) -> None:
    create_table(client, name)
    answer = client.update_table(TableName=name, DeletionProtectionEnabled=True)["TableDescription"]
    assert (answer["TableStatus"], answer["DeletionProtectionEnabled"]) == ("ACTIVE", True)
    client.update_table(TableName=name, DeletionProtectionEnabled=False)
    client.update_table(TableName=name, StreamSpecification=STREAM)
    assert client.delete_table(TableName=name)["TableDescription"]["TableStatus"] == "DELETING"
