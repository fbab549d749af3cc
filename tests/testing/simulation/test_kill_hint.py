"""A failure after a kill says how the assertion can allow for the kill."""

import threading
from contextlib import suppress
from functools import partial

import pytest

from testing.simulation.support import ITEMS, Runner, add, fails, passes, plan_in, read, table
from testing.simulation.test_stream_handlers import VOTES, election
from testing.simulation.test_stream_handlers import count as count_votes
from trinamo.testing import SimulationStopped

RANGE = "assert len(callers.confirmed) <= count <= len(callers)"


def visits():
    return (read("counter") or {}).get("n", 0)


def visit_once(name):
    with suppress(table.meta.client.exceptions.ConditionalCheckFailedException):
        table.update_item(
            Key={"id": "counter"},
            UpdateExpression="ADD n :one, visitors :names",
            ConditionExpression="NOT contains(visitors, :name)",
            ExpressionAttributeValues={":one": 1, ":names": {name}, ":name": name},
        )


def read_then_write(name):
    table.put_item(Item={"id": "counter", "n": visits() + 1})


def add_on_each_retry(name):
    add()


def expects_both(sim):
    sim.together(partial(visit_once, "ann"), partial(visit_once, "bob"))
    assert visits() == 2


def follows_the_hint(visit):
    def test(sim):
        callers = sim.together(partial(visit, "ann"), partial(visit, "bob"))
        count = visits()
        assert len(callers.confirmed) <= count <= len(callers)

    return test


@pytest.mark.slow
def test_a_correct_counter_passes_with_the_hint():
    report = fails(expects_both)
    assert plan_in(report) == "A1:kill"
    assert "Caller A was killed" in report
    assert RANGE in report
    assert "one fault at each request" in passes(follows_the_hint(visit_once))


@pytest.mark.slow
@pytest.mark.parametrize("visit", [read_then_write, add_on_each_retry])
def test_a_faulty_counter_still_fails_and_gets_no_hint(visit):
    assert "killed" not in fails(follows_the_hint(visit))


@pytest.mark.slow
def test_the_hint_names_each_killed_caller():
    assert "Callers A and B were killed" in fails(expects_both, runner=Runner("A1:kill,B1:kill"))


@pytest.mark.slow
def test_an_assertion_in_a_caller_gets_no_hint():
    def check():
        assert visits() == 1

    report = fails(lambda sim: sim.together(add, check), runner=Runner("A1:kill,B:late1000"))
    assert "KILLED" in report
    assert RANGE not in report


@pytest.mark.slow
def test_a_deadlock_gets_no_hint():
    def test(sim):
        added = threading.Event()
        sim.together(lambda: (add(), added.set()), added.wait)

    report = fails(test, SimulationStopped, Runner("A1:kill"))
    assert "KILLED" in report
    assert RANGE not in report


@pytest.mark.slow
def test_a_killed_stream_handler_gets_no_hint():
    report = fails(election(count_votes), tables=[ITEMS, VOTES], faults=["kill"])
    assert "KILLED" in report
    assert RANGE not in report


def loses_a_message(sim):
    table.put_item(Item={"id": "inbox"})
    sim.together(lambda: (table.delete_item(Key={"id": "inbox"}), table.put_item(Item={"id": "outbox"})))
    assert read("inbox") or read("outbox")


def charges_twice(sim):
    if sim.together(add)[0].killed:
        add()
    assert visits() == 1


@pytest.mark.slow
@pytest.mark.parametrize("test", [loses_a_message, charges_twice])
def test_work_that_is_half_done_or_done_twice_gets_no_hint(test):
    report = fails(test, faults=["kill"])
    assert "KILLED" in report
    assert RANGE not in report
    assert RANGE not in fails(test, runner=Runner(plan_in(report)))
