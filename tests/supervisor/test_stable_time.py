"""A time becomes stable only when all Regions have the writes up to it. Then all their stamps are removed."""

import pytest
import trio

from cluster.interleaving import Interleaving, is_a
from dynamodb.support.regions import AP, EU, US, global_table
from supervisor.test_replication import stamps
from trinamo.base import DeadlineExceeded
from trinamo.partition.messages.history import RaiseClock
from trinamo.partition.reads.reads import Reads
from trinamo.supervisor.regions.stable_time import StampCleanup, advance_stable_time


def stable_times(table, *regions):
    return {table.record(region).member.replication.stable_us for region in regions}


async def advance(table):
    """Try to make the present stable, and return it."""
    time_us = int(table.node.world.clock.wall() * 1e6) + 1000
    await advance_stable_time(table.node.supervisor.child(StampCleanup).context, table.record(US), time_us)
    return time_us


@pytest.mark.parametrize("writer", [US, EU])
async def test_no_time_is_stable_while_an_earlier_write_is_under_way(autojump_clock, writer):
    async with global_table(EU) as table:
        before = stable_times(table, US, EU)
        table.faults.replication_lag(lag_ms=20_000)
        await table.put(writer, "a", "1")
        with pytest.raises(DeadlineExceeded):
            await advance(table)
        assert stable_times(table, US, EU) == before
        table.faults.clear()
        assert {await advance(table)} == stable_times(table, US, EU)


async def test_no_time_is_stable_while_a_replica_is_being_filled(autojump_clock):
    async with global_table(EU) as table:
        await table.put(US, "a", "1")
        assert await table.get(EU, "a") == "1"
        table.faults.replication_lag(lag_ms=20_000)
        await table.change("Create", AP)
        assert table.record(AP).status == "CREATING"
        assert await advance(table) not in stable_times(table, US, EU, AP)


@pytest.mark.slow
async def test_a_round_does_not_count_for_a_replica_that_was_added_during_it(autojump_clock, monkeypatch):
    async with global_table(EU) as table:
        with Interleaving(monkeypatch) as steps:
            steps.before(is_a(RaiseClock), lambda: table.add(AP))
            assert await advance(table) not in stable_times(table, US, EU, AP)
        assert {await advance(table)} == stable_times(table, US, EU, AP)


@pytest.mark.slow
async def test_one_round_removes_all_pages_of_stamps(autojump_clock, monkeypatch):
    async with global_table(EU) as table:
        for pk in "abcdefg":
            await table.put(US, pk, "1")
        assert stamps(table, US) == 7
        monkeypatch.setattr(Reads, "rows_max", lambda *_: 2)
        await advance(table)
        await trio.sleep(1)
        assert stamps(table, US) == stamps(table, EU) == 0
