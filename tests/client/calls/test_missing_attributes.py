"""Conditions and sums see a missing attribute as its class reads it: from an earlier name, or as its default."""

import itertools
import traceback
from dataclasses import dataclass, field
from decimal import Decimal

import pydantic
import pytest
from pydantic import AliasChoices, AliasPath

from trinamo.client import (
    Add,
    Attr,
    ConditionalCheckFailed,
    Delete,
    Remove,
    Set,
    TransactionCanceled,
    connect,
)
from trinamo.testing import cluster

KEY = {"id": "a"}


@dataclass
class Limits:
    daily: int = 3


class Meter(pydantic.BaseModel):
    id: str
    state: str = "idle"
    used: int = pydantic.Field(2, validation_alias=AliasChoices("used", "count", AliasPath("stats", "n")))
    quota: Decimal = Decimal(5)
    note: str | None = None
    ports: set[int] = pydantic.Field({80}, validation_alias=AliasChoices("ports", "sockets"))
    log: list[str] = pydantic.Field(default_factory=list)
    limits: Limits = pydantic.Field(default_factory=Limits)


ITEMS = [
    {},
    {
        "state": "busy",
        "used": 9,
        "count": 1,
        "note": "n",
        "ports": {22},
        "log": ["x"],
        "limits": {"daily": 1},
    },
    {"count": 7, "quota": 8, "note": None, "sockets": {22, 80}, "limits": {}},
    {"stats": {"n": 4}, "quota": 1, "state": "idle"},
]
TESTS = {
    "equal": (Attr("state") == "idle", lambda it: it.state == "idle"),
    "other": (Attr("state") != "idle", lambda it: it.state != "idle"),
    "among": (Attr("state").is_in(["idle", "off"]), lambda it: it.state == "idle"),
    "prefix": (Attr("state").begins_with("id"), lambda it: it.state == "idle"),
    "renamed": (Attr("used") > 3, lambda it: it.used > 3),
    "range": (Attr("used").between(2, 4), lambda it: 2 <= it.used <= 4),
    "two fields": (Attr("used") < Attr("quota"), lambda it: it.used < it.quota),
    "none": (Attr("note") != None, lambda it: it.note is not None),  # noqa: E711
    "element": (Attr("ports").contains(80), lambda it: 80 in it.ports),
    "size": (Attr("log").size() == 0, lambda it: not it.log),
    "nested": (Attr("limits.daily") >= 3, lambda it: it.limits.daily >= 3),
}


@pytest.fixture
async def table(autojump_clock):
    async with cluster(nodes=1) as running, connect(running) as db:
        await db.table("meters").create({"id": "S"})
        yield db.table("meters")


async def passes(write):
    try:
        await write
    except ConditionalCheckFailed:
        return False
    return True


@pytest.mark.parametrize("name", TESTS)
async def test_a_condition_decides_as_python_does_for_the_object(autojump_clock, table, name):
    meters, (test, expected) = table.entity(Meter, key={"id": "{id}"}), TESTS[name]
    for attributes, is_negated in itertools.product(ITEMS, [False, True]):
        await table.put(KEY | attributes)
        obj, condition = await meters.get(KEY), ~test if is_negated else test
        found = [
            bool(await table.scan(filter=condition, into=Meter).all()),
            bool(await meters.query(id="a", filter=condition).all()),
            await passes(table.update(KEY, Set("seen", 1), condition=condition, into=Meter)),
            await passes(meters.put(obj, condition=condition)),
        ]
        await table.put(KEY | attributes)
        found.append(await passes(table.put(obj, condition=condition)))
        assert found == [expected(obj) != is_negated] * 5, attributes


async def test_a_missing_item_has_no_defaults(autojump_clock, table):
    is_idle = Attr("state") == "idle"
    assert not await passes(table.update(KEY, Set("note", "n"), condition=is_idle, into=Meter))
    assert not await passes(table.put(Meter(id="a"), condition=is_idle))
    assert not await passes(table.entity(Meter, key={"id": "{id}"}).put(Meter(id="a"), condition=is_idle))
    assert await table.get(KEY) is None


async def test_a_test_of_presence_sees_an_earlier_name_but_no_default(autojump_clock, table):
    await table.batch_put({"id": str(number), **each} for number, each in enumerate(ITEMS))
    assert [it.id async for it in table.scan(filter=Attr("used").missing(), into=Meter)] == ["0"]
    assert await table.scan(filter=Attr("used").exists(), into=Meter).count() == 3


@pytest.mark.parametrize(
    ("change", "name", "result"),
    [
        (Add("used", 10), "used", lambda it: it.used + 10),
        (Set("used", Attr("used") - 1), "used", lambda it: it.used - 1),
        (Set("quota", Attr("used").if_missing(2)), "quota", lambda it: it.used),
        (Add("quota", Decimal(1)), "quota", lambda it: it.quota + 1),
        (Add("ports", {443}), "ports", lambda it: it.ports | {443}),
        (Set("log", Attr("log").append(["y"])), "log", lambda it: [*it.log, "y"]),
        (Remove("ports"), "ports", lambda _: {80}),
    ],
)
async def test_a_change_begins_at_the_value_that_a_read_gives(autojump_clock, table, change, name, result):
    meters = table.entity(Meter, key={"id": "{id}"})
    for attributes in ITEMS:
        for update in meters.update, lambda *given: table.update(*given, into=Meter):
            await table.put(KEY | attributes)
            before = await meters.get(KEY)
            assert await update(KEY, change) == before.model_copy(update={name: result(before)}), attributes


async def test_a_removal_does_not_bring_a_nested_earlier_value_back(autojump_clock, table):
    await table.put(item := {**KEY, "used": 9, "stats": {"n": 4}})
    with pytest.raises(ValueError, match="also read from a nested attribute"):
        await table.update(KEY, Remove("used"), into=Meter)
    assert await table.get(KEY) == item


async def test_the_last_element_of_a_set_does_not_bring_its_default_back(autojump_clock, table):
    await table.put({**KEY, "sockets": {22, 23}})
    assert (await table.update(KEY, Delete("ports", {22}), into=Meter)).ports == {23}
    assert (await table.update(KEY, Delete("ports", {23}), into=Meter)).ports == set()
    assert await table.get(KEY) == {**KEY, "ports": []}


async def test_a_condition_calls_no_factory_that_may_have_an_effect(autojump_clock, table):
    numbers = itertools.count()

    @dataclass
    class Receipt:
        id: str
        number: int | None = field(default_factory=numbers.__next__)

    await table.put(Receipt("a"))
    await table.delete(KEY, condition=Attr("number") == 0, into=Receipt)
    assert next(numbers) == 1


async def test_an_update_creates_no_item_that_its_class_cannot_read(autojump_clock, table):
    @dataclass
    class Named:
        id: str
        name: str
        used: int = 0

    with pytest.raises(ConditionalCheckFailed) as alone:
        await table.update(KEY, Add("used", 1), into=Named)
    with pytest.raises(TransactionCanceled) as together:
        async with table.client.transaction() as t:
            t.update(
                table, KEY, Add("used", 1), condition="attribute_not_exists(id) OR used > used2", of=Named
            )
    for caught in alone, together:
        assert "a new Named needs name" in "".join(traceback.format_exception_only(caught.value))
    assert await table.get(KEY) is None
    assert await table.update(KEY, Set("name", "n"), into=Named) == Named("a", "n")
    assert await table.update(KEY, Add("used", 1), into=Named) == Named("a", "n", 1)
