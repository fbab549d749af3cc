"""Events, replies and descriptions of discarded records, as Lambda has them."""

from typing import Any

import pytest

from trinamo.triggers import Discarded, discarded_event, lambda_event, read_reply
from trinamo.triggers.events import ALL_FAILED

ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/t/stream/2026-01-01T00:00:00.000"


def record(number: int) -> dict[str, Any]:
    return {
        "eventID": f"{number:032x}",
        "eventName": "REMOVE",
        "userIdentity": {"PrincipalId": "dynamodb.amazonaws.com", "Type": "Service"},
        "dynamodb": {"SequenceNumber": str(number), "ApproximateCreationDateTime": 1_767_225_600 + number},
    }


def test_an_event_has_the_stream_arn_and_lower_case_identity() -> None:
    (made,) = lambda_event([record(7)], ARN)["Records"]
    assert made == {
        **record(7),
        "eventSourceARN": ARN,
        "userIdentity": {"principalId": "dynamodb.amazonaws.com", "type": "Service"},
    }


def test_only_the_event_has_the_creation_time_as_a_float() -> None:
    original = record(7)
    (made,) = lambda_event([original], ARN)["Records"]
    assert repr(made["dynamodb"]["ApproximateCreationDateTime"]) == "1767225607.0"
    assert repr(original["dynamodb"]["ApproximateCreationDateTime"]) == "1767225607"


@pytest.mark.parametrize(
    ("reply", "first"),
    [
        (None, None),
        ({}, None),
        ([], None),
        ({"batchItemFailures": None}, None),
        ({"batchItemFailures": []}, None),
        ({"other": 1}, None),
        ({"batchItemFailures": [{"itemIdentifier": "9"}, {"itemIdentifier": "10"}]}, "9"),
        ({"batchItemFailures": [{"itemIdentifier": "10"}, {"itemIdentifier": "9"}]}, "9"),
        ({"batchItemFailures": [{"itemIdentifier": ""}]}, ALL_FAILED),
        ({"batchItemFailures": [{"itemIdentifier": None}]}, ALL_FAILED),
        ({"batchItemFailures": [{"identifier": "9"}]}, ALL_FAILED),
        ({"batchItemFailures": [{"itemIdentifier": "11"}]}, ALL_FAILED),
        ({"batchItemFailures": "9"}, ALL_FAILED),
        ("done", ALL_FAILED),
    ],
)
def test_a_reply_can_report_failed_records(reply: Any, first: str | None) -> None:
    assert read_reply(reply, ["8", "9", "10"]) == first


def test_the_description_of_discarded_records_has_their_position() -> None:
    discarded = Discarded((record(1), record(2)), "RetryAttemptsExhausted", 3)
    note = discarded_event(
        discarded,
        stream_arn=ARN,
        shard_id="shardId-1",
        function="totals",
        called=True,
        request_id="r-1",
        now_s=1_767_225_700.5,
    )
    assert note["requestContext"] == {
        "requestId": "r-1",
        "functionArn": "totals",
        "condition": "RetryAttemptsExhausted",
        "approximateInvokeCount": 3,
    }
    assert note["timestamp"] == "2026-01-01T00:01:40.500Z"
    assert note["DDBStreamBatchInfo"] == {
        "shardId": "shardId-1",
        "startSequenceNumber": "1",
        "endSequenceNumber": "2",
        "approximateArrivalOfFirstRecord": "2026-01-01T00:00:01.000Z",
        "approximateArrivalOfLastRecord": "2026-01-01T00:00:02.000Z",
        "batchSize": 2,
        "streamArn": ARN,
    }
