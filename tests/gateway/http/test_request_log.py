"""The request log is bounded, and keeps bodies only while somebody reads it."""

import json

import pytest

from gateway.http.raw_client import WALL_START, FixedClock
from trinamo.gateway.caller import Caller
from trinamo.gateway.dispatcher import Dispatcher
from trinamo.gateway.http.durations import BOUNDS_S, SUM
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest, ReplyDropped
from trinamo.gateway.http.request_log import (
    BODIES_SIZE_MAX,
    BODY_SIZE_MAX,
    ENTRIES_MAX,
    SMALL_REQUEST_MAX,
    WATCHED_S,
    RequestLog,
    Subject,
    subject_of,
)
from trinamo.model.requests.errors import ApiError

HERE = Caller("000000000000", "us-east-1")


class SetClock(FixedClock):
    """A clock that the test sets."""

    now = 0.0

    def monotonic(self) -> float:
        return self.now

    def wall(self) -> float:
        return WALL_START + self.now


def add(log: RequestLog, request: bytes = b"{}", outcome: bytes | ApiError | None = b"{}") -> None:
    log.add(0.0, Subject("any", "PutItem", "orders"), request, outcome)


@pytest.mark.parametrize(
    ("operation", "answer", "notes"),
    [
        ("BatchWriteItem", {"UnprocessedItems": {"a": [{}, {}], "b": [{}]}}, ["3 unprocessed items"]),
        ("BatchWriteItem", {"UnprocessedItems": {}}, None),
        ("BatchGetItem", {"Responses": {}, "UnprocessedKeys": {"a": {"Keys": [{}]}}}, ["1 unprocessed key"]),
        ("BatchGetItem", {"Responses": {"a": [{"UnprocessedKeys": {"M": {}}}]}}, None),
        (
            "BatchExecuteStatement",
            {"Responses": [{}, {"Error": {"Code": "ThrottlingError"}}]},
            ["1 failed statement: ThrottlingError"],
        ),
        ("BatchExecuteStatement", {"Responses": [{"Item": {"Error": {"S": "a"}}}]}, None),
    ],
)
def test_a_batch_that_succeeds_in_part_says_so(operation, answer, notes) -> None:
    log = RequestLog(SetClock())
    log.add(0.0, Subject("any", operation, "a"), b"{}", json.dumps(answer, separators=(",", ":")).encode())
    assert log.show()["requests"][0].get("notes") == notes


def test_a_request_is_shown_with_its_duration_and_its_error() -> None:
    clock = SetClock()
    log = RequestLog(clock)
    clock.now = 0.25
    add(log, outcome=ApiError("ThrottlingException", "Rate exceeded"))
    (shown,) = log.show()["requests"]
    assert (shown["operation"], shown["table"], shown["ms"]) == ("PutItem", "orders", 250.0)
    assert (shown["status"], shown["error"], shown["message"]) == (
        400,
        "ThrottlingException",
        "Rate exceeded",
    )
    assert shown["at"] == pytest.approx(WALL_START)


def test_only_newer_requests_are_returned_on_demand() -> None:
    log = RequestLog(SetClock())
    for _ in range(ENTRIES_MAX + 5):
        add(log)
    assert [each["id"] for each in log.show(ENTRIES_MAX + 3)["requests"]] == [
        ENTRIES_MAX + 4,
        ENTRIES_MAX + 5,
    ]
    everything = log.show()
    assert (everything["last"], everything["dropped"]) == (ENTRIES_MAX + 5, 5)
    assert [each["id"] for each in everything["requests"]] == list(range(6, ENTRIES_MAX + 6))


def test_bodies_are_kept_while_somebody_reads() -> None:
    clock = SetClock()
    log = RequestLog(clock)
    add(log)
    assert log.show_one(1) is None
    log.show()
    add(log, b'{"TableName":"orders"}')
    shown = log.show_one(2)
    assert shown is not None
    assert shown["request"] == {"TableName": "orders"}
    clock.now = WATCHED_S + 1
    add(log)
    assert log.show_one(2) is None
    assert log.show_one(3) is None


def test_the_key_of_a_large_request_is_known_only_while_somebody_reads() -> None:
    log = RequestLog(SetClock())
    large = b'{"TableName":"orders","Key":{"id":{"N":"7"}}}'.ljust(SMALL_REQUEST_MAX + 1)
    for expected in None, "id = 7":
        log.add(0.0, Subject("any", "DeleteItem", "orders"), large, b"{}")
        assert log.show()["requests"][-1]["key"] == expected


@pytest.mark.parametrize(
    ("operation", "parameters", "key"),
    [
        ("GetItem", {"Key": {"id": 7, "at": {"S": None}}}, "id = ?, at = ?"),
        ("GetItem", {"Key": {"id": {"S": "a" * 900 + "z"}}}, f'id = "{"a" * 60}…{"a" * 58}z"'),
        ("GetItem", {"Key": []}, None),
        ("PutItem", {"Item": {"secret": {"S": "no key"}}}, None),
        ("Query", {"KeyConditionExpression": "#a = :b", "ExpressionAttributeNames": 7}, "#a = :b"),
        ("Query", {"KeyConditionExpression": 7}, None),
        ("ExecuteStatement", {"Statement": "SELECT FROM"}, None),
        ("TransactWriteItems", {"TransactItems": [7, {}]}, "2 items"),
    ],
)
def test_the_key_is_read_from_unchecked_parameters(operation, parameters, key):
    log = RequestLog(SetClock())
    body = json.dumps({"TableName": "orders", **parameters}).encode()
    log.add(0.0, Subject("any", operation, "orders"), body, ApiError("ValidationException", "invalid"))
    assert log.show()["requests"][0]["key"] == key


def test_durations_are_counted_in_the_bucket_of_their_upper_bound() -> None:
    clock = SetClock()
    log = RequestLog(clock)
    for clock.now in (0.0, BOUNDS_S[1], BOUNDS_S[1] + 0.0001, 1000.0):
        add(log)
    histogram = log.durations.histograms["PutItem"]["OK"]
    assert histogram[:SUM] == [1, 1, 1, *[0] * (len(BOUNDS_S) - 3), 1]
    assert histogram[SUM] == pytest.approx(1000 + 2 * BOUNDS_S[1] + 0.0001)


def test_the_bodies_together_are_bounded() -> None:
    log = RequestLog(SetClock())
    log.show()
    large = b" " * (BODY_SIZE_MAX - 2)
    fitting = BODIES_SIZE_MAX // BODY_SIZE_MAX
    for _ in range(fitting + 3):
        add(log, large)
    add(log, large + b"    ")
    assert [number for number in range(1, fitting + 5) if log.show_one(number)] == list(range(4, fitting + 4))


def test_an_account_sees_only_its_own_requests() -> None:
    log = RequestLog(SetClock())
    log.show()
    for account in ("a", "b", ""):
        log.add(0.0, Subject(account, "PutItem", "orders"), b"{}", b"{}")
    assert [each["id"] for each in log.show(account="b")["requests"]] == [2]
    assert [number for number in (1, 2, 3) if log.show_one(number, "b")] == [2]
    assert log.show_one(1) is not None


async def test_calls_without_http_are_logged_too() -> None:
    log = RequestLog(SetClock())

    async def handle(request: ApiRequest) -> bytes:
        if request.operation == "GetItem":
            raise ReplyDropped
        raise ApiError("ResourceNotFoundException", "Requested resource not found")

    dispatcher = Dispatcher(handle, request_log=log)
    await dispatcher.perform("PutItem", b'{"TableName":"orders"}', HERE)
    with pytest.raises(ReplyDropped):
        await dispatcher.perform("GetItem", b"{}", HERE)
    shown = [(each["operation"], each["table"], each["error"]) for each in log.show()["requests"]]
    assert shown == [("PutItem", "orders", "ResourceNotFoundException"), ("GetItem", "", "no answer")]


@pytest.mark.parametrize(
    ("operation", "parameters", "tables"),
    [
        ("GetItem", {"TableName": "a"}, "a"),
        ("GetItem", {"TableName": 7}, ""),
        ("BatchWriteItem", {"RequestItems": {"a": [], "b": []}}, "a, b"),
        (
            "TransactWriteItems",
            {"RequestItems": 7, "TransactItems": [{"Put": {"TableName": "a"}}, {"Check": 7}, 7]},
            "a",
        ),
        ("BatchGetItem", {"RequestItems": dict.fromkeys("abcd")}, "a, b, c, …"),
        ("ListTables", {}, ""),
    ],
)
def test_the_tables_of_a_request_are_found_in_unchecked_parameters(operation, parameters, tables):
    assert subject_of(ApiRequest(operation, DYNAMODB, parameters, *HERE)).table == tables
