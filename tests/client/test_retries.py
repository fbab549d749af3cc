"""Retries. They are pure, so each case is a line."""

import random
from typing import Any

import pytest

from trinamo.client.errors import (
    ConditionalCheckFailed,
    DynamoError,
    OutcomeUnknown,
    ServerError,
    Throttled,
    TransactionInProgress,
    Unreachable,
    error_of,
)
from trinamo.client.network.transport import Lost, NotListening, Unsent
from trinamo.client.retries import IN_PROGRESS_MAX_S, Policy, is_read, is_repeatable
from trinamo.model.requests.operations import SERVICES

RNG = random.Random(7)
THROTTLED = error_of(400, b'{"__type": "com.amazonaws.dynamodb.v20120810#ThrottlingException"}')
REFUSED = error_of(400, b'{"__type": "x#ConditionalCheckFailedException"}')
FAILED = error_of(500, b'{"__type": "x#InternalServerError"}')
PUT: tuple[str, dict[str, Any]] = ("PutItem", {"TableName": "t", "Item": {}})
ADD: tuple[str, dict[str, Any]] = ("UpdateItem", {"UpdateExpression": "ADD n :one"})
GET: tuple[str, dict[str, Any]] = ("GetItem", {"TableName": "t", "Key": {}})


def update(text: str, **more: Any) -> tuple[str, dict[str, Any]]:
    return "UpdateItem", {"UpdateExpression": text, **more}


@pytest.mark.parametrize(
    ("operation", "parameters", "repeatable"),
    [
        (*PUT, True),
        ("PutItem", {"ConditionExpression": "attribute_exists(a)"}, False),
        ("PutItem", {"Expected": {"a": {"Exists": False}}}, False),
        ("PutItem", {"ReturnValues": "ALL_OLD"}, False),
        ("PutItem", {"ReturnValues": "NONE"}, True),
        ("DeleteItem", {"Key": {}}, True),
        ("DeleteItem", {"ReturnValues": "ALL_OLD"}, False),
        (*update("SET a = :v, #b.c = :w REMOVE d DELETE e :x"), True),
        (*update("SET a=:v", ReturnValues="ALL_NEW"), True),
        (*update("SET a = :v", ReturnValues="UPDATED_OLD"), False),
        (*update("SET a = :v", ConditionExpression="a = :w"), False),
        (*update("SET a = a + :v"), False),
        (*update("SET a = :v - b"), False),
        (*update("SET a = b"), False),
        (*update("SET a = list_append(a, :v)"), False),
        (*update("remove a[0]"), False),
        (*update("SET a = :v add n :one"), False),
        ("UpdateItem", {"AttributeUpdates": {"a": {"Action": "ADD"}}}, False),
        ("UpdateItem", {"Key": {}}, True),
        ("BatchWriteItem", {}, True),
        ("TransactWriteItems", {}, False),
        ("TransactWriteItems", {"ClientRequestToken": "x"}, True),
        ("CreateTable", {}, False),
        ("ExecuteStatement", {"Statement": "DELETE FROM t WHERE a = 1"}, False),
    ],
)
def test_which_writes_are_idempotent(operation: str, parameters: dict[str, Any], repeatable: bool) -> None:
    assert not is_read(operation, parameters)
    assert is_repeatable(operation, parameters) is repeatable


def test_which_operations_are_reads() -> None:
    reads = {name for name in SERVICES if is_read(name, {"Statement": "select * from t"})}
    assert {
        "GetItem",
        "Query",
        "Scan",
        "BatchGetItem",
        "TransactGetItems",
        "GetRecords",
        "ListTables",
    } < reads
    assert {name for name in reads if not name.startswith(("Get", "List", "Describe"))} == {
        "Query",
        "Scan",
        "BatchGetItem",
        "TransactGetItems",
        "SearchVectors",
        "ExecuteStatement",
        "BatchExecuteStatement",
        "ExecuteTransaction",
    }
    assert not is_read(
        "BatchExecuteStatement", {"Statements": [{"Statement": "SELECT"}, {"Statement": "DELETE"}]}
    )
    assert not is_read("ExecuteStatement", {"Statement": None})
    for comment in "-- why\n", " /* why\n*/ /**/", "--\r":
        assert is_read("ExecuteStatement", {"Statement": f"{comment}select * from t"})
    for comment in "-- SELECT\n", "/* SELECT */":
        assert not is_read("ExecuteStatement", {"Statement": f"{comment}DELETE FROM t /* */ SELECT"})
    assert not is_read("ExecuteTransaction", {"TransactStatements": [{"Statement": "UPDATE"}]})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("operation", "failures", "error"),
    [
        (GET, [Lost("x")], None),
        (GET, [FAILED], None),
        (GET, [REFUSED], ConditionalCheckFailed),
        (PUT, [Unsent("x"), Lost("x"), FAILED], None),
        (PUT, [Lost("x"), REFUSED], OutcomeUnknown),
        (PUT, [REFUSED], ConditionalCheckFailed),
        (ADD, [Unsent("x"), THROTTLED, Unsent("x")], None),
        (ADD, [Lost("x")], OutcomeUnknown),
        (ADD, [FAILED], OutcomeUnknown),
        (ADD, [THROTTLED, FAILED], OutcomeUnknown),
        (ADD, [ValueError("x")], ValueError),
        (PUT, [Lost("x"), ValueError("x")], OutcomeUnknown),
        (GET, [Unsent("x")] * 5, Unreachable),
        (GET, [Lost("x")] * 5, Unreachable),
        (GET, [FAILED] * 5, ServerError),
        (ADD, [Unsent("x")] * 5, Unreachable),
        (ADD, [THROTTLED] * 5, Throttled),
        (PUT, [Lost("x")] + [THROTTLED] * 4, OutcomeUnknown),
        (PUT, [THROTTLED, FAILED] + [Unsent("x")] * 3, OutcomeUnknown),
    ],
)
def test_failures_lead_to_a_retry_or_an_error(
    operation: tuple[str, dict[str, Any]], failures: list[Exception], error: type[Exception] | None
) -> None:
    attempts = Policy(tries_max=5).begin(*operation)
    for failure in failures[:-1]:
        attempts.failed(failure, RNG)
    if error is None:
        assert attempts.failed(failures[-1], RNG) >= 0
    else:
        with pytest.raises(error) as raised:
            attempts.failed(failures[-1], RNG)
        assert type(raised.value) is error
        if error is OutcomeUnknown:
            assert isinstance(raised.value.__cause__, Lost | DynamoError)


def test_a_service_that_was_never_reached_is_waited_for_only_on_request() -> None:
    with pytest.raises(Unreachable):
        Policy().begin(*GET).failed(NotListening("x"), RNG)
    assert Policy(wait_for_service=True).begin(*GET).failed(NotListening("x"), RNG) >= 0


def test_pauses_are_random_below_a_bound_that_doubles() -> None:
    policy = Policy(tries_max=5, pause_s=0.1, pause_s_max=0.5)
    highest = [max(policy.pause(tries, RNG) or 0 for _ in range(1_000)) for tries in (1, 2, 3, 4)]
    for found, bound in zip(highest, (0.2, 0.4, 0.5, 0.5), strict=True):
        assert bound * 0.9 < found <= bound
    assert policy.pause(5, RNG) is None
    with pytest.raises(ValueError):
        Policy(tries_max=0)


def test_an_attempt_that_is_in_progress_is_waited_for() -> None:
    failure = error_of(400, b'{"__type": "x#TransactionInProgressException"}')
    attempts = Policy(tries_max=2, pause_s=0.1).begin("TransactWriteItems", {"ClientRequestToken": "x"})
    pauses = [attempts.failed(failure, RNG) for _ in range(33)]
    assert pauses[:6] == pytest.approx([0.1, 0.2, 0.4, 0.8, 1, 1])
    assert IN_PROGRESS_MAX_S <= sum(pauses) < IN_PROGRESS_MAX_S + 1
    attempts.failed(failure, RNG)
    with pytest.raises(TransactionInProgress):
        attempts.failed(failure, RNG)
    with pytest.raises(TransactionInProgress):
        Policy(tries_max=1).begin("TransactWriteItems", {}).failed(failure, RNG)
