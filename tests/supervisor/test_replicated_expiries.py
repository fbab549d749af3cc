"""In a global table, an expiry removes only the version that expired."""

from contextlib import asynccontextmanager

import pytest
import time_machine
import trio

from dynamodb.support.regions import AP, EU, NAME, US, global_table, item
from supervisor.test_replication import stamps, states
from trinamo.cluster.catalog import Catalog
from trinamo.partition.reads.replication import read_stamped

pytestmark = pytest.mark.slow


async def set_ttl(table, enabled):
    setting = {"Enabled": enabled, "AttributeName": "t"}
    await table.call(US, "UpdateTimeToLive", TimeToLiveSpecification=setting)


@asynccontextmanager
async def with_leases(*others, keys="a"):
    """Yield a global table whose items expire in an hour."""
    async with global_table(*others) as table:
        table.shorten(stable_after_s=0.5)
        await set_ttl(table, True)
        expiry = {"t": {"N": str(int(table.node.world.clock.wall()) + 3600)}}
        for key in keys:
            await table.call(US, "PutItem", Item=item(key, "old") | expiry)
        yield table


@pytest.mark.parametrize("renewing", [US, AP])  # of two equal times, the greater name would win
@pytest.mark.parametrize("stable", [False, True])
async def test_a_renewal_wins_over_a_later_expiry_in_another_region(autojump_clock, renewing, stable):
    with time_machine.travel(1_800_000_000, tick=False):
        async with with_leases(EU, AP, keys="ba") as table:
            await trio.sleep(3 * stable)
            assert (stamps(table, US) == 0) == stable
            table.cut()
            await table.put(renewing, "a", "renewed")
            await table.cluster.clock.advance("2h")
            assert await table.scan(EU) == {}
            table.faults.clear()
            assert [await table.scan(region) for region in (US, EU, AP)] == [{"a": "renewed"}] * 3
            assert await table.cluster.lost_writes(NAME) == []
            assert all(link["latency_ms_sum"] < 3 * 3600_000 for link in (await table.shown())["links"])


async def test_a_round_that_waits_for_a_renewal_does_not_let_the_expiry_win(autojump_clock):
    async with with_leases(EU) as table:
        table.faults.replication_lag(lag_ms=60_000)
        await table.put(US, "a", "renewed")
        await trio.sleep(4)
        await table.cluster.clock.advance("2h")
        table.faults.clear()
        assert await table.scan(US) == await table.scan(EU) == {"a": "renewed"}


async def test_a_write_after_an_expiry_can_be_lost_like_any_other(autojump_clock):
    async with with_leases(EU) as table:
        table.cut()
        await table.cluster.clock.advance("2h")
        await table.put(US, "a", "first")
        await table.put(EU, "a", "second")
        table.faults.clear()
        assert await table.scan(US) == await table.scan(EU) == {"a": "second"}
        assert len(await table.cluster.lost_writes(NAME)) == 1


@pytest.mark.parametrize("splits", [False, True])
async def test_an_expiry_at_the_end_of_a_round_is_not_stable_before_it_is_sent(
    autojump_clock, monkeypatch, splits
):
    """Other Regions would ignore it, and keep the item if TTL is disabled before they expire it."""
    change, is_ending, may_end = Catalog.change, trio.Event(), trio.Event()

    async def delay_rounds(catalog, decide, *more, **named):
        if "advance_stable_time" in repr(decide):
            is_ending.set()
            await may_end.wait()
        return await change(catalog, decide, *more, **named)

    monkeypatch.setattr(Catalog, "change", delay_rounds)
    async with with_leases(EU, keys="abcdefgh") as table:
        await is_ending.wait()
        if splits:
            await table.cluster.split(NAME)
        table.cut()
        await table.cluster.clock.advance("2h")
        may_end.set()
        await trio.sleep(3)
        assert sum(len(read_stamped(state, b"", 100).rows) for state in states(table, US)) == 8
        table.faults.clear()
        await trio.sleep(5)
        assert stamps(table, US) == 0
