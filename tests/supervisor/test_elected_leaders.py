"""A node takes up the background work of a partition when it is elected, without a visit of the whole table."""

import trio

from cluster.clusters import leads, replica, running, until
from supervisor.splits import HeldRequests, begin_split, create, fill, names, record, splits_end
from trinamo.partition.messages.splits import Purge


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
