"""A partition of a global table rejects late and foreign requests, and serves long ones in pages."""

import pytest
import trio

from dynamodb.support.regions import EU, INDEXED, US, global_table
from supervisor.splits import HeldRequests
from supervisor.test_replication import stamps, states
from trinamo.base import WorkIsOver
from trinamo.lsm.layout import Kind
from trinamo.partition.evaluation import replication
from trinamo.partition.messages.indexes import ApplyIndexChanges
from trinamo.partition.messages.replication import Replicate, SaveResync
from trinamo.partition.messages.requests import ItemWrite, WriteKind
from trinamo.partition.messages.transactions import FinishTransaction, PrepareTransaction
from trinamo.partition.reads import feed_progress
from trinamo.partition.reads import replication as replication_reads
from trinamo.partition.reads.reads import Reads
from trinamo.partition.state.replication import RESYNC, Resync, encode_row
from trinamo.partition.state.stored import item_of


async def call(table, region, kind, *arguments, **more):
    route = table.record(region).partitions[0]
    return await table.node.router.call(route, kind(route.epoch, *arguments, **more))


async def unsent_rows(table, pks):
    """Write items in the US while the Regions are cut off, and return their rows."""
    table.cut()
    for pk in pks:
        await table.put(US, pk, "new")
    return replication_reads.read_stamped(states(table, US)[0], b"", 100).rows


async def test_a_late_request_does_not_replace_the_progress_of_a_later_resync(autojump_clock):
    async with global_table(EU) as table:
        table.cut()
        peer, keyspace = table.record(EU).member.name, states(table, US)[0].keyspace

        def saved():
            return item_of(keyspace.get(Kind.REPLICATION, RESYNC + EU.encode()))

        first, later, late = saved(), encode_row(Resync("later")), encode_row(Resync("late", None))
        await call(table, US, SaveResync, peer, first, later)
        await call(table, US, SaveResync, peer, first, late)
        assert saved() == later
        with pytest.raises(WorkIsOver):
            await call(table, US, SaveResync, f"{EU}/999", later, late)


async def test_rows_of_a_former_member_are_rejected(autojump_clock):
    async with global_table(EU) as table:
        rows = await unsent_rows(table, "a")
        assert not (await call(table, EU, Replicate, f"{US}/999", rows)).complete
        assert await table.scan(EU) == {}


async def test_a_locked_item_is_replicated_only_after_its_transaction(autojump_clock):
    async with global_table(EU) as table:
        rows, sender = await unsent_rows(table, "ab"), table.record(US).member.name
        check = ItemWrite(WriteKind.CHECK, rows[0][0], b"", 0)
        await call(table, EU, PrepareTransaction, b"t" * 16, (check,), b"xt")
        first = await call(table, EU, Replicate, sender, rows)
        await call(table, EU, FinishTransaction, b"t" * 16, False)
        second = await call(table, EU, Replicate, sender, rows)
        assert [(each.complete, [at for at, _ in each.applied]) for each in (first, second)] == [
            (False, [1]),
            (True, [0]),
        ]


async def test_replaced_items_are_returned_in_pages_and_each_only_once(autojump_clock, monkeypatch):
    monkeypatch.setattr(replication, "REPLACED_BYTES_MAX", 1)
    async with global_table(EU) as table:
        for pk in "abc":
            await table.put(US, pk, "old")
        assert await table.scan(EU) == dict.fromkeys("abc", "old")
        old = replication_reads.read_stamped(states(table, EU)[0], b"", 100).rows
        rows, sender = await unsent_rows(table, "abc"), table.record(US).member.name
        pages = [await call(table, EU, Replicate, sender, rows, return_old=True) for _ in rows]
        assert [page.complete for page in pages] == [False, False, True]
        assert [page.replaced for page in pages] == [(row[1:3],) for row in old]
        assert await table.scan(EU) == dict.fromkeys("abc", "new")


async def test_rows_wait_while_a_gsi_of_their_table_lags(autojump_clock, monkeypatch):
    async with global_table(EU, settings=INDEXED) as table:
        rows, sender = await unsent_rows(table, "ab"), table.record(US).member.name
        monkeypatch.setattr(feed_progress, "BACKLOG_ENTRIES_MAX", 0)
        held = HeldRequests(monkeypatch, ApplyIndexChanges)
        assert (await call(table, EU, Replicate, sender, rows[:1])).complete
        assert not (await call(table, EU, Replicate, sender, rows[1:])).complete
        assert len(await table.scan(EU)) == 1
        held.release()
        await trio.sleep(1)
        assert (await call(table, EU, Replicate, sender, rows[1:])).complete


async def test_stable_stamps_are_dropped_on_every_page(autojump_clock, monkeypatch):
    async with global_table(EU) as table:
        table.shorten(stable_after_s=0.5)
        await unsent_rows(table, "abcde")
        monkeypatch.setattr(Reads, "rows_max", lambda *_: 2)
        table.faults.clear()
        await trio.sleep(3)
        assert (stamps(table, US), stamps(table, EU), len(await table.scan(EU))) == (0, 0, 5)


@pytest.mark.slow
@pytest.mark.parametrize(("count", "size"), [(2, 1 << 20), (100, 1)], ids=["by count", "by size"])
async def test_pages_of_stamped_rows_have_each_item_and_tombstone_once(
    autojump_clock, monkeypatch, count, size
):
    async with global_table(EU) as table:
        await table.delete(US, "gone")
        whole, start, pages = await unsent_rows(table, "abcd"), b"", []
        monkeypatch.setattr(replication_reads, "SIZE_AT_ONCE", size)
        while start is not None and len(pages) < 10:
            page = replication_reads.read_stamped(states(table, US)[0], start, count)
            pages.append(page.rows)
            start = page.rest
        assert (sum(pages, ()), len(whole)) == (whole, 5)
        assert max(map(len, pages)) <= 2
