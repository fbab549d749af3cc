"""A consumer of the change feed is a class in a list: settings, cursors, trimming and workers follow from it."""

from collections.abc import Iterable

import attrs
import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, node, running, spec, until
from trinamo.base import PartitionId
from trinamo.cluster import PartitionRecord, TableRecord
from trinamo.cluster.transitions import update_streams
from trinamo.model.tables.specs import TableSpec, TableStatus
from trinamo.model.values.items import decode_item
from trinamo.partition.messages.feed import AdvanceCursors, ReadCursors
from trinamo.partition.reads.feed_progress import FeedProgress
from trinamo.partition.state.settings import FeedConsumer, Settings
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.children import CONTROL_LOOPS
from trinamo.supervisor.feed.feed_consumers import CONSUMER_KINDS
from trinamo.supervisor.feed.feed_workers import FeedWorker, FeedWorkers, read_entries
from trinamo.supervisor.feed.partition_settings import is_outdated, settings_of
from trinamo.supervisor.loop.control_context import LedPartition
from trinamo.supervisor.loop.partition_workers import WorkerKey

SEEN: list[str | None] = []


class Audit(FeedWorkers):
    """Notes the keys of all items that are written."""

    @staticmethod
    def consumers(table: TableRecord) -> Iterable[FeedConsumer]:
        yield FeedConsumer("audit", required=True)

    def make_worker(self, key: WorkerKey) -> "AuditWorker":
        return AuditWorker(self.context, key)


class AuditWorker(FeedWorker):
    async def deliver_changes(self, led: LedPartition, progress: FeedProgress) -> float | None:
        cursors = await self.context.router.call(led.route, ReadCursors(led.route.epoch))
        position = cursors.positions[self.key.name]
        if position >= progress.last:
            return None
        changes = read_entries(led, position, count_max=2)
        SEEN.extend(
            None if change.new is None else decode_item(change.new)["pk"]["S"]
            for _, _, change in changes.changes
        )
        moved = {self.key.name: changes.up_to}
        await self.context.router.call(led.route, AdvanceCursors(led.route.epoch, moved, changes.up_to + 1))
        return 0


async def test_a_new_kind_of_consumer_gets_every_change_across_a_failover(
    monkeypatch: pytest.MonkeyPatch, autojump_clock: MockClock
) -> None:
    monkeypatch.setattr("trinamo.supervisor.feed.partition_settings.CONSUMER_KINDS", (*CONSUMER_KINDS, Audit))
    monkeypatch.setattr("trinamo.supervisor.supervisor.CONTROL_LOOPS", (*CONTROL_LOOPS, Audit))
    SEEN.clear()
    async with running() as cluster:
        await node(cluster, "n1").database.tables.create(HERE, spec())
        for number in range(10):
            if number == 5:
                await until(cluster, lambda: len(SEEN) == 5)
                await crash(cluster, "n1")
                await until(cluster, lambda: cluster.nodes[0].has_quorum_contact)
            await cluster.ask("PutItem", {"TableName": HERE.name, "Item": {"pk": {"S": str(number)}}})
        await until(cluster, lambda: len(SEEN) == 10)
        assert [str(number) for number in range(10)] == SEEN
        leader = node(cluster, "n2").view.tables[HERE].partitions[0].partition
        feeds = [one.host.replicas[leader].state.feed for one in cluster.nodes]
        await until(cluster, lambda: all(feed.size == 0 for feed in feeds))


class Unread:
    """Consumers that read nothing. Only the first table has one that must get every change."""

    @staticmethod
    def consumers(table: TableRecord) -> Iterable[FeedConsumer]:
        yield FeedConsumer("optional")
        if table.spec.name == HERE.name:
            yield FeedConsumer("required", required=True)


@pytest.mark.slow
async def test_changes_that_an_index_has_yet_to_read_do_not_keep_those_of_other_tables(
    monkeypatch: pytest.MonkeyPatch, autojump_clock: MockClock
) -> None:
    monkeypatch.setattr(
        "trinamo.supervisor.feed.partition_settings.CONSUMER_KINDS", (*CONSUMER_KINDS, Unread)
    )
    cluster = Cluster(Config(nodes=3, partitions=1, stream_bytes=30_000))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        for name in (HERE.name, "other"):
            await node(cluster, "n1").database.tables.create(HERE._replace(name=name), spec(name))
            for number in range(30):
                item = {"pk": {"S": str(number)}, "text": {"S": "x" * 1000}}
                await cluster.ask("PutItem", {"TableName": name, "Item": item})

        def size(name: str) -> int:
            partition = node(cluster, "n1").view.tables[HERE._replace(name=name)].partitions[0].partition
            return node(cluster, "n1").host.replicas[partition].state.feed.size

        await until(cluster, lambda: size("other") <= 10_000)  # the share of a node
        await trio.sleep(10)
        assert size("other") > 8_000, "the backlog of the first table does not count against the limit"
        assert size(HERE.name) > 30_000
        nursery.cancel_scope.cancel()


def record(table: TableSpec, version: int) -> TableRecord:
    return TableRecord("0" * 12, "here", "id", table, TableStatus.ACTIVE, 0.0, (), version=version)


ROUTE = PartitionRecord(PartitionId(2), b"", b"", 1, ())


def test_settings_follow_from_one_record_and_carry_its_version() -> None:
    streaming = attrs.evolve(spec(), stream_view="KEYS_ONLY", stream_label="now", time_to_live="at")
    table = update_streams(record(streaming, 7), 0.0)
    settings = settings_of(table, ROUTE)
    assert (settings.version, settings.feed, settings.stream, settings.expiry) == (7, True, "now", "at")
    deleted = settings_of(
        update_streams(attrs.evolve(table, status=TableStatus.DELETING, version=8), 1.0), ROUTE
    )
    assert (deleted.feed, deleted.stream, deleted.streams, deleted.expiry) == (False, None, ("now",), None)


@pytest.mark.parametrize(
    ("held", "outdated"),
    [
        (Settings(), True),
        (Settings(version=8), False),  # from a newer record: this view is old
        (attrs.evolve(settings_of(record(attrs.evolve(spec(), time_to_live="at"), 3), ROUTE)), False),
    ],
    ids=["older and different", "newer", "older and equal"],
)
def test_settings_are_outdated_if_a_newer_record_says_something_else(held: Settings, outdated: bool) -> None:
    assert is_outdated(held, record(attrs.evolve(spec(), time_to_live="at"), 7), ROUTE) is outdated
