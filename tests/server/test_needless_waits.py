"""A control request does not wait for something that never happens."""

import trio

from cluster.clusters import running
from server.test_processes import KEY, TABLE
from trinamo.triggers import EventSourceMapping


async def test_nothing_waits_for_an_idle_strongly_consistent_table(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", TABLE)
        replicas = [{"Create": {"RegionName": region}} for region in ("us-west-2", "us-east-2")]
        strong = {"TableName": "tab", "MultiRegionConsistency": "STRONG", "ReplicaUpdates": replicas}
        await cluster.ask("UpdateTable", strong)
        await trio.sleep(3)
        await cluster.ask("PutItem", {"TableName": "tab", "Item": KEY}, "us-west-2")
        with trio.fail_after(1.5):
            await cluster.wall_clock.advance(60)
            await cluster.snapshots.restore(await cluster.snapshots.take())
            await cluster.reset(region="us-east-2")
            await cluster.reset()


async def test_nothing_waits_for_a_disabled_trigger(autojump_clock):
    async with running() as cluster:
        trigger = cluster.triggers.add("tab", print, EventSourceMapping(enabled=False))
        with trio.fail_after(1):
            await trigger.wait_positioned()
            await cluster.wall_clock.advance(2 * 86_400)
