"""Entities in tables that other code wrote: `verify`, key formats, kept attributes and `Schema`."""

from dataclasses import dataclass, field, make_dataclass, replace
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any

import pydantic
import pytest

from client.stage import Place, everywhere
from trinamo.client import CannotLoad, Key, Schema, Set, Sparse, formats
from trinamo.client.entities.verification import MISMATCHES_MAX

NOON = datetime(2026, 5, 4, 12, 0, 0, 250_000, tzinfo=UTC)
KEY = {"pk": "SHELF#{shelf}", "sk": "BOOK#{title}"}


@pytest.fixture
def place(thread_cluster):
    return Place("asyncio", "tcp", thread_cluster)


@dataclass
class Size:
    width: int


@dataclass
class Book:
    shelf: str
    title: str
    pages: int = 0
    sizes: list[Size] = field(default_factory=list)
    cover: bytes = b""


def stored(title, **more):
    return {"pk": "SHELF#top", "sk": f"BOOK#{title}", "shelf": "top", "title": title, **more}


async def library(stage, *items):
    table = stage.db.table("library")
    await table.create({"pk": "S", "sk": "S"})
    await table.batch_put(items)
    return table


@everywhere
async def test_verify_counts_each_kind_and_writes_nothing(stage):
    table = await library(
        stage,
        stored("fine"),
        stored("a", isbn="1"),
        stored("b", isbn="2", sizes=[{"width": 1, "depth": 2}]),
        stored("5$"),
        stored("No#1"),
        stored("c", pages="many"),
        {"pk": "SIZE", "sk": "502_10"},
        {"pk": "LAMP", "sk": "1"},
    )
    table.entity(Size, key={"pk": "SIZE", "sk": "{width}"})
    books, before = table.entity(Book, key=KEY), await table.scan().all()
    report = await books.verify()
    assert (bool(report), report.scanned, report.matched) == (False, 8, 5)
    assert [(each.kind, each.attribute, each.count) for each in report.mismatches] == [
        ("dropped", "isbn", 2),
        ("dropped", "sizes[].depth", 1),
        ("key", "sk", 1),
        ("skipped", "pk", 1),
        ("skipped", "sk", 1),
        ("unreadable", "pages", 1),
    ]
    assert "stored:  'BOOK#5$'\n  written: 'BOOK#5$24'" in str(report)
    assert (await books.verify(limit=3)).scanned == 3
    assert await table.scan().all() == before


@everywhere
async def test_a_report_is_bounded(stage):
    table = await library(stage, stored("a", **{f"day{n}": n for n in range(MISMATCHES_MAX + 30)}))
    rest, *named = (await table.entity(Book, key=KEY).verify()).mismatches
    assert (rest.attribute, rest.count, len(named)) == ("*", 30, MISMATCHES_MAX)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "text", "style"),
    [
        (42, "00042", "05d"),
        (42, "42", "raw"),
        ("A $b", "a $b", "raw,lower"),
        ("eu", "EU", "raw,upper"),
        ("F#\n", "F#\n", "rest"),
        ("F#", "f#", "rest,lower"),
        (NOON, "2026-05-04T12:00:00.250Z", "%Y-%m-%dT%H:%M:%S.%3fZ"),
        (NOON, "2026-05-04T12:00:00.250000+0000", "%Y-%m-%dT%H:%M:%S.%f+0000"),
    ],
)
def test_the_template_that_verify_names_fits(place, value, text, style):
    cls = make_dataclass("Row", [("v", type(value))])

    async def scenario(stage):
        table = await library(stage, {"pk": "R", "sk": f"V#{text}", "v": value})
        [found] = (await table.entity(cls, key={"pk": "R", "sk": "V#{v}"}).verify()).mismatches
        assert found.fix == f"use the template 'V#{{v:{style}}}'"
        rows = table.entity(cls, key={"pk": "R", "sk": f"V#{{v:{style}}}"})
        assert await rows.verify()
        assert await rows.get(v=value) == cls(value)
        if style != "raw":
            assert await rows.query(Key("v") >= value).all() == [cls(value)]

    place.run(scenario)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("hint", "held", "name"),
    [
        (datetime, "2026-05-04T12:00:00.250Z", "JavaScriptDate"),
        (datetime | None, "2026-05-04T12:00:00.000000+0000", "PynamoDateTime"),
        (datetime, 1_800_000_000, "PynamoTTL"),
        (datetime, 1_800_000_000_123, "EpochMilliseconds"),
        (dict[str, int], '{"a": 1}', "JsonText"),
        (int, "007", "zero_padded(3)"),
    ],
)
def test_verify_names_the_format_of_a_value(place, hint, held, name):
    async def scenario(stage):
        table = await library(stage, {"pk": "R", "sk": "R", "v": held})
        rows = table.entity(make_dataclass("Row", [("v", hint)]), key={"pk": "R", "sk": "R"})
        assert [each.fix for each in (await rows.verify()).mismatches] == [f"annotate v with formats.{name}"]

    place.run(scenario)


@everywhere
async def test_a_rest_field_is_last_and_overlaps_longer_keys(stage):
    table = stage.db.table("library")
    with pytest.raises(ValueError, match="must be the end"):
        table.entity(Book, key={"pk": "{shelf:rest}#{title}"})
    table.entity(Book, key={"pk": "B#{title:rest}"})
    with pytest.raises(ValueError, match="can have the same key"):
        table.entity(Size, key={"pk": "B#x#{width}"})
    table.entity(Size, key={"pk": "S#x#{width}"})


@everywhere
async def test_a_class_keeps_undeclared_attributes_on_request(stage):
    @dataclass
    class Open(Book):
        others: dict[str, Any] = field(default_factory=dict)

    others = {"price": Decimal("1.5"), "ids": {1, 2}, "deep": {"a": [None, b"x"]}, "others": True}
    table = await library(stage, stored("a", **others))
    books = table.entity(Open, key=KEY, extra="others")
    book = await books.update({"shelf": "top", "title": "a"}, Set("pages", 1))
    assert book.others == others
    await books.put(replace(book, pages=2))
    assert await table.scan().all() == [stored("a", pages=2, sizes=[], cover=b"", **others)]
    assert await books.verify()
    with pytest.raises(ValueError, match="cannot have sk"):
        await books.put(replace(book, others={"sk": "x"}))
    with pytest.raises(ValueError, match="holds undeclared attributes"):
        await books.update(book, Set("others", {}))
    with pytest.raises(ValueError, match="must name a field"):
        table.entity(Open, key=KEY, extra="pages")


@pytest.mark.parametrize("extra", ["ignore", "allow", "forbid"])
def test_derived_attributes_are_no_extras_of_a_model(extra):
    class Loan(pydantic.BaseModel, extra=extra):
        id: int
        late: bool

    index = Sparse({"gpk": "LATE"}, when=lambda late: late)
    loans = Schema(Loan, key={"pk": "L#{id}"}, indexes={"late": index}, tag={"type": "loan"})
    loan = loans.load(loans.dump(Loan(id=1, late=True)))
    loan.late = False
    assert loans.dump(loan, plain=True) == {"pk": "L#1", "type": "loan", "id": 1, "late": False}


@everywhere
async def test_a_schema_converts_as_its_table_does(stage):
    schema, book, table = Schema(Book, key=KEY), Book("top", "a", cover=b"\xff"), await library(stage)
    await table.entity(schema).put(book)
    [item] = (await stage.db.call("Scan", {"TableName": "library"}))["Items"]
    [plain] = await table.scan().all()
    assert (schema.dump(book), schema.dump(book, plain=True)) == (item, plain)
    assert schema.load(item) == schema.load(plain, plain=True) == book
    assert schema.load(item | {"cover": {"B": b"\xff"}}) == book
    for wrong, message in (plain, "plain=True"), ({}, "lacks pk"), (item | {"sk": {"S": "X"}}, "not belong"):
        with pytest.raises(CannotLoad, match=message):
            schema.load(wrong)
    with pytest.raises(ValueError, match="the same floats= and converters="):
        stage.db.table("library", converters={datetime: formats.JavaScriptDate}).entity(schema)


def test_a_schema_reads_the_stream_events_of_lambda():
    schema = Schema(Book, key=KEY)
    ours, theirs = ({"pk": {"S": "SHELF#top"}, "sk": {"S": sk}} for sk in ("BOOK#a", "LAMP"))
    expiry = {
        "eventName": "REMOVE",
        "userIdentity": {"type": "Service", "principalId": "dynamodb.amazonaws.com"},
        "dynamodb": {"Keys": ours, "OldImage": ours | {"cover": {"B": "/w=="}}, "SequenceNumber": "7"},
    }
    other = {"eventName": "INSERT", "dynamodb": {"Keys": theirs, "NewImage": theirs}}
    [change] = schema.changes({"Records": [other, expiry]})
    assert (change.old, change.new) == (Book("top", "a", cover=b"\xff"), None)
    assert (change.kind, change.expired, change.number) == ("remove", True, "7")
    with pytest.raises(ValueError, match="not an event of DynamoDB Streams"):
        schema.changes({"Records": [{"body": "from SQS"}]})
