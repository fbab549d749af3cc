"""A slip in a call is rejected before anything is written."""

import contextlib
import enum
import functools
import operator
import traceback
from dataclasses import dataclass, field
from datetime import datetime
from decimal import Decimal
from typing import Any

import attrs
import pydantic
import pytest

import trinamo.testing
from client.rendered import item_of, write_of
from trinamo.client import (
    Add,
    Attr,
    CannotLoad,
    ConditionalCheckFailed,
    Delete,
    Index,
    Key,
    NotAnAttribute,
    Raw,
    Remove,
    Set,
    ValidationError,
    connect,
)
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.codec.codec import codec_for

KEY = {"id": "fern"}
ITEM = {**KEY, "pots": 4, "bed": "north", "stage": "seed", "waterings": [1], "labels": {"shade"}}


class Stage(enum.Enum):
    SEED = "seed"
    SOLD = "sold"


@dataclass
class Soil:
    ph: int


@dataclass
class Plant:
    id: str
    pots: int
    bed: str = "north"
    stage: Stage = Stage.SEED
    waterings: list[int] = field(default_factory=list)
    labels: set[str] = field(default_factory=set)
    notes: dict[str, Any] = field(default_factory=dict)
    soil: Soil | None = None
    price: Decimal = Decimal(0)
    version: int = 0


class PlantModel(pydantic.BaseModel):
    id: str
    pots: pydantic.PositiveInt
    bed: str = "north"
    labels: set[str] = set()
    notes: dict[str, Any] = {}


@attrs.frozen
class Converting:
    id: str
    bed: str = attrs.field(converter=str)


def request(*changes, of=Plant, returning="new", **parts):
    return write_of(*changes, key=KEY, of=of, returning=returning, **parts)


@pytest.fixture
async def db(autojump_clock):
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as client:
        indexes = [Index("beds", {"bed": "S", "pots": "N"}, "keys"), Index("whole", {"bed": "S"})]
        await client.table("plants").create({"id": "S"}, indexes=indexes)
        await client.table("plants").put(ITEM)
        yield client


@pytest.fixture
def table(db):
    return db.table("plants")


@pytest.mark.parametrize(
    "expression", [Attr("a"), Attr("a") - 1, Attr("a") < 1, Attr("a").size(), Add("a", 1), Raw("a"), Key("a")]
)
@pytest.mark.parametrize(
    "call",
    [
        lambda it: request(Set("notes", {"k": [it]}), of=None),
        lambda it: request(Set("notes", {"k": it})),
        lambda it: request(Set("notes", {"k": it}), of=PlantModel),
        lambda it: request(Set("waterings", Attr("waterings").prepend([it]))),
        lambda it: request(Add("pots", it), of=None),
        lambda it: request(Raw("SET a = :a", values={":a": it})),
        lambda it: request(condition=Attr("notes") != [it]),
        lambda it: ItemRequests("plants").key({"id": it}),
        lambda it: item_of(it),
        lambda it: item_of(Plant("fern", it)),
        lambda it: item_of(PlantModel(id="fern", pots=1, notes={"k": it})),
    ],
)
def test_an_expression_is_no_value(call, expression):
    with pytest.raises(NotAnAttribute):
        call(expression)


def test_a_converter_of_the_class_does_not_turn_an_expression_into_text():
    with pytest.raises(NotAnAttribute, match=r"^bed: .*not an expression"):
        request(Set("bed", Attr("pots") > 1), of=Converting)
    with pytest.raises(NotAnAttribute, match="not an expression"):
        request(condition=Attr("bed") != Attr("pots") + 1, of=Converting)


def test_a_field_that_is_declared_as_an_attr_still_stores_it():
    @dataclass
    class Column:
        source: Attr

    item = codec_for().item(Column(Attr("soil.ph")))
    assert codec_for().loader(Column)(item).source.path.text() == "soil.ph"


@pytest.mark.parametrize("operand", [Attr("a"), Key("a"), Attr("a") + 1, Attr("a").size()])
def test_python_cannot_see_the_value_of_an_attr(operand):
    with pytest.raises(TypeError, match="test `is not None`"):
        bool(operand)
    with pytest.raises(TypeError, match="an f-string cannot see"):
        Set("notes", {"log": [f"row {operand}"]})
    assert f"{operand!r}" == repr(operand)


def test_a_sum_is_not_compared():
    for compare in operator.eq, operator.ne:
        with pytest.raises(TypeError, match="Compare the Attr itself"):
            compare(Attr("pots") + 1, 5)


def test_is_in_takes_no_lone_string():
    for text in "sold", b"s", "":
        with pytest.raises(TypeError, match="takes a list"):
            Attr("stage").is_in(text)
    assert request(condition=Attr("bed").is_in("n")) == request(condition=Attr("bed").is_in(["n"]))


@pytest.mark.parametrize(
    ("change", "cls"),
    [
        (Set("pots", "2"), Plant),
        (Set("bed", None), Plant),
        (Set("stage", "gone"), Plant),
        (Set("waterings", [1, "2"]), Plant),
        (Set("waterings", Attr("waterings").if_missing([]).append(["2"])), Plant),
        (Set("pots", Attr("pots").if_missing("2")), Plant),
        (Set("soil", Soil("7")), Plant),
        (Set("soil", {}), Plant),
        (Set("soil.ph", Decimal("6.5")), Plant),
        (Set("pots", Attr("pots") - Decimal("0.5")), Plant),
        (Set("bed", Attr("pots") + 1), Plant),
        (Add("pots", Decimal("0.5")), Plant),
        (Add("pots", Decimal("0.5")), PlantModel),
        (Add("bed", 1), Plant),
        (Add("bed", 1), PlantModel),
        (Add("labels", {1}), Plant),
        (Add("waterings", {1}), Plant),
        (Remove("pots"), Plant),
        (Remove("pots"), PlantModel),
    ],
)
def test_an_unreadable_update_is_rejected_unless_the_class_describes_the_old_item(change, cls):
    for returning in "new", None:
        with pytest.raises(CannotLoad, match=rf"^{cls.__name__}\."):
            request(change, of=cls, returning=returning)
    assert request(change, of=cls, returning="old")["ReturnValues"] == "ALL_OLD"


def test_updates_that_the_class_can_read_are_sent():
    @dataclass
    class Parsing:
        sown: datetime

        def __post_init__(self):
            if isinstance(self.sown, int):
                self.sown = datetime.fromtimestamp(self.sown)

    class Rounding(pydantic.BaseModel):
        pots: int

        @pydantic.field_validator("pots", mode="before")
        @classmethod
        def rounded(cls, value):
            return round(value)

    for returning in "new", None:
        request(Set("pots", "2"), of=Plant | Soil, returning=returning)
        request(Set("sown", 86_400), of=Parsing, returning=returning)
        request(Add("pots", Decimal("0.5")), of=Rounding, returning=returning)
        request(Add("pots", -1), Remove("bed"), of=PlantModel, returning=returning)
        request(Set("pots", Attr("price") + Decimal("0.5")), Remove("soil", "other"), returning=returning)
    assert item_of(Plant("fern", 1, soil=Soil(7), labels={"a"}))["soil"] == {"M": {"ph": {"N": "7"}}}


async def test_an_entity_adds_no_fraction_to_a_whole_number(autojump_clock, db, table):
    plants = table.entity(Plant, key={"id": "{id}"}, version="version")
    plant = await plants.get(KEY)
    with pytest.raises(CannotLoad):
        await plants.update(plant, Add("pots", Decimal("1.5")))
    with pytest.raises(CannotLoad):
        async with db.transaction() as t:
            t.update(plants, plant, Set("pots", Attr("pots") + Decimal("1.5")))
    assert await table.get(KEY, consistent=True) == ITEM


async def test_a_put_that_its_class_cannot_read_is_rejected(autojump_clock, db, table):
    bad = Plant("moss", 1, stage="gone")

    async def transact():
        async with db.transaction() as t:
            t.put(table, bad)

    for call in (
        lambda: table.put(bad),
        lambda: table.batch_put([Plant("ivy", 1), bad]),
        lambda: table.put({"id": "moss", "pots": 1, "stage": "gone"}, into=Plant),
        lambda: table.entity(Plant, key={"id": "{id}"}).batch_put([bad]),
        transact,
    ):
        with pytest.raises(CannotLoad, match=r"(?s)Plant\.stage.*Nothing was written"):
            await call()
    assert await table.scan().all() == [ITEM]


async def test_an_error_after_a_successful_write_says_so(autojump_clock, table):
    plants = table.entity(Plant, key={"id": "{id}"})
    await table.put({**ITEM, "stage": "unknown"})
    for call in (
        lambda: table.update(KEY, Add("pots", 1), into=Plant),
        lambda: plants.update(KEY, Add("pots", 1)),
        lambda: table.delete(KEY, returning="old", into=Plant),
    ):
        with pytest.raises(CannotLoad) as caught:
            await call()
        assert "the write succeeded" in "".join(traceback.format_exception(caught.value))
    with pytest.raises(ValidationError) as caught:
        await table.batch_put([*({"id": str(number)} for number in range(25)), {"name": "no key"}])
    assert "25 of the batch's 26 writes succeeded" in "".join(traceback.format_exception(caught.value))


@pytest.mark.parametrize(
    ("condition", "is_rejected"),
    [
        (Attr("pots") != "4", True),
        (Attr("bed") != ["north", "south"], True),
        (~Attr("stage").is_in(["sould"]), True),
        (Attr("pots") != 4, False),
        (Attr("pots") != None, False),  # noqa: E711
        (Attr("stage") != "sold", False),
        (Attr("notes.any") != 1, False),
        (Attr("pots") == "4", False),
    ],
)
async def test_a_guard_that_excludes_a_value_of_another_type_is_rejected(
    autojump_clock, table, condition, is_rejected
):
    for delete in table.entity(Plant, key={"id": "{id}"}).delete, functools.partial(table.delete, into=Plant):
        rejection = pytest.raises(ValueError, match="cannot hold")
        with rejection if is_rejected else contextlib.suppress(ConditionalCheckFailed):
            await delete({"id": "none"}, condition=condition)


async def test_a_guard_of_a_model_excludes_no_value_of_another_type(autojump_clock, table):
    with pytest.raises(ValueError, match=r"PlantModel\.bed cannot hold"):
        await table.delete(KEY, condition=Attr("bed") != ["north", "south"], into=PlantModel)
    await table.delete(KEY, condition=Attr("pots") != 0, into=PlantModel)  # only a constraint rejects 0
    assert await table.get(KEY) is None


@pytest.mark.parametrize(
    ("condition", "expected"),
    [
        (Attr("bde") != "south", "'bde', which is not a field of Plant"),
        (Attr("soil.hp").missing(), "'hp', which is not a field of Soil"),
        (Attr("pots") != Attr("post"), "'post'"),
        ((Attr("bed") != "north") & Attr("bed").exists(), None),
        ((Attr("bed") != "south") & (Attr("stage") == Stage.SEED), None),
        (Attr("notes.any").missing() & Attr("pk").exists() & (Attr("labels").size() > 0), None),
    ],
)
async def test_an_entity_rejects_a_name_that_is_no_field(autojump_clock, table, condition, expected):
    plants = table.entity(Plant, key={"id": "{id}"}, indexes={"all": {"pk": "P"}})
    if expected is None:
        assert await plants.scan(filter=condition | Raw("attribute_exists(pots)")).count() == 1
        return
    with pytest.raises(ValueError, match=expected):
        plants.scan(filter=condition)
    with pytest.raises(ValueError, match=expected):
        await plants.delete(KEY, condition=condition)


@pytest.mark.parametrize("cls", [Plant, PlantModel])
async def test_a_list_for_a_set_field_is_stored_as_a_set(autojump_clock, table, cls):
    plants = table.entity(cls, key={"id": "{id}"})
    await plants.update(KEY, Set("labels", ["sun"]))
    await plants.update(KEY, Add("labels", {"dry"}), condition=Attr("labels") == ["sun"])
    await table.update(KEY, Set("labels", ("wet", "tall")), into=cls)
    assert (await table.update(KEY, Delete("labels", {"wet"})))["labels"] == {"tall"}


@dataclass
class Tray:
    id: str
    labels: set[str] = field(default_factory=set)


async def test_an_empty_list_for_a_set_field_still_creates_the_item(autojump_clock, db, table):
    clear = Set("labels", [])
    assert await table.update({"id": "a"}, clear, into=Tray) == Tray("a")
    assert await table.entity(Tray, key={"id": "{id}"}).update({"id": "b"}, clear, upsert=True) == Tray("b")
    async with db.transaction() as t:
        t.update(table, {"id": "c"}, clear, of=Tray)
    assert await table.get({"id": "c"}, consistent=True, into=Tray) == Tray("c")


async def test_an_empty_list_for_a_set_field_stays_a_list(autojump_clock, table):
    trays = table.entity(Tray, key={"id": "{id}"})
    await trays.update(KEY, Set("labels", []))
    await trays.update(KEY, Set("labels", ["new"]), condition=Attr("labels").size() == 0)
    assert (await trays.update(KEY, Add("labels", {"old"}))).labels == {"new", "old"}


async def test_an_upsert_that_only_removes_says_that_it_created_nothing(autojump_clock, table):
    trays = table.entity(Tray, key={"id": "{id}"})
    with pytest.raises(ValueError, match="no Tray was created"):
        await trays.update({"id": "a"}, Set("labels", set()), upsert=True)
    assert await trays.update(KEY, Set("labels", set()), upsert=True) == Tray("fern")


async def test_a_put_of_a_list_in_a_set_field_still_matches(autojump_clock, table):
    await table.put(Plant("fern", 1, labels=["sun"]))
    await table.delete(KEY, condition=Attr("labels") == ["sun"], into=Plant)
    assert await table.get(KEY) is None


async def test_keys_collide_in_any_order(autojump_clock, table):
    table.entity(Plant, key={"pk": "P#{id}", "sk": "MAIN"})
    with pytest.raises(ValueError, match="can have the same key"):
        table.entity(PlantModel, key={"sk": "MAIN", "pk": "P#{id}"})
