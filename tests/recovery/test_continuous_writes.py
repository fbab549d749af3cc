"""Thrifty replication in a whole cluster, in virtual time (docs/design/raft.md, rule 4)."""

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, leads, replica, running, spec
from recovery.test_outage import put
from trinamo.base import PartitionId
from trinamo.partition.host.host import HEARTBEAT_TICKS, TICK_S
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.placement.preferred_leaders import PreferredLeaders

pytestmark = pytest.mark.slow

PAUSE_S = 0.007  # between two writes: much less than a tick, and no divisor of it
FOLLOWERS = ("n2", "n3")


async def create_table(cluster: Cluster) -> PartitionId:
    await cluster.nodes[0].database.tables.create(HERE, spec())
    [route] = cluster.nodes[0].view.tables[HERE].partitions
    return route.partition


async def write_for(cluster: Cluster, seconds: float) -> list[float]:
    """Write continuously, and return the latencies. Every write must succeed."""
    latencies: list[float] = []
    end = trio.current_time() + seconds
    while (began := trio.current_time()) < end:
        assert await put(cluster, "a")
        latencies.append(trio.current_time() - began)
        await trio.sleep(PAUSE_S)
    return latencies


async def defer_one_follower(cluster: Cluster, partition: PartitionId) -> tuple[str, str]:
    """Write until a follower lacks entries. Returns that follower, and the one in the quorum."""
    for key in "abc":
        assert await put(cluster, key)
    last = {name: replica(cluster, name, partition).core.last_index for name in FOLLOWERS}
    deferred, chosen = sorted(last, key=last.__getitem__)
    assert last[deferred] < last[chosen]
    return deferred, chosen


@pytest.mark.parametrize("in_quorum", [True, False])
async def test_the_crash_of_a_follower_delays_at_most_one_write_by_a_tick(
    autojump_clock: MockClock, in_quorum: bool
) -> None:
    async with running() as cluster:
        partition = await create_table(cluster)
        await write_for(cluster, 2 * TICK_S)
        deferred, chosen = await defer_one_follower(cluster, partition)
        await crash(cluster, chosen if in_quorum else deferred)
        first, *later = await write_for(cluster, 1.0)
    assert first <= (TICK_S if in_quorum else 0)
    assert max(later) == 0


async def test_leadership_returns_to_a_preferred_node_outside_the_quorum(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        partition = await create_table(cluster)
        await cluster.faults.transfer(HERE.name, "n2")
        cluster.faults.delay_frames(ms=10, from_="n1", to="n2")  # so n3 always acknowledges first
        assert leads(cluster, "n2", partition)
        async with trio.open_nursery() as nursery:
            for _ in range(3):
                nursery.start_soon(write_for, cluster, 3 * PreferredLeaders.interval_s)
                await trio.sleep(PAUSE_S)
        assert leads(cluster, "n1", partition)


@pytest.mark.parametrize("ticks", range(HEARTBEAT_TICKS))
async def test_a_deferred_follower_applies_a_write_within_a_tick_and_a_heartbeat(
    autojump_clock: MockClock, ticks: int
) -> None:
    async with running() as cluster:
        partition = await create_table(cluster)
        await write_for(cluster, (1 + ticks) * TICK_S)
        deferred, _ = await defer_one_follower(cluster, partition)
        commit = replica(cluster, "n1", partition).core.commit
        await trio.sleep((1 + HEARTBEAT_TICKS) * TICK_S)
        assert replica(cluster, deferred, partition).state.applied.index >= commit
