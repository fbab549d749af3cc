"""Mappings: bounds, defaults, and their form in files."""

from typing import Any

import botocore.session
import pytest

from trinamo.triggers import BadMapping, EventSourceMapping, StartingPosition, read_mapping


def test_a_mapping_is_read_from_lambdas_members() -> None:
    mapping = read_mapping(
        {
            "BatchSize": 10,
            "MaximumBatchingWindowInSeconds": 5,
            "StartingPosition": "LATEST",
            "MaximumRetryAttempts": 2,
            "MaximumRecordAgeInSeconds": 3600,
            "BisectBatchOnFunctionError": True,
            "FunctionResponseTypes": ["ReportBatchItemFailures"],
            "FilterCriteria": {"Filters": [{"Pattern": '{"eventName": ["INSERT"]}'}]},
        }
    )
    assert mapping.filters[0].text == '{"eventName": ["INSERT"]}'
    assert mapping == EventSourceMapping(
        batch_size=10,
        batching_window_s=5,
        starting_position=StartingPosition.LATEST,
        retries_max=2,
        record_age_max_s=3600,
        bisect_on_error=True,
        report_failures=True,
        filters=mapping.filters,
    )


def test_the_defaults_are_those_of_lambda() -> None:
    mapping = read_mapping({})
    assert (mapping.batch_size, mapping.batching_window_s, mapping.retries_max) == (100, 0, -1)
    assert mapping.matches({"eventName": "REMOVE"})


def test_a_record_is_delivered_if_one_filter_matches() -> None:
    filters = [{"Pattern": f'{{"eventName": ["{name}"]}}'} for name in ("INSERT", "REMOVE")]
    mapping = read_mapping({"FilterCriteria": {"Filters": filters}})
    taken = [name for name in ("INSERT", "MODIFY", "REMOVE") if mapping.matches({"eventName": name})]
    assert taken == ["INSERT", "REMOVE"]


@pytest.mark.parametrize(
    ("given", "reason"),
    [
        ({"BatchSize": 0}, "the batch size must be between 1 and 10000, not 0"),
        ({"BatchSize": "10"}, "BatchSize must be an integer"),
        ({"BatchSize": True}, "BatchSize must be an integer"),
        (
            {"MaximumBatchingWindowInSeconds": 301},
            "the batching window must be between 0 and 300 s, not 301",
        ),
        ({"MaximumRetryAttempts": 10_001}, "the number of retries must be between 0 and 10000, not 10001"),
        (
            {"MaximumRecordAgeInSeconds": 59},
            "the maximum record age must be between 60 and 604800 s, not 59",
        ),
        ({"StartingPosition": "AT_TIMESTAMP"}, "StartingPosition must be one of TRIM_HORIZON, LATEST"),
        ({"BisectBatchOnFunctionError": 1}, "BisectBatchOnFunctionError must be true or false"),
        (
            {"FunctionResponseTypes": ["All"]},
            'FunctionResponseTypes must be ["ReportBatchItemFailures"] or []',
        ),
        ({"FilterCriteria": []}, 'FilterCriteria must be {"Filters": [{"Pattern": "{...}"}]}'),
        (
            {"FilterCriteria": {"Filters": [{"Pattern": "{}"}]}},
            "the pattern must be an object with at least one field",
        ),
        (
            {"FilterCriteria": {"Filters": [{"Pattern": '{"a": [1]}'}] * 11}},
            "there can be at most 10 filters, not 11",
        ),
        ({"Bisect": True}, "unknown field Bisect"),
    ],
)
def test_an_invalid_setting_is_an_error_in_one_line(given: dict[str, Any], reason: str) -> None:
    with pytest.raises(BadMapping) as caught:
        read_mapping(given)
    assert str(caught.value) == reason


def test_members_with_their_defaults_are_taken() -> None:
    given = {
        "Enabled": True,
        "ParallelizationFactor": 1,
        "TumblingWindowInSeconds": 0,
        "DestinationConfig": {"OnFailure": {}},
        "FilterCriteria": {},
        "BatchSize": None,
        "Topics": [],
        "Tags": {},
    }
    assert read_mapping(given) == EventSourceMapping()


def test_members_without_an_effect_are_named() -> None:
    given = {
        "ParallelizationFactor": 4,
        "DestinationConfig": {"OnFailure": {"Destination": "arn:aws:sqs:eu-west-1:000000000000:dead"}},
        "KMSKeyArn": "arn:aws:kms:eu-west-1:000000000000:key/1",
        "MetricsConfig": {"Metrics": ["EventCount"]},
        "Tags": {"team": "billing"},
    }
    assert read_mapping(given).ignored == tuple(given)


@pytest.mark.parametrize(
    ("given", "reason"),
    [
        ({"Enabled": "no"}, "Enabled must be true or false"),
        ({"ParallelizationFactor": 11}, "the parallelization factor must be between 1 and 10, not 11"),
        ({"TumblingWindowInSeconds": 901}, "the tumbling window must be between 0 and 900 s, not 901"),
        ({"Queues": ["jobs"]}, "Queues does not apply to DynamoDB streams"),
        ({"StartingPosition": ["LATEST"]}, "StartingPosition must be one of TRIM_HORIZON, LATEST"),
        ({"DestinationConfig": "x"}, 'DestinationConfig must be {"OnFailure": {"Destination": "..."}}'),
    ],
)
def test_what_lambda_refuses_is_refused(given: dict[str, Any], reason: str) -> None:
    with pytest.raises(BadMapping) as caught:
        read_mapping(given)
    assert str(caught.value) == reason


def test_a_tumbling_window_is_refused_unless_its_trigger_is_disabled() -> None:
    with pytest.raises(BadMapping, match=r"no tumbling windows.* --trigger TABLE=HANDLER"):
        read_mapping({"TumblingWindowInSeconds": 30})
    assert not read_mapping({"TumblingWindowInSeconds": 30, "Enabled": False}).enabled


def test_every_member_of_lambdas_request_is_known() -> None:
    model = botocore.session.get_session().get_service_model("lambda")
    names = model.operation_model("CreateEventSourceMapping").input_shape.members
    assert read_mapping(dict.fromkeys(names)) == EventSourceMapping()
