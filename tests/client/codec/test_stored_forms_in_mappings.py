"""`put(mapping, into=)` converts no stored form again, and skips no converter."""

import itertools
from dataclasses import field, make_dataclass
from datetime import UTC, datetime
from typing import Annotated

import pydantic
import pytest

from client.test_repair_of_stored_values import decrypt, encrypt, repair
from trinamo.client import (
    Attr,
    Converter,
    EpochSeconds,
    NotAnAttribute,
    Remove,
    Set,
    connect,
)
from trinamo.testing import cluster

pytestmark = pytest.mark.slow

KEY = {"id": "a"}
Sealed = Annotated[str, Converter(encrypt, decrypt, strict=True)]
Lenient = Annotated[str, Converter(encrypt, lambda _: "[erased]", strict=True)]
Secret = Annotated[
    pydantic.SecretStr,
    Converter(
        lambda it: encrypt(it.get_secret_value()), lambda it: pydantic.SecretStr(decrypt(it)), strict=True
    ),
]
Card = make_dataclass("Card", [("pin", Sealed), ("uses", int, 0)])
PLACES = {
    "field": (Sealed, "1234"),
    "lenient load": (Lenient, "1234"),
    "secret": (Secret | None, "1234"),
    "nested": (Card, {"pin": "1234"}),
    "union": (make_dataclass("Bank", [("iban", str)]) | Card, {"pin": "1234"}),
    "list": (list[Card], [{"pin": "1234"}]),
    "dict": (dict[str, Secret], {"bank": "1234"}),
    "set": (set[Sealed], {"1234", "12345"}),
}
each_place = pytest.mark.parametrize(("hint", "value"), PLACES.values(), ids=PLACES)


@pytest.fixture
async def table():
    async with cluster(nodes=1) as running, connect(running) as db:
        await db.table("wallets").create({"id": "S"})
        yield db.table("wallets")


def wallet(*declaration):
    return make_dataclass("Wallet", [("id", str), ("value", *declaration)])


@each_place
@pytest.mark.parametrize("returning", [None, "old"])
async def test_a_value_that_may_be_a_stored_form_is_rejected_unless_the_program_says(
    autojump_clock, table, hint, value, returning
):
    with pytest.raises(NotAnAttribute, match=r"Wallet\.value: a dict does not show .* of="):
        await table.put(KEY | {"value": value}, into=wallet(hint), returning=returning)
    assert await table.get(KEY) is None
    await table.put(KEY | {"value": value}, of=wallet(hint), returning=returning)
    assert "sealed:4321" in str(await table.get(KEY))


async def test_a_nested_converter_that_changes_the_type_shows_its_form(autojump_clock, table):
    card = make_dataclass(
        "Card", [("pin", Annotated[str, Converter(str.encode, bytes.decode)]), ("bank", str)]
    )
    await table.put(KEY | {"value": {"pin": "1", "bank": "b"}}, into=wallet(card))
    await table.put(await table.get(KEY), into=wallet(card))
    assert (await table.get(KEY, into=wallet(card))).value == card("1", "b")


async def test_a_dict_for_a_nested_object_is_not_converted_twice(autojump_clock, table):
    await table.put(wallet(Card)("a", Card("1234")))
    with pytest.raises(NotAnAttribute, match="a dict does not show"):
        await table.update(KEY, Set("value", (await table.get(KEY))["value"]), into=wallet(Card))
    with pytest.raises(NotAnAttribute, match="a dict does not show"):
        await table.put(wallet(Card)("a", (await table.get(KEY))["value"]))
    assert (await table.get(KEY, into=wallet(Card))).value == Card("1234")


class Renamed(pydantic.BaseModel):
    id: str
    value: Sealed = pydantic.Field(alias="v")


@pytest.mark.parametrize("into", [Renamed, wallet(str) | wallet(Sealed)], ids=["alias", "union"])
async def test_no_other_put_skips_a_strict_converter(autojump_clock, table, into):
    with pytest.raises(NotAnAttribute, match="a dict does not show"):
        await table.put(KEY | {"value": "1234"}, into=into)
    assert await table.get(KEY) is None


async def test_a_time_in_a_nested_dict_takes_the_form_of_its_field(autojump_clock, table):
    lease, end = (
        make_dataclass("Lease", [("end", Annotated[datetime, EpochSeconds])]),
        datetime(2030, 1, 1, tzinfo=UTC),
    )
    await table.put(KEY | {"value": [{"end": end}]})
    is_unchanged = Attr("value") == [{"end": end}]
    for _ in "text", "seconds":
        await table.put(KEY | {"value": [{"end": end}]}, into=wallet(list[lease]), condition=is_unchanged)
        assert (await table.get(KEY))["value"] == [{"end": end.timestamp()}]


@pytest.mark.parametrize("path", ["id", "value.pin"])
async def test_the_documented_repair_leaves_one_conversion(autojump_clock, table, path):
    is_key = path == "id"
    cls = make_dataclass("Wallet", [("id", Sealed if is_key else str), ("value", dict if is_key else Card)])
    for name, conversions in ("a", 1), ("b", 2), ("c", 3):
        item = {"id": name, "value": {"pin": "1234"}}
        for _ in range(conversions):
            await table.delete({"id": item["id"]})
            await table.put(item, of=cls)
            item = await table.get({"id": encrypt(item["id"]) if is_key else name})
    for _ in range(2):
        await repair("repair_secrets")(table, path)
        found = {each.id: each.value async for each in table.scan(into=cls)}
        assert found == dict.fromkeys("abc", {"pin": "1234"} if is_key else Card("1234"))


async def test_a_comparison_with_none_runs_no_factory_that_may_have_an_effect(autojump_clock, table):
    numbers = itertools.count()
    cases = [
        (int, field(default_factory=numbers.__next__), 0),
        (int | None, field(default_factory=[].pop), 0),
        (int | None, field(default_factory=numbers.__next__), 0),
        (int, field(default_factory=lambda: None), 1),
        (int, None, 1),
    ]
    for hint, default, count in cases:
        cls = wallet(hint, default)
        wallets = (other := table.client.table("wallets")).entity(cls, key={"id": "{id}"})
        await wallets.put(cls("a", 1))
        await other.update(KEY, Remove("value"))
        assert len(await wallets.scan(filter=Attr("value") == None).all()) == count  # noqa: E711
    assert next(numbers) == 0


@pytest.mark.parametrize("damaged", ["1234", encrypt(encrypt("1234"))], ids=["plain", "twice"])
async def test_a_repair_reaches_into_lists_and_sets(autojump_clock, table, damaged):
    await table.put(KEY | {"cards": [{"pins": {damaged, encrypt("56")}, "bank": "b"}, None, {}]})
    await repair("repair_secrets")(table, "cards.pins")
    assert (await table.get(KEY))["cards"] == [{"pins": {"sealed:4321", "sealed:65"}, "bank": "b"}, None, {}]
