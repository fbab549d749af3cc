"""What a partition decides about the requests of a split, also when they meet in one log entry (docs/design/splits.md)."""

import attrs
import pytest
import trio

from cluster.clusters import running, until
from supervisor.splits import (
    STREAM,
    HeldRequests,
    begin_split,
    contents,
    create,
    fill,
    key_of,
    names,
    record,
    splits_end,
)
from supervisor.test_late_workers import backfill_records
from supervisor.test_splitting import led
from trinamo.base import LinkDown, WorkIsOver
from trinamo.cluster import Router
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.lsm import Kind
from trinamo.partition.messages.expiry import DeleteExpired
from trinamo.partition.messages.feed import AdvanceCursors, ReadCursors
from trinamo.partition.messages.indexes import ApplyIndexChanges, Backfill
from trinamo.partition.messages.splits import CancelSplit, EndRange, Purge, RangeEnded, SplitCancelled
from trinamo.server.config import Config
from trinamo.server.control.splits import split_table
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.feed.feed_workers import source_cursor

pytestmark = pytest.mark.slow


async def in_one_batch(cluster, route, *requests):
    """Return the answers or errors of requests that the leader evaluates together."""
    source, answers = await led(cluster, route), {}
    router = next(one for one in cluster.nodes if one.host is source.host).router
    for at, request in enumerate(requests):
        router.call_once(route, request, lambda answer, at=at: answers.update({at: answer}))
    await until(cluster, lambda: len(answers) == len(requests))
    return [answers[at] for at in range(len(requests))]


@pytest.mark.parametrize("ends_first", [False, True])
async def test_a_split_is_cancelled_or_ends_the_range_but_never_both(autojump_clock, monkeypatch, ends_first):
    async with running() as cluster:
        await create(cluster)
        held = HeldRequests(monkeypatch, EndRange)
        split = await begin_split(cluster, "k")
        await until(cluster, lambda: held.seen)
        route, end = held.seen[0]
        cancel = CancelSplit(route.epoch, end.end, split.consumer)
        if ends_first:
            assert await in_one_batch(cluster, route, end, cancel) == [
                RangeEnded(True),
                SplitCancelled(False),
            ]
        else:
            cancelled, refused = await in_one_batch(cluster, route, cancel, end)
            assert (cancelled, type(refused)) == (SplitCancelled(True), WorkIsOver)
        held.release()
        await splits_end(cluster)
        assert len(record(cluster).partitions) == 1 + ends_first


async def test_a_cursor_removes_the_backfill_records_up_to_it_and_no_more(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster, StreamSpecification=STREAM)
        pks = names(150)
        await fill(cluster, pks)
        held = HeldRequests(monkeypatch, ApplyIndexChanges)
        split, route = await begin_split(cluster, pks[0]), record(cluster).partitions[0]
        await until(cluster, lambda: held.seen)
        source, router = await led(cluster, route), cluster.nodes[0].router
        first = source.state.feed.last_entry()
        await router.call(route, Backfill(route.epoch, b"", split.consumer))
        assert source.state.feed.last_entry() == first + 1
        await router.call(route, AdvanceCursors(route.epoch, {split.consumer: first}))
        assert backfill_records(source) == 50


async def test_a_split_is_completed_whose_range_an_earlier_version_has_ended(autojump_clock, monkeypatch):
    """That version did not store that all items have a record."""
    async with running() as cluster:
        await create(cluster, StreamSpecification=STREAM)
        pks = names(150)
        await fill(cluster, pks)
        held = HeldRequests(monkeypatch, Backfill)
        split, route = await begin_split(cluster, pks[10]), record(cluster).partitions[0]
        await until(cluster, lambda: held.seen)
        assert (await cluster.nodes[0].router.call(route, EndRange(route.epoch, split.partition.start))).done
        held.release()
        await splits_end(cluster)
        assert await contents(cluster) == sorted((pk, "old") for pk in pks)


async def test_a_partition_in_force_ignores_copies(autojump_clock):
    async with running() as cluster:
        await create(cluster)
        await fill(cluster, ["k"])
        old, new = await split_table(cluster, "tab", {"pk": {"S": "k"}})
        router, source = cluster.nodes[0].router, source_cursor(old.partition)
        at = (await router.call(new, ReadCursors(new.epoch))).positions[source]
        deletion = ((key_of("k"), 0, None),)
        await router.call(new, ApplyIndexChanges(new.epoch, new.end, source, at, at + 1, deletion, True))
        assert await contents(cluster) == [("k", "old")]


async def test_an_item_that_has_moved_does_not_expire_in_the_old_partition(autojump_clock, monkeypatch):
    """Its stream would show the deletion of an item that may have been given more time."""
    async with running() as cluster:
        await create(cluster, StreamSpecification=STREAM)
        expiry = {"Enabled": True, "AttributeName": "at"}
        await cluster.ask("UpdateTimeToLive", {"TableName": "tab", "TimeToLiveSpecification": expiry})
        item = {"pk": {"S": "k"}, "g": {"S": "old"}, "at": {"N": str(int(cluster.wall_clock.now()) + 600)}}
        await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
        HeldRequests(monkeypatch, Purge)
        old, _ = await split_table(cluster, "tab", {"pk": {"S": "k"}})
        await fill(cluster, ["k"], "kept")
        feed = (await led(cluster, old)).state.feed
        last = feed.last_entry()
        await cluster.wall_clock.advance(700)
        await cluster.nodes[0].router.call(old, DeleteExpired(old.epoch, (key_of("k"),)))
        assert feed.last_entry() == last


async def test_short_outages_of_the_new_partition_do_not_add_up(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        pks = names(250)
        await fill(cluster, pks)
        call, failed = Router.call, set()

        async def fail_each_copy_once(router, route, request):
            if isinstance(request, ApplyIndexChanges) and request.after not in failed:
                failed.add(request.after)
                await trio.sleep(5)
                raise LinkDown("the partition is out of reach")
            return await call(router, route, request)

        monkeypatch.setattr(Router, "call", fail_each_copy_once)
        await split_table(cluster, "tab", {"pk": {"S": pks[0]}})
        assert len(failed) > 1


async def test_kinesis_gets_the_changes_of_a_new_partition_after_the_backfill_records_are_gone(
    autojump_clock,
):
    received = []

    class Sink:
        async def problem(self, stream_arn):
            return None

        async def put(self, stream_arn, records):
            await trio.sleep(1)
            received.extend(records)
            return ()

    cluster = Cluster(Config(partitions=1))
    cluster.node_config = attrs.evolve(cluster.node_config, sink=lambda _: Sink())
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        await create(cluster)
        destination = {"TableName": "tab", "StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/s"}
        await cluster.ask("EnableKinesisStreamingDestination", destination)
        await fill(cluster, ["k"], "before")
        await trio.sleep(0.1)
        await split_table(cluster, "tab", {"pk": {"S": "k"}})
        await fill(cluster, ["k"], "after")
        await until(cluster, lambda: len(received) == 2)
        assert [b"after" in each.data for each in received] == [False, True]
        nursery.cancel_scope.cancel()


async def test_a_key_in_plain_json_is_refused_with_an_example(autojump_clock):
    async with running() as cluster:
        await create(cluster)
        with pytest.raises(BadControlRequest, match="must be in DynamoDB JSON, such as"):
            await split_table(cluster, "tab", {"pk": ["k"]})


async def test_a_partition_keeps_rows_of_its_last_split_only(autojump_clock):
    async with running() as cluster:
        await create(cluster)
        pks = names(12)
        await fill(cluster, pks)
        for pk in (pks[9], pks[6], pks[3]):
            split = await begin_split(cluster, pk)
            await splits_end(cluster)
        keyspace = (await led(cluster, record(cluster).partitions[0])).state.keyspace
        for kind in (Kind.RANGE, Kind.CURSOR):
            rows = [key.removeprefix(keyspace.prefix(kind)) for key, _ in keyspace.scan(kind)]
            assert [row.decode() for row in rows if row.startswith(b"split/")] == [split.consumer]
        assert await contents(cluster) == sorted((pk, "old") for pk in pks)
