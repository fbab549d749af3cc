"""An update that creates an item stores the values that it returns, and an empty set can be stored in each field."""

from dataclasses import dataclass, field, replace
from itertools import count
from typing import Annotated

import pydantic
import pytest
import trio

from client.recorded import Requests
from trinamo.client import (
    Add,
    Attr,
    ConditionalCheckFailed,
    Delete,
    NotAnAttribute,
    OmitNone,
    Policy,
    Set,
    connect,
)
from trinamo.testing import cluster

KEY = {"id": "queue"}


@pytest.fixture
async def running(autojump_clock):
    async with cluster(nodes=1) as started:
        yield started


@pytest.fixture
async def table(running):
    async with connect(running, retries=Policy(tries_max=2)) as db:
        await db.table("queues").create({"id": "S"})
        yield db.table("queues")


def numbered():
    @dataclass
    class Queue:
        id: str
        length: int = 0
        number: int = field(default_factory=count(1).__next__)

    return Queue


@pytest.mark.parametrize("in_transaction", [False, True])
async def test_a_new_item_gets_its_generated_values_once(autojump_clock, table, in_transaction):
    cls = numbered()

    async def add():
        if not in_transaction:
            return await table.update(KEY, Add("length", 1), into=cls)
        async with table.client.transaction() as t:
            t.update(table, KEY, Add("length", 1), of=cls)
        return await table.get(KEY, into=cls)

    (requests := Requests()).watch(table.client)
    first = await add()
    assert await table.get(KEY) == {**KEY, "length": 1, "number": first.number}
    requests.sent.clear()
    assert await add() == replace(first, length=2)
    assert requests.sent == (["TransactWriteItems", "GetItem"] if in_transaction else ["UpdateItem"])


async def test_concurrent_updates_agree_on_the_new_item(autojump_clock, table):
    cls, numbers = numbered(), set()

    async def add():
        numbers.add((await table.update(KEY, Add("length", 1), into=cls)).number)

    async with trio.open_nursery() as nursery:
        for _ in range(8):
            nursery.start_soon(add)
    assert [await table.get(KEY)] == [{**KEY, "length": 8, "number": number} for number in numbers]


async def test_the_programs_own_condition_still_decides(autojump_clock, table):
    with pytest.raises(ConditionalCheckFailed):
        await table.update(KEY, Add("length", 1), condition=Attr("id").exists(), into=numbered())
    assert await table.get(KEY) is None


async def test_a_new_item_gets_the_computed_fields_of_other_fields(autojump_clock, table):
    class Queue(pydantic.BaseModel):
        id: str
        length: int = 0

        @pydantic.computed_field
        def label(self) -> str:
            return self.id.upper()

    await table.update(KEY, Add("length", 1), into=Queue)
    assert await table.get(KEY) == {**KEY, "length": 1, "label": "QUEUE"}


@dataclass
class Plain:
    id: str
    optional: set[str] | None = None
    filled: set[str] = field(default_factory=lambda: {"mail"})
    omitted: Annotated[set[str] | None, OmitNone] = None
    usual: set[str] = field(default_factory=set)


class Modeled(pydantic.BaseModel):
    id: str
    optional: set[str] | None = None
    filled: set[str] = {"mail"}
    omitted: Annotated[set[str] | None, OmitNone] = None
    usual: set[str] = set()


@pytest.mark.parametrize("cls", [Plain, Modeled])
@pytest.mark.parametrize("name", ["optional", "filled", "omitted", "usual"])
async def test_an_empty_set_is_put_set_extended_and_left_by_a_delete(autojump_clock, table, cls, name):
    async def after(change):
        returned = await table.update(KEY, change, into=cls)
        assert returned == await table.get(KEY, into=cls)
        return getattr(returned, name)

    await table.put(empty := cls(id="queue", **{name: set()}))
    assert await table.get(KEY, into=cls) == empty
    is_left_out = name == "usual" or (cls, name) == (
        Plain,
        "filled",
    )  # a dataclass reads that as an empty set
    assert (await table.get(KEY)).get(name) == (None if is_left_out else [])
    assert await table.scan(filter=Attr(name) == set(), into=cls).all() == [empty]
    assert await after(Delete(name, {"sms"})) == set()
    assert await after(Add(name, {"sms", "fax"})) == {"sms", "fax"}
    assert await after(Delete(name, {"fax"})) == {"sms"}
    assert await after(Delete(name, {"sms"})) == set()
    assert await after(Set(name, {"sms"})) == {"sms"}
    assert await after(Set(name, set())) == set()


async def test_none_is_extended_like_an_empty_set_and_stays_after_a_delete(autojump_clock, table):
    await table.put(Plain("queue"))
    assert (await table.update(KEY, Delete("optional", {"sms"}), into=Plain)).optional is None
    assert (await table.update(KEY, Add("optional", {"sms"}), into=Plain)).optional == {"sms"}


async def test_a_filled_set_is_changed_with_one_request(autojump_clock, table):
    await table.put(Modeled(id="queue", optional={"a", "b"}))
    (requests := Requests()).watch(table.client)
    await table.update(KEY, Add("optional", {"c"}), Add("filled", {"c"}), into=Modeled)
    queue = await table.update(KEY, Delete("optional", {"a"}), into=Modeled)
    assert (queue.optional, queue.filled, requests.sent) == ({"b", "c"}, {"mail", "c"}, ["UpdateItem"] * 2)


async def test_a_delete_that_leaves_elements_is_repeated_after_a_lost_response(
    autojump_clock, running, table
):
    await table.put(Plain("queue", {"a", "b"}))
    lost = running.faults.lost_answer(operation="UpdateItem", count=1)
    assert (await table.update(KEY, Delete("optional", {"a"}), into=Plain)).optional == {"b"}
    assert lost.fired == 1


@pytest.mark.parametrize("change", [Add, Delete])
async def test_an_empty_set_is_no_operand(autojump_clock, table, change):
    with pytest.raises(NotAnAttribute, match="does not allow empty sets"):
        await table.update(KEY, change("optional", set()), into=Plain)
