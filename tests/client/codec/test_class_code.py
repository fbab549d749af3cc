"""When a class's own code runs on a request, and that a written value is found again."""

import itertools
import uuid
from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal
from typing import Annotated, Literal

import attrs
import pydantic
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from client.rendered import item_of
from client.stage import Place, everywhere
from trinamo.client import (
    Add,
    Attr,
    CannotLoad,
    ConditionalCheckFailed,
    Delete,
    Index,
    NotAnAttribute,
    OmitNone,
    Remove,
    Set,
    Sparse,
    VersionConflict,
)
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.entities.report import Verification

KEY = {"pk": "ID#1"}
Code = Annotated[str, pydantic.AfterValidator(str.upper)]
Weight = Annotated[int, pydantic.Field(gt=0), pydantic.PlainSerializer(lambda grams: f"{grams} g")]


@pytest.fixture
def place(thread_cluster):
    return Place("asyncio", "tcp", thread_cluster)


async def table_of(stage, **options):
    table = stage.db.table(uuid.uuid4().hex, **options)
    await table.create({"pk": "S"}, indexes=[Index("gsi", {"gpk": "S"})])
    return table


async def stored(table):
    return await table.get(KEY, consistent=True)


class View(pydantic.BaseModel):
    pk: Annotated[str, pydantic.PlainSerializer(str.lower)]
    code: Code = ""
    codes: dict[str, Code] = {}
    weight: Weight = 1
    state: Literal["new"] = "new"


@pytest.mark.parametrize(
    ("by_annotation", "item"),
    [(False, {"pk": "id#1", "code": "SECRET"}), (True, {"pk": "ID#1", "code": "secret"})],
)
def test_the_switch_decides_whether_a_class_changes_a_request(place, by_annotation, item):
    async def scenario(stage):
        table = await table_of(stage, by_annotation=by_annotation)
        await table.update(KEY, Set("code", "secret"), into=View)
        async with stage.db.transaction() as t:
            t.update(table, KEY, Set("code", "secret"), of=View)
        assert await table.scan(consistent=True).all() == [item]

    place.run(scenario)


class Decoded(pydantic.BaseModel):
    weight: Weight

    @pydantic.model_validator(mode="before")
    @classmethod
    def decode(cls, item):
        return {"weight": str(item["weight"]).removesuffix(" g")}


@pytest.mark.parametrize("bound", [5, 0])
def test_a_serializer_whose_output_the_class_cannot_read_is_skipped_only_by_annotation(bound):
    with pytest.raises(NotAnAttribute, match=r"^View.weight: the class cannot read.*by_annotation=True"):
        ItemRequests("t").make(filter=Attr("weight") > bound, of=View)
    request = ItemRequests("t", code="off").make(filter=Attr("weight") > bound, of=View)
    assert request["ExpressionAttributeValues"] == {":v0": {"N": str(bound)}}


def test_a_serializer_is_used_if_the_class_can_read_its_output():
    request = ItemRequests("t").make(filter=Attr("weight") > 5, of=Decoded)
    assert request["ExpressionAttributeValues"] == {":v0": {"S": "5 g"}}


@everywhere
async def test_only_the_class_of_the_new_item_rejects_a_value(stage):
    table = await table_of(stage, by_annotation=False)
    await table.put({"pk": "a"})
    with pytest.raises(CannotLoad):
        await table.update({"pk": "a"}, Set("state", "sold"), into=View)
    await table.update({"pk": "a"}, Set("state", "sold"), Set("weight", "none"), returning="old", into=View)
    assert await table.get({"pk": "a"}, consistent=True) == {"pk": "a", "state": "sold", "weight": "none"}


class Modeled(pydantic.BaseModel, str_strip_whitespace=True):
    id: str = "1"
    code: Annotated[Code | None, OmitNone] = None
    codes: set[Code] = set()


class Prefixed(pydantic.BaseModel):
    id: str = "1"
    code: Code | None = None
    codes: set[Code] = set()

    @pydantic.field_serializer("codes")
    def prefix(self, codes):
        return {"C" + each.removeprefix("C") for each in codes}


@attrs.frozen
class Converted:
    id: str = "1"
    code: str | None = attrs.field(default=None, converter=attrs.converters.optional(str.upper))
    codes: frozenset[str] = attrs.field(default=frozenset(), converter=frozenset)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cls", "is_entity"), list(itertools.product([Modeled, Prefixed, Converted], [True, False]))
)
def test_a_written_value_is_found_again(place, cls, is_entity):
    texts = st.text("aB ß", max_size=3)

    @settings(max_examples=6, deadline=None)
    @given(texts | st.none(), st.sets(texts, min_size=1, max_size=2))
    @example("a ", {"a "})
    @example(None, {"a", "A"})
    def check(value, members):
        async def scenario(stage):
            table = await table_of(stage)
            entity = table.entity(cls, key={"pk": "ID#{id}"})
            await entity.put(cls(codes={"CZ"}))
            target, key, into = (entity, {"id": "1"}, {}) if is_entity else (table, KEY, {"into": cls})

            async def holds(condition):
                return bool(await target.scan(filter=condition, consistent=True, **into).all())

            await target.update(key, Set("code", value), Add("codes", members), **into)
            code = Attr("code")
            assert await holds((code == value) & code.is_in(["x", value]) & ~(code != value))
            assert not await holds((code != value) | ~(code == value) | (code == "x"))
            for member in members:
                assert await holds(Attr("codes").contains(member))
                assert not await holds(~Attr("codes").contains(member))
            await target.update(key, Delete("codes", members), **into)
            assert (await stored(table))["codes"] == {"CZ"}
            await table.drop()

        place.run(scenario)

    check()


@everywhere
async def test_values_that_were_stored_as_given_still_match(stage):
    table = await table_of(stage)
    await table.put({**KEY, "code": "ab", "codes": {"ab", "AB", "Z"}})
    many = [f"x{number}" for number in range(99)]
    condition = (Attr("code") == "ab") & Attr("code").is_in([*many, "ab"]) & Attr("codes").contains("ab")
    assert (await table.update(KEY, Delete("codes", {"ab"}), condition=condition, into=Modeled)).codes == {
        "Z"
    }


class Range(pydantic.BaseModel):
    id: str = "1"
    low: int = 0
    marks: list[int] = []
    high: int = 5
    version: int = 0

    @pydantic.field_validator("high")
    @classmethod
    def is_highest(cls, high, info):
        assert high >= max([info.data["low"], *info.data["marks"]])
        return high


@pytest.mark.slow
@pytest.mark.parametrize("version", [None, "version"])
def test_an_update_of_an_object_leaves_a_readable_item(place, version):
    async def scenario(stage):
        ranges = (await table_of(stage)).entity(Range, key={"pk": "ID#{id}"}, version=version)
        obj = await ranges.put(Range(marks=[1]))
        for change in (
            Set("low", 6),
            Set("high", -1),
            Add("low", 6),
            Set("low", Attr("high") + 1),
            Set("marks[0]", 6),
            Set("marks", Attr("marks").append([6])),
        ):
            with pytest.raises(CannotLoad, match="rejects this update"):
                await ranges.update(obj, change)
        with pytest.raises(ConditionalCheckFailed):
            await ranges.update(obj, Set("low", 6), condition=Attr("high") > 6)
        assert await ranges.get(obj, consistent=True) == obj
        await ranges.update(obj, Set("high", 9), Remove("marks[0]"))
        if version is None:
            assert (await ranges.update(obj, Set("low", 8))).low == 8
        else:
            with pytest.raises(VersionConflict):
                await ranges.update(obj, Set("low", 20))

    place.run(scenario)


def test_an_update_is_checked_against_the_attributes_that_the_item_has(place):
    class Quota(pydantic.BaseModel):
        id: str
        left: int = pydantic.Field(0, ge=0)

    async def scenario(stage):
        table = await table_of(stage)
        await table.put({**KEY, "id": "1"})
        quotas = table.entity(Quota, key={"pk": "ID#{id}"})
        assert (await quotas.update(Quota(id="1"), Set("left", Attr("left").if_missing(5) - 1))).left == 4

    place.run(scenario)


def test_an_object_that_cannot_be_stored_serves_as_a_key(place):
    class Labeled(pydantic.BaseModel):
        id: str
        size: str = ""
        count: int = 0

        def model_dump(self, **options):
            return super().model_dump(**options) | {"label": {"s": "small"}[self.size]}

    async def scenario(stage):
        entity = (await table_of(stage)).entity(Labeled, key={"pk": "ID#{id}"})
        await entity.put(Labeled(id="1", size="s"))
        assert (await entity.update(Labeled(id="1"), Set("count", 1))).count == 1

    place.run(scenario)


@dataclass
class Stock:
    id: str
    shop: str
    count: int
    level: str = ""
    double: int = field(init=False)
    token: str = field(init=False)
    version: int = 0

    def __post_init__(self):
        self.level = "low" if self.count < 3 else "high"
        self.double = self.count * 2
        self.token = uuid.uuid4().hex


class Computed(pydantic.BaseModel):
    id: str
    shop: str
    count: int
    version: int = 0

    @pydantic.computed_field
    def double(self) -> int:
        return self.count * 2


@pytest.mark.slow
@pytest.mark.parametrize("way", ["set", "add", "transaction", "changed object", "unsaved change"])
def test_a_version_lets_an_update_store_derived_fields_and_their_keys(place, way):
    async def scenario(stage):
        table = await table_of(stage)
        low = Sparse({"gpk": "{shop}#{level}"}, when=lambda level: level == "low")
        stocks = table.entity(Stock, key={"pk": "ID#{id}"}, indexes={"gsi": low}, version="version")
        stock = await stocks.put(Stock("1", "a", 5))
        before = await stored(table)
        if way == "transaction":
            async with stage.db.transaction() as t:
                t.update(stocks, stock, Set("count", 2))
        else:
            stock.count = 2 if way == "changed object" else 5
            stock.shop = "b" if way == "unsaved change" else "a"
            await stocks.update(stock, Add("count", -3) if way == "add" else Set("count", 2))
        changed = {"count": 2, "level": "low", "double": 4, "gpk": "a#low", "version": 2}
        assert await stored(table) == before | changed

    place.run(scenario)


@pytest.mark.parametrize("version", ["version", None])
def test_a_computed_field_is_stored(place, version):
    async def scenario(stage):
        table = await table_of(stage)
        entity = table.entity(Computed, key={"pk": "ID#{id}"}, version=version)
        await entity.update(await entity.put(Computed(id="1", shop="a", count=5)), Set("count", 2))
        assert (await stored(table))["double"] == 4

    place.run(scenario)


class Tally(pydantic.BaseModel):
    id: str = "1"
    codes: set[Code] = {"A", "B"}
    spare_count: int = pydantic.Field(4, alias="spareCount")
    version: int = 0

    @pydantic.computed_field
    def total(self) -> int:
        return len(self.codes) + self.spare_count


@everywhere
async def test_a_derived_field_follows_what_dynamodb_computes(stage):
    table = await table_of(stage)
    tallies = table.entity(Tally, key={"pk": "ID#{id}"}, version="version")
    tally = await tallies.put(Tally())
    one_more = Set("spare_count", Attr("spare_count").if_missing(0) + 1)
    for change, total in (Delete("codes", {"a"}), 5), (one_more, 6), (Add("codes", {"b", "c"}), 7):
        tally = await tallies.update(tally, change)
        assert (await stored(table))["total"] == tally.total == total


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"exclude": {"price"}}, "price\n  Field required"),
        ({"exclude": {"note"}}, "Offer.note: model_dump drops it"),
        ({"mode": "json"}, "reformats the field price"),
        ({"exclude_none": True}, None),
    ],
)
def test_an_override_that_loses_a_field_is_rejected(options, error):
    class Offer(pydantic.BaseModel):
        price: Decimal
        at: datetime = pydantic.Field(default_factory=lambda: datetime(2040, 1, 1, tzinfo=UTC))
        note: str | None = None
        hidden: str = pydantic.Field("h", exclude=True)

        def model_dump(self, **given):
            return super().model_dump(**given | options)

    offer = Offer(price=Decimal("1.5"), note="n")
    if error is None:
        assert item_of(offer).keys() == {"price", "at", "note"}
    else:
        with pytest.raises(ValueError, match=error):
            item_of(offer)


@dataclass
class Part:
    name: str
    note: str | None = None
    count: int = 1


@dataclass
class Kit:
    id: str
    shelf: str
    parts: list[Part]
    color: str = "red"


@everywhere
async def test_verify_reports_what_a_put_would_add(stage):
    table = await table_of(stage)
    kits = table.entity(Kit, key={"pk": "ID#{id}"}, indexes={"gsi": {"gpk": "S#{shelf}"}})
    await table.put({**KEY, "gpk": "S#a", "parts": [{"name": "a"}, {"name": "b"}]})
    report = await kits.verify()
    added = [("added", "color", 1), ("added", "id", 1), ("added", "parts[].count", 1)]
    harmful = [("copied", "shelf", 1), ("added", "parts[].note", 1)]
    assert [(each.kind, each.attribute, each.count) for each in report.mismatches] == harmful
    assert [(each.kind, each.attribute, each.count) for each in report.additions] == added
    assert "would add 'color'" in str(report)
    assert not report
    # A put now loses nothing, so the result is as good as in 0.7.0.
    await table.update(KEY, Set("shelf", "a"))
    report = await kits.verify()
    assert report
    assert report == Verification("Kit", 1, 1, ())
    assert "OmitNone" in {each.attribute: each.fix for each in report.additions}["parts[].note"]


@pytest.mark.parametrize("template", ["{gpk}", "cat"])
def test_a_tag_is_an_index_key(place, template):
    @dataclass
    class Cat:
        id: str
        age: int = 0

    @dataclass
    class Tagged(Cat):
        gpk: str = "cat"

    async def scenario(stage):
        table, cls = await table_of(stage), Cat if template == "cat" else Tagged
        key = {"pk": "ID#{id}"}
        with pytest.raises(ValueError, match="both a key and the tag"):
            table.entity(Cat, key=key, indexes={"gsi": {"gpk": "dog"}}, tag={"gpk": "cat"})
        cats = table.entity(cls, key=key, indexes={"gsi": {"gpk": template}}, tag={"gpk": "cat"})
        await cats.put(cls("1"))
        await cats.update({"id": "2"}, Set("age", 3), upsert=True)
        assert await cats.verify()
        assert sorted(each.age for each in await cats.index("gsi").query().all()) == [0, 3]

    place.run(scenario)
