"""The locks of an abandoned transaction never cancel a retry with the same token."""

import pytest
import trio

from cluster.interleaving import Interleaving, is_a
from cluster.test_ledger_races import LOST, put_all, recorded
from cluster.test_transactions import PARTITIONS, TOKEN, table
from trinamo.cluster.router import Unroutable
from trinamo.cluster.transaction_ledger import token_key
from trinamo.partition.messages.transactions import FinishTransaction
from trinamo.supervisor.transaction_recovery import LOCK_MAX_S


async def test_a_retry_releases_the_locks_of_the_attempt_that_it_replaces(autojump_clock):
    async with table() as one:
        await one.abandon(put_all(1), prepared=PARTITIONS, committed=False, age_s=10)
        began = trio.current_time()
        assert (await one.transact(*put_all(2), token=TOKEN)).committed
        assert trio.current_time() - began < LOCK_MAX_S
        assert (await one.values(), one.locked()) == ([2] * PARTITIONS, 0)


@pytest.mark.slow
async def test_a_retry_whose_release_fails_has_no_effect_and_can_be_repeated(autojump_clock, monkeypatch):
    async with table() as one:
        await one.abandon(put_all(1), prepared=PARTITIONS, committed=False, age_s=10)
        with Interleaving(monkeypatch) as steps:
            steps.fail(is_a(FinishTransaction), LOST)
            with pytest.raises(Unroutable, match="not started"):
                await one.transact(*put_all(2), token=TOKEN)
        assert (await one.values(), await recorded(one)) == ([0] * PARTITIONS, None)
        assert (await one.transact(*put_all(2), token=TOKEN)).committed
        assert await one.values() == [2] * PARTITIONS


@pytest.mark.slow
@pytest.mark.parametrize("order", [1, -1], ids=["first partition", "last partition"])
async def test_a_retry_waits_for_locks_that_have_outlived_their_record(autojump_clock, order):
    """Recovery removes the record, and then only the locks of its own partition."""
    async with table() as one:
        pending = await one.abandon(put_all(1)[::order], prepared=1, committed=False)
        await one.coordinator.ledger.remove(pending)
        assert (await one.transact(*put_all(2), token=TOKEN)).committed
        assert (await one.values(), one.locked()) == ([2] * PARTITIONS, 0)


async def test_a_transaction_with_another_token_still_conflicts(autojump_clock):
    async with table() as one:
        await one.abandon(put_all(1), prepared=PARTITIONS, committed=False, age_s=10)
        outcome = await one.transact(*put_all(2), token=token_key("000000000000", "us-east-1", "other"))
        assert (outcome.committed, one.locked()) == (False, PARTITIONS)
