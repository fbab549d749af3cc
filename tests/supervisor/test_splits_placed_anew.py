"""A split that is placed anew after the end of the range loses nothing (docs/design/splits.md, rule 11)."""

import pytest
import trio

from cluster.clusters import running, until
from supervisor import test_splitting
from supervisor.splits import (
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
from supervisor.test_splitting import indexed, put, stream, values
from trinamo.base import LinkDown
from trinamo.cluster import Router
from trinamo.lsm import MemoryStorage
from trinamo.model.tables.specs import TableStatus
from trinamo.partition.messages.indexes import ApplyIndexChanges
from trinamo.partition.messages.requests import Configure, CountItems
from trinamo.partition.messages.splits import InheritCursors
from trinamo.partition.reads import feed_progress
from trinamo.server.control.splits import split_table

pytestmark = pytest.mark.slow


class LostPartition:
    """The first partition that gets a request of a kind answers nothing from then on, although its nodes live."""

    def __init__(self, monkeypatch, kind, chosen=lambda route: True):
        self.partition, ask = None, Router._ask

        async def fail(router, node, route, request, *actor):
            if self.partition is None and isinstance(request, kind) and chosen(route):
                self.partition = route.partition
            if route.partition == self.partition:
                raise LinkDown("the partition is out of reach")
            return await ask(router, node, route, request, *actor)

        monkeypatch.setattr(Router, "_ask", fail)


@pytest.mark.parametrize("index", [None, "by-g"])
@pytest.mark.parametrize("moment", [InheritCursors, Configure])
async def test_the_index_and_the_stream_have_every_change_once(autojump_clock, monkeypatch, index, moment):
    """At the second moment, the old partition has subtracted the moved items from its counts."""
    async with running() as cluster:
        await test_splitting.create(cluster)
        pks = list(map(int, names(20)))
        for pk in pks:
            await put(cluster, pk, 0)
        old = {route.partition for route in record(cluster).all_partitions}
        lost = LostPartition(monkeypatch, moment, lambda route: route.partition not in old)
        with trio.fail_after(30):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(split_table, cluster, "tab", None, index)
                await until(cluster, lambda: lost.partition)
                await put(cluster, pks[0], 1)
        for pk in pks:
            await put(cluster, pk, 2)
        assert lost.partition not in {route.partition for route in record(cluster).all_partitions}
        assert await values(cluster) == await indexed(cluster) == dict.fromkeys(pks, 2)
        assert await stream(cluster) == {pk: [0, 2] for pk in pks} | {pks[0]: [0, 1, 2]}
        table = (await cluster.ask("DescribeTable", {"TableName": "tab"}))["Table"]
        assert table["ItemCount"] == table["GlobalSecondaryIndexes"][0]["ItemCount"] == len(pks)


async def test_an_index_that_is_added_meanwhile_gets_all_items(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        pks = names(30)
        await fill(cluster, pks)
        lost = LostPartition(monkeypatch, InheritCursors)
        await begin_split(cluster, pks[10])
        await until(cluster, lambda: lost.partition)
        await add_index(cluster)
        await splits_end(cluster)
        await fill(cluster, pks[-5:], "new")
        await until(cluster, lambda: record(cluster).indexes[0].status is TableStatus.ACTIVE)
        wanted = sorted([(pk, "old") for pk in pks[:-5]] + [(pk, "new") for pk in pks[-5:]])
        assert await contents(cluster) == await contents(cluster, IndexName="by-g") == wanted


async def test_items_that_nobody_serves_wait_neither_for_space_nor_for_an_index(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        await add_index(cluster)
        pks = names(20)
        await fill(cluster, pks)
        await until(cluster, lambda: record(cluster).indexes[0].status is TableStatus.ACTIVE)
        stuck = HeldRequests(
            monkeypatch, ApplyIndexChanges, lambda route, _: record(cluster).index_of(route.partition)
        )
        lost = LostPartition(monkeypatch, CountItems)
        await begin_split(cluster, pks[10])
        await until(cluster, lambda: lost.partition)
        monkeypatch.setattr(feed_progress, "BACKLOG_BYTES_MAX", 100_000)
        await fill(cluster, pks[:1], padding=30_000)
        monkeypatch.setattr(MemoryStorage, "almost_full", lambda _: True)
        await splits_end(cluster)
        assert stuck.seen
        assert await contents(cluster) == sorted((pk, "old") for pk in pks)
