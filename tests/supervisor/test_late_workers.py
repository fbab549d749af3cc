"""A worker with an old catalog, or a request that arrives late, does no harm (docs/design/splits.md, rule 9)."""

from contextlib import suppress

import attrs
import pytest
import trio

from cluster.clusters import limit_sizes, running, until
from supervisor.splits import (
    STREAM,
    HeldRequests,
    add_index,
    begin_split,
    contents,
    create,
    fill,
    key_of,
    names,
    record,
    splits_end,
)
from supervisor.test_splitting import led
from trinamo.base import OperatingError, ProposalDropped, StorageError
from trinamo.cluster import CatalogView
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.http.protocol import STREAMS, ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.model.streams.streams import read_shard_id
from trinamo.model.tables.specs import TableStatus
from trinamo.partition.messages.indexes import ApplyIndexChanges, Backfill
from trinamo.partition.messages.requests import PartitionRequest, Read
from trinamo.partition.messages.splits import EndRange, Purge, SubtractMoved
from trinamo.partition.messages.transactions import ExecuteTransaction
from trinamo.partition.state.feed import BACKFILLED, decode_change
from trinamo.raft import RaftCore
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.feed.feed_workers import read_entries
from trinamo.supervisor.feed.indexer import IndexWorker
from trinamo.supervisor.loop.control_context import LedPartition
from trinamo.supervisor.loop.partition_workers import WorkerKey
from trinamo.supervisor.splits.split_cancellation import give_up
from trinamo.supervisor.splits.splitting import SplitWorker, SplitWorkers


def backfill_records(replica):
    return sum(decode_change(row).reason == BACKFILLED for _, _, row in replica.state.feed.records((0, 0)))


async def test_the_worker_of_a_complete_split_takes_no_records_from_the_next_one(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster, StreamSpecification=STREAM)
        pks = names(300)
        await fill(cluster, pks)
        first, old_table = await begin_split(cluster, pks[280]), record(cluster)
        await splits_end(cluster)
        held = HeldRequests(
            monkeypatch, ApplyIndexChanges, lambda route, _: route.end == first.partition.start
        )
        await begin_split(cluster, pks[10])
        await until(cluster, lambda: held.seen)
        source = await led(cluster, old_table.partitions[0])
        waiting = backfill_records(source)
        assert waiting == 100

        context = (
            next(one for one in cluster.nodes if one.host is source.host)
            .supervisor.child(SplitWorkers)
            .context
        )
        worker = SplitWorker(context, WorkerKey(first.source, first.consumer))
        with suppress(OperatingError):
            await worker.step(LedPartition(source, old_table.partitions[0], old_table))
        assert backfill_records(source) == waiting
        held.release()
        await splits_end(cluster)
        assert await contents(cluster) == sorted((pk, "old") for pk in pks)


@pytest.mark.slow
@pytest.mark.parametrize("settings_are_old", [False, True])
async def test_all_requests_of_a_split_may_arrive_again_after_it(
    autojump_clock, monkeypatch, settings_are_old
):
    async with running() as cluster:
        await create(cluster, StreamSpecification=STREAM)
        await add_index(cluster)
        pks = names(250)
        await fill(cluster, pks)
        await until(cluster, lambda: record(cluster).indexes[0].status is TableStatus.ACTIVE)
        HeldRequests(monkeypatch, Purge)  # the old partition keeps the moved items
        with monkeypatch.context() as patch:
            sent = HeldRequests(patch, PartitionRequest, lambda route, _: route.partition > 1)
            sent.release()
            if settings_are_old:
                monkeypatch.setattr("trinamo.supervisor.feed.retention.is_outdated", lambda *_: False)
            await begin_split(cluster, pks[20])
            await splits_end(cluster)
        await fill(cluster, pks, "new")
        for route, request in sent.seen:
            with suppress(OperatingError), trio.move_on_after(0.1):
                await cluster.nodes[0].router.call(route, request)
        await trio.sleep(2)
        wanted = sorted((pk, "new") for pk in pks)
        assert await contents(cluster) == wanted
        assert await contents(cluster, IndexName="by-g") == wanted
        assert (await cluster.ask("DescribeTable", {"TableName": "tab"}))["Table"]["ItemCount"] == len(pks)


@pytest.mark.slow
async def test_a_partition_refuses_requests_for_a_split_or_an_index_that_it_does_not_have(autojump_clock):
    async with running() as cluster:
        await create(cluster, StreamSpecification=STREAM)
        await fill(cluster, names(5))
        route = record(cluster).partitions[0]
        for request in (
            Backfill(route.epoch, b"", "split/9"),
            Backfill(route.epoch, b"", index="deleted"),
            EndRange(route.epoch, b"\x80", "split/9"),
            SubtractMoved(route.epoch, b"\x80", (1, 1), "split/9"),
        ):
            with pytest.raises(OperatingError, match="has no consumer"):
                await cluster.nodes[1].router.call(route, request)
        replica = await led(cluster, route)
        assert (replica.state.end, backfill_records(replica)) == (b"", 0)


@pytest.mark.slow
async def test_a_new_partition_waits_until_the_index_has_the_backfill_of_the_old_one(
    autojump_clock, monkeypatch
):
    async with running() as cluster:
        await create(cluster)
        await fill(cluster, ["k"])
        old = f"p{record(cluster).partitions[0].partition}"

        def goes_to_index(route, request):
            return request.source == old and record(cluster).index_of(route.partition) is not None

        held = HeldRequests(monkeypatch, ApplyIndexChanges, goes_to_index)
        backfill = HeldRequests(monkeypatch, Backfill, lambda _, request: not request.split)
        await add_index(cluster)
        await until(cluster, lambda: backfill.seen)
        await begin_split(cluster, "k")  # the index gets the record that the split makes
        await splits_end(cluster)
        assert held.seen
        await fill(cluster, ["k"], "new")
        await trio.sleep(1)
        held.release()
        backfill.release()
        await until(cluster, lambda: record(cluster).indexes[0].status is TableStatus.ACTIVE)
        assert await contents(cluster, IndexName="by-g") == [("k", "new")]


@pytest.mark.slow
@pytest.mark.parametrize("deleted", [False, True])
async def test_a_stream_does_not_keep_the_backfill_records_of_an_index(autojump_clock, monkeypatch, deleted):
    async with running() as cluster:
        await create(cluster, StreamSpecification=STREAM)
        await fill(cluster, names(250))
        replica = await led(cluster, record(cluster).partitions[0])
        size = replica.state.feed.size
        held = HeldRequests(monkeypatch, ApplyIndexChanges)
        await add_index(cluster)
        await until(cluster, lambda: backfill_records(replica) == 250)
        if deleted:
            update = {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "by-g"}}]}
            await cluster.ask("UpdateTable", {"TableName": "tab", **update})
        else:
            held.release()
        await trio.sleep(5)
        assert replica.state.feed.size == size


@pytest.mark.slow
async def test_the_purge_after_one_split_keeps_the_items_of_the_next(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        pks = names(30)
        await fill(cluster, pks)
        purges = HeldRequests(monkeypatch, Purge)
        await begin_split(cluster, pks[20])
        await splits_end(cluster)
        ended = HeldRequests(monkeypatch, SubtractMoved)
        await begin_split(cluster, pks[10])
        await until(cluster, lambda: ended.seen)
        purges.release()
        await trio.sleep(1)
        state = (await led(cluster, record(cluster).partitions[0])).state
        assert [key for key, _ in state.scan_items(b"", b"")] == [key_of(pk) for pk in pks[:20]]


@pytest.mark.slow
async def test_a_worker_that_has_not_seen_the_end_of_the_range_skips_no_items(autojump_clock, monkeypatch):
    async with running() as cluster:
        await create(cluster)
        pks = names(30)
        await fill(cluster, pks)
        route = record(cluster).partitions[0]
        source = await led(cluster, route)
        leader = next(one for one in cluster.nodes if one.host is source.host)
        deposed = next(one for one in reversed(cluster.nodes) if one is not leader)
        lagging = deposed.host.replicas[route.partition]
        monkeypatch.setattr(lagging, "step", lambda *_: None)  # it gets no more entries
        ended = HeldRequests(monkeypatch, SubtractMoved)
        first = await begin_split(cluster, pks[10])
        await until(cluster, lambda: ended.seen)
        held = HeldRequests(monkeypatch, Backfill, lambda *_: not held.seen)
        await leader.catalog.end_split(record(cluster).table_id, first.consumer, again=True)
        await until(cluster, lambda: held.seen)

        table = record(cluster)
        key = WorkerKey(route.partition, table.splits[0].consumer)
        worker = SplitWorker(leader.supervisor.child(SplitWorkers).context, key)
        with suppress(OperatingError), trio.move_on_after(1):
            await worker.step(LedPartition(lagging, route, table))
        held.release()
        ended.release()
        await splits_end(cluster)
        assert await contents(cluster) == sorted((pk, "old") for pk in pks)


async def test_a_range_has_not_ended_if_the_entry_that_ends_it_was_dropped(autojump_clock, monkeypatch):
    """The request and a late copy of it are evaluated in one batch, but for two entries."""
    async with running() as cluster:
        await create(cluster)
        route = record(cluster).partitions[0]
        source = await led(cluster, route)
        router = next(one for one in cluster.nodes if one.host is source.host).router
        propose, dropped, answers = RaftCore.propose, [], []

        def drop_once(core, payload):
            if core is source.core and not dropped:
                dropped.append(payload)
                raise ProposalDropped("too many entries are not committed")
            return propose(core, payload)

        monkeypatch.setattr(RaftCore, "propose", drop_once)
        limit_sizes(cluster, entry_bytes_max=0)
        for _ in range(2):
            router.call_once(route, EndRange(route.epoch, b"\x80"), answers.append)
        await until(cluster, lambda: len(answers) == 2)
        assert answers[1].done
        assert source.state.end == b"\x80"


@pytest.mark.slow
async def test_kinesis_does_not_wait_for_backfill_records_that_are_gone(autojump_clock, monkeypatch):
    """The last records before the split are removed once the index has read them, and the destination never sees them."""
    received, accepts = [], trio.Event()

    class Sink:
        async def problem(self, stream_arn):
            return None

        async def put(self, stream_arn, records):
            await accepts.wait()
            received.extend(record.data for record in records)
            return ()

    cluster = Cluster(Config())
    cluster.node_config = attrs.evolve(cluster.node_config, sink=lambda _: Sink())
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        await create(cluster)
        await add_index(cluster)
        await until(cluster, lambda: record(cluster).indexes[0].status is TableStatus.ACTIVE)
        destination = {"TableName": "tab", "StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/s"}
        await cluster.ask("EnableKinesisStreamingDestination", destination)
        await fill(cluster, ["k"], "before")
        held = HeldRequests(monkeypatch, ApplyIndexChanges, lambda _, request: not request.splitting)
        await begin_split(cluster, "k")
        await splits_end(cluster)
        held.release()
        await trio.sleep(2)
        for step in (cluster.faults.crash, cluster.faults.restart):  # nodes forget which entries had records
            for name in ("n1", "n2", "n3"):
                await step(name)
        await trio.sleep(2)
        accepts.set()
        await fill(cluster, ["k"], "after")
        await until(cluster, lambda: len(received) == 2)
        assert [b"after" in data for data in received] == [False, True]
        nursery.cancel_scope.cancel()


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["settled", "realistic"])
@pytest.mark.parametrize("operation", ["GetShardIterator", "GetRecords"])
async def test_a_node_with_an_old_catalog_does_not_deny_the_shard_of_a_new_partition(
    autojump_clock, monkeypatch, mode, operation
):
    """A consumer would take the shard for finished, and skip its records."""
    async with running(mode=mode) as cluster:
        await create(cluster, StreamSpecification=STREAM)
        await trio.sleep(3)
        await fill(cluster, ["k"])
        stale, apply = cluster.nodes[2], CatalogView.apply
        with monkeypatch.context() as patch:
            patch.setattr(
                CatalogView, "apply", lambda view, change: view is stale.view or apply(view, change)
            )
            patch.setattr(stale.catalog, "refresh", trio.lowlevel.checkpoint)
            new = (await begin_split(cluster, "k")).partition
            await splits_end(cluster)
            arn = (await cluster.ask("DescribeTable", {"TableName": "tab"}))["Table"]["LatestStreamArn"]
            shards = (await cluster.ask("DescribeStream", {"StreamArn": arn}))["StreamDescription"]["Shards"]
            (shard,) = [
                each["ShardId"]
                for each in shards
                if read_shard_id(each["ShardId"]).partition == new.partition
            ]
            request = {"StreamArn": arn, "ShardId": shard, "ShardIteratorType": "TRIM_HORIZON"}
            if operation == "GetRecords":
                request = await cluster.ask("GetShardIterator", request)
        assert new.partition not in stale.view.partitions
        answer = await stale.handle(ApiRequest(operation, STREAMS, request, DEFAULT_ACCOUNT, "us-east-1"))
        assert b"ShardIterator" in answer


@pytest.mark.slow
async def test_a_deleted_table_that_is_kept_for_its_stream_is_not_split(autojump_clock):
    """No worker would perform the split."""
    async with running() as cluster:
        await create(cluster, StreamSpecification=STREAM)
        table_id, catalog = record(cluster).table_id, cluster.nodes[0].catalog
        await cluster.ask("DeleteTable", {"TableName": "tab"})
        assert catalog.view.routes[table_id].record.is_retired
        with pytest.raises(ApiError, match="ResourceNotFound"):
            await catalog.begin_split(table_id, key_of("k"))


@pytest.mark.slow
async def test_a_snapshot_has_all_of_a_transaction_that_arrives_between_two_slices(
    autojump_clock, monkeypatch
):
    """Its client has given up, so no request is in progress that the snapshot would wait for."""
    async with running() as cluster:
        await create(cluster)
        pks = names(150)
        await fill(cluster, pks)
        late = HeldRequests(monkeypatch, ExecuteTransaction)
        puts = [
            {"Put": {"TableName": "tab", "Item": {"pk": {"S": pk}, "g": {"S": "t"}}}} for pk in pks[::149]
        ]
        with trio.move_on_after(1):
            await cluster.ask("TransactWriteItems", {"TransactItems": puts})
        late.release()
        second_slice = HeldRequests(
            monkeypatch, Read, lambda route, read: route.partition != 1 and read.start
        )

        async def arrive():
            await until(cluster, lambda: second_slice.seen)
            await cluster.nodes[0].router.call(*late.seen[0])
            second_slice.release()

        async with trio.open_nursery() as nursery:
            nursery.start_soon(arrive)
            taken = await cluster.snapshots.take()
        await cluster.snapshots.restore(taken)
        assert [pk for pk, g in await contents(cluster) if g == "t"] == sorted(pks[::149])


async def test_a_repeated_cancellation_does_not_begin_a_split_again(autojump_clock, monkeypatch):
    async with running(nodes=1) as cluster:
        await create(cluster)
        pks, one = names(20), cluster.nodes[0]
        await fill(cluster, pks)
        held = HeldRequests(monkeypatch, ApplyIndexChanges)
        split, table = await begin_split(cluster, pks[10]), record(cluster)
        await until(cluster, lambda: held.seen)
        source = LedPartition(await led(cluster, table.partitions[0]), table.partitions[0], table)
        context = one.supervisor.child(SplitWorkers).context
        await give_up(context, source, split)
        version = one.view.version
        monkeypatch.setattr(one.catalog.placement, "avoids", lambda _: True)  # a reason to place it anew
        await give_up(context, source, split)
        assert (one.view.version, record(cluster).splits) == (version, ())


async def test_an_index_worker_does_not_skip_changes_that_the_feed_no_longer_has(autojump_clock):
    async with running(nodes=1) as cluster:
        await create(cluster)
        await fill(cluster, names(3))
        await add_index(cluster)
        await contents(cluster, IndexName="by-g")
        table = record(cluster)
        source = LedPartition(await led(cluster, table.partitions[0]), table.partitions[0], table)
        await until(cluster, lambda: read_entries(source, 0, 1).first_kept > 1)
        context = cluster.nodes[0].supervisor.child(SplitWorkers).context
        worker = IndexWorker(context, WorkerKey(source.route.partition, table.indexes[0].index_id))
        with pytest.raises(StorageError, match="is gone, the index has applied it up to 0"):
            worker._read(source, 0, 10)
