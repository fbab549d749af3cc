"""Claims about faults: which requests they select, how often they fire, and when they end."""

import random
from typing import Any

import pytest

from trinamo.access.accesses import ApiCall, accesses
from trinamo.faults import Fault, Faults, InvalidFault, Kind
from trinamo.faults.verbs import read_verb

KEY = {"pk": {"S": "a"}}


class Clock:
    """A monotonic clock that stands still until it is set."""

    now = 0.0

    def __call__(self) -> float:
        return self.now


def active(clock: Clock | None = None) -> Faults:
    return Faults(clock or Clock(), random.Random, lambda: 7)


def add(faults: Faults, **body: Any) -> Fault:
    return faults.add(*read_verb(body))


@pytest.mark.parametrize(
    ("body", "text"),
    [
        ({"verb": "explode"}, "unknown verb 'explode'; the verbs are throttle, "),
        ({"verb": "crash"}, "crash needs node"),
        ({"verb": "crash", "node": "n1", "ms": 1}, "crash takes node, not 'ms'"),
        ({"verb": "delay", "ms": 0}, "ms of delay must be a number above 0"),
        ({"verb": "throttle", "seed": 1}, "seed of throttle needs a probability"),
        (
            {"verb": "throttle", "error": "InternalServerError"},
            "error of throttle must be one of Provisioned",
        ),
        (
            {"verb": "fail_before", "error": "ThrottlingException"},
            "error of fail_before must be one of Internal",
        ),
        ({"verb": "throttle", "reason": "Tired"}, "reason of throttle must be one of Provisioned"),
        (
            {"verb": "throttle", "operation": "Putitem"},
            "operation of throttle must be a DynamoDB operation, such as PutItem",
        ),
        (
            {"verb": "delay", "ms": 1, "operation": "batch_get"},
            "operation of delay must be a DynamoDB operation, such as BatchGet",
        ),
        (
            {"verb": "delay", "ms": 1, "operation": 7},
            "operation of delay must be a DynamoDB operation, such as PutItem, not 7",
        ),
        ({"verb": "small_pages", "items": 1, "bytes": 1}, "small_pages needs items or bytes"),
    ],
)
def test_an_invalid_fault_is_refused_with_what_is_possible(body: dict[str, Any], text: str) -> None:
    with pytest.raises(InvalidFault) as refusal:
        read_verb(body)
    assert str(refusal.value).startswith(text)


@pytest.mark.parametrize("reason", ["AccountLimitExceeded", "IndexWriteKeyRangeThroughputExceeded"])
def test_a_reason_may_have_dynamodbs_prefix(reason: str) -> None:
    assert read_verb({"verb": "throttle", "reason": reason})[1] == {"reason": reason}


def test_a_delay_of_nodes_is_a_fault_of_the_network() -> None:
    assert read_verb({"verb": "delay", "ms": 1})[0].kind is Kind.REQUEST
    assert read_verb({"verb": "delay", "ms": 1, "from": "n1"})[0].kind is Kind.NETWORK


def test_the_same_seed_fires_for_the_same_requests() -> None:
    patterns = []
    for _ in range(2):
        fault = add(active(), verb="conflict", probability=0.5, seed=3)
        patterns.append([fault.fires() for _ in range(50)])
    assert patterns[0] == patterns[1]
    assert set(patterns[0]) == {True, False}


def test_a_probability_without_a_seed_shows_the_seed_that_was_drawn() -> None:
    assert add(active(), verb="conflict", probability=0.5).show()["seed"] == 7


def test_a_fault_with_a_count_fires_that_often() -> None:
    fault = add(active(), verb="conflict", count=2)
    assert [fault.fires() for _ in range(4)] == [True, True, False, False]
    assert (fault.fired, fault.matched) == (2, 4)


def test_a_fault_ends_after_its_seconds() -> None:
    clock = Clock()
    faults = active(clock)
    ending, lasting = add(faults, verb="conflict", seconds=5), add(faults, verb="conflict")
    clock.now = 4.9
    assert faults.remove_ended() == []
    clock.now = 5.0
    assert faults.remove_ended() == [ending]
    assert list(faults) == [lasting]


def test_only_faults_of_requests_make_requests_slower() -> None:
    faults = active()
    add(faults, verb="isolate", node="n1")
    assert not faults.affect_requests
    fault = add(faults, verb="throttle")
    assert faults.affect_requests
    faults.remove(fault.id)
    assert not faults.affect_requests


@pytest.mark.parametrize(
    ("fields", "selected"),
    [
        ({}, True),
        ({"table": "tab"}, True),
        ({"table": "other"}, False),
        ({"operation": "PutItem"}, True),
        ({"operation": "GetItem"}, False),
        ({"table": "tab", "key": KEY}, True),
        ({"key": {"pk": {"S": "b"}}}, False),
    ],
)
def test_a_fault_selects_requests_by_its_fields(fields: dict[str, Any], selected: bool) -> None:
    faults = active()
    fault = add(faults, verb="throttle", **fields)
    request = {"TableName": "tab", "Item": {**KEY, "n": {"N": "1"}}}
    parts = accesses(ApiCall("PutItem", request, "000000000000", "us-east-1"))
    assert faults.selecting("PutItem", parts, "000000000000") == ([fault] if selected else [])
