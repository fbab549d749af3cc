"""Which objects count as copies of a partial object, and which as new ones."""

import uuid
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, make_dataclass, replace

import attrs
import pydantic
import pytest

import trinamo.testing
from trinamo.client import Index, PartialObject, connect


@dataclass
class Crate:
    id: int
    depot: str
    grams: int = 0


async def test_a_whole_read_does_not_hide_a_copy_of_a_partial_object(autojump_clock):
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        table = db.table("crates")
        await table.create({"id": "N"}, indexes=[Index("depots", {"depot": "S"}, "keys")])
        crates = table.entity(Crate, key={"id": "{id}"}, indexes={"depots": {"depot": "{depot}"}})
        await crates.put(Crate(1, "north", 900))
        [partial] = await crates.index("depots", partial=True).query(depot="north").all()
        whole = await crates.get(id=1, consistent=True)
        with pytest.raises(PartialObject):
            await crates.put(replace(partial))
        await crates.put(replace(whole, grams=0))
        await crates.put(replace(whole, depot="south"))
        assert await crates.get(id=1, consistent=True) == Crate(1, "south", 900)


@dataclass
class Task:
    id: str
    state: str = "new"
    tries: int = 0
    error: str | None = None


@dataclass
class Stamped(Task):
    stamp: uuid.UUID = field(default_factory=uuid.uuid4)


@attrs.frozen
class Frozen:
    id: str
    state: str = "new"
    error: str | None = None


class Modeled(pydantic.BaseModel):
    id: str
    state: str = "new"
    error: str | None = None


@asynccontextmanager
async def partial_of(cls, key):
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        table = db.table("tasks")
        await table.create({"pk": "S"}, indexes=[Index("states", {"gpk": "S"}, "keys")])
        tasks = table.entity(cls, key={"pk": "T#{id}"}, indexes={"states": {"gpk": "S#{state}"}})
        await tasks.put(cls(id=key, state="failed", error="no paper"))
        [partial] = await tasks.index("states", partial=True).query(state="failed").all()
        yield tasks, partial


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cls", "key", "copied"),
    [
        (Task, "print", lambda it: replace(it, state="done")),
        (Task, "print", lambda it: replace(it, state="new", tries=1)),
        (Stamped, "print", lambda it: replace(it, state="new")),
        (Frozen, "print", lambda it: attrs.evolve(it, state="done")),
        (Modeled, "print", lambda it: it.model_copy(update={"state": "done"}, deep=True)),
        (Task, "print", lambda it: replace(it, state="new")),
        (Frozen, "p", lambda it: attrs.evolve(it, state="done")),
        (Modeled, "print", lambda it: it.model_copy(update={"state": "new"})),
    ],
)
async def test_a_changed_copy_of_a_partial_object_erases_nothing(autojump_clock, cls, key, copied):
    async with partial_of(cls, key) as (tasks, partial):
        with pytest.raises(PartialObject):
            await tasks.put(copied(partial))
        assert (await tasks.get(id=key, consistent=True)).error == "no paper"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cls", "key", "made"),
    [
        (Modeled, "print", lambda it: Modeled(id=it.id)),
        (Task, "print", lambda _: Task("print", "failed")),
        (Frozen, "print", lambda _: Frozen("print", "done")),
    ],
)
async def test_a_new_object_replaces_the_item_of_a_partial_one(autojump_clock, cls, key, made):
    async with partial_of(cls, key) as (tasks, partial):
        await tasks.put(obj := made(partial))
        assert await tasks.get(id=key, consistent=True) == obj


async def test_a_get_permits_the_reset_that_looks_like_a_copy(autojump_clock):
    @dataclass
    class Numbered(Task):
        id: int

    async with partial_of(Numbered, 7) as (tasks, partial):
        with pytest.raises(PartialObject, match="replace=True"):
            await tasks.put(Numbered(7, "done"))
        whole = await tasks.get(partial, consistent=True)
        assert whole.error == "no paper"
        assert (await tasks.put(Numbered(whole.id, "done"))).error is None


async def test_replace_puts_a_partial_object_as_it_is(autojump_clock):
    async with partial_of(Task, "print") as (tasks, partial):
        await tasks.put(partial, replace=True)
        assert await tasks.get(partial, consistent=True) == Task("print", "failed")


@pytest.mark.parametrize("keys_max", [200_000, 0])
async def test_a_copy_of_a_forgotten_object_is_refused_until_its_item_is_read(
    autojump_clock, monkeypatch, keys_max
):
    monkeypatch.setattr("trinamo.client.entities.partial.RECENT_MAX", 1)
    monkeypatch.setattr("trinamo.client.calls.left_out.KEYS_MAX", keys_max)
    cls = make_dataclass("Job", [], bases=(Task,))
    async with partial_of(cls, "print") as (tasks, partial):
        await tasks.create(cls("scan", "jammed"))
        await tasks.index("states", partial=True).query(state="jammed").all()
        with pytest.raises(PartialObject):
            await tasks.put(replace(partial, state="done"))
        await tasks.put(replace(await tasks.get(partial, consistent=True), error=None))
        assert await tasks.get(partial, consistent=True) == cls("print", "failed")


async def test_a_copy_is_protected_from_another_entity_too(autojump_clock):
    async with partial_of(Task, "print") as (tasks, partial):
        other = tasks._table.client.table("tasks").entity(Task, key={"pk": "T#{id}"})
        with pytest.raises(PartialObject):
            await other.put(replace(partial, state="done"))
