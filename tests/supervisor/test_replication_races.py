"""Global tables while something else happens at the same time: a split, a restore, a transaction, a change of members."""

import attrs
import pytest
import trio

from dynamodb.regions.test_strong_tables import A, B, C, making, strong_table, updates
from dynamodb.support.regions import AP, EU, NAME, US, global_table, item, key
from trinamo.base import OperatingError
from trinamo.gateway.database import KeyRange, RangeRead
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.tables.specs import Tag
from trinamo.model.values.items import encode_item
from trinamo.partition.messages.replication import SaveResync
from trinamo.partition.messages.requests import PUT, ItemWrite, Write
from trinamo.partition.messages.transactions import FinishTransaction, PrepareTransaction
from trinamo.supervisor.regions.journals import end_journal
from trinamo.supervisor.tables.table_snapshots import restore_snapshot, take_snapshot
from trinamo.world.spool import Spool


def put_message(table, pk, v):
    return ItemWrite(
        PUT, encode_key_parameter(table.record(US).spec.keys, key(pk)), encode_item(item(pk, v)), 5
    )


async def put_twice(table, region):
    """The second write is collected, and not sent at once."""
    await table.put(region, "a", "1")
    await table.shown()
    await table.put(region, "a", "2")


async def test_a_new_replica_gets_the_items_that_a_split_moves_during_its_copy(autojump_clock):
    items = {f"k{number}": "1" for number in range(12)}
    async with global_table() as table:
        for pk in items:
            await table.put(US, pk, "1")
        table.faults.replication_lag(lag_ms=1000)
        await table.change("Create", EU)
        await trio.sleep(0.5)
        await table.cluster.split(NAME, region=US)
        await trio.sleep(3)
        table.faults.clear()
        assert await table.scan(EU) == items


@pytest.mark.slow
async def test_requests_do_not_wait_for_writes_that_a_worker_had_sent_before_it_failed(
    autojump_clock, monkeypatch
):
    async with global_table(EU, AP) as table:
        await table.put(US, "a", "1")
        assert await table.get(EU, "a") == "1"
        router, failed = table.node.router, []
        call = router.call

        async def fail_once(route, request, *rest):
            if isinstance(request, SaveResync) and route in table.record(US).partitions and not failed:
                failed.append(request)
                raise OperatingError("no answer")
            return await call(route, request, *rest)

        monkeypatch.setattr(router, "call", fail_once)
        table.faults.region_outage(AP)
        await trio.sleep(1)
        began = trio.current_time()
        assert await table.get(EU, "a") == "1"
        assert (len(failed), trio.current_time() - began < 0.1) == (1, True)


@pytest.mark.slow
async def test_a_restore_to_the_latest_time_has_the_writes_of_other_regions(autojump_clock):
    async with global_table(EU) as table:
        recovery = {"PointInTimeRecoveryEnabled": True}
        await table.call(EU, "UpdateContinuousBackups", PointInTimeRecoverySpecification=recovery)
        await put_twice(table, US)
        request = {"SourceTableName": NAME, "TargetTableName": "copy", "UseLatestRestorableTime": True}
        await table.cluster.request("RestoreTableToPointInTime", request, region=EU)
        assert await table.scan(EU, TableName="copy") == {"a": "2"}


async def test_in_settled_mode_a_disassociated_replica_has_the_writes_of_the_others(autojump_clock):
    async with global_table(EU) as table:
        await table.call(EU, "UpdateTable", DisassociationProtectionEnabled=False)
        await put_twice(table, US)
        await table.change("Disassociate", EU, asked=EU, DisassociationMode="WAIT_FOR_REPLICATION")
        assert await table.scan(EU) == {"a": "2"}


async def test_in_settled_mode_the_others_have_the_writes_of_a_region_that_is_restored(autojump_clock):
    async with global_table(EU) as table:
        snapshots = table.cluster._cluster.snapshots
        snapshot = await snapshots.take(region=EU)
        await put_twice(table, EU)
        await snapshots.restore(snapshot)
        assert await table.scan(US) == {"a": "2"}


async def test_regions_converge_after_a_snapshot_during_which_a_job_has_written(autojump_clock):
    async with global_table(EU) as table:
        node, written = table.node, []
        catalog, router, clock = node.catalog, node.router, node.world.clock

        async def write_once():  # after the first member is copied, and before the second one
            if not written:
                route = table.record(US).partitions[0]
                written.append(await router.call(route, Write(route.epoch, (put_message(table, "a", "1"),))))
                await trio.sleep(0.2)

        copies = await take_snapshot(catalog, router, lambda _: True, clock, Spool(None), write_once)
        await restore_snapshot(catalog, router, copies, lambda _: True, clock)
        assert await table.scan(US) == await table.scan(EU) == {"a": "1"}


@pytest.mark.slow
@pytest.mark.parametrize("stable", [False, True])
async def test_a_snapshot_from_a_later_time_does_not_set_the_clocks_of_its_tables(autojump_clock, stable):
    async with global_table(EU) as table:
        table.shorten(stable_after_s=0.5 if stable else 30)
        await table.cluster.clock.advance(86_400)
        await table.put(US, "stable", "1")
        await trio.sleep(3 * stable)
        table.cut()
        await table.put(US, "a", "earlier")
        await table.put(EU, "a", "later")
        await table.cluster.reset(await table.cluster.snapshot())
        await table.put(US, "b", "1")
        assert await table.scan(US) == await table.scan(EU) == {"stable": "1", "a": "later", "b": "1"}
        now = table.node.world.clock.wall()
        assert (await table.records(EU))[-1]["dynamodb"]["ApproximateCreationDateTime"] < now + 60


# -- strong tables ----------------------------------------------------------------------------------------------


@pytest.mark.slow
async def test_a_journal_opens_only_with_the_writes_of_transactions_that_were_prepared(autojump_clock):
    async with global_table() as table:
        router, route = table.node.router, table.record(A).partitions[0]
        writes = (put_message(table, "a", "in the transaction"),)
        await router.call(route, PrepareTransaction(route.epoch, b"t" * 16, writes, b"x/t"))
        table.faults.replication_lag(lag_ms=300)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(lambda: table.call(A, "UpdateTable", **making(B, C)))
            await trio.sleep(0.5)
            table.faults.partition_regions([A], [B, C])
            await router.call(route, FinishTransaction(route.epoch, b"t" * 16, True))
            nursery.start_soon(heal, table, 1)
            assert await table.get(B, "a") == "in the transaction"
        await table.put(B, "a", "later")
        assert await table.scan(A) == {"a": "later"}
        assert (await table.shown())["lost_writes"] == 0


async def heal(table, after_s):
    await trio.sleep(after_s)
    table.faults.clear()


@pytest.mark.slow
async def test_a_journal_that_is_ending_is_not_replaced_by_that_of_another_table(autojump_clock):
    async with strong_table() as table:
        table.faults.replication_lag(to=A, lag_ms=5000)
        await table.put(A, "a", "1")
        for region in (B, C):
            await table.reset(region)
        await table.create(B)
        await table.call(B, "UpdateTable", **making(C, witness=A))
        await trio.sleep(6)
        assert (await table.scan(A, ConsistentRead=True), await table.scan(B)) == ({"a": "1"}, {})


async def strong_reads(items, stale, at):
    """Return what each kind of strong read gives a node that still knows the table as `stale`."""
    found = []
    for read in (
        lambda: items.get(stale, at, consistent=True),
        lambda: items.get_many(stale, [at], consistent=True),
        lambda: items.read(stale, RangeRead(KeyRange(b"", None), size_max=1 << 20, consistent=True)),
    ):
        try:
            found.append(await read())
        except ApiError as error:
            found.append(error.status)
    return found


@pytest.mark.slow
async def test_a_replica_refuses_the_strong_read_of_a_node_that_has_missed_the_making(autojump_clock):
    async with global_table() as table:
        database, at = table.node.database, put_message(table, "a", "").key
        plain = await database.tables.get(table.record(A).address)
        await table.call(A, "UpdateTable", **making(B, C))
        table.faults.replication_lag(lag_ms=60_000)
        await table.put(B, "a", "1")
        assert await strong_reads(database.items, plain, at) == [503] * 3
        with pytest.raises(ApiError, match="ServiceUnavailable"):
            await database.transactions.read([(plain, at)])
        assert await table.scan(A) == {}


@pytest.mark.slow
async def test_a_closed_journal_refuses_the_strong_read_of_a_node_that_has_missed_the_ending(autojump_clock):
    async with strong_table() as table:
        database, at = table.node.database, put_message(table, "a", "").key
        journal = await database.tables.get(table.record(table.record(A).journal).address)
        table.faults.replication_lag(lag_ms=60_000)  # so that the journal stays
        await table.put(A, "a", "1")
        await table.call(A, "UpdateTable", **updates("Delete", B, C))
        stale = attrs.evolve(journal, is_strong=False)
        assert await strong_reads(database.items, stale, at) == [503] * 3


@pytest.mark.slow
async def test_a_journal_that_has_changed_is_not_removed_by_an_earlier_decision(autojump_clock):
    async with strong_table() as table:
        node = table.node
        [journal] = [each for each in node.view.tables.values() if each.is_journal]
        tagged = attrs.evolve(journal.spec, tags=(Tag("changed", ""),))
        await node.catalog.update(journal.table_id, lambda now: attrs.evolve(now, spec=tagged))
        await end_journal(next(iter(node.supervisor.children.values())).context, journal)
        assert journal.address in node.view.tables
        await table.put(A, "a", "1")
        assert await table.get(B, "a") == "1"
