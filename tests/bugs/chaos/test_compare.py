"""Outcomes differ in what a call has done, and not in its IDs, times or order."""

import pytest

from trinamo.bugs.chaos.experiments import ExaminedCall, Subject
from trinamo.bugs.chaos.outcomes.compare import Noise
from trinamo.bugs.chaos.pages.fillers import Likeness, filler
from trinamo.bugs.chaos.records.plans import USUAL, Plan
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Address, ItemId, Request, Row, Run, Site
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.senders import Sender
from trinamo.model.tables.specs import table_address

RETURNED = "results", "returned"
STOCK = "tables", "parts", "stock"


def returning(value):
    return Run(results={"A": Result(value)})


def write(key, old, new, table="parts"):
    id_, name = ItemId(table_address(table, "0", "eu-west-1"), key.encode()), {"id": {"S": key}}
    rows = tuple(Row(name, each and name | {"stock": {"N": each}}) for each in (old, new))
    return Request(Address(Site((), "PutItem", key)), Sender(), {}, (), changes={id_: rows}, items={id_})


def difference(usual, control, other):
    noise = Noise()
    noise.learn(usual, control)
    return noise.difference([usual, control], [other])


@pytest.mark.parametrize(
    ("usual", "control", "other", "paths"),
    [
        pytest.param([1, 2], [1, 2], [2, 1], [], id="order"),
        pytest.param([1, 2], [1, 2], [1, 2, 2], [()], id="duplicate"),
        pytest.param({"id": 7, "n": 1}, {"id": 8, "n": 1}, {"id": 9, "n": 2}, [("n",)], id="beside an ID"),
        pytest.param('{"id":7,"n":1}', '{"id":8,"n":1}', '{"id":9,"n":2}', [("n",)], id="in JSON text"),
        pytest.param(["k1"], ["k2"], ["k3", "k4"], [()], id="one more ID"),
        pytest.param("k1", "k2", None, [()], id="null for an ID"),
        pytest.param([5], [6, 7], [2, 3, 4], [], id="random length"),
        pytest.param({"k1": 5}, {"k2": 5}, {"k3": 5}, [], id="random key"),
        pytest.param({"k1": 5}, {"k2": 5}, {"k3": 6}, [("*",)], id="under a random key"),
        pytest.param("paid 17", "paid 18", "paid 19", [], id="same words"),
        pytest.param("paid 17", "paid 18", "void 19", [()], id="other words"),
        pytest.param("abc-17", "abc-18", "fed-19", [], id="letters of an ID"),
    ],
)
def test_results_differ_only_in_what_is_steady(usual, control, other, paths):
    found = difference(*map(returning, (usual, control, other)))
    assert found.results == {RETURNED + each for each in paths}
    assert bool(found) == bool(paths)


def drawing(old, new, result):
    """Return a run that replaces a stored text."""
    request = write("bolt", old, new)
    for rows in request.changes.values():
        for row, text in zip(rows, (old, new), strict=True):
            row.item["stock"] = {"S": text}
    return Run([request], results={"A": Result(result.format(new))})


@pytest.mark.parametrize("result", ["{}", "your code is {}"])
@pytest.mark.parametrize(
    ("stored", "drawn"),
    [
        pytest.param("8e81eb07", ("0487a5c5", "91b3d2e0"), id="no word"),
        pytest.param("8eabcb07", ("0487a5c5", "91b3d2e0"), id="a word by chance"),
        pytest.param("code-8e81", ("code-0487", "code-91b3"), id="prefix"),
        pytest.param("codee881", ("code0487", "code91b3"), id="prefix that runs into the letters"),
    ],
)
def test_the_letters_of_a_stored_random_value_are_no_difference(stored, drawn, result):
    noise, usual = Noise(), returning(result.format(stored))
    again = [drawing(stored, each, result) for each in drawn]
    noise.learn(*again)
    found = noise.difference(again, [usual, usual])
    assert not found
    assert found.redrawn == {RETURNED, STOCK}


def test_words_beside_a_stored_random_value_still_count():
    noise, usual = Noise(), returning("duplicate of 8eabcb07")
    again = [drawing("8eabcb07", each, "{}") for each in ("0487a5c5", "91b3d2e0")]
    noise.learn(*again)
    assert noise.difference(again, [usual, usual]).results == {RETURNED}


def test_another_value_may_be_a_time_but_another_form_is_not():
    usual = returning({"at": 100})
    assert difference(usual, usual, returning({"at": 101})).may_be_time
    assert not difference(usual, usual, returning({"at": None})).may_be_time


def test_a_clock_that_ticks_before_the_control_run_is_noise():
    assert not difference(*(Run([write("bolt", "100", second)]) for second in ("100", "101", "101")))


def test_a_second_message_is_told():
    once, twice = (Run(results={"A": Result(messages=[{"operation": "Publish"}] * n)}) for n in (1, 2))
    assert difference(once, once, twice).told == {("messages", "operation")}


def test_a_delete_counts_unless_it_undoes_a_put():
    put, delete = write("bolt", None, "3"), write("bolt", "3", None)
    assert STOCK in difference(Run(), Run(), Run([delete])).tables
    assert not difference(Run(), Run(), Run([put, delete]))


def test_all_digits_of_a_number_count():
    once, twice = (Run([write("bolt", "1", f"1.00000000000000000{n}")]) for n in (1, 2))
    assert difference(once, once, twice).tables == {STOCK}


def test_a_comparison_can_be_limited_to_the_items_of_one_request():
    one, other = (Run([write("bolt", "1", "2"), write("nut", "5", new)]) for new in "67")
    assert [bool(Noise().difference([one], [other], each.address)) for each in one.requests] == [False, True]


def test_tables_with_one_label_are_one_table():
    one, other = (Run([write("bolt", "1", "2", name)], labels={name: "first"}) for name in ("t-1", "t-2"))
    assert not difference(one, one, other)


@pytest.mark.parametrize("key", [{"B": "AAE="}, {"N": "7" * 38}], ids=["binary", "38 digits"])
def test_fillers_have_keys_of_their_own(key):
    one, other = (filler({"id": key}, number, Likeness.OTHER_KEY, ["id"], []) for number in (1, 2))
    assert key != one["id"] != other["id"]


@pytest.mark.parametrize(("later", "differs"), [(101, False), (100, True)])
def test_a_later_control_run_tells_a_clock_from_a_difference(later, differs):
    call, disturbed = ExaminedCall(Suite(), Subject("test", "entry", ())), Plan(redelivers=True)
    for plan, second in (USUAL, 100), (USUAL, 100), (disturbed, 101):
        call.add(plan, returning(second))
    comparison = call.compare(disturbed)
    assert next(comparison) == USUAL
    with pytest.raises(StopIteration) as end:
        comparison.send(returning(later))
    assert bool(end.value.value) == differs
