"""A node takes up the background work of a partition when it is elected, without a visit of the whole table."""

import attrs
import pytest
import trio

from cluster.clusters import leads, replica, running, until
from supervisor.splits import HeldRequests, begin_split, create, fill, names, record, splits_end
from trinamo.partition.messages.splits import Purge
from trinamo.supervisor.loop.control_context import LedPartition
from trinamo.supervisor.splits.splitting import _must_purge

pytestmark = pytest.mark.slow


async def test_a_new_leader_purges_the_items_that_a_split_has_moved(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        await fill(cluster, names(4))
        held = HeldRequests(monkeypatch, Purge)
        await begin_split(cluster, names(4)[2])
        await splits_end(cluster)
        await trio.sleep(1)
        route = record(cluster).partitions[0]
        successor = replica(cluster, "n2", route.partition)
        assert successor.state.has_moved_items(route.end)
        replica(cluster, "n1", route.partition).transfer(successor.host.node)
        await until(cluster, lambda: leads(cluster, "n2", route.partition))
        held.release()
        await trio.sleep(0.2)
        assert leads(cluster, "n2", route.partition)
        assert not successor.state.has_moved_items(route.end)


@pytest.mark.parametrize(
    ("applied_end", "wanted"), [(b"", True), (b"\x90", True), (b"\x80", False), (b"\x70", False)]
)
async def test_a_leader_that_has_not_applied_the_end_of_its_range_prepares_to_purge(
    autojump_clock, applied_end, wanted
):
    async with running() as cluster:
        await create(cluster)
        route = record(cluster).partitions[0]
        leader = replica(cluster, "n1", route.partition)
        leader.state.end = applied_end
        assert _must_purge(LedPartition(leader, attrs.evolve(route, end=b"\x80"), record(cluster))) is wanted
