"""The lines `expected` and `actual` of a finding show the same items, and where they differ."""

from uuid import NAMESPACE_URL, uuid5

import pytest
from boto3.dynamodb.types import TypeSerializer

from trinamo.bugs.chaos.outcomes import contrasts
from trinamo.bugs.chaos.outcomes.compare import Noise
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Address, ItemId, Request, Row, Run, Site
from trinamo.bugs.findings.senders import Sender
from trinamo.model.tables.specs import TableAddress

TABLE = TableAddress(account="123456789012", region="us-east-1", name="shop")
ONE, TWO, THREE = (str(uuid5(NAMESPACE_URL, each)) for each in "123")
LONG = "word " * 100


def contrasted(expected, actual, random=()):
    noise = Noise()
    noise.values = {("tables", "shop", *name.split("/")) for name in random}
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
def test_a_long_item_shows_the_part_that_differs_and_then_its_key(expected, actual, shown):
    lines = contrasted(*(changes({"pk": "a", "text": LONG, "last": each}) for each in (expected, actual)))
    assert lines == tuple((f"shop: {{'last': {each}, 'pk': 'a', ...}}",) for each in shown)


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
    assert contrasted(changes(*items[:6]), changes(*items[:7])) == (
        (f"only {shared}",),
        ("shop: {'pk': 'g'}", shared),
    )
    expected, actual = contrasted(changes(*items), changes(*items[:6]))
    assert (expected[5:], actual) == (("shop: {'pk': 'l'}", "and 1 more item", shared), (f"only {shared}",))


def test_items_with_different_keys_keep_their_own_values():
    expected, _ = contrasted(changes({"pk": "a", "id": ONE}), changes({"pk": "b", "id": TWO}), ["id"])
    assert ONE in expected[0]


def test_the_equal_entries_of_a_long_list_are_counted():
    expected, _ = contrasted(*(changes({"pk": "a", "slots": [first] + ["free"] * 40}) for first in "xy"))
    assert expected == ("shop: {'slots': [(40 equal entries), 'x'], 'pk': 'a'}",)


def test_a_list_that_loses_an_entry_does_not_look_reordered():
    ann, bob = ({"user": name, "note": "n" * 90} for name in ("Ann", "Bob"))
    lines = contrasted(*(changes({"pk": "a", "seats": each}) for each in ([bob, ann], [ann])))
    assert lines == tuple(
        (f"shop: {{'seats': [(1 equal entry){rest}], 'pk': 'a'}}",) for rest in (f", {bob}", "")
    )


def test_a_lost_entry_does_not_get_the_id_of_another():
    lost, kept = {"id": ONE, "by": "Bob"}, {"id": TWO, "by": "Ann"}
    runs = (changes({"pk": "a", "seats": each}) for each in ([lost, kept | {"id": THREE}], [kept]))
    assert contrasted(*runs, ["seats/id"])[0] == (f"shop: {{'pk': 'a', 'seats': {[lost, kept]}}}",)


def test_a_long_key_does_not_hide_what_a_new_item_stores():
    item = {"pk": "p" * 90, "sk": "s" * 90, "text": LONG, "name": "Ann"}
    [line], _ = contrasted(changes(item), changes())
    assert line.startswith("shop: {'name': 'Ann', 'text': 'word")
    assert line.endswith(f"..., 'pk': '{item['pk']}', 'sk': '{item['sk']}'}}")


def test_an_item_that_only_one_outcome_changes_shows_that_change():
    item = {"pk": "a", "text": LONG, "status": "open"}
    [(id_, (_, before))], [(_, after)] = changes(item).items(), changes(item | {"status": "filled"}).values()
    assert contrasted({}, {id_: (before, after)})[1] == ("shop: {'status': 'filled', 'pk': 'a', ...}",)


@pytest.mark.parametrize("has_id", [True, False])
def test_a_generated_id_is_the_same_in_all_keys_and_items(has_id):
    def outcome(*ids):
        tickets = ({"pk": f"TICKET#{each}"} | ({"id": each} if has_id else {}) for each in ids)
        return changes({"pk": "last", "sk": "-", "link": f"/tickets/{ids[-1]}"}, *tickets)

    expected, actual = contrasted(outcome(ONE), outcome(TWO, THREE), ["pk", "id", "link"])
    assert expected == (actual[0], actual[2])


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


def test_a_value_that_both_outcomes_have_is_not_generated():
    runs = (changes({"pk": "a", "owner": ONE, "editor": each}) for each in (ONE, TWO))
    assert f"'owner': '{ONE}'" in contrasted(*runs, ["owner", "editor"])[0][0]


def test_the_expected_result_has_the_id_of_the_expected_item():
    def outcome(result, *ids):
        written = changes(*({"pk": each} for each in ids))
        return Run([Request(Address(Site((), "PutItem")), Sender(), {}, (), changes=written)], {"A": result})

    noise = Noise()
    noise.values = {("tables", "shop", "pk"), ("results", "returned")}
    runs = outcome(Result([ONE]), ONE), outcome(Result([TWO, THREE]), TWO, THREE)
    assert contrasts.contrasted(*runs, noise)[0] == (f"the call returns {[TWO]}", f"shop: {{'pk': '{TWO}'}}")
