"""Each way to write with a class either raises and changes nothing, or stores an object that is read back equal."""

import dataclasses
import enum
import random
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Any, NamedTuple

import attrs
import pydantic
import pytest

from trinamo.client import Attr, Converter, EpochSeconds, OmitNone, Set, connect
from trinamo.testing import cluster

KEY = {"id": "row"}
DAWN = datetime(2031, 6, 1, 5, tzinfo=UTC)
GRAMS = Converter(lambda kilos: int(kilos * 1000), lambda grams: Decimal(grams) / 1000)
MIRRORED = Converter(lambda text: text[::-1], lambda text: text[::-1])
Tide = enum.Enum("Tide", {"EBB": "ebb", "FLOOD": "flood"})


@dataclasses.dataclass
class Boat:
    back: Annotated[datetime, EpochSeconds]


@dataclasses.dataclass
class Ferry(Boat):
    cars: int


class Field(NamedTuple):
    hint: Any
    default: Any
    valid: list[Any]
    doubtful: list[Any]


FIELDS = [
    Field(int, 4, [0, -3, 10**20], ["9", None, Decimal("0.5")]),
    Field(str, "calm", ["", "storm"], [7, None]),
    Field(Annotated[Decimal, GRAMS], Decimal(1), [Decimal("2.5"), Decimal(0)], [3, "much"]),
    Field(Annotated[str, MIRRORED], "aft", ["bow"], [["bow"]]),
    Field(
        Annotated[datetime, EpochSeconds],
        DAWN,
        [DAWN + timedelta(days=1)],
        ["soon", DAWN.replace(tzinfo=None)],
    ),
    Field(Tide | str, "slack", [Tide.EBB, "neap"], ["flood"]),
    Field(frozenset[str], frozenset({"crew"}), [frozenset({"pilot"})], [frozenset(), frozenset({1})]),
    Field(frozenset[str] | None, None, [frozenset({"pilot"}), None], [frozenset()]),
    Field(Annotated[str | None, OmitNone], None, ["quay", None], [5]),
    Field(Boat | None, None, [Boat(DAWN), None], [Ferry(DAWN, 3), Boat("late")]),
    Field(tuple[Boat, ...], (), [(Boat(DAWN),)], [(Boat(DAWN), Ferry(DAWN, 3))]),
]


def declare(kind, field, derives):
    """Return a class with the field `it`. With `derives`, it also computes the field `shown` from it."""
    body = {"__annotations__": {"id": str, "it": field.hint}, "__module__": __name__, "it": field.default}

    def derive(self):
        self.shown = self.it == field.default
        return self

    if derives:
        body["__annotations__"]["shown"] = bool
    if kind == "pydantic":
        body |= {"it": pydantic.Field(field.default, alias="It"), "model_config": {"populate_by_name": True}}
        if derives:
            body |= {"shown": False, "derive": pydantic.model_validator(mode="after")(derive)}
        return type("Row", (pydantic.BaseModel,), body)
    if derives and kind == "attrs":
        body |= {"shown": attrs.field(init=False), "__attrs_post_init__": derive}
    elif derives:
        body |= {"shown": dataclasses.field(init=False), "__post_init__": derive}
    return (attrs.define if kind == "attrs" else dataclasses.dataclass)(type("Row", (), body))


def build(cls, value):
    """Return an object. A model gets a value that it rejects by assignment, as a program could give it."""
    try:
        return cls(**KEY, it=value)
    except pydantic.ValidationError:
        obj = cls(**KEY)
        obj.it = value
        return obj


def ways(db, table, entity, obj):
    """Return the writes of a table, each beside the same write of an entity."""
    cls, change = type(obj), Set("it", obj.it)

    async def transact(verb, *arguments, **options):
        async with db.transaction() as t:
            getattr(t, verb)(*arguments, **options)

    return {
        "put": (lambda: table.put(obj), lambda: entity.put(obj)),
        "batch": (lambda: table.batch_put([obj]), lambda: entity.batch_put([obj])),
        "put in a transaction": (lambda: transact("put", table, obj), lambda: transact("put", entity, obj)),
        "update": (lambda: table.update(KEY, change, into=cls), lambda: entity.update(KEY, change)),
        "update of an object": (
            lambda: table.update(KEY, change, into=cls, returning=None),
            lambda: entity.update(cls(**KEY), change),
        ),
        "update in a transaction": (
            lambda: transact("update", table, KEY, change, of=cls),
            lambda: transact("update", entity, KEY, change),
        ),
    }


async def outcome(table, write, obj):
    """Return the item after a write, or None if the write is rejected."""
    cls = type(obj)
    await table.put(cls(**KEY))
    before = await table.get(KEY)
    try:
        await write()
    except TypeError, ValueError:
        assert await table.get(KEY) == before
        return None
    assert await table.scan(filter=Attr("it") == obj.it, into=cls).all() == [obj]
    item = await table.get(KEY)
    assert item.get("shown") == getattr(obj, "shown", None)
    return item


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 12))])
async def test_a_write_is_read_back_equal_or_changes_nothing(autojump_clock, seed):
    rng, rejected = random.Random(seed), 0
    async with cluster(nodes=1) as running, connect(running) as db:
        await db.table("rows").create({"id": "S"})
        for _ in range(60):
            field, kind, derives = (
                rng.choice(FIELDS),
                rng.choice(["dataclass", "attrs", "pydantic"]),
                rng.random() < 0.4,
            )
            is_valid = rng.random() < 0.5
            obj = build(
                declare(kind, field, derives), rng.choice(field.valid if is_valid else field.doubtful)
            )
            table = db.table("rows")
            way, writes = rng.choice(
                list(ways(db, table, table.entity(type(obj), key={"id": "{id}"}), obj).items())
            )
            of_table, of_entity = [await outcome(table, write, obj) for write in writes]
            assert of_table == of_entity, (way, obj)
            assert of_table is not None or not is_valid, (way, obj)
            rejected += of_table is None
    assert rejected > 5
