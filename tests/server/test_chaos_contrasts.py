"""The lines `expected` and `actual` of a finding show the same items, and where they differ."""

from uuid import UUID

import pytest
from boto3.dynamodb.types import TypeSerializer

from trinamo.chaos.outcomes import contrasts
from trinamo.chaos.outcomes.compare import Noise
from trinamo.chaos.records.results import Result
from trinamo.chaos.records.runs import Address, ItemId, Request, Row, Run, Site
from trinamo.findings.senders import Sender
from trinamo.model.tables.specs import TableAddress

TABLE = TableAddress(account="123456789012", region="us-east-1", name="shop")
ONE, TWO = (str(UUID(int=each)) for each in (1, 2))
LONG = "word " * 100


def contrasted(expected, actual, random=()):
    noise = Noise()
    noise.values = {("tables", "shop", name) for name in random}
    runs = (
        Run([Request(Address(Site((), "PutItem")), Sender(), {}, (), changes=each)])
        for each in (expected, actual)
    )
    return contrasts.contrasted(*runs, noise)


def changes(*items):
    typed = [TypeSerializer().serialize(each)["M"] for each in items]
    keys = [{name: each[name] for name in ("pk", "sk") if name in each} for each in typed]
    return {
        ItemId(TABLE, str(key).encode()): (Row(key, None), Row(key, item))
        for key, item in zip(keys, typed, strict=True)
    }


@pytest.mark.parametrize(
    ("expected", "actual", "shown"),
    [
        (1, 2, ("1", "2")),
        ([LONG], [LONG, "again"], ("[(1 equal entry)]", "[(1 equal entry), 'again']")),
        ([{"a": LONG, "n": 1}], [{"a": LONG, "n": 2}], ("[{'n': 1, ...}]", "[{'n': 2, ...}]")),
        (LONG + "yes", LONG + "no", ("'...word word word word yes'", "'...word word word word no'")),
    ],
    ids=["number", "list", "map", "string"],
)
def test_a_long_item_shows_its_key_and_the_part_that_differs(expected, actual, shown):
    lines = contrasted(*(changes({"pk": "a", "text": LONG, "last": each}) for each in (expected, actual)))
    assert lines == tuple((f"shop: {{'pk': 'a', 'last': {each}, ...}}",) for each in shown)


def test_expected_items_get_the_generated_values_of_the_actual_ones_and_keep_all_others():
    expected = changes(*({"pk": ONE, "sk": seat, "code": "x", "by": "Ann"} for seat in ("A1", "A2")))
    actual = changes({"pk": TWO, "sk": "A2", "code": "y", "by": "Bob"})
    assert contrasted(expected, actual, ["pk", "code"])[0] == tuple(
        f"shop: {{'pk': '{TWO}', 'sk': '{seat}', 'code': 'y', 'by': 'Ann'}}" for seat in ("A1", "A2")
    )


def test_of_many_items_those_that_differ_come_first():
    items = [{"pk": name} for name in "abcdefgh"]
    expected, _ = contrasted(changes(*items), changes(*items[:-1]))
    assert expected == ("shop: {'pk': 'h'}", "7 items that both outcomes have")


def test_a_long_list_does_not_show_a_shared_item_on_one_side_only():
    items = [{"pk": name} for name in "abcdefghijklm"]
    assert contrasted(changes(*items[:6]), changes(*items[:5]))[1][-1] == "shop: {'pk': 'e'}"
    shared = "6 items that both outcomes have"
    assert contrasted(changes(*items[:6]), changes(*items[:7])) == ((shared,), ("shop: {'pk': 'g'}", shared))
    expected, actual = contrasted(changes(*items), changes(*items[:6]))
    assert (expected[5:], actual) == (("shop: {'pk': 'l'}", "and 1 more item", shared), (shared,))


def test_items_with_different_keys_keep_their_own_values():
    expected, _ = contrasted(changes({"pk": "a", "id": ONE}), changes({"pk": "b", "id": TWO}), ["id"])
    assert ONE in expected[0]


def test_the_equal_end_of_a_long_list_is_left_out():
    expected, _ = contrasted(*(changes({"pk": "a", "slots": [first] + ["free"] * 40}) for first in "xy"))
    assert expected == ("shop: {'pk': 'a', 'slots': ['x', ...]}",)


def test_an_item_that_only_one_outcome_has_shows_its_key_first():
    expected, _ = contrasted(changes({"text": LONG, "sk": "b", "pk": "a"}), changes())
    assert expected[0].startswith("shop: {'pk': 'a', 'sk': 'b', 'text': 'word")


@pytest.mark.parametrize(
    ("passes", "shown"),
    [(True, (["the call passes its test"], ["the call fails its test"])), (False, ([], []))],
)
def test_a_failed_test_is_never_the_expected_outcome(passes, shown):
    runs = (
        Run(
            [Request(Address(Site((), "PutItem")), Sender(), {}, (), changes=changes({"pk": key}))],
            {"A": end},
        )
        for key, end in [("a", Result(passed=passes)), ("b", Result(passed=not passes))]
    )
    (*expected, old), (*actual, new) = contrasts.contrasted(*runs, Noise())
    assert (expected, actual) == shown
    assert (old, new) == ("shop: {'pk': 'a'}", "shop: {'pk': 'b'}")


def test_items_that_differ_only_by_chance_come_last():
    runs = (changes({"pk": "a", "zip": "x" * n}, {"pk": "b", "count": str(n)}) for n in (2, 1))
    expected, actual = contrasted(*runs, ["zip"])
    assert ("'count': '2'" in expected[0], "'count': '1'" in actual[0]) == (True, True)
