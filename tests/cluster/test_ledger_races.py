"""A transaction stays atomic when a compare-and-swap of its ledger record is lost, or gets no response."""

from functools import partial

import attrs
import pytest
import trio

from cluster.clusters import until
from cluster.interleaving import Interleaving, is_a
from cluster.test_transactions import KEYS, PARTITIONS, TOKEN, has, put, table
from trinamo.base import LocksRefused, OutcomeUnknown, StorageFull
from trinamo.cluster.records import decode_record
from trinamo.cluster.router import LEADERLESS_MAX_S, Router, Unroutable
from trinamo.cluster.transaction_ledger import ATTEMPTS_MAX, LedgerEntry, TransactionRecord
from trinamo.model.requests.errors import ApiError
from trinamo.partition.messages.requests import CompareAndSwap, Get
from trinamo.partition.messages.transactions import ExecuteTransaction, FinishTransaction, PrepareTransaction
from trinamo.server.control.splits import split_table

NO_RECORD = LedgerEntry(TOKEN, None, None)
PENDING = TransactionRecord(b"t" * 16, b"", (), 0)
COMMITTED = attrs.evolve(PENDING, committed=True)
LOST = OutcomeUnknown("the request was lost")
NO_LEADER = Unroutable("there is no leader")


def swaps(request):
    return isinstance(request, CompareAndSwap) and request.writes[0][0] == TOKEN


def removes(request):
    return swaps(request) and request.writes[0][1] is None


def commits(request):
    return swaps(request) and not removes(request) and decode_record(request.writes[0][1]).committed


def reads(request):
    return isinstance(request, Get) and request.keys == (TOKEN,)


def put_all(value):
    return [put(key, value) for key in KEYS]


async def recorded(one):
    return (await one.coordinator.ledger.read(TOKEN)).record


# -- the coordinator against recovery -------------------------------------------------------------------------


async def test_recovery_does_not_abort_a_transaction_that_commits_after_it_read_the_record(
    autojump_clock, monkeypatch
):
    async with table() as one:
        pending = await one.abandon(put_all(2), prepared=PARTITIONS, committed=False)

        async def commit():
            assert await one.coordinator.ledger.replace(pending, attrs.evolve(pending.record, committed=True))

        with Interleaving(monkeypatch) as steps:
            steps.before(removes, commit)
            for _ in KEYS[1:]:  # each partition is recovered separately
                steps.before(removes, partial(trio.sleep, 0.1))
            await until(one.cluster, lambda: one.locked() == 0)
        assert await one.values() == [2] * PARTITIONS


@pytest.mark.slow
async def test_a_coordinator_does_not_commit_a_transaction_that_recovery_has_aborted(
    autojump_clock, monkeypatch
):
    async with table() as one:
        with Interleaving(monkeypatch) as steps:
            steps.before(commits, lambda: until(one.cluster, lambda: one.locked() == 0))
            with pytest.raises(Unroutable, match="another node has aborted"):
                await one.transact(*put_all(2), token=TOKEN)
        assert (await one.values(), await recorded(one)) == ([0] * PARTITIONS, None)


@pytest.mark.slow
async def test_cleanup_keeps_the_record_of_a_transaction_that_commits_after_it_was_read(autojump_clock):
    async with table() as one:
        pending = await one.abandon(put_all(2), prepared=0, committed=True, age_s=10)
        await one.coordinator.remove_if_over(pending)
        assert (await recorded(one)).committed


# -- lost responses and rejections in two-phase commit --------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("arrives", [True, False])
async def test_a_transaction_commits_although_the_response_to_its_decision_is_lost(
    autojump_clock, monkeypatch, arrives
):
    async with table() as one:
        with Interleaving(monkeypatch) as steps:
            steps.lose_response(commits) if arrives else steps.fail(commits, LOST)
            outcome = await one.transact(*put_all(2), token=TOKEN)
        assert (outcome.committed, outcome.repeated) == (True, False)
        assert await one.values() == [2] * PARTITIONS


async def test_a_transaction_whose_record_may_be_missing_is_not_begun(autojump_clock, monkeypatch):
    async with table() as one:
        with Interleaving(monkeypatch) as steps:
            steps.fail(swaps, LOST)
            with pytest.raises(Unroutable, match="not started"):
                await one.transact(*put_all(2), token=TOKEN)
        assert (await one.values(), one.locked(), await recorded(one)) == ([0] * PARTITIONS, 0, None)


async def test_a_lost_response_to_a_prepare_aborts_the_transaction_and_frees_its_items(
    autojump_clock, monkeypatch
):
    async with table() as one:
        with Interleaving(monkeypatch) as steps:
            steps.lose_response(lambda request: isinstance(request, PrepareTransaction) and request.has_locks)
            with pytest.raises(Unroutable, match="was aborted"):
                await one.transact(*put_all(2), token=TOKEN)
        assert (await one.values(), one.locked(), await recorded(one)) == ([0] * PARTITIONS, 0, None)


async def test_a_full_disk_of_one_partition_is_reported_and_the_others_are_unlocked(
    autojump_clock, monkeypatch
):
    async with table() as one:
        with Interleaving(monkeypatch) as steps:
            steps.fail(
                lambda each: isinstance(each, PrepareTransaction) and each.has_locks, StorageFull("n1")
            )
            with pytest.raises(StorageFull):
                await one.transact(*put_all(2))
        assert (await one.values(), one.locked()) == ([0] * PARTITIONS, 0)


async def test_a_committed_transaction_that_misses_a_partition_has_an_unknown_outcome(
    autojump_clock, monkeypatch
):
    async with table() as one:
        with Interleaving(monkeypatch) as steps:
            steps.fail(is_a(FinishTransaction), NO_LEADER)
            with pytest.raises(OutcomeUnknown, match="committed, but not everywhere"):
                await one.transact(*put_all(2), token=TOKEN)
        assert sorted(await one.values()) == [0, 2, 2, 2]
        again = await one.transact(*put_all(2), token=TOKEN)
        assert (again.committed, again.repeated, await one.values()) == (True, True, [2] * PARTITIONS)


@pytest.mark.slow
async def test_a_failed_condition_is_reported_although_the_abort_reaches_nobody(autojump_clock, monkeypatch):
    async with table() as one:
        with Interleaving(monkeypatch) as steps:
            steps.fail(is_a(FinishTransaction), NO_LEADER)
            steps.fail(removes, NO_LEADER)
            outcome = await one.transact(
                put(KEYS[0], 2), attrs.evolve(put(KEYS[1], 2), condition=has(7)), token=TOKEN
            )
        assert [result.condition_met for result in outcome.results] == [True, False]
        assert (outcome.committed, one.locked()) == (False, 1)
        await until(one.cluster, lambda: one.locked() == 0)
        assert (await one.values(), await recorded(one)) == ([0] * PARTITIONS, None)


@pytest.mark.slow
async def test_a_transaction_that_a_split_keeps_rejecting_fails_in_time(autojump_clock, monkeypatch):
    call = Router.call

    async def reject_later_locks(router, route, request, *actor):
        if isinstance(request, PrepareTransaction) and request.has_locks:
            raise LocksRefused("a split waits")
        return await call(router, route, request, *actor)

    async with table() as one:
        monkeypatch.setattr(Router, "call", reject_later_locks)
        began = trio.current_time()
        with trio.fail_after(LEADERLESS_MAX_S + 1), pytest.raises(Unroutable, match="moving to another"):
            await one.transact(put(KEYS[0], 2), put(KEYS[1], 2), token=TOKEN)
        assert trio.current_time() - began >= LEADERLESS_MAX_S
        assert (await one.values(), one.locked(), await recorded(one)) == ([0] * PARTITIONS, 0, None)


# -- two calls with one token ---------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("second_node", [0, 1], ids=["on the same node", "on another node"])
async def test_a_token_is_rejected_while_its_first_call_is_undecided(
    autojump_clock, monkeypatch, second_node
):
    async with table() as one:
        writes = one.routed(*put_all(2))

        async def call_again():
            with pytest.raises(ApiError) as caught:
                await one.cluster.nodes[second_node].transactions.write(writes, TOKEN)
            assert caught.value.code == "TransactionInProgressException"

        with Interleaving(monkeypatch) as steps:
            steps.before(commits, call_again)
            assert (await one.coordinator.write(writes, TOKEN)).committed
        assert await one.values() == [2] * PARTITIONS


async def test_a_token_is_free_if_its_record_is_removed_after_the_lost_swap(autojump_clock, monkeypatch):
    async with table() as one:
        pending = await one.abandon(put_all(1), prepared=0, committed=False)
        with Interleaving(monkeypatch) as steps:
            steps.before(reads, lambda: one.coordinator.ledger.remove(pending))
            outcome = await one.transact(*put_all(2), token=TOKEN)
        assert (outcome.committed, outcome.repeated, await one.values()) == (True, False, [2] * PARTITIONS)


@pytest.mark.slow
@pytest.mark.parametrize("token", [None, TOKEN], ids=["without a token", "with a token"])
async def test_a_rejection_whose_response_is_lost_is_evaluated_again_for_its_reasons(
    autojump_clock, monkeypatch, token
):
    async def send_twice(send):
        await send()
        return await send()

    async with table() as one:
        with Interleaving(monkeypatch) as steps:
            steps.around(is_a(ExecuteTransaction), send_twice)
            outcome = await one.transact(attrs.evolve(put(KEYS[0], 2), condition=has(7)), token=token)
        assert (outcome.committed, [result.condition_met for result in outcome.results]) == (False, [False])
        assert await recorded(one) is None


@pytest.mark.slow
@pytest.mark.parametrize("arrives", [True, False])
async def test_a_token_has_one_effect_if_its_item_moves_to_another_partition_between_two_calls(
    autojump_clock, monkeypatch, arrives
):
    request = {
        "ClientRequestToken": "once",
        "TransactItems": [
            {
                "Update": {
                    "TableName": "tab",
                    "Key": {"pk": {"S": "k"}},
                    "UpdateExpression": "ADD v :one",
                    "ExpressionAttributeValues": {":one": {"N": "1"}},
                }
            }
        ],
    }
    async with table() as one:
        with Interleaving(monkeypatch) as steps:
            executes = is_a(ExecuteTransaction)
            steps.lose_response(executes) if arrives else steps.fail(executes, LOST)
            with pytest.raises(ApiError):
                await one.cluster.ask("TransactWriteItems", request)
        await split_table(one.cluster, "tab", {"pk": {"S": "k"}})
        await one.cluster.ask("TransactWriteItems", request)
        found = await one.cluster.ask("GetItem", {"TableName": "tab", "Key": {"pk": {"S": "k"}}})
        assert found["Item"]["v"] == {"N": "1"}


# -- the ledger's own retries ---------------------------------------------------------------------------------


async def test_a_swap_succeeds_if_its_first_attempt_arrives_just_before_the_second(
    autojump_clock, monkeypatch
):
    delayed = []

    async def delay(send):
        delayed.append(send)
        raise LOST

    async with table() as one:
        ledger = one.coordinator.ledger
        pending = await ledger.replace(NO_RECORD, PENDING)
        with Interleaving(monkeypatch) as steps:
            steps.around(swaps, delay)
            steps.before(swaps, lambda: delayed[0]())
            assert (await ledger.replace(pending, COMMITTED)).record == COMMITTED


@pytest.mark.slow
@pytest.mark.parametrize(
    ("failures", "raised"),
    [
        ([(swaps, NO_LEADER)], Unroutable),
        ([(swaps, LOST), (swaps, NO_LEADER)], OutcomeUnknown),
        ([(swaps, LOST), (reads, NO_LEADER)], OutcomeUnknown),
        ([(swaps, LOST)] * ATTEMPTS_MAX, OutcomeUnknown),
    ],
    ids=["rejected", "lost, then rejected", "lost, then unreadable", "always lost"],
)
async def test_a_swap_fails_for_certain_only_if_no_attempt_may_still_arrive(
    autojump_clock, monkeypatch, failures, raised
):
    async with table() as one:
        ledger = one.coordinator.ledger
        pending = await ledger.replace(NO_RECORD, PENDING)
        with Interleaving(monkeypatch) as steps:
            for chosen, error in failures:
                steps.fail(chosen, error)
            with pytest.raises(raised):
                await ledger.replace(pending, COMMITTED)
