"""A split that cannot go on has no effect on users, and ends (docs/design/splits.md, rules 10 and 11)."""

from itertools import pairwise

import pytest
import trio

from cluster.clusters import crash, running, until
from supervisor.splits import (
    STREAM,
    HeldRequests,
    add_index,
    begin_split,
    contents,
    create,
    fill,
    names,
    record,
    splits_end,
)
from supervisor.test_splitting import led
from trinamo.cluster import Unroutable
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.lsm import MemoryStorage
from trinamo.model.tables.specs import TableStatus
from trinamo.partition.messages.indexes import ApplyIndexChanges, Backfill
from trinamo.partition.messages.requests import CountItems
from trinamo.partition.messages.splits import CancelSplit, EndRange, InheritCursors
from trinamo.partition.reads import feed_progress
from trinamo.server.control.splits import split_table
from trinamo.supervisor.feed.partition_settings import configure
from trinamo.supervisor.splits.splitting import SplitWorker

pytestmark = pytest.mark.slow


async def create_beside(cluster, doomed):
    """Create a table that keeps its quorum without the nodes `doomed`, whose first split would have replicas on all of them."""
    one = cluster.nodes[0]
    for _ in range(200):
        await cluster.reset()
        with pytest.MonkeyPatch.context() as patch:
            for each in cluster.nodes:
                patch.setattr(each.catalog.placement, "is_silent", doomed.__contains__)
            await create(cluster)
        (route,) = record(cluster).partitions
        new = one.catalog.placement.place_split(route, b"x", route.partition + 1, [route]).partition
        if not doomed & {*route.replicas} and doomed <= {*new.replicas}:
            return
    raise AssertionError("the ring has no such placement")


async def test_new_partitions_avoid_nodes_that_are_silent(autojump_clock):
    async with running(nodes=5, partitions=8) as cluster:
        for name in ("n4", "n5"):
            await crash(cluster, name)
        await trio.sleep(2)
        with trio.fail_after(5):
            await create(cluster)
            await split_table(cluster, "tab", {"pk": {"S": "k"}})
        assert {node for route in record(cluster).partitions for node in route.replicas} == {"n1", "n2", "n3"}


@pytest.mark.parametrize("moment", [Backfill, EndRange, InheritCursors, CountItems])
async def test_a_split_whose_new_partition_loses_its_quorum_is_placed_anew(
    autojump_clock, monkeypatch, moment
):
    """At the last two moments the range has ended, and only the old partition has the items."""
    async with running(nodes=5) as cluster:
        await create_beside(cluster, {"n4", "n5"})
        pks = names(250)
        await fill(cluster, pks)
        held = HeldRequests(monkeypatch, moment)
        with trio.fail_after(30):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(split_table, cluster, "tab", {"pk": {"S": pks[30]}})
                await until(cluster, lambda: held.seen)
                for name in ("n4", "n5"):
                    await crash(cluster, name)
                held.release()
                await trio.sleep(1)
                await fill(cluster, pks[:30], "new")
        assert {*record(cluster).partitions[1].replicas} == {"n1", "n2", "n3"}
        wanted = [(pk, "new") for pk in pks[:30]] + [(pk, "old") for pk in pks[30:]]
        assert await contents(cluster) == sorted(wanted)
        assert (await cluster.ask("DescribeTable", {"TableName": "tab"}))["Table"]["ItemCount"] == len(pks)


async def test_a_split_that_lags_is_cancelled_before_writes_are_refused(autojump_clock, monkeypatch):
    monkeypatch.setattr(feed_progress, "BACKLOG_BYTES_MAX", 100_000)
    async with running() as cluster:
        await create(cluster, StreamSpecification=STREAM)
        pks = names(20)
        await fill(cluster, pks)
        held = HeldRequests(monkeypatch, ApplyIndexChanges)

        async def split():
            with pytest.raises(BadControlRequest, match="the split was canceled"):
                await split_table(cluster, "tab", {"pk": {"S": pks[10]}})

        with trio.fail_after(30):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(split)
                await until(cluster, lambda: held.seen)
                splitting = record(cluster)
                for number in range(100):
                    await fill(cluster, pks[-1:], str(number), padding=2_000)
                await configure(cluster.nodes[0].router, splitting, splitting.partitions[0])
                assert not (await led(cluster, splitting.partitions[0])).state.settings.required
                held.release()
        await trio.sleep(2)
        assert len(record(cluster).partitions) == 1
        assert all(splitting.splits[0].partition.partition not in one.host.replicas for one in cluster.nodes)
        await split_table(cluster, "tab", {"pk": {"S": pks[10]}})
        assert await contents(cluster) == sorted([(pk, "old") for pk in pks[:-1]] + [(pks[-1], "99")])


async def test_deletes_go_on_while_a_split_waits_for_space(autojump_clock, monkeypatch):
    monkeypatch.setattr(feed_progress, "BACKLOG_BYTES_MAX", 50_000)
    async with running() as cluster:
        await create(cluster)
        pks = names(60)
        await fill(cluster, pks, padding=2_000)
        with monkeypatch.context() as patch:
            patch.setattr(MemoryStorage, "almost_full", lambda _: True)
            await begin_split(cluster, pks[5])
            for pk in pks[:50]:
                await trio.sleep(0.05)
                await cluster.ask("DeleteItem", {"TableName": "tab", "Key": {"pk": {"S": pk}}})
            await trio.sleep(1)
            assert (await led(cluster, record(cluster).partitions[0])).state.feed.size == 0
        await splits_end(cluster)
        assert len(record(cluster).partitions) == 2
        assert await contents(cluster) == sorted((pk, "old") for pk in pks[50:])


async def test_a_split_waits_for_an_index_that_is_stuck_and_writes_go_on(autojump_clock, monkeypatch):
    monkeypatch.setattr(feed_progress, "BACKLOG_BYTES_MAX", 100_000)
    async with running() as cluster:
        await create(cluster)
        await add_index(cluster)
        pks = names(1000)
        for first in range(0, len(pks), 100):
            await fill(cluster, pks[first : first + 100], padding=100)
            await trio.sleep(0.1)
        assert record(cluster).indexes[0].status is TableStatus.ACTIVE
        held = HeldRequests(
            monkeypatch, ApplyIndexChanges, lambda route, _: record(cluster).index_of(route.partition)
        )
        await begin_split(cluster, pks[1])
        await trio.sleep(20)
        await fill(cluster, pks[:1], "new")
        held.release()
        await splits_end(cluster)
        assert len(record(cluster).partitions) == 2
        assert await contents(cluster, IndexName="by-g") == await contents(cluster)


async def test_items_expire_at_once_after_a_split(autojump_clock):
    async with running() as cluster:
        await create(cluster)
        expiry = {"Enabled": True, "AttributeName": "at"}
        await cluster.ask("UpdateTimeToLive", {"TableName": "tab", "TimeToLiveSpecification": expiry})
        pks, at = names(600), {"N": str(int(cluster.wall_clock.now()) + 600)}
        for pk in reversed(pks):
            await cluster.ask(
                "PutItem", {"TableName": "tab", "Item": {"pk": {"S": pk}, "g": {"S": ""}, "at": at}}
            )
        await split_table(cluster, "tab", {"pk": {"S": pks[10]}})
        with trio.fail_after(1):
            await cluster.wall_clock.advance(700)
        assert await contents(cluster) == []


async def test_a_split_that_lags_is_not_placed_anew_on_the_same_silent_node(autojump_clock, monkeypatch):
    monkeypatch.setattr(feed_progress, "BACKLOG_BYTES_MAX", 100_000)
    async with running() as cluster:
        await create(cluster)
        await crash(cluster, "n3")
        await trio.sleep(2)
        pks = names(2)
        held = HeldRequests(monkeypatch, ApplyIndexChanges)
        await fill(cluster, pks)
        await begin_split(cluster, pks[1])
        await until(cluster, lambda: held.seen)
        for number in range(30):
            await fill(cluster, pks[-1:], str(number), padding=2_000)
        held.release()
        await splits_end(cluster)
        assert len(record(cluster).partitions) == 1


async def test_a_cancelled_split_gives_its_space_back_while_the_disk_is_full(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        pks = names(20)
        await fill(cluster, pks)
        monkeypatch.setattr(MemoryStorage, "almost_full", lambda _: True)
        split, route = await begin_split(cluster, pks[5]), record(cluster).partitions[0]
        await trio.sleep(1)
        request = CancelSplit(route.epoch, split.partition.start, split.consumer)
        assert (await cluster.nodes[0].router.call(route, request)).done
        await splits_end(cluster)
        assert len(record(cluster).partitions) == 1


async def test_a_split_by_size_that_keeps_failing_is_tried_less_and_less_often(autojump_clock, monkeypatch):
    async def fail(worker, target, request):
        began.append(trio.current_time())
        worker._is_stalled = True
        raise Unroutable("the new partition does not answer")

    began = []
    monkeypatch.setattr(SplitWorker, "_ask_new", fail)
    async with running(split_bytes=100) as cluster:
        await create(cluster)
        await fill(cluster, names(20))
        await trio.sleep(90)
        assert len(record(cluster).partitions) == 1
    pauses = [later - earlier for earlier, later in pairwise(began)]
    assert len(pauses) == 3
    assert all(pause >= least - 0.1 for pause, least in zip(pauses, (10, 20, 40), strict=True))
