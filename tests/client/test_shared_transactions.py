"""A transaction drops no write when it is entered again, and writes to no table of another database."""

import contextlib
from dataclasses import dataclass

import pytest
import trio

import trinamo.testing
from trinamo.client import connect
from trinamo.client.codec import losses


@dataclass
class Seat:
    id: str


@contextlib.asynccontextmanager
async def seats():
    losses.report.cache_clear()
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        await db.table("seats").create({"id": "S"})
        yield cluster, db


async def taken(db):
    return sorted([item["id"] async for item in db.table("seats").scan(consistent=True)])


async def test_an_inner_block_is_a_part_of_the_outer_one(autojump_clock, caplog):
    async with seats() as (_, db):
        async with db.transaction() as t:
            t.put("seats", {"id": "a"})
            async with t:
                t.put("seats", {"id": "b"})
            with contextlib.suppress(KeyError):
                async with t:
                    t.put("seats", {"id": "failed"})
                    raise KeyError
            t.put("seats", {"id": "c"})
            assert await taken(db) == []
        assert await taken(db) == ["a", "b", "c"]
    assert f"{__file__}:" in caplog.text
    assert "open already" in caplog.text


async def test_another_task_cannot_enter_an_open_transaction(autojump_clock):
    async def intrude(t):
        with pytest.raises(RuntimeError, match="another task"):
            async with t:
                t.put("seats", {"id": "b"})

    async with seats() as (_, db):
        async with db.transaction() as t, trio.open_nursery() as nursery:
            t.put("seats", {"id": "a"})
            nursery.start_soon(intrude, t)
        assert await taken(db) == ["a"]


async def test_a_table_of_another_cluster_is_rejected(autojump_clock):
    async def book(db, target):
        async with db.transaction() as t:
            t.put("seats", {"id": "a"})
            t.put(target, Seat("b"))

    async with seats() as (_, db), seats() as (_, other):
        foreign = other.table("seats")
        for target in foreign, foreign.entity(Seat, key={"id": "{id}"}):
            with pytest.raises(ValueError, match="Nothing was written"):
                await book(db, target)
            with pytest.raises(ValueError, match="another table"):
                await db.transact_get((target, {"id": "b"}))
        assert await taken(db) == await taken(other) == []


class Proxy:
    def __init__(self, cluster):
        self.call, self._cluster = cluster.call, cluster

    def via(self, node):
        return self._cluster.via(node)


@pytest.mark.parametrize("target_of", [lambda cluster: cluster.via("n1"), Proxy], ids=["via", "proxy"])
async def test_another_way_into_one_cluster_leads_to_the_same_table(autojump_clock, target_of):
    async with seats() as (cluster, db), seats() as (_, other), connect(target_of(cluster)) as second:
        async with second.transaction() as t:
            t.put(db.table("seats"), {"id": "a"})
        with pytest.raises(ValueError, match="another table"):
            await second.transact_get((other.table("seats"), {"id": "a"}))
        assert await taken(db) == ["a"]


@pytest.mark.slow
async def test_two_clients_of_one_database_share_their_tables(caplog):
    losses.report.cache_clear()
    with trinamo.testing.cluster_in_thread(nodes=1) as cluster:
        async with connect(cluster) as db:
            await db.table("seats").create({"id": "S"})
            for name, target in ("direct", cluster), ("http", cluster.url):
                async with connect(target) as other, db.transaction() as t:
                    t.put(other.table("seats"), {"id": name})
            assert "of its own client" not in caplog.text
            async with connect(cluster.url, region="eu-west-1") as far:
                await far.table("seats").create({"id": "S"})
                with pytest.raises(ValueError, match="eu-west-1"):
                    async with db.transaction() as t:
                        t.put(far.table("seats"), {"id": "far"})
            async with db.transaction() as t:
                t.put(far.table("seats"), {"id": "closed"})
            assert "its client is closed" in caplog.text
            assert await taken(db) == ["closed", "direct", "http"]
