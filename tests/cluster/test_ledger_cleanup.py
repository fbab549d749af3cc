"""Old records leave the ledger together, but none whose transaction has locks, or whose token is valid."""

import pytest
import trio

from cluster.interleaving import Interleaving, is_a
from cluster.test_ledger_races import NO_LEADER, put_all
from cluster.test_transactions import KEYS, PARTITIONS, TOKEN, put, table
from trinamo.cluster.transaction_ledger import token_key
from trinamo.partition.messages.requests import CompareAndSwap
from trinamo.partition.messages.transactions import ReadPrepared

pytestmark = pytest.mark.slow

RECORDS = 16


def removes_many(request):
    return isinstance(request, CompareAndSwap) and len(request.writes) >= RECORDS


async def fill(one):
    for number in range(RECORDS):
        writes = [put(key, 1) for key in KEYS[: 1 + number % 2]]
        assert (await one.transact(*writes, token=token_key("a", "b", str(number)))).committed


async def left_after(one, seconds):
    await one.cluster.wall_clock.advance(seconds)
    await trio.sleep(0.5)  # too short for the recovery of locks
    return [each.key for each in await one.coordinator.ledger.read_from(b"")]


async def test_a_committed_transaction_with_locks_is_finished_before_its_record_goes(autojump_clock):
    async with table() as one:
        await fill(one)
        await one.abandon(put_all(2), prepared=PARTITIONS, committed=True)
        assert await left_after(one, 601) == []
        assert (await one.values(), one.locked()) == ([2] * PARTITIONS, 0)


async def test_an_undecided_transaction_keeps_its_time_to_decide(autojump_clock):
    async with table() as one:
        await fill(one)
        await one.abandon(put_all(2), prepared=0, committed=False)
        assert await left_after(one, 601) == [TOKEN]


async def test_a_token_that_is_used_again_meanwhile_keeps_its_new_record(autojump_clock, monkeypatch):
    async with table() as one:
        await fill(one)
        await one.transact(*put_all(2), token=TOKEN)
        with Interleaving(monkeypatch) as steps:
            steps.before(removes_many, lambda: one.transact(*put_all(3), token=TOKEN))
            assert await left_after(one, 601) == [TOKEN]
        assert (await one.transact(*put_all(3), token=TOKEN)).repeated


@pytest.mark.parametrize("failing", [is_a(ReadPrepared), removes_many])
async def test_records_are_removed_one_by_one_after_an_error(autojump_clock, monkeypatch, failing):
    async with table() as one:
        await fill(one)
        with Interleaving(monkeypatch) as steps:
            steps.fail(failing, NO_LEADER)
            assert await left_after(one, 601) == []


async def test_young_records_stay_until_their_table_is_deleted(autojump_clock):
    async with table() as one:
        await fill(one)
        assert len(await left_after(one, 60)) == RECORDS
        await one.cluster.ask("DeleteTable", {"TableName": "tab"})
        assert await left_after(one, 60) == []
