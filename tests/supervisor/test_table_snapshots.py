"""A restore replaces all tables or none, whatever fails."""

import tracemalloc
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import Any

import attrs
import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, node, running, spec, until
from supervisor.splits import HeldRequests
from supervisor.test_table_copies import back_up, recover
from trinamo.actor import Request
from trinamo.base import DeadlineExceeded, OperatingError, OutcomeUnknown, WrongEpoch
from trinamo.cluster import Catalog, PartitionRecord, Router
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.database import Put
from trinamo.model.tables.keys import KeyAttribute, encode_put_key
from trinamo.model.tables.specs import IndexSpec, Projection, TableSpec, TableStatus
from trinamo.model.values.items import encode_item
from trinamo.model.values.sizes import item_size
from trinamo.partition.messages.history import Fill, RaiseClock
from trinamo.partition.messages.requests import CompareAndSwap, Configure, Read
from trinamo.server.config import Config
from trinamo.server.control.snapshots import FILLING_MAX_S, HOLD_S, requests_held
from trinamo.server.control.splits import split_table
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.tables.catalog_cleanup import ABANDONED_AFTER_S
from trinamo.supervisor.tables.table_snapshots import SavedTable, restore_snapshot, take_snapshot
from trinamo.wire import Message
from trinamo.world.spool import Spool

G = KeyAttribute("g", "S")
BY_G = IndexSpec("by-g", (G,), (), Projection("ALL"))


class LossyRouter(Router):
    """A router that loses the answer to the `nth` request of a kind; the leader has done what was asked."""

    def __init__(self, cluster: Cluster, kind: type[Request[Any]], nth: int) -> None:
        one = node(cluster, "n1")
        super().__init__(one.world.clock, one.world.random, one.system, one.host, one.view)
        self._kind, self._left = kind, nth

    async def call[R: Message](self, route: PartitionRecord, request: Request[R]) -> R:
        answer = await super().call(route, request)
        if isinstance(request, self._kind):
            self._left -= 1
            if self._left == 0:
                raise OutcomeUnknown("the answer was lost")
        return answer


class RecordingRouter(Router):
    """A router that records how many bytes of items each write has."""

    def __init__(self, cluster: Cluster) -> None:
        one = node(cluster, "n1")
        super().__init__(one.world.clock, one.world.random, one.system, one.host, one.view)
        self.written: list[int] = []

    async def call[R: Message](self, route: PartitionRecord, request: Request[R]) -> R:
        if isinstance(request, Fill):
            self.written.append(sum(len(item) for _, _, item in request.rows))
        return await super().call(route, request)


async def put(cluster: Cluster, pk: str, g: str = "x") -> None:
    database = node(cluster, "n1").database
    table = await database.tables.get(HERE)
    item = {"pk": {"S": pk}, "g": {"S": g}}
    await database.items.write(
        table, Put(encode_put_key(table.spec.keys, item), encode_item(item), item_size(item))
    )


async def items(cluster: Cluster) -> set[str]:
    found = await cluster.ask("Scan", {"TableName": HERE.name})
    return {item["pk"]["S"] for item in found["Items"]}


async def take(
    cluster: Cluster,
    on_progress: Callable[[], Awaitable[None]] = trio.lowlevel.checkpoint,
    router: Router | None = None,
) -> list[SavedTable]:
    one = node(cluster, "n1")
    router = router or one.router
    return await take_snapshot(one.catalog, router, lambda _: True, one.world.clock, Spool(), on_progress)


async def copied(cluster: Cluster, table: TableSpec | None = None) -> list[SavedTable]:
    """Make a table with the item `before`, copy it, and put `after` beside it."""
    one = node(cluster, "n1")
    await one.database.tables.create(HERE, table or spec())
    await put(cluster, "before")
    copies = await take(cluster)
    await put(cluster, "after")
    return copies


async def restore(cluster: Cluster, copies: list[SavedTable], router: Router | None = None) -> None:
    one = node(cluster, "n1")
    router = router or one.router
    catalog = Catalog(one.system, router, one.view, one.catalog.placement)
    await restore_snapshot(catalog, router, copies, lambda _: True, one.world.clock)


def only_shown(cluster: Cluster) -> bool:
    """Whether the catalog holds the table of the test and nothing that users do not see."""
    return set(node(cluster, "n1").view.tables) == {HERE}


async def test_a_restore_that_is_cancelled_at_once_leaves_the_table(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        copies = await copied(cluster)
        with trio.CancelScope() as scope:
            scope.cancel()
            await restore(cluster, copies)
        assert await items(cluster) == {"before", "after"}
        assert only_shown(cluster)


@pytest.mark.slow
@pytest.mark.parametrize("nth", [1, 2, 3])
async def test_a_restore_that_loses_an_answer_of_the_catalog_replaces_all_tables_or_none(
    nth: int, autojump_clock: MockClock
) -> None:
    async with running() as cluster:
        copies = await copied(cluster)
        try:
            await restore(cluster, copies, LossyRouter(cluster, CompareAndSwap, nth))
        except OutcomeUnknown:
            assert await items(cluster) == {"before", "after"}
        else:
            assert await items(cluster) == {"before"}
        assert only_shown(cluster)


@pytest.mark.slow
async def test_a_restore_that_cannot_write_leaves_the_table(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        copies = await copied(cluster)
        with pytest.raises(OutcomeUnknown):
            await restore(cluster, copies, LossyRouter(cluster, Fill, 1))
        assert await items(cluster) == {"before", "after"}
        assert only_shown(cluster)


@pytest.mark.slow
@pytest.mark.parametrize("outage_s", [0.5, 0.9, 1.1, 1.3, 8.0])
async def test_a_restore_during_an_outage_replaces_all_tables_or_none(
    outage_s: float, autojump_clock: MockClock
) -> None:
    async with running() as cluster:
        copies = await copied(cluster)
        for name in ("n2", "n3"):
            await crash(cluster, name)

        async def end_outage() -> None:
            await trio.sleep(outage_s)
            for name in ("n2", "n3"):
                await cluster.faults.restart(name)

        restored = True
        async with trio.open_nursery() as nursery:
            nursery.start_soon(end_outage)
            try:
                await restore(cluster, copies)
            except OperatingError:
                restored = False
        await until(cluster, lambda: node(cluster, "n1").has_quorum_contact)
        assert await items(cluster) == ({"before"} if restored else {"before", "after"})


@pytest.mark.slow
async def test_a_restore_writes_large_items_in_small_requests(autojump_clock: MockClock) -> None:
    """A leader refuses the rest of a request when too much is uncommitted, and the restore would always fail."""
    async with running() as cluster:
        one = node(cluster, "n1")
        await one.database.tables.create(HERE, spec())
        for number in range(10):
            await put(cluster, str(number), "x" * 390_000)
        copies = await take(cluster)
        router = RecordingRouter(cluster)
        await restore(cluster, copies, router)
        assert sum(router.written) > 10 * 390_000
        assert max(router.written) < 2 << 20


@pytest.mark.slow
async def test_two_restores_at_once_do_not_disturb_each_other(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        copies = await copied(cluster)
        async with trio.open_nursery() as nursery:
            for _ in range(2):
                nursery.start_soon(restore, cluster, copies)
        assert await items(cluster) == {"before"}
        assert only_shown(cluster)


@pytest.mark.slow
async def test_the_tables_of_a_restore_whose_node_crashed_are_removed(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        indexed = attrs.evolve(spec(), attributes=(*spec().attributes, G), global_indexes=(BY_G,))
        copies = await copied(cluster, indexed)
        cluster.faults.index_lag(lag_ms=60_000)  # so the restore waits for the index
        async with trio.open_nursery() as nursery:

            async def fail() -> None:
                with pytest.raises(OperatingError):
                    await restore(cluster, copies)

            nursery.start_soon(fail)
            view = node(cluster, "n2").view
            await until(cluster, lambda: len(view.tables) == 2)
            await crash(cluster, "n1")
        assert len(view.tables) == 2
        await trio.sleep(ABANDONED_AFTER_S)
        await until(cluster, lambda: set(view.tables) == {HERE})
        assert view.tables[HERE].status is TableStatus.ACTIVE


@pytest.mark.slow
async def test_a_long_restore_is_not_taken_for_an_abandoned_one(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        indexed = attrs.evolve(spec(), attributes=(*spec().attributes, G), global_indexes=(BY_G,))
        copies = await copied(cluster, indexed)
        cluster.faults.index_lag(lag_ms=60_000)
        begin = cluster.clock.monotonic()
        await restore(cluster, copies)
        assert cluster.clock.monotonic() - begin > 1.5 * ABANDONED_AFTER_S
        assert await items(cluster) == {"before"}


@pytest.mark.slow
async def test_a_large_snapshot_is_not_kept_in_memory(autojump_clock: MockClock) -> None:
    async with running(partitions=3) as cluster:
        await node(cluster, "n1").database.tables.create(HERE, spec())
        values = {str(number): f"{number:03}" * 130_000 for number in range(60)}
        for pk, value in values.items():
            await put(cluster, pk, value)
        tracemalloc.start()
        try:
            copies = await take(cluster, partial(trio.sleep, 1))  # a node keeps answers until its next tick
            _, peak = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
        assert peak < sum(map(len, values.values())) / 2
        await cluster.reset()
        await restore(cluster, copies)
        for pk, value in values.items():
            found = await cluster.ask("GetItem", {"TableName": HERE.name, "Key": {"pk": {"S": pk}}})
            assert found["Item"]["g"]["S"] == value


@pytest.mark.slow
async def test_requests_are_held_as_long_as_a_snapshot_makes_progress(autojump_clock: MockClock) -> None:
    async with running(partitions=3) as cluster:
        await node(cluster, "n1").database.tables.create(HERE, spec())
        begin = trio.current_time()
        async with requests_held(cluster, "s1") as renew:

            async def slowly() -> None:
                await trio.sleep(0.7 * HOLD_S)
                await renew()

            await take(cluster, slowly)
            assert trio.current_time() - begin > 2 * HOLD_S
            assert not cluster.barrier.enter_nowait()
        assert cluster.barrier.is_idle


@pytest.mark.slow
async def test_a_snapshot_that_is_stuck_fails_and_releases_requests(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await cluster.barrier.enter()  # a request that does not end
        with pytest.raises(BadControlRequest, match="no progress"):
            await cluster.snapshots.take()
        assert cluster.barrier.enter_nowait()


class SplittingRouter(Router):
    """A router that splits the table before it sends the second read, whose route is then outdated."""

    def __init__(self, cluster: Cluster) -> None:
        one = node(cluster, "n1")
        super().__init__(one.world.clock, one.world.random, one.system, one.host, one.view)
        self._cluster = cluster
        self._reads = 0

    async def call[R: Message](self, route: PartitionRecord, request: Request[R]) -> R:
        if isinstance(request, Read):
            self._reads += 1
            if self._reads == 2:
                await split_table(self._cluster, HERE.name)
        return await super().call(route, request)


@pytest.mark.slow
async def test_a_snapshot_has_each_item_once_although_a_partition_is_split(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        one = node(cluster, "n1")
        await one.database.tables.create(HERE, spec())
        for number in range(10):
            await put(cluster, str(number), "x" * 390_000)
        [copy] = await take(cluster, router=SplittingRouter(cluster))
        assert len(one.view.tables[HERE].partitions) == 2
        keys = [row.key for row in copy.rows()]
        assert len(keys) == len(set(keys)) == 10


@pytest.mark.slow
async def test_a_snapshot_fails_if_its_table_is_removed_meanwhile(autojump_clock: MockClock) -> None:
    async with running(partitions=3) as cluster:
        await node(cluster, "n1").database.tables.create(HERE, spec())
        with pytest.raises(WrongEpoch, match="removed in the meantime"):
            await take(cluster, cluster.reset)


@pytest.mark.slow
async def test_a_kinesis_destination_gets_no_restored_items(autojump_clock):
    received = []

    class Sink:
        async def problem(self, stream_arn):
            return None

        async def put(self, stream_arn, records):
            received.extend(records)
            return ()

    cluster = Cluster(Config())
    cluster.node_config = attrs.evolve(cluster.node_config, sink=lambda _: Sink())
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        await node(cluster, "n1").database.tables.create(HERE, spec())
        destination = {"TableName": "tab", "StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/s"}
        await put(cluster, "before the destination")
        await cluster.ask("EnableKinesisStreamingDestination", destination)
        await cluster.snapshots.restore(await cluster.snapshots.take())
        await put(cluster, "after the restore")
        await trio.sleep(5)
        assert [b"after the restore" in record.data for record in received] == [True]
        nursery.cancel_scope.cancel()


@pytest.mark.slow
@pytest.mark.parametrize("step", [Fill, Configure, RaiseClock])
@pytest.mark.parametrize("ending", ["error", "cancelled"])
async def test_a_restore_that_fails_keeps_the_tables_that_it_should_replace(
    autojump_clock, monkeypatch, step, ending
):
    async with running() as cluster:
        one = node(cluster, "n1")
        await one.database.tables.create(HERE, spec())
        await recover(cluster)
        await put(cluster, "before")
        copies = await take(cluster)
        await put(cluster, "after")
        table_id, call, scope = one.view.tables[HERE].table_id, Router.call, trio.CancelScope()

        async def fail(router, route, request):
            if isinstance(request, step):
                if ending == "cancelled":
                    scope.cancel()
                raise DeadlineExceeded("no leader")
            return await call(router, route, request)

        with monkeypatch.context() as patch, scope, suppress(DeadlineExceeded):
            patch.setattr(Router, "call", fail)
            await restore(cluster, copies)
            pytest.fail("the restore has succeeded")
        assert only_shown(cluster)
        assert one.view.tables[HERE].table_id == table_id
        assert await items(cluster) == {"before", "after"}


@pytest.mark.slow
async def test_a_late_write_of_a_restore_does_not_undo_the_write_of_a_user(autojump_clock, monkeypatch):
    async with running() as cluster:
        copies = await copied(cluster)
        sent = HeldRequests(monkeypatch, Fill, lambda _, request: request.rows)
        sent.release()
        await restore(cluster, copies)
        await put(cluster, "before", "changed")
        await node(cluster, "n1").router.call(*sent.seen[0])
        [item] = (await cluster.ask("Scan", {"TableName": HERE.name}))["Items"]
        assert item["g"] == {"S": "changed"}


@pytest.mark.slow
async def test_a_restored_table_has_its_history_when_it_becomes_visible(autojump_clock):
    async with running() as cluster:
        one = node(cluster, "n1")
        await one.database.tables.create(HERE, spec())
        await recover(cluster)
        await put(cluster, "before")
        snapshot, starts = await cluster.snapshots.take(), []
        one.view.subscribe(lambda _: starts.append(one.view.tables[HERE].history_since_us))
        await cluster.snapshots.restore(snapshot)
        assert starts
        assert None not in starts
        history = one.host.replicas[one.view.tables[HERE].partitions[0].partition].state.history
        assert not history.totals.size
        await put(cluster, "after")
        await until(cluster, lambda: history.totals.size)


async def backup_in_progress(cluster, monkeypatch):
    await node(cluster, "n1").database.tables.create(HERE, spec())
    await put(cluster, "before")
    held = HeldRequests(monkeypatch, Fill)
    await back_up(cluster)
    return held


@pytest.mark.slow
async def test_a_snapshot_waits_for_a_backup_without_holding_requests(autojump_clock, monkeypatch):
    async with running() as cluster, trio.open_nursery() as nursery:
        held = await backup_in_progress(cluster, monkeypatch)

        async def finish_later():
            await trio.sleep(HOLD_S + 1)
            assert not cluster.barrier.is_closed
            held.release()

        nursery.start_soon(finish_later)
        await cluster.snapshots.restore(await cluster.snapshots.take())
        [backup] = (await cluster.ask("ListBackups", {}))["BackupSummaries"]
        assert backup["BackupStatus"] == "AVAILABLE"


@pytest.mark.slow
async def test_a_snapshot_fails_rather_than_leave_out_what_is_being_filled(autojump_clock, monkeypatch):
    async with running() as cluster:
        await backup_in_progress(cluster, monkeypatch)
        begin = trio.current_time()
        with pytest.raises(BadControlRequest, match=r"the backup first in .* is still being filled"):
            await cluster.snapshots.take()
        assert trio.current_time() - begin >= FILLING_MAX_S
        with pytest.raises(DeadlineExceeded, match="still being filled"):
            await take(cluster)  # as if the backup had begun just before the requests were held
