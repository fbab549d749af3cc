"""Key templates: different values give different keys, keys sort as their values do, and ranges select by value."""

import enum
import operator
from dataclasses import dataclass, make_dataclass
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from uuid import UUID

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from trinamo.client.codec.codec import Codec
from trinamo.client.entities.key_ranges import key_range
from trinamo.client.entities.templates import Template

CODEC = Codec()
TEXTS = st.text('\0 !"#$%23a\ud7ff\uffff\U0010ffff', max_size=4)
DIGITS = st.one_of(st.integers(-120, 120), st.integers(-(10**38) + 1, 10**38 - 1))
EXPONENTS = st.one_of(st.integers(-2, 2), st.integers(-130, 88))
ZONES = st.builds(lambda hours: timezone(timedelta(hours=hours)), st.integers(-12, 12))
VALUES = {
    str: TEXTS,
    Decimal: st.builds(lambda digits, exponent: Decimal(f"{digits}E{exponent}"), DIGITS, EXPONENTS),
    int: DIGITS,
    bytes: st.binary(max_size=3),
    bool: st.booleans(),
    datetime: st.datetimes(datetime(2, 1, 1), datetime(9998, 1, 1), timezones=ZONES),
    date: st.dates(),
    UUID: st.uuids(),
}
SIGNS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


def template(text, a=str, b=str, *, sorts=True):
    return Template.parse("sk", text, CODEC.fields(make_dataclass("Pair", [("a", a), ("b", b)])), sorts=sorts)


def key(of, a, b=""):
    return of.render({"a": a, "b": b})["S"]


@pytest.mark.slow
@pytest.mark.parametrize("cls", VALUES)
@given(data=st.data())
def test_keys_sort_as_their_values_and_give_them_back(cls, data):
    pairs = template("X#{a}#{b}", cls, cls)
    pool = st.sampled_from(data.draw(st.lists(VALUES[cls], min_size=1, max_size=6)))
    values = data.draw(st.lists(st.tuples(pool, pool), min_size=2, max_size=12))
    keys = {key(pairs, *each): each for each in values}
    assert len(keys) == len(set(values))
    assert [keys[each] for each in sorted(keys, key=str.encode)] == sorted(set(values))
    for text, pair in keys.items():
        found = pairs.fields_in({"S": text})
        assert tuple(slot.field.load(found[slot.field.name]) for slot in pairs.slots) == pair


@given(st.lists(st.tuples(TEXTS, TEXTS), unique=True))
@example([("a#b", "c"), ("a", "b#c"), ("a$23b", "c")])
def test_no_value_gives_the_key_of_another_value_or_template(values):
    for sorts in (True, False):
        pairs, single = template("X#{a}#{b}", sorts=sorts), template("X#{a}", sorts=sorts)
        keys = {key(pairs, *each) for each in values}
        assert len(keys) == len(values)
        assert not keys & {key(single, f"{a}#{b}") for a, b in values}
        assert not any(single.matches({"S": each}) for each in keys)


@pytest.mark.slow
@pytest.mark.parametrize("text", ["X#{a}#{b}", "{a}"])
@pytest.mark.parametrize("cls", [str, Decimal])
@given(data=st.data())
def test_a_range_has_exactly_the_keys_of_its_values(text, cls, data):
    of = template(text, cls)
    values = data.draw(st.lists(VALUES[cls], min_size=1, max_size=8))
    signs = data.draw(st.sampled_from([[">"], [">="], ["<"], ["<="], [">", "<="], [">=", "<"]]))
    bounds = [("a", sign, data.draw(st.sampled_from(values))) for sign in signs]
    found, rest = key_range(of, {}, bounds), data.draw(TEXTS)
    for value in values:
        assert (key(of, value, rest) in found) == all(SIGNS[sign](value, bound) for _, sign, bound in bounds)


@given(TEXTS, TEXTS, TEXTS)
@example("ann", "anna", "")
def test_a_value_selects_itself_and_a_prefix_its_extensions(asked, value, rest):
    pairs = template("X#{a}#{b}")
    for each in (value, asked, asked + value):
        assert (key(pairs, each, rest) in key_range(pairs, {"a": asked}, [])) == (each == asked)
        beginning = key_range(pairs, {}, [("a", "begins_with", asked)])
        assert (key(pairs, each, rest) in beginning) == each.startswith(asked)


class Side(enum.Enum):
    BUY = "buy"


MOMENT = datetime(2026, 3, 1, 0, 30, tzinfo=timezone(timedelta(hours=2)))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "value", "in_partition_key", "in_sort_key"),
    [
        ("U#{a}", "Ann Lee <ann@example.com>", "U#Ann Lee <ann@example.com>", None),
        ("U#{a}", "c# $", "U#c$23 $24", None),
        ("{a}#X", "a b", "a b#X", "a$20b#X"),
        ("{a:raw}#X", "a $b", "a $b#X", None),
        ("{a:lower}", "Ann", "ann", None),
        ("{a}", 42, "42", "502_42"),
        ("{a}", Decimal("-42.50"), "-42.5", "-498_57.4~"),
        ("{a:sorted}", Decimal("0.05"), "499_0.05", None),
        ("{a:raw}", 42, "42", None),
        ("v{a:04d}-x", 42, "v0042-x", None),
        ("{a}", Side.BUY, "buy", None),
        ("{a}", MOMENT.astimezone(UTC), "2026-02-28T22:30:00.000000Z", None),
        ("{a:%Y-%m}", MOMENT, "2026-02", None),
    ],
)
def test_the_stored_form_of_keys_stays_the_same(text, value, in_partition_key, in_sort_key):
    assert key(template(text, type(value), sorts=False), value) == in_partition_key
    assert key(template(text, type(value)), value) == (in_sort_key or in_partition_key)


@pytest.mark.parametrize(
    ("text", "cls", "value", "message"),
    [
        ("{c}", str, "", "{c} is not a field; the fields are a, b"),
        ("{a}{b}", str, "", "two fields must have # between them"),
        ("{a}-{b}", str, "", "must be followed by #"),
        ("{a:>5}", str, "", "unknown format"),
        ("X{a:native}", int, 1, "must be the whole template"),
        ("{a}", list[str], [], "is a collection"),
        ("{a:raw}-{b}", str, "x-y", "cannot contain '-'"),
        ("{a:raw}", str, "x#y", "cannot contain '#'"),
        ("{a:02d}", int, 100, "from 0 to 99, not 100"),
        ("{a:02d}", int, -1, "from 0 to 99, not -1"),
        ("{a}", int, "7", "cannot be '7'"),
        ("{a}", str | None, None, "cannot be None"),
    ],
)
def test_a_template_or_value_that_cannot_make_a_key_is_rejected(text, cls, value, message):
    with pytest.raises((ValueError, TypeError), match=message):
        key(template(text, cls), value)


def test_templates_overlap_only_if_a_key_can_match_both():
    @dataclass
    class Fields:
        text: str
        at: datetime

    def overlap(*texts):
        one, other = (Template.parse("sk", text, CODEC.fields(Fields), sorts=True) for text in texts)
        assert one.overlaps(other) == other.overlaps(one)
        return one.overlaps(other)

    assert overlap("{text}", "PROFILE")
    assert overlap("A#{text}", "{text}#B")
    assert not overlap("{at}", "PROFILE")
    assert not overlap("ORDER#{text}", "ORDER#{text}#LINE#{at}")
    assert not overlap("ORDER#{text}", "ORDERS#{text}")
