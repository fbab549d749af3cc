"""Updates, keys and conditions convert a field as a put does."""

import contextlib
import enum
import html
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Annotated, Any

import attrs
import pydantic
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from client.stage import Place, everywhere
from trinamo.client import (
    Add,
    Attr,
    CannotLoad,
    ConditionalCheckFailed,
    EpochSeconds,
    Key,
    NotAnAttribute,
    OmitNone,
    Remove,
    Set,
)

NOON = datetime(2040, 5, 4, 12, tzinfo=UTC)
Short = Annotated[str, pydantic.StringConstraints(max_length=3, to_lower=True)]
Seconds = Annotated[datetime, pydantic.PlainSerializer(lambda at: int(at.timestamp()))]


@pytest.fixture
def place(thread_cluster):
    return Place("asyncio", "tcp", thread_cluster)


@dataclass
class Plain:
    id: str
    name: str = "a"
    low: int = 0
    high: int = 5
    at: Annotated[datetime, EpochSeconds] = NOON
    tags: set[str] = field(default_factory=set)
    note: Any = "n"

    def __post_init__(self):
        self.name = self.name.lower()
        if self.low > self.high:
            raise ValueError("low is above high")


@attrs.frozen
class Attributed:
    id: str
    name: str = attrs.field(default="a", converter=str.lower, validator=attrs.validators.max_len(3))
    low: int = attrs.field(default=0, converter=int, validator=attrs.validators.ge(0))
    at: datetime = NOON
    tags: frozenset[str] = attrs.field(default=frozenset(), converter=frozenset)
    note: str = attrs.field(default="n", converter=attrs.converters.default_if_none("none"))


class Modeled(pydantic.BaseModel, frozen=True, str_strip_whitespace=True, populate_by_name=True):
    id: Short
    name: Short = pydantic.Field("a", alias="Name")
    low: int = pydantic.Field(0, ge=0)
    at: datetime = NOON
    tags: set[Short] = set()
    note: str | None = "n"

    @pydantic.field_serializer("at")
    def milliseconds(self, at):
        return int(at.timestamp()) * 1000

    @pydantic.field_validator("note")
    @classmethod
    def named(cls, note, info):
        return note or info.field_name

    @pydantic.model_validator(mode="after")
    def is_small(self):
        assert self.low + len(self.name) < 7
        return self


@pydantic.dataclasses.dataclass
class Validated:
    id: str
    name: Short = "a"
    low: pydantic.NonNegativeInt = 0
    at: datetime = NOON
    tags: frozenset[Short] = frozenset()
    note: str | None = "n"


async def entity_of(stage, cls, **options):
    table = stage.db.table(cls.__name__)
    await table.create({"pk": "S"})
    return table, table.entity(cls, key={"pk": "ID#{id}"}, **options)


TEXTS = st.text("aB #", max_size=5)
VALUES = {
    "name": TEXTS | st.none() | st.integers(0, 1),
    "low": st.integers(-3, 9) | st.sampled_from(["3", "x", None]),
    "at": st.integers(0, 10**12).map(lambda count: NOON + timedelta(microseconds=count)) | st.just("soon"),
    "tags": st.sets(TEXTS, max_size=2),
    "note": TEXTS | st.none(),
}


@pytest.mark.slow
@pytest.mark.parametrize("cls", [Plain, Attributed, Modeled, Validated])
def test_a_set_stores_what_a_put_of_the_changed_object_stores(place, cls):
    @settings(max_examples=20, deadline=None)
    @given(st.fixed_dictionaries(VALUES))
    def check(values):
        async def scenario(stage):
            table, entity = await entity_of(stage, cls, indexes={"names": {"gpk": "N#{name}"}})
            for name, value in values.items():
                await entity.put(cls(id="1"))
                with contextlib.suppress(ValueError, TypeError, AttributeError):
                    await entity.put(cls(id="1", **{name: value}))
                expected = await table.get({"pk": "ID#1"}, consistent=True)
                await entity.put(cls(id="1"))
                with contextlib.suppress(ValueError):
                    await entity.update(cls(id="1"), Set(name, value))
                assert await table.get({"pk": "ID#1"}, consistent=True) == expected
            await table.drop()

        place.run(scenario)

    check()


class Line(pydantic.BaseModel):
    unit_count: int = pydantic.Field(gt=0, alias="unitCount")


class Order(pydantic.BaseModel):
    id: str
    lines: list[Line] = [Line(unitCount=1)]
    parent: "Order | None" = None
    times: dict[str, Seconds] = {}
    tags: set[Short] = set()
    link: pydantic.HttpUrl | None = None


@everywhere
async def test_nested_paths_and_new_elements_follow_the_model(stage):
    table, orders = await entity_of(stage, Order)
    order = await orders.put(Order(id="1"))
    for change in (
        Set("lines[0].unit_count", 0),
        Set("lines", Attr("lines").append([{"unitCount": 0}])),
        Set("parent", Attr("parent").if_missing({"id": 5})),
        Remove("lines[0].unitCount"),
        Add("tags", {"long"}),
    ):
        with pytest.raises(ValueError, match=r"Order\."):
            await orders.update(order, change)
        assert await orders.get(order, consistent=True) == order
    changes = Set("lines[0].unit_count", "2"), Set("times.paid", NOON), Add("tags", {"A"})
    order = await orders.update(order, *changes, Set("link", "HTTP://Example.com"))
    updated = await table.get(orders.key(order), consistent=True)
    await orders.put(order)
    assert await table.get(orders.key(order), consistent=True) == updated
    assert updated["lines"] == [{"unitCount": 2}]


@everywhere
async def test_conditions_and_keys_follow_the_model(stage):
    _, entity = await entity_of(stage, Modeled)
    obj = await entity.put(Modeled(id="AB"))
    assert await entity.get(id="AB", consistent=True) == obj
    assert await entity.query(id="AB", consistent=True).all() == [obj]
    for condition in Attr("name") == "a", Attr("Name") < "too long", Attr("at") == NOON, Attr("at") > 5:
        assert await entity.scan(filter=condition, consistent=True).all() == [obj]
    with pytest.raises(ConditionalCheckFailed):
        await entity.put(obj, condition=Attr("name").missing())
    with pytest.raises(CannotLoad):
        await entity.update({"id": "long"}, Set("low", 1), upsert=True)
    assert await entity.scan(consistent=True).count() == 1


@everywhere
async def test_a_table_follows_the_model_of_into(stage):
    table = stage.db.table("times")
    await table.create({"at": "N"})
    await table.put(Modeled(id="1"))
    with pytest.raises(CannotLoad, match=r"Modeled\.low"):
        await table.update({"at": NOON}, Set("low", -1), into=Modeled)
    assert await table.query(Key("at") == NOON, into=Modeled, consistent=True).all() == [Modeled(id="1")]


@everywhere
async def test_a_stale_object_does_not_prevent_a_valid_update(stage):
    _, entity = await entity_of(stage, Plain)
    stale = await entity.put(Plain("1"))
    await entity.update(stale, Set("high", 9))
    assert (await entity.update(stale, Set("low", 8))).low == 8


class Color(enum.Enum):
    RED = "red"


class Paint(pydantic.BaseModel, strict=True):
    id: str
    color: Color | None = None
    code: Annotated[
        str,
        pydantic.BeforeValidator(lambda text: text.removeprefix("c-")),
        pydantic.PlainSerializer(lambda text: f"c-{text}"),
    ] = ""
    twin: str = pydantic.Field("1", max_length=1)

    @pydantic.field_validator("twin")
    @classmethod
    def is_id(cls, twin, info):
        assert twin == info.data.get("id")
        return twin


@everywhere
async def test_stored_forms_are_accepted_as_values(stage):
    table, paints = await entity_of(stage, Paint)
    paint = await paints.update(await paints.put(Paint(id="1")), Set("color", "red"), Set("code", "c-7"))
    assert (await table.get(paints.key(paint), consistent=True))["code"] == "c-7"
    await paints.delete(paint, condition=(Attr("code") == "7") & (Attr("code") == "c-7"))


def test_an_update_by_key_runs_a_validator_that_needs_other_fields(place):
    async def scenario(stage):
        table, paints = await entity_of(stage, Paint)
        await paints.update({"id": "1"}, Set("twin", "1"), upsert=True)
        with pytest.raises(CannotLoad, match="rejects this update"):
            await paints.update({"id": "2"}, Set("twin", "1"), upsert=True)
        with pytest.raises(CannotLoad, match="rejects this update"):
            await table.update({"pk": "ID#1"}, Set("twin", "2"), into=Paint)
        assert await paints.scan(consistent=True).all() == [Paint(id="1")]

    place.run(scenario)


def test_a_table_takes_the_python_name_of_an_aliased_field(place):
    async def scenario(stage):
        table, entity = await entity_of(stage, Modeled)
        key = entity.key(await entity.put(Modeled(id="1", name="b")))
        assert (
            await table.update(key, Remove("name"), condition=Attr("name") == "b", into=Modeled)
        ).name == "a"

    place.run(scenario)


class Reading(pydantic.BaseModel):
    id: str
    level: float | None = None
    raw: pydantic.Json[list[int]] | None = None
    secret: pydantic.SecretStr | None = None
    others: dict[str, Any] = {}


@everywhere
async def test_a_valid_value_stays_if_its_normalized_form_cannot_be_stored(stage):
    _, readings = await entity_of(stage, Reading)
    changes = Set("level", 5), Set("raw", "[1]"), Set("secret", "s")
    found = await readings.update({"id": "1"}, *changes, upsert=True)
    assert found == Reading(id="1", level=5, raw="[1]", secret="s")


@everywhere
async def test_the_field_for_undeclared_attributes_is_no_attribute(stage):
    _, readings = await entity_of(stage, Reading, extra="others")
    with pytest.raises(ValueError, match="others"):
        await readings.update({"id": "1"}, Set("others", {"a": 1}), upsert=True)


def test_another_field_that_the_constructor_would_change_is_stored(place):
    @dataclass
    class Page:
        id: str
        title: str
        slug: str = ""

        def __post_init__(self):
            self.slug = self.title.lower()

    async def scenario(stage):
        table, pages = await entity_of(stage, Page)
        await pages.update(await pages.put(Page("1", "A")), Set("title", "B"))
        assert (await table.get({"pk": "ID#1"}, consistent=True))["slug"] == "b"

    place.run(scenario)


class Invoice(pydantic.BaseModel):
    id: str
    lines: list[Line] = []
    title: Annotated[str, pydantic.AfterValidator(html.escape)] = ""
    note: Annotated[str | None, OmitNone, pydantic.AfterValidator(str.strip)] = None
    tags: set[str] = pydantic.Field(default_factory=set, min_length=1)


@pytest.mark.parametrize(
    ("name", "value", "stored"),
    [
        pytest.param(
            "lines", [{"unitCount": 1, "sku": "a"}], [{"unitCount": 1, "sku": "a"}], id="undeclared"
        ),
        pytest.param("tags", set(), None, id="omitted empty set"),
    ],
)
def test_validators_neither_damage_nor_reject_a_readable_value(place, name, value, stored):
    async def scenario(stage):
        table, invoices = await entity_of(stage, Invoice)
        for each in "12":
            await invoices.put(Invoice(id=each, note="n", tags={"t"}))
        with pytest.raises(CannotLoad, match="note"):  # a read would give None to the validator
            await invoices.update({"id": "1"}, Set("note", None))
        with pytest.raises(NotAnAttribute, match="changes each value"):
            await invoices.update({"id": "1"}, Set("title", "a&b"))
        assert (await invoices.get(id="1", consistent=True)).note == "n"
        await invoices.update({"id": "1"}, Set(name, value))
        await table.update({"pk": "ID#2"}, Set(name, value), into=Invoice)
        assert [item.get(name) async for item in table.scan(consistent=True)] == [stored, stored]

    place.run(scenario)


@dataclass
class Tank:
    id: str
    level: int = 0
    capacity: int = 10

    def __post_init__(self):
        self.level = min(self.level, self.capacity)


class FromKey(pydantic.BaseModel):
    id: str
    level: int = 0

    @pydantic.model_validator(mode="before")
    @classmethod
    def with_id(cls, item):
        return {**item, "id": item["pk"].removeprefix("ID#")}


def test_a_stale_object_does_not_change_the_value_of_an_update(place):
    async def scenario(stage):
        table, tanks = await entity_of(stage, Tank)
        stale = await tanks.put(Tank("1"))
        await tanks.update(stale, Set("capacity", 100))
        for level, stored in (50, 50), (500, 100):
            await tanks.update(stale, Set("level", level))
            assert (await table.get({"pk": "ID#1"}, consistent=True))["level"] == stored

    place.run(scenario)


def test_an_update_shows_the_key_to_a_model_validator(place):
    async def scenario(stage):
        table, entity = await entity_of(stage, FromKey)
        await table.put({"pk": "ID#1"})
        found = await entity.get(id="1", consistent=True)
        assert (await entity.update(found, Set("level", 2))).level == 2

    place.run(scenario)


def test_an_update_repairs_an_unreadable_item(place):
    async def scenario(stage):
        table, entity = await entity_of(stage, Plain)
        await table.put({"pk": "ID#1", "id": "1", "name": 5})
        assert (await entity.update(Plain("1"), Set("name", "B"))).name == "b"

    place.run(scenario)


def test_a_key_attribute_that_a_validator_changes_is_read_as_given_and_never_written(place):
    async def scenario(stage):
        table = stage.db.table("names")
        await table.create({"id": "S"})
        entity = table.entity(Modeled, key={"id": "{id}"})
        obj = await entity.put(Modeled(id="AB"))
        assert await entity.get(id="ab", consistent=True) == obj
        assert await entity.get(id="AB", consistent=True) is None  # as in 0.6.0, it names another item
        for write in (
            lambda: entity.update({"id": "AB"}, Set("low", 1), upsert=True),
            lambda: entity.delete(id="AB"),
            lambda: table.update({"id": "AB"}, Set("low", 1), into=Modeled),
            lambda: table.batch_delete([{"id": "AB"}], into=Modeled),
        ):
            with pytest.raises(ValueError, match=r"Modeled\.id changes this key"):
                await write()
        assert await entity.scan(consistent=True).all() == [obj]

    place.run(scenario)


class Escaped(pydantic.BaseModel):
    id: Annotated[str, pydantic.AfterValidator(html.escape)]
    name: str = ""


class Lowered(pydantic.BaseModel):
    name: Short


def test_a_key_that_a_validator_would_change_again_stays_as_given(place):
    async def scenario(stage):
        _, entity = await entity_of(stage, Escaped)
        obj = Escaped(id="a&b")
        assert entity.key(id=obj.id) == entity.key(obj)

    place.run(scenario)


def test_one_member_of_a_union_does_not_normalize_the_value_of_another(place):
    async def scenario(stage):
        table, entity = await entity_of(stage, Escaped)
        await entity.put(Escaped(id="1"))
        await table.update({"pk": "ID#1"}, Set("name", "AB"), into=Lowered | Escaped)
        assert (await entity.get(id="1", consistent=True)).name == "AB"

    place.run(scenario)
