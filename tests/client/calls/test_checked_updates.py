"""An update shows the changed item to a class's code for whole objects, and stores what that code derives."""

import contextlib
import hashlib
from dataclasses import dataclass, field
from typing import Annotated

import attrs
import pydantic
import pytest
import trio

from client.rendered import item_of, write_of
from trinamo.client import (
    Add,
    Attr,
    CannotLoad,
    ConditionalCheckFailed,
    NotAnAttribute,
    Remove,
    Set,
    TransactionCanceled,
    connect,
)
from trinamo.client.codec.codec import codec_for
from trinamo.client.errors import NotAuthorized
from trinamo.testing import cluster

KEY = {"id": "a"}


@dataclass
class Room:
    id: str
    width: int
    depth: int
    name: str = ""
    area: int = field(init=False)

    def __post_init__(self):
        if self.width < 1:
            raise ValueError("too narrow")
        self.name = self.name.title()
        self.area = self.width * self.depth


@dataclass
class Flat:
    id: str
    rooms: list[Room]
    visits: int = 0

    def __post_init__(self):
        if self.visits < 0:
            raise ValueError("negative")


@pytest.fixture
async def running(autojump_clock):
    async with cluster(nodes=1) as started:
        yield started


@pytest.fixture
async def table(running):
    async with connect(running) as db:
        await db.table("rooms").create({"id": "S"})
        await db.table("rooms").put(Room("a", 2, 3))
        yield db.table("rooms")


async def in_transaction(table, *changes, token=None, **options):
    async with table.client.transaction(token=token) as t:
        t.update(table, KEY, *changes, of=Room, **options)


async def test_concurrent_updates_of_different_inputs_leave_the_right_result(autojump_clock, table):
    rooms = table.entity(Room, key={"id": "{id}"})
    async with trio.open_nursery() as nursery:
        for _ in range(5):
            nursery.start_soon(lambda: table.update(KEY, Add("width", 1), into=Room))
            nursery.start_soon(rooms.update, KEY, Set("depth", Attr("depth") + 2))
            nursery.start_soon(in_transaction, table, Add("depth", 1))
    assert await table.get(KEY) == {**KEY, "width": 7, "depth": 18, "name": "", "area": 126}


async def test_an_update_stores_a_value_as_the_class_changes_it(autojump_clock, table):
    await table.update(KEY, Set("name", "main hall"), into=Room)
    assert (await table.get(KEY))["name"] == "Main Hall"
    await table.update({"id": "b"}, Set("width", 4), Set("depth", 5), into=Room)
    assert (await table.get({"id": "b"}))["area"] == 20
    await table.put({"id": "c", "width": 1, "depth": 2, "name": "den"}, into=Room)
    assert await table.get({"id": "c"}) == {"id": "c", "width": 1, "depth": 2, "name": "Den", "area": 2}


async def test_a_put_stores_a_changed_object_as_its_class_reads_it(autojump_clock, table):
    flat = Flat("a", [Room("r", 2, 3)])
    flat.rooms[0].name = "attic"
    await table.put(flat)
    assert ((await table.get(KEY))["rooms"][0]["name"], flat.rooms[0].name) == ("Attic", "attic")


async def test_a_nested_object_derives_its_fields_and_keeps_other_attributes(autojump_clock, table):
    await table.put({**KEY, "rooms": [{"id": "r", "width": 2, "depth": 3, "area": 6, "floor": "oak"}]})
    await table.update(KEY, Set("rooms[0].width", 5), into=Flat)
    assert (await table.get(KEY))["rooms"] == [
        {"id": "r", "width": 5, "depth": 3, "area": 15, "floor": "oak"}
    ]
    with pytest.raises(NotAnAttribute, match="pass an object, not a dict"):
        await table.update(KEY, Set("rooms[0]", {"id": "r", "width": 1, "depth": 1}), into=Flat)


async def test_a_false_condition_comes_before_the_rejection_of_the_class(autojump_clock, table):
    with pytest.raises(ConditionalCheckFailed):
        await table.update(KEY, Add("width", -5), condition=Attr("width") > 5, into=Room)
    with pytest.raises(TransactionCanceled):
        await in_transaction(table, Add("width", -5), condition=Attr("width") > 5)
    with pytest.raises(CannotLoad, match="Room rejects this update: too narrow"):
        await in_transaction(table, Add("width", -5), condition=Attr("width") > 1)
    assert await table.get(KEY, into=Room) == Room("a", 2, 3)


async def test_a_caller_without_the_right_to_read_learns_the_item_from_a_failed_condition(
    autojump_clock, table
):
    call = table.client.call

    async def without_reads(operation, request):
        if operation == "GetItem":
            raise NotAuthorized("AccessDeniedException", "not authorized", 400, {})
        return await call(operation, request)

    table.client.call = without_reads
    await in_transaction(table, Set("width", 5))
    assert (await table.update(KEY, Add("depth", 1), into=Room)).area == 20


async def test_only_an_update_that_the_code_uses_costs_a_read(autojump_clock, running, table):
    await table.put(Flat("a", []))
    fault = running.faults.throttle(operation="GetItem")
    await table.update(KEY, Set("rooms", [Room("r", 1, 1)]), Add("visits", 1), into=Flat)
    flats = table.entity(Flat, key={"id": "{id}"})
    assert (await flats.update(Flat("a", [], 1), Add("visits", -1))).visits == 0
    assert fault.fired == 0


async def test_a_token_repeats_a_checked_update(autojump_clock, table):
    await table.put(Flat("a", []))
    for _ in range(2):
        async with table.client.transaction(token="once") as t:
            t.update(table, KEY, Set("visits", 5), condition=Attr("visits") == 0, of=Flat)
    assert (await table.get(KEY))["visits"] == 5


def digest(text):
    return hashlib.sha256(text.encode()).hexdigest()


class Hashing(pydantic.BaseModel):
    id: str
    pin: Annotated[str, pydantic.AfterValidator(digest)]


@attrs.frozen
class HashingConverter:
    id: str
    pin: str = attrs.field(converter=digest)


@dataclass
class HashingHook:
    id: str
    pin: str

    def __post_init__(self):
        self.pin = digest(self.pin)


@pytest.mark.parametrize("cls", [Hashing, HashingConverter, HashingHook])
async def test_a_class_that_always_hashes_stores_no_plain_value(autojump_clock, table, cls):
    await table.put({**KEY, "pin": "earlier"})
    for write in (
        lambda: table.update(KEY, Set("pin", "4711"), into=cls),
        lambda: table.put({**KEY, "pin": "4711"}, into=cls),
    ):
        with pytest.raises(NotAnAttribute, match="changes each value"):
            await write()
    assert await table.get(KEY) == {**KEY, "pin": "earlier"}


def test_an_assigned_value_is_hashed_once_and_a_value_that_each_read_changes_is_rejected():
    class Login(pydantic.BaseModel):
        pin: Annotated[str, pydantic.AfterValidator(lambda text: text if len(text) == 64 else digest(text))]
        tons: Annotated[int, pydantic.PlainSerializer(lambda tons: tons * 1000)] = 0

    login = Login(pin="1")
    login.pin = "4711"
    assert item_of(login)["pin"] == {"S": digest("4711")}
    with pytest.raises(NotAnAttribute, match="changes it at each read"):
        item_of(Hashing(id="a", pin="1"))
    for write in lambda: item_of(Login(pin="1", tons=2)), lambda: write_of(Set("tons", 2), of=Login):
        with pytest.raises(NotAnAttribute, match="does not undo its serializer"):
            write()


def test_the_fields_of_the_code_are_known_only_if_the_object_is_not_passed_on():
    @dataclass
    class Helped(Flat):
        def __post_init__(self):
            self.check()

        def check(self):
            assert self.visits >= 0

    @attrs.frozen
    class Span:
        id: str = attrs.field(validator=attrs.validators.instance_of(str))
        start: int = 0
        end: int = attrs.field(default=0)

        @end.validator
        def is_later(self, _, end):
            if end < self.start:
                raise ValueError("it ends before it starts")

    fields = {cls: codec_for().shape(cls).code.fields for cls in (Room, Flat, Helped, Span, Hashing)}
    assert fields == {
        Room: {"width", "depth", "name", "area"},
        Flat: {"visits"},
        Helped: {"id", "rooms", "visits"},
        Span: {"start", "end"},
        Hashing: set(),
    }


class Labeled(pydantic.BaseModel):
    id: str
    labels: list[str] = pydantic.Field([], min_length=1, max_length=2)
    rooms: set[int] = pydantic.Field(set(), max_length=1)


@attrs.frozen
class LabeledByAttrs:
    id: str
    labels: list[str] = attrs.field(validator=[attrs.validators.min_len(1), attrs.validators.max_len(2)])
    rooms: set[int] = attrs.field(validator=attrs.validators.max_len(1))


@pytest.mark.parametrize("cls", [Labeled, LabeledByAttrs])
async def test_a_container_is_validated_as_a_whole_after_a_change_of_its_elements(autojump_clock, table, cls):
    await table.put(item := {**KEY, "labels": ["x"], "rooms": {1}})
    for change in Set("labels", Attr("labels").append(["y", "z"])), Remove("labels[0]"), Add("rooms", {2}):
        with pytest.raises(CannotLoad):
            async with table.client.transaction() as t:
                t.update(table, KEY, change, of=cls)
    assert await table.get(KEY) == item
    assert (await table.update(KEY, Set("labels", Attr("labels").append(["y"])), into=cls)).labels == [
        "x",
        "y",
    ]


async def test_a_field_that_has_moved_on_from_its_first_value_is_not_derived_again(autojump_clock, table):
    @dataclass
    class Voucher:
        id: str
        worth: int
        left: int = field(init=False)

        def __post_init__(self):
            self.left = self.worth

    await table.put(Voucher("a", 10))
    assert (await table.update(KEY, Set("worth", 20), into=Voucher)).left == 20
    await table.update(KEY, Set("left", 7), into=Voucher)
    assert (await table.update(KEY, Set("worth", 30), into=Voucher)).left == 7


async def test_the_tasks_of_one_client_take_turns_at_a_contended_item(autojump_clock, running):
    class Post(pydantic.BaseModel):
        id: str
        likes: int = 0

        @pydantic.computed_field
        def is_popular(self) -> bool:
            return self.likes > 50

    calls = []
    async with connect(running, hook=lambda call: contextlib.nullcontext(calls.append(call))) as db:
        await (posts := db.table("posts")).create({"id": "S"})
        await posts.put(Post(**KEY))
        async with trio.open_nursery() as nursery:
            for _ in range(60):
                nursery.start_soon(lambda: posts.update(KEY, Add("likes", 1), into=Post))
        assert len(calls) < 5 * 60
        assert await posts.get(KEY, consistent=True) == {**KEY, "likes": 60, "is_popular": True}


async def test_an_older_attribute_cannot_override_an_update(autojump_clock, table):
    class Noted(pydantic.BaseModel):
        id: str
        note: str = ""

        @pydantic.model_validator(mode="before")
        @classmethod
        def migrate(cls, item):
            return {**item, "note": item["memo"]} if "memo" in item else item

    await table.put({**KEY, "memo": "old", "other": 1})
    with pytest.raises(CannotLoad, match="Put an object with the new value"):
        await table.update(KEY, Set("note", "new"), into=Noted)
    await table.put((await table.get(KEY, into=Noted)).model_copy(update={"note": "later"}))
    assert (await table.update(KEY, Set("note", "new"), into=Noted)).note == "new"


def test_a_validator_may_reorder_a_list_and_parse_an_assigned_value():
    class Shuffled(pydantic.BaseModel):
        tags: Annotated[list[str], pydantic.AfterValidator(lambda tags: list(dict.fromkeys(tags))[::-1])]
        count: int = 0

    item = item_of(Shuffled(tags=["a", "b", "a"]).model_copy(update={"count": "3"}))
    assert sorted(each["S"] for each in item["tags"]["L"]) == ["a", "b"]
    assert item["count"] == {"N": "3"}
