"""Each way to write a value stores what a put of its object stores, and a condition on the value finds it."""

import dataclasses
import enum
import random
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Annotated, NewType
from uuid import UUID

import attrs
import pydantic
import pytest

from trinamo.client import (
    Attr,
    Converter,
    EpochSeconds,
    NotAnAttribute,
    OmitNone,
    Remove,
    Set,
    connect,
    formats,
)
from trinamo.testing import cluster

pytestmark = pytest.mark.slow

MILLS = Converter(lambda amount: int(amount * 1000), lambda mills: Decimal(mills) / 1000)
SEALED = Converter(lambda text: text.encode("utf-16-be"), lambda held: held.decode("utf-16-be"), strict=True)
Suit = enum.Enum("Suit", "CLUBS HEARTS SPADES")
Iban = NewType("Iban", str)
Seconds = Annotated[datetime, EpochSeconds]


@dataclasses.dataclass
class Stop:
    at: Seconds


def text(rng):
    return "".join(rng.choices("aZ9 #$é", k=8))


def amount(rng):
    return Decimal(rng.randrange(-(10**9), 10**9)) / 1000


def moment(rng):
    return datetime(2020, 1, 1, tzinfo=UTC) + timedelta(milliseconds=rng.randrange(10**12))


def uuid(rng):
    return UUID(int=rng.getrandbits(128))


# The annotation, a source of values, and the table's converters.
KEY_FIELDS = {
    "str": (str, text, {}),
    "Decimal": (Decimal, amount, {}),
    "bytes": (bytes, lambda rng: rng.randbytes(5), {}),
    "datetime": (datetime, moment, {}),
    "enum": (Suit, lambda rng: rng.choice(list(Suit)), {}),
    "seconds": (Seconds, moment, {}),
    "milliseconds": (Annotated[datetime, formats.EpochMilliseconds], moment, {}),
    "mills": (Annotated[Decimal, MILLS], amount, {}),
    "sealed": (Annotated[str, SEALED], text, {}),
    "UUID in braces": (Annotated[UUID, Converter(lambda each: f"{{{each}}}", UUID)], uuid, {}),
    "table's NewType": (Iban, text, {Iban: SEALED}),
    "table's mills": (Decimal, amount, {Decimal: MILLS}),
    "seconds beside mills": (Seconds, moment, {Decimal: MILLS}),
    "float beside mills": (float, lambda rng: rng.random(), {Decimal: MILLS}),
}
FIELDS = KEY_FIELDS | {
    "None": (str | None, lambda rng: None, {}),
    "OmitNone": (Annotated[str | None, OmitNone], lambda rng: None, {}),
    "empty set": (set[int], lambda rng: set(), {}),
    "set of seconds": (set[Seconds], lambda rng: {moment(rng), moment(rng)}, {}),
    "objects": (list[Stop], lambda rng: [Stop(moment(rng))], {}),
    "ambiguous union": (str | UUID, uuid, {}),
}

_LEFT_OUT = "None is left out, so that `missing()` holds."
# All differences from the rule, by field, write and check. Each of them must occur.
EXCEPTIONS = {
    ("None", "Remove", "form"): _LEFT_OUT,
    ("None", "upsert of the default", "form"): _LEFT_OUT,
}
KEY = {"id": "k"}


def declare(kind, hint, value):
    body = {"__annotations__": {"id": str, "value": hint, "n": int}, "__module__": __name__, "n": 0}
    if value is None:
        body["value"] = None
    if kind == "pydantic":
        return type("Row", (pydantic.BaseModel,), body)
    return (attrs.define if kind == "attrs" else dataclasses.dataclass)(type("Row", (), body))


def writes_of(db, table, entity, obj):
    cls, change = type(obj), Set("value", obj.value)

    async def transact(verb, *arguments, **options):
        async with db.transaction() as t:
            getattr(t, verb)(*arguments, **options)

    writes = {
        "put": lambda: table.put(obj),
        "put of a mapping": lambda: table.put({**KEY, "value": obj.value}, of=cls),
        "batch": lambda: table.batch_put([obj]),
        "update": lambda: table.update(KEY, change, into=cls),
        "put in a transaction": lambda: transact("put", table, obj),
        "update in a transaction": lambda: transact("update", table, KEY, change, of=cls),
        "entity's put": lambda: entity.put(obj),
        "entity's batch": lambda: entity.batch_put([obj]),
        "entity's update": lambda: entity.update(KEY, change),
        "entity's put in a transaction": lambda: transact("put", entity, obj),
        "entity's update in a transaction": lambda: transact("update", entity, KEY, change),
        "upsert": lambda: entity.update(KEY, change, upsert=True),
    }
    if obj.value is None:
        writes["Remove"] = lambda: entity.update(KEY, Remove("value"))
        writes["upsert of the default"] = lambda: entity.update(KEY, Set("n", 0), upsert=True)
    return writes


async def differences(db, table, obj):
    cls, at = type(obj), Attr("value")
    entity = table.entity(cls, key={"id": "{id}"})
    is_equal = (at == obj.value) & ~(at != obj.value) & at.is_in([obj.value])
    await table.put(obj)
    wanted = (await table.get(KEY)).get("value", "missing")
    found = set()
    for path, write in writes_of(db, table, entity, obj).items():
        await (table.delete(KEY) if path.startswith("upsert") else table.put({**KEY, "value": "earlier"}))
        try:
            await write()
        except NotAnAttribute:
            found.add((path, "accepted"))
            continue
        checks = {
            "form": (await table.get(KEY)).get("value", "missing") == wanted,
            "read": await entity.get(KEY) == obj,
            "table's filter": await table.scan(filter=is_equal, into=cls).all(),
            "entity's filter": await entity.scan(filter=is_equal).all(),
        }
        if checks["entity's filter"]:
            await entity.delete(KEY, condition=is_equal)
        found |= {(path, check) for check, holds in checks.items() if not holds}
    return found


@pytest.mark.parametrize("kind", ["dataclass", "attrs", "pydantic"])
async def test_each_write_stores_the_form_of_a_put_and_a_condition_finds_it(kind, autojump_clock):
    rng, found = random.Random(kind), set()
    async with cluster(nodes=1) as running, connect(running) as db:
        await db.table("rows").create({"id": "S"})
        for name, (hint, draw, converters) in FIELDS.items():
            value = draw(rng)
            obj = declare(kind, hint, value)(**KEY, value=value)
            table = db.table("rows", floats=True, converters=converters)
            found |= {(name, *each) for each in await differences(db, table, obj)}
    assert found == set(EXCEPTIONS)


@pytest.mark.parametrize("name", KEY_FIELDS)
async def test_a_value_gives_the_same_key_on_every_path(name, autojump_clock):
    hint, draw, converters = KEY_FIELDS[name]
    value = draw(random.Random(name))
    cls = declare("dataclass", hint, value)
    obj = cls("k", value)
    async with cluster(nodes=1) as running, connect(running) as db:
        for style, template in ("text", "V#{value}"), ("native", "{value:native}"):
            table = db.table(style, floats=True, converters=converters)
            entity = table.entity(cls, key={"id": "{id}", "sk": template})
            (stored_as,) = entity.dump(obj)["sk"]
            await table.create({"id": "S", "sk": stored_as})
            await entity.put(obj)
            assert await entity.get(obj) == obj
            assert await entity.query(id="k", value=value).all() == [obj]

            table = db.table(f"{style}-index", floats=True, converters=converters)
            await table.create({"id": "S"})
            entity = table.entity(cls, key={"id": "{id}"}, indexes={"i": {"gpk": "G", "gsk": template}})
            await entity.put(obj)
            put = await table.get(KEY)
            await entity.update(KEY, Set("value", value))
            assert await table.get(KEY) == put

        table = db.table("plain", floats=True, converters=converters)
        await table.create({"value": stored_as})
        await table.put(obj)
        assert await table.batch_get([{"value": value}], into=cls) == [obj]
        await table.batch_delete([{"value": value}], into=cls)
        assert await table.scan().all() == []
