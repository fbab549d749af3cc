"""Claims about the lease with which a snapshot holds back the requests of all processes."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import running
from trinamo.base import NodeId, OutcomeUnknown
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.lsm import MemoryStorage
from trinamo.server.control.request_barrier import RequestBarrier
from trinamo.server.control.snapshots import HOLD_S, RENEW_AFTER_S, SNAPSHOTS_MAX, requests_held
from trinamo.server.rpc import CALL_MAX_S, CONTROL, Processes
from trinamo.server.service.cluster import Cluster
from trinamo.testing.clusters.virtual_time import VirtualClock
from trinamo.world import MemoryHub, World

NODES = NodeId("n1"), NodeId("n2")


@asynccontextmanager
async def two_processes() -> AsyncIterator[tuple[Cluster, Cluster]]:
    """Run two clusters that call each other as processes do. Their links are in memory, so time can be virtual."""
    hub = MemoryHub()
    async with (
        running(nodes=1) as one,
        running(nodes=1) as two,
        trio.open_nursery() as nursery,
    ):
        for node, each in zip(NODES, (one, two), strict=True):
            world = World(node, each.clock, hub.network(node), MemoryStorage(), each.random)
            each.processes = Processes(world, each.functions)
            each.processes.set_nodes(NODES)
            nursery.start_soon(each.processes.run)
        await trio.sleep(1)  # they connect
        yield one, two
        nursery.cancel_scope.cancel()


async def test_a_hold_can_be_extended_until_it_ends(autojump_clock: MockClock, nursery: trio.Nursery) -> None:
    barrier, clock = RequestBarrier(), VirtualClock(autojump_clock)
    await nursery.start(barrier.hold, "s1", clock, 10)
    assert barrier.extend("s1", 5)
    clock.seconds_to_other_timer()  # a cluster in virtual time calls this regularly
    await barrier.enter()
    assert trio.current_time() == 15
    assert not barrier.extend("s1", 5)


@pytest.mark.slow
async def test_a_lease_is_renewed_and_released_in_other_processes(autojump_clock: MockClock) -> None:
    async with two_processes() as (one, two):
        async with requests_held(one, "s1") as renew:
            for _ in range(3):
                await trio.sleep(0.7 * HOLD_S)
                await renew()
            assert not two.barrier.enter_nowait()
        with trio.fail_after(1):
            await two.barrier.enter()


@pytest.mark.slow
async def test_a_lease_is_counted_from_its_last_renewal(autojump_clock: MockClock) -> None:
    async def stall(cluster: Cluster) -> None:
        async with requests_held(cluster, "s1") as renew:
            for seconds in (RENEW_AFTER_S + 1, RENEW_AFTER_S + 1, HOLD_S + 1):
                await trio.sleep(seconds)
                await renew()

    async with running() as cluster:
        with pytest.raises(BadControlRequest, match="no progress"):
            await stall(cluster)


async def test_a_snapshot_fails_if_a_process_loses_its_hold_at_the_end(autojump_clock: MockClock) -> None:
    async with two_processes() as (one, two):
        with pytest.raises(BadControlRequest, match="failed or started"):
            async with requests_held(one, "s1"):
                two.barrier.release("s1")  # as a restart does


@pytest.mark.slow
async def test_a_hold_ends_although_a_request_in_its_process_does_not(autojump_clock: MockClock) -> None:
    async with two_processes() as (one, two):
        await two.barrier.enter()
        with pytest.raises(BadControlRequest, match="no progress"):
            await one.snapshots.take()
        with trio.fail_after(1):
            await two.barrier.enter()


@pytest.mark.slow
async def test_concurrent_snapshots_succeed_up_to_the_limit(autojump_clock: MockClock) -> None:
    errors: list[str] = []

    async def take(cluster: Cluster) -> None:
        try:
            await cluster.snapshots.take()
        except BadControlRequest as error:
            errors.append(str(error))

    async with two_processes() as (one, _), trio.open_nursery() as nursery:
        for _number in range(SNAPSHOTS_MAX + 1):
            nursery.start_soon(take, one)
    assert errors == [f"there are already {SNAPSHOTS_MAX} snapshots; a reset removes them"]


@pytest.mark.slow
async def test_only_a_control_request_has_no_time_limit(autojump_clock: MockClock) -> None:
    async def slow(_: dict[str, Any]) -> None:
        await trio.sleep(CALL_MAX_S + 1)

    async with two_processes() as (one, two):
        assert one.processes is not None
        assert two.processes is not None
        two.processes.functions |= {CONTROL: slow, "other": slow}
        await one.processes.call(NODES[1], CONTROL)
        with pytest.raises(OutcomeUnknown):
            await one.processes.call(NODES[1], "other")
