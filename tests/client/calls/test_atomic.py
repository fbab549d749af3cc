"""A field with `Atomic` is updated with one request, and no other update waits for it."""

from dataclasses import dataclass, field
from typing import Annotated

import pydantic
import pytest
import trio

from client.recorded import Requests
from trinamo.client import Add, Atomic, Attr, CannotLoad, Policy, Set, TransactionConflict, connect
from trinamo.testing import cluster

KEY = {"id": "talk"}


@dataclass
class Stats:
    likes: Annotated[int, Atomic] = 0
    score: int = 0


@dataclass
class Talk:
    id: str
    title: str = "untitled"
    seats: Annotated[int, Atomic] = 0
    busy: int = 0
    stats: Stats = field(default_factory=Stats)
    version: int = 0

    def __post_init__(self):
        self.check()

    def check(self):
        if not self.title or self.seats < 0:
            raise ValueError("invalid talk")


@pytest.fixture
async def client(autojump_clock):
    client = Requests()
    async with (
        cluster(nodes=1) as running,
        connect(running, retries=Policy(tries_max=3)) as db,
        connect(running) as other,
    ):
        client.table, client.other = client.watch(db).table("talks"), other.table("talks")
        client.faults = running.faults
        await client.other.create({"id": "S"})
        yield client


@pytest.mark.parametrize("way", ["table", "entity", "upsert"])
@pytest.mark.parametrize("change", [Add("seats", 1), Set("seats", Attr("seats") + 1), Add("stats.likes", 1)])
async def test_concurrent_additions_send_one_request_each(autojump_clock, client, change, way):
    if way == "upsert" and change.path == "stats.likes":
        way = "entity"  # an upsert sets the parent too, which DynamoDB rejects
    talks = client.table.entity(Talk, key={"id": "{id}"}, version="version")
    await client.other.put(Talk("talk"))

    async def add():
        if way == "table":
            await client.table.update(KEY, change, into=Talk)
        else:
            await talks.update(KEY, change, upsert=way == "upsert")

    async with trio.open_nursery() as nursery:
        for _ in range(16):
            nursery.start_soon(add)
    talk = await client.other.get(KEY, into=Talk)
    assert (talk.seats + talk.stats.likes, client.sent) == (16, ["UpdateItem"] * 16)


@pytest.mark.parametrize("is_entity", [False, True])
async def test_another_update_is_checked_but_does_not_conflict_with_the_counters(
    autojump_clock, client, is_entity
):
    ours, theirs = (
        each.entity(Talk, key={"id": "{id}"}, version="version") for each in (client.table, client.other)
    )
    await client.other.put(Talk("talk"))

    async def update(target, entity, *changes):
        await (entity.update(KEY, *changes) if is_entity else target.update(KEY, *changes, into=Talk))

    client.meanwhile.append(lambda: update(client.other, theirs, Add("seats", 1), Add("stats.likes", 1)))
    await update(client.table, ours, Set("title", "Raft"))
    assert client.sent == ["GetItem", "UpdateItem"]
    assert await client.other.get(KEY, into=Talk) == Talk("talk", "Raft", 1, 0, Stats(1), 2 * is_entity)
    with pytest.raises(CannotLoad, match="invalid talk"):
        await update(client.table, ours, Set("title", ""))


@pytest.mark.parametrize("counter", ["busy", "stats.score"])
async def test_the_error_after_too_many_conflicts_names_it(autojump_clock, client, counter):
    await client.other.put(Talk("talk"))
    client.meanwhile += [lambda: client.other.update(KEY, Add(counter, 1))] * 10
    with pytest.raises(TransactionConflict, match=r"Annotated\[int, Atomic\]"):
        await client.table.update(KEY, Set("title", "Raft"), into=Talk)


@pytest.mark.parametrize(("stored", "amount"), [(Talk("talk", seats=1), -1), (None, 1)])
async def test_a_token_repeats_an_addition(autojump_clock, client, stored, amount):
    if stored is not None:
        await client.other.put(stored)
    for _ in range(2):
        async with client.table.client.transaction(token="sale") as t:
            t.update(client.table, KEY, Add("seats", amount), of=Talk)
    assert (await client.other.get(KEY))["seats"] == (stored is None)


@dataclass
class Booking:
    id: str
    seats: Annotated[int, Atomic]
    price: int = 0

    def __post_init__(self):
        self.price = self.seats * 20


class Ticket(pydantic.BaseModel):
    id: str
    seats: Annotated[int, Atomic]

    @pydantic.computed_field
    def price(self) -> int:
        return self.seats * 20


@pytest.mark.parametrize("cls", [Booking, Ticket])
@pytest.mark.parametrize("change", [Add("seats", 1), Set("seats", 3)])
async def test_it_is_refused_for_the_input_of_a_derived_field(autojump_clock, client, cls, change):
    with pytest.raises(
        ValueError, match="seats is Atomic, but a function that computes another field uses it"
    ):
        await client.table.update(KEY, change, into=cls)
    assert client.sent == []


async def test_a_transaction_reads_its_items_with_one_request(autojump_clock, client):
    await (rooms := client.table.client.table("rooms")).create({"id": "S"})
    await client.other.batch_put(Talk(f"talk {n}") for n in range(4))
    client.sent.clear()
    async with client.table.client.transaction() as t:
        for n in range(5):
            t.update(client.table, {"id": f"talk {n}"}, Add("busy", n), of=Talk)
        t.update(rooms, KEY, Set("title", "Hall"), of=Talk)
    assert client.sent == ["BatchGetItem", "TransactWriteItems"]
    assert sorted([item["busy"] async for item in client.other.scan()]) == [0, 1, 2, 3, 4]


@pytest.mark.parametrize("is_denied", [False, True])
async def test_a_transaction_reads_alone_what_the_batch_has_not_returned(autojump_clock, client, is_denied):
    await client.other.batch_put(Talk(name, seats=1) for name in "abc")
    if is_denied:
        client.denied.add("BatchGetItem")
    else:
        client.faults.unprocessed(operation="BatchGetItem", items=2, count=1)
    async with client.table.client.transaction() as t:
        for name in "abc":
            t.update(client.table, {"id": name}, Add("busy", 1), of=Talk)
    assert client.sent == ["BatchGetItem", *["GetItem"] * (3 if is_denied else 2), "TransactWriteItems"]
