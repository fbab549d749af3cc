"""A transaction drops no write when it is entered again, and writes to no table of another database."""

import contextlib
from dataclasses import dataclass

import pytest
import trio

import trinamo.testing
from trinamo.client import Credentials, Policy, connect


@dataclass
class Seat:
    id: str


@contextlib.asynccontextmanager
async def seats():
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
    assert not [each for each in caplog.records if each.name == "trinamo.client"]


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
async def test_two_clients_of_one_database_share_their_tables():
    with trinamo.testing.cluster_in_thread(nodes=1) as cluster:
        async with connect(cluster) as db:
            await db.table("seats").create({"id": "S"})
            for name, target in ("direct", cluster), ("http", cluster.url):
                async with connect(target) as other, db.transaction() as t:
                    t.put(other.table("seats"), {"id": name})
            async with connect(cluster.url, region="eu-west-1") as far:
                await far.table("seats").create({"id": "S"})
                with pytest.raises(ValueError, match="eu-west-1"):
                    async with db.transaction() as t:
                        t.put(far.table("seats"), {"id": "far"})
            assert await taken(db) == ["direct", "http"]


async def test_the_table_of_a_closed_client_is_accepted_only_from_the_same_address(autojump_clock):
    async with seats() as (cluster, db):
        async with connect(cluster) as same, connect(cluster, region="eu-west-1") as far:
            pass
        async with db.transaction() as t:
            t.put(same.table("seats"), {"id": "same"})
        with pytest.raises(ValueError, match=r"eu-west-1.*closed.*the table's name"):
            async with db.transaction() as t:
                t.delete(far.table("seats"), {"id": "same"})
        assert await taken(db) == ["same"]


async def test_a_table_of_other_credentials_is_rejected_if_it_cannot_be_described(autojump_clock):
    once = Policy(tries_max=1)
    async with (
        seats() as (cluster, db),
        connect(cluster, credentials=Credentials("111111111111", "x"), retries=once) as other,
    ):
        cluster.faults.fail_before(operation="DescribeTable")
        with pytest.raises(ValueError, match=r"other credentials.*DescribeTable failed"):
            async with other.transaction() as t:
                t.put(db.table("seats"), {"id": "a"})
        assert await taken(db) == []
