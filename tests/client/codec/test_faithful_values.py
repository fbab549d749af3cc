"""The client stores and matches a value as its class means it, or says that it cannot."""

from dataclasses import dataclass, make_dataclass, replace
from datetime import UTC, date, datetime
from decimal import Decimal
from typing import Annotated, Literal, TypedDict

import attrs
import pytest

from client.codec.test_same_value_on_every_path import MILLS, SEALED, Seconds
from trinamo.client import (
    Add,
    Attr,
    ConditionalCheckFailed,
    Converter,
    Index,
    NotAnAttribute,
    PartialObject,
    Remove,
    Set,
    connect,
)
from trinamo.testing import cluster

KEY = {"pk": "a"}
NOON = datetime(2029, 3, 9, 12, tzinfo=UTC)


@pytest.fixture
async def table():
    async with cluster(nodes=1) as running, connect(running) as db:
        table = db.table("silent")
        await table.create({"pk": "S"}, indexes=[Index("shelves", {"shelf": "S"}, "keys")])
        yield table


def holder(hint):
    return make_dataclass("Holder", [("pk", str), ("value", hint)])


@dataclass
class Loan:
    reader: str | None = None


@dataclass
class Book:
    code: str
    shelf: str = "top"
    price: Decimal = Decimal("0.5")
    loan: Loan | None = None


def books_in(table, template="B#{code}"):
    return table.entity(Book, key={"pk": template}, indexes={"shelves": {"shelf": "{shelf}"}})


async def listed(books):
    return await books.index("shelves", partial=True).query(shelf="top").first()


async def test_none_matches_a_missing_attribute_only_if_its_owner_exists(autojump_clock, table):
    books = books_in(table)
    await books.batch_put([Book("lent", loan=Loan("ida")), Book("never")])
    returned = await books.update({"code": "lent"}, Remove("loan.reader"))
    assert await books.scan(filter=Attr("loan.reader").is_in([None])).all() == [returned]
    with pytest.raises(ConditionalCheckFailed):
        await books.put(Book("new"), condition=Attr("loan").is_in([None]))


async def test_a_copy_of_each_partial_read_is_protected(autojump_clock, table):
    books = books_in(table)
    await books.put(Book("emma", price=Decimal(9)))
    for book in [await listed(books) for _ in range(3)]:
        with pytest.raises(PartialObject):
            await books.put(replace(book, shelf="low"))


async def test_a_partial_object_does_not_store_the_upper_case_of_its_key(autojump_clock, table):
    books = books_in(table, "B#{code:upper}")
    await books.put(Book("Emma"))
    with pytest.raises(PartialObject):
        await books.put(await listed(books))


async def test_the_guard_of_a_partial_object_is_not_converted_twice(autojump_clock, table):
    halves = Converter(lambda price: price / 2, lambda held: Decimal(held) * 2, strict=True)
    books = books_in(table.client.table(table.name, converters={Decimal: halves}))
    await books.put(Book("emma"))
    await books.put(replace(await listed(books), shelf="low"))
    assert await books.get(code="emma") == Book("emma", "low")


@pytest.mark.parametrize("strict", [False, True])
async def test_an_int_for_a_converted_decimal_is_rejected(autojump_clock, table, strict):
    cls = holder(Annotated[Decimal, attrs.evolve(MILLS, strict=strict)])
    await table.put(cls("a", Decimal(3)))
    await table.update(KEY, Add("value", Decimal(1)), condition=Attr("value") > 0, into=cls)
    for call in (
        lambda: table.put(cls("a", 7)),
        lambda: table.update(KEY, Add("value", -500), into=cls),
        lambda: table.delete(KEY, condition=Attr("value") >= 50, into=cls),
        lambda: table.put({**KEY, "value": 7000}, into=cls),
    ):
        with pytest.raises(NotAnAttribute, match=r"does not take the type int\. Pass a Decimal"):
            await call()
    assert await table.get(KEY, into=cls) == cls("a", Decimal(4))


async def test_a_strict_converter_rejects_a_value_that_is_no_stored_form(autojump_clock, table):
    with pytest.raises(NotAnAttribute, match="does not take the type"):
        await table.put(holder(Annotated[str, SEALED])("a", ["secret"]))
    assert await table.get(KEY) is None


async def test_a_converter_of_dates_that_cuts_a_datetime_is_rejected(autojump_clock, table):
    days = Converter(date.toordinal, datetime.fromordinal)
    with pytest.raises(NotAnAttribute, match="Give datetime its own converter"):
        await table.client.table(table.name, converters={date: days}).put(holder(datetime)("a", NOON))


class Private(TypedDict):
    kind: Literal["private"]
    text: Annotated[
        str, attrs.evolve(SEALED, strict=False)
    ]  # test_stored_forms_in_mappings.py has strict ones


class Public(TypedDict):
    kind: Literal["public"]
    text: str


async def test_a_mapping_takes_the_converters_of_its_member_of_a_union(autojump_clock, table):
    for kind, stored in ("private", b"\0x"), ("public", "x"):
        await table.put({**KEY, "kind": kind, "text": "x"}, into=Public | Private)
        assert (await table.get(KEY))["text"] == stored


async def test_a_mapping_never_stays_unconverted(autojump_clock, table):
    with pytest.raises(NotAnAttribute, match="fits several members"):
        await table.put({**KEY, "text": "x"}, into=Public | Private)
    assert await table.put({**KEY, "text": "x"}, into=Private, returning="old") is None
    assert (await table.get(KEY))["text"] == b"\0x"


async def test_an_annotation_that_cannot_be_evaluated_is_rejected(autojump_clock, table):
    with pytest.raises(NotAnAttribute, match="'Encrypted' is not defined") as caught:
        await table.put(holder("Encrypted")("a", "hunter2"))
    assert "hunter2" not in str(caught.value)
    assert await table.get(KEY) is None


async def test_a_converter_of_floats_permits_seconds_and_does_not_scale_them(autojump_clock, table):
    percent = Converter(lambda share: round(share * 100), lambda held: held / 100)
    table, cls = table.client.table(table.name, converters={float: percent}), holder(Seconds)
    await table.put(cls("a", NOON))
    later = await table.update(KEY, Add("value", 0.5), condition=Attr("value") == NOON.timestamp(), into=cls)
    assert later.value == NOON.replace(microsecond=500_000)


MONTHS = Converter(lambda day: day.year * 100 + day.month, lambda n: date(*divmod(n, 100), 1), strict=True)
ROUTE = Converter(list, lambda stops: (stops[0], stops[1], *stops[2:]), strict=True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("converter", "before", "change", "after"),
    [
        (MONTHS, date(2029, 3, 1), Add("value", 1), date(2029, 4, 1)),
        (MONTHS, date(2029, 3, 1), Set("value", Attr("value") - 1), date(2029, 2, 1)),
        (ROUTE, (1, 2), Set("value", Attr("value").append([3])), (1, 2, 3)),
    ],
)
async def test_a_strict_converter_takes_an_operand_in_the_stored_form(
    autojump_clock, table, converter, before, change, after
):
    cls = holder(Annotated[type(before), converter])
    await table.put(cls("a", before))
    assert (await table.update(KEY, change, into=cls)).value == after
    with pytest.raises(NotAnAttribute, match="does not take the type"):
        await table.update(KEY, Set("value", 1), into=cls)
