"""A partition that hibernates soon after its writes still gets all periodic work."""

from contextlib import asynccontextmanager

import attrs
import pytest
import trio

from cluster.clusters import replica, until
from partition.test_hibernation import hibernates
from supervisor.splits import contents, create, fill, names, record
from trinamo.partition.host.host import TICK_S
from trinamo.partition.replica.bounds import Bounds
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.world import Durability

pytestmark = pytest.mark.slow

STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}


@asynccontextmanager
async def idle(config=Config(), bounds=Bounds(), **settings):
    """Run a cluster whose table hibernates. Yields it and the leader of the table's only partition."""
    cluster = Cluster(attrs.evolve(config, partitions=1), bounds=bounds)
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        await create(cluster, **settings)
        await until(cluster, lambda: hibernates(cluster))
        yield cluster, replica(cluster, "n1", record(cluster).partitions[0].partition)
        nursery.cancel_scope.cancel()


# With one of the two delays, no periodic check falls into the brief wake.
@pytest.mark.parametrize("delay_s", [0, 0.25])
async def test_a_long_log_is_truncated_after_a_flush(autojump_clock, delay_s):
    async with idle(bounds=Bounds(log_entries_max=10, log_entries_kept=2)) as (cluster, leader):
        leader.host.store.durability = Durability.FSYNC  # then only maintenance truncates logs
        await trio.sleep(delay_s)
        for name in names(20):
            await fill(cluster, [name])
        assert len(leader.core.log) > 20
        await trio.sleep(1)
        assert len(leader.core.log) == 2


@pytest.mark.parametrize("delay_s", [0, 0.25])
async def test_a_stream_stays_within_its_size(autojump_clock, delay_s):
    async with idle(Config(stream_bytes=30_000), StreamSpecification=STREAM) as (cluster, leader):
        await fill(cluster, ["first"])  # the first trimming of a feed wakes its group
        await trio.sleep(5 + delay_s)
        await fill(cluster, names(20), padding=2000)
        assert leader.state.feed.size > 40_000
        await trio.sleep(1.5)
        assert leader.state.feed.size <= 10_000


async def test_a_large_partition_is_split(autojump_clock):
    async with idle(Config(split_bytes=30_000)) as (cluster, _):
        await fill(cluster, names(20), padding=2000)
        await trio.sleep(7)
        assert len(record(cluster).partitions) == 2
        assert len(await contents(cluster)) == 20


async def test_an_item_expires(autojump_clock):
    async with idle() as (cluster, leader):
        ttl = {"Enabled": True, "AttributeName": "expires"}
        await cluster.ask("UpdateTimeToLive", {"TableName": "tab", "TimeToLiveSpecification": ttl})
        await trio.sleep(3)
        expires = leader.host.timeline.now() // 1_000_000 + 3600
        item = {"pk": {"S": "a"}, "g": {"S": "old"}, "expires": {"N": str(expires)}}
        await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
        await trio.sleep(3)
        assert hibernates(cluster)
        assert await contents(cluster)
        await cluster.wall_clock.advance(7200)
        assert not await contents(cluster)


async def test_a_follower_gets_a_write_whose_messages_were_lost(autojump_clock):
    async with idle() as (cluster, leader):
        follower = replica(cluster, "n3", leader.partition)
        follower.step = lambda *_: None  # its node still answers, so nothing else wakes the group
        await fill(cluster, ["a"])
        await trio.sleep(3 * TICK_S)
        del follower.step
        await trio.sleep(1)
        assert follower.state.applied.index == leader.core.last_index
