"""Adding a test never takes a check away from another test. These tests use the pure engine, with calls that are made up."""

from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trinamo.access.accesses import Action, ApiCall, accesses
from trinamo.bugs.chaos import schedule
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Subject
from trinamo.bugs.chaos.records.runs import Abandoned, Address, Request, Site
from trinamo.bugs.chaos.selection.forms import form_of
from trinamo.bugs.chaos.selection.turns import ATTEMPTS_MAX
from trinamo.bugs.chaos.selection.variants import first_new
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.senders import Sender

KINDS = ("race",)
OPTIONS = {
    "plain": {},
    "filtered": {"FilterExpression": "attribute_exists(a)"},
    "limited": {"Limit": 5},
    "consistent": {"ConsistentRead": True},
}


def request(line, operation, answer=(), **parameters):
    lines, parameters = (Location("app.py", line),), {"TableName": "things", **parameters}
    parts = accesses(ApiCall(operation, parameters, "000000000000", "us-east-1"))
    wrote = any(each.writes for each in parts)
    return Request(Address(Site(lines, operation)), Sender(lines), parameters, parts, dict(answer), wrote)


def update(line, key, expression="SET a = :a", value="S"):
    values = {":a": {value: "1"}}
    return request(
        line,
        "UpdateItem",
        Key={"pk": {"S": key}},
        UpdateExpression=expression,
        ExpressionAttributeValues=values,
    )


class Case(NamedTuple):
    """A test with one call. It reads an item of `key`, and may then update that item at `write_line`."""

    option: str = "plain"
    key: str = "a"
    write_line: int = 0
    is_repeatable: bool = True

    def requests(self):
        read = request(1, "Scan", {"Items": [{"pk": {"S": self.key}}]}, **OPTIONS[self.option])
        return [read, update(self.write_line, self.key)] if self.write_line else [read]


def examine(cases):
    """Return the suite, and what was checked in terms of the cases. Every call opens a check with one and the same key."""
    suite, made = Suite(), set()
    calls = [(case, case.requests()) for case in cases]
    for number, (_, requests) in enumerate(calls):
        suite.observe(requests, test=str(number))
    for case, requests in calls:
        demand = suite.demand_of(requests)
        if not suite.turns.take(demand, KINDS):
            continue
        if not case.is_repeatable:
            suite.turns.give_back(demand, KINDS)
            continue
        call = ExaminedCall(suite, Subject("test", "work", KINDS, original=requests))
        if schedule.is_open(call, check := Check("race", requests[0], finished)):
            list(schedule.make(call, check))
            made.add((case.option, case.write_line, None))
        rivals = {each[-1].site.lines[0].line for each in suite.writers.of_items_in(requests)}
        made |= {
            (case.option, case.write_line, each) for each in rivals - {case.write_line} if case.write_line
        }
    return suite, made


def finished():
    yield from ()


CASES = st.builds(
    Case,
    st.sampled_from(["plain"] * 3 + list(OPTIONS)),
    st.sampled_from("abcdef"),
    st.sampled_from([0, 2, 2, 3]),
    st.sampled_from([True, True, False]),
)


@given(st.lists(st.tuples(CASES, st.booleans()), max_size=30), st.randoms())
def test_the_checks_of_a_subset_are_made_or_listed_in_any_order_of_the_whole(marked, random):
    whole = [case for case, _ in marked]
    random.shuffle(whole)
    (suite, made), (_, of_subset) = examine(whole), examine([case for case, is_kept in marked if is_kept])
    for option, write_line, _ in of_subset - made:
        failures = [each for each in whole if (each.option, each.write_line) == (option, write_line)]
        assert sum(not each.is_repeatable for each in failures) >= ATTEMPTS_MAX
        last = f"UpdateItem at app.py:{write_line}" if write_line else "Scan at app.py:1"
        assert f"    a further call with {last}" in suite.coverage.lines()


def test_calls_that_differ_only_in_values_are_examined_twice():
    suite = Suite()
    demands = [suite.demand_of(Case(key=key, write_line=2).requests()) for key in "abcdef"]
    assert [suite.turns.take(each, KINDS) for each in demands] == [True] * 2 + [False] * 4
    assert not suite.coverage.unfinished


@pytest.mark.parametrize("failures", [ATTEMPTS_MAX - 1, ATTEMPTS_MAX])
def test_a_call_after_unrepeatable_ones_is_examined_or_listed(failures):
    suite, made = examine([Case(is_repeatable=False)] * failures + [Case()])
    assert (bool(made), bool(suite.coverage.unfinished)) == (
        failures < ATTEMPTS_MAX,
        failures == ATTEMPTS_MAX,
    )


def test_the_only_call_that_shares_its_item_with_a_writer_meets_that_writer():
    others = [Case(key=key, write_line=line) for keys, line in (("abcd", 2), ("efgh", 3)) for key in keys]
    _, made = examine([*others, Case(key="z", write_line=2), Case(key="z", write_line=3)])
    assert {("plain", 2, 3), ("plain", 3, 2)} <= made


def test_the_writes_of_a_test_are_kept_after_any_number_of_others():
    suite = Suite()
    for number in range(100):
        suite.observe([update(2, str(number))], test=str(number))
    assert {"pk": {"S": "99"}} in [each.attributes for each in suite.writes_to("things", Action.UPDATE)]


@pytest.mark.parametrize(
    ("other", "is_exempt", "stands_in"),
    [("plain", False, True), ("plain", True, False), ("filtered", False, False)],
)
def test_a_read_with_items_stands_in_for_an_empty_one_only_if_it_is_alike_and_examined(
    other, is_exempt, stands_in
):
    suite = Suite()
    suite.observe(Case(other).requests(), is_exempt=is_exempt)
    assert suite.finds_items_like(request(1, "Scan")) == stands_in


@pytest.mark.parametrize(
    ("expression", "value", "is_same"),
    [
        ("SET #added = :a", "S", True),
        ("SET a = :a", "N", False),
        ("SET a = a + :a", "S", False),
        ("ADD a :a", "S", False),
    ],
)
def test_a_form_has_operators_and_types_but_no_names(expression, value, is_same):
    assert (form_of(update(1, "x")) == form_of(update(1, "y", expression, value))) == is_same


@pytest.mark.parametrize(("reason", "is_open"), [("flaky", True), ("blocked", False)])
def test_a_check_that_one_test_has_spoiled_stays_open_for_others(reason, is_open):
    def spoiled():
        yield from ()
        raise Abandoned(reason)

    call = ExaminedCall(Suite(), Subject("test", "work", KINDS, "command"))
    list(schedule.make(call, check := Check("race", update(1, "x"), spoiled)))
    assert schedule.is_open(call, check) == is_open


def test_checks_beyond_the_bound_of_a_call_are_listed_until_another_call_makes_them():
    suite, checks = Suite(), [Check("race", update(1, "x"), finished, rival) for rival in range(3)]
    listed = []
    for _ in range(2):
        call = ExaminedCall(suite, Subject("test", "work", KINDS))
        for check in first_new(call, checks, 2):
            list(schedule.make(call, check))
        listed.append(list(suite.coverage.unfinished))
    assert listed == [["race for UpdateItem at app.py:1"], []]
