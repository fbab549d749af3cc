"""Neither a split nor an advance of the clock ends a transaction, and no transaction keeps a split from ending."""

import pytest
import trio

from cluster.clusters import running, until
from cluster.test_transactions import KEYS, TOKEN, put, table
from supervisor.splits import HeldRequests, create, key_of, names, record
from trinamo.base import LinkDown, OutcomeUnknown
from trinamo.cluster import Router
from trinamo.model.requests.errors import ApiError
from trinamo.partition.messages.requests import ItemWrite, WriteKind
from trinamo.partition.messages.splits import EndRange
from trinamo.partition.messages.transactions import ExecuteTransaction, PrepareTransaction, RefuseTransaction
from trinamo.server.control.splits import split_table
from trinamo.world import SystemClock

pytestmark = pytest.mark.slow


async def transact(cluster, pk, tables=("tab", "other")):
    puts = [{"Put": {"TableName": name, "Item": {"pk": {"S": pk}}}} for name in tables]
    await cluster.ask("TransactWriteItems", {"TransactItems": puts})


async def test_a_partition_with_steady_transactions_is_split_on_a_slow_network(autojump_clock, monkeypatch):
    monkeypatch.setattr(SystemClock, "wall", lambda clock: 2e9 + clock.monotonic())
    async with running() as cluster, trio.open_nursery() as nursery:
        await create(cluster)
        await create(cluster, "other")
        cluster.faults.delay_frames(ms=30)

        async def client(pk):
            while True:
                await transact(cluster, pk)

        first, *others = names(6)
        for pk in others:
            nursery.start_soon(client, pk)
            await trio.sleep(0.07)
        with trio.fail_after(5):
            await split_table(cluster, "tab", {"pk": {"S": first}})
        nursery.cancel_scope.cancel()


async def test_a_transaction_keeps_no_locks_while_it_waits_for_a_split(autojump_clock):
    """Another split might wait for them."""
    async with table() as one:
        router, route = one.cluster.nodes[0].router, one.routes.of(KEYS[1])
        await one.abandon([put(KEYS[1] + b"held", 1)], prepared=1, committed=False)

        async def refuse_locks():
            for _ in range(100):
                assert not (await router.call(route, EndRange(route.epoch, KEYS[1]))).done
                await trio.sleep(0.01)

        async def commit():
            assert (await one.transact(put(KEYS[0], 1), put(KEYS[1], 1))).committed

        async with trio.open_nursery() as nursery:
            nursery.start_soon(refuse_locks)
            await trio.sleep(0.005)
            nursery.start_soon(commit)
            await trio.sleep(0.5)
            assert one.locked() == 1
        assert (await one.values())[:2] == [1, 1]


async def test_a_split_that_waits_for_an_abandoned_transaction_lets_others_through(autojump_clock):
    async with running() as cluster, trio.open_nursery() as nursery:
        await create(cluster)
        await create(cluster, "other")
        first, locked, free = names(3)
        route, check = record(cluster).partitions[0], ItemWrite(WriteKind.CHECK, key_of(locked), b"", 0)
        await cluster.nodes[0].router.call(route, PrepareTransaction(route.epoch, bytes(16), (check,), b"x"))
        nursery.start_soon(split_table, cluster, "tab", {"pk": {"S": first}})
        await trio.sleep(0.01)
        with trio.fail_after(0.2):
            await transact(cluster, free)


@pytest.mark.parametrize("seconds", [60, 3600])
async def test_an_advance_of_the_clock_aborts_no_transaction(autojump_clock, monkeypatch, seconds):
    async with running() as cluster:
        await create(cluster)
        await create(cluster, "other")
        held = HeldRequests(monkeypatch, PrepareTransaction)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(transact, cluster, "k")
            await until(cluster, lambda: held.seen)
            await cluster.wall_clock.advance(seconds)
            await trio.sleep(0.5)
            held.release()
        assert "Item" in await cluster.ask("GetItem", {"TableName": "other", "Key": {"pk": {"S": "k"}}})


async def test_a_repeated_token_after_an_advance_of_the_clock_does_not_abort_the_first_call(
    autojump_clock, monkeypatch
):
    async with table() as one:
        writes, outcomes = [put(key, 1) for key in KEYS], []
        held = HeldRequests(monkeypatch, PrepareTransaction)

        async def call(node):
            outcome = await node.transactions.write(one.routed(*writes), TOKEN)
            outcomes.append((outcome.committed, outcome.repeated))

        async with trio.open_nursery() as nursery:
            nursery.start_soon(call, one.cluster.nodes[0])
            await until(one.cluster, lambda: held.seen)
            await one.cluster.wall_clock.advance(30)
            nursery.start_soon(call, one.cluster.nodes[1])
            await trio.sleep(0.1)
            held.release()
        assert outcomes == [(True, False), (True, True)]


async def test_a_decision_is_forgotten_only_when_its_request_is_no_longer_repeated(autojump_clock):
    async with table() as one:
        first, later = (1).to_bytes(8) + b"first   ", (10**10).to_bytes(8)  # the clock was advanced between
        assert (await one.execute(first, put(KEYS[0], 1))).accepted
        for number in range(3):
            await trio.sleep(4)
            assert (await one.execute(later + bytes([number] * 7) + b"\0", put(KEYS[0], 2))).accepted
            assert (await one.execute(first, put(KEYS[0], 1))).repeated
        for name in (b"later  \0", b"the end\0"):
            await trio.sleep(30)
            assert (await one.execute(later + name, put(KEYS[0], 2))).accepted
        assert not (await one.execute(first, put(KEYS[0], 1))).repeated


async def test_a_transaction_is_not_called_undone_if_its_split_partition_cannot_be_asked(
    autojump_clock, monkeypatch
):
    async with running() as cluster:
        await create(cluster)
        ask, lost = Router._ask, []

        async def lose_answers(router, node, route, request, *actor):
            if isinstance(request, RefuseTransaction):
                raise LinkDown("the old partition is out of reach")
            answer = await ask(router, node, route, request, *actor)
            if isinstance(request, ExecuteTransaction) and not lost:
                lost.append(await split_table(cluster, "tab", {"pk": {"S": "k"}}))
                raise OutcomeUnknown("the answer was lost")
            return answer

        monkeypatch.setattr(Router, "_ask", lose_answers)
        with pytest.raises(ApiError) as caught:
            await transact(cluster, "k", ["tab"])
        assert "Item" in await cluster.ask("GetItem", {"TableName": "tab", "Key": {"pk": {"S": "k"}}})
        assert caught.value.status == 500


async def test_a_transaction_is_not_called_undone_if_its_table_is_deleted_before_it_is_answered(
    autojump_clock, monkeypatch
):
    """Other Regions may have its writes."""
    async with running() as cluster:
        await create(cluster)
        ask, lost = Router._ask, []

        async def lose_answer(router, node, route, request, *actor):
            answer = await ask(router, node, route, request, *actor)
            if isinstance(request, ExecuteTransaction) and not lost:
                lost.append(await cluster.ask("DeleteTable", {"TableName": "tab"}))
                raise OutcomeUnknown("the answer was lost")
            return answer

        monkeypatch.setattr(Router, "_ask", lose_answer)
        with pytest.raises(ApiError) as caught:
            await transact(cluster, "k", ["tab"])
        assert caught.value.status == 500
