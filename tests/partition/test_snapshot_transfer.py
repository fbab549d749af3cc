"""Claims about the transfer of a snapshot to a follower: it ends if it makes progress, and leaves nothing behind if not."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, node, replica, restart, running, spec, until
from trinamo.base import PartitionId
from trinamo.partition.replica.bounds import Bounds
from trinamo.server.service.cluster import Cluster
from trinamo.world import Family

BOUNDS = Bounds(log_entries_max=16, log_entries_kept=4, snapshot_chunk_size=50)  # a chunk for each item


@asynccontextmanager
async def lagging(items: int) -> AsyncIterator[tuple[Cluster, PartitionId]]:
    """Run a cluster in which n3 is down, and needs a snapshot of a table."""
    async with running(bounds=BOUNDS) as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.nodes[0].database.tables.get(HERE)
        await trio.sleep(0.5)
        await crash(cluster, "n3")
        for number in range(items):
            item = {"pk": {"S": str(number)}, "text": {"S": "x" * 60}}
            await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
        yield cluster, next(iter(cluster.nodes[0].view.partitions))


async def _wait_for_items(cluster: Cluster, partition: PartitionId, items: int, seconds: float) -> None:
    replicas = node(cluster, "n3").host.replicas
    with trio.fail_after(seconds):
        while partition not in replicas or replicas[partition].state.applied.counts[:1] != (items,):  # noqa: ASYNC110
            await trio.sleep(0.5)


@pytest.mark.soak
async def test_a_transfer_of_several_minutes_ends(autojump_clock: MockClock) -> None:
    async with lagging(800) as (cluster, partition):
        cluster.faults.delay_frames(ms=400, node="n3")
        await restart(cluster, "n3")
        begin = trio.current_time()
        await _wait_for_items(cluster, partition, 800, 200)
        assert trio.current_time() > begin + 150


@pytest.mark.slow
async def test_a_transfer_ends_although_chunks_are_lost(autojump_clock: MockClock) -> None:
    async with lagging(200) as (cluster, partition):
        cluster.faults.delay_frames(ms=20, node="n3")
        cluster.faults.drop(node="n3", probability=0.1, seed=1)
        await restart(cluster, "n3")
        await _wait_for_items(cluster, partition, 200, 60)


@pytest.mark.slow
async def test_a_follower_discards_the_chunks_of_a_transfer_that_has_stopped(
    autojump_clock: MockClock,
) -> None:
    async with lagging(100) as (cluster, partition):
        cluster.faults.delay_frames(ms=100, node="n3")
        await restart(cluster, "n3")
        store = node(cluster, "n3").store

        def unnamed_rows() -> int:
            named = {record.keyspace for record in store.records()}
            rows = store.engine.scan(Family.DATA, (1).to_bytes(8), b"\xff")
            return sum(int.from_bytes(key[:8]) not in named for key, _ in rows)

        await until(cluster, lambda: unnamed_rows() > 5)
        cluster.faults.isolate("n3")
        await trio.sleep(10)
        assert unnamed_rows() == 0
        assert not replica(cluster, "n1", partition)._snapshot_sender.active
