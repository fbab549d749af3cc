"""While one of five nodes stays away, each kind of request succeeds through each other node, at once and without a retry.

Each case has its own cluster, because a read would find the leaders for a later write.
"""

from contextlib import asynccontextmanager

import pytest
import trio

import trinamo.testing
from trinamo.client import Add, Index, Policy, connect

pytestmark = pytest.mark.slow

NO_RETRIES = Policy(tries_max=1)
KEYS = [{"id": number} for number in range(8)]
FAULTS = {
    "cut off": lambda faults: faults.isolate("n2"),
    "paused": lambda faults: faults.pause("n2"),
    "only sends": lambda faults: faults.drop(to="n2"),
    "only receives": lambda faults: faults.drop(from_="n2"),
}


async def update(db, node):
    for key in KEYS:
        assert (await db.table("items").update(key, Add(node, 1)))[node] == 1


async def transaction(db, node):
    async with db.transaction() as writes:
        for key in KEYS:
            writes.put(db.table("items"), key | {"owner": node})


async def eventual_read(db, node):
    for key in KEYS:
        assert await db.table("items").get(key, consistent=False)


async def index_read(db, node):
    assert len(await db.table("items").scan(index="by-owner").all()) == len(KEYS)


@asynccontextmanager
async def five_nodes(mode="settled"):
    async with trinamo.testing.cluster(nodes=5, partitions=5, mode=mode, seed=3) as cluster:
        async with connect(cluster) as db:
            await db.table("items").create({"id": "N"}, indexes=[Index("by-owner", {"owner": "S"})])
            await db.table("items").batch_put(key | {"owner": "ann"} for key in KEYS)
        await trio.sleep(3)  # the groups hibernate
        yield cluster


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("work", [update, transaction, eventual_read, index_read])
async def test_the_other_nodes_keep_serving(autojump_clock, work, fault):
    async with five_nodes("realistic" if work is eventual_read else "settled") as cluster:
        FAULTS[fault](cluster.faults)
        await trio.sleep(3)
        for node in "n1", "n3", "n4", "n5":
            async with connect(cluster.via(node), retries=NO_RETRIES) as db:
                with trio.fail_after(0.5):
                    await work(db, node)


@pytest.mark.parametrize("fault", FAULTS)
async def test_a_node_that_returns_is_used_after_its_next_heartbeat(autojump_clock, fault):
    async with five_nodes() as cluster:
        systems = [each.system for each in cluster._cluster.nodes if each.id != "n2"]
        FAULTS[fault](cluster.faults)
        await trio.sleep(3)
        assert [each.silent for each in systems] == [["n2"]] * 4
        cluster.faults.clear()
        await trio.sleep(0.35)
        assert [each.silent for each in systems] == [[]] * 4
        async with connect(cluster.via("n2"), retries=NO_RETRIES) as db:
            await update(db, "n2")
