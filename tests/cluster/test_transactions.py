"""Transactions are performed in all partitions or in none, also if their coordinator fails at any moment."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from hashlib import sha256
from typing import Any

import attrs
import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, node, running, spec, until
from cluster.interleaving import send_by_call
from trinamo.actor import Request
from trinamo.base import NodeId, NotLeader, OperatingError, OutcomeUnknown, WrongEpoch
from trinamo.cluster import PartitionRecord, RoutedKey, RoutedWrite, Router, TransactionCoordinator
from trinamo.cluster.records import encode_record
from trinamo.cluster.transaction_coordinator import Outcome
from trinamo.cluster.transaction_ledger import Ledger, LedgerEntry, TransactionRecord, token_key
from trinamo.cluster.view import Routes
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.token_content import HASH_SIZE, TokenContent
from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.items import Item, decode_item, encode_item
from trinamo.model.values.sizes import item_size
from trinamo.partition.evaluation import transactions, writes
from trinamo.partition.evaluation.writes import Evaluated
from trinamo.partition.messages.requests import (
    CompareAndSwap,
    ExpressionText,
    Get,
    ItemWrite,
    Write,
    WriteKind,
)
from trinamo.partition.messages.transactions import (
    ExecuteTransaction,
    FinishTransaction,
    PrepareTransaction,
    RefuseTransaction,
    TransactionResults,
)
from trinamo.partition.state.stored import item_of, size_of
from trinamo.server.service.cluster import Cluster
from trinamo.wire import Message

TOKEN = token_key("000000000000", "us-east-1", "token")
PARTITIONS = 4
KEYS = [bytes([64 * number + 1]) for number in range(PARTITIONS)]  # one in each partition


def item(key: bytes, value: int) -> Item:
    return {"pk": {"S": key.hex()}, "v": {"N": str(value)}}


def put(key: bytes, value: int) -> ItemWrite:
    new = item(key, value)
    return ItemWrite(WriteKind.PUT, key, encode_item(new), item_size(new))


def has(value: int) -> ExpressionText:
    return ExpressionText("v = :v", None, encode_item({":v": {"N": str(value)}}))


@attrs.frozen
class Table:
    """A table with one item in each of its partitions."""

    cluster: Cluster

    @property
    def routes(self) -> Routes:
        view = self.cluster.nodes[0].view
        return view.routes[view.tables[HERE].table_id]

    @property
    def coordinator(self) -> TransactionCoordinator:
        return self.cluster.nodes[0].transactions

    def routed(self, *writes: ItemWrite) -> list[RoutedWrite]:
        return [RoutedWrite(self.routes.of(write.key), write) for write in writes]

    async def transact(self, *writes: ItemWrite, token: bytes | None = None) -> Outcome:
        content = TokenContent(sha256(repr(writes).encode()).digest()[:HASH_SIZE])
        return await self.coordinator.write(self.routed(*writes), token, content)

    async def write(self, write: ItemWrite) -> str | None:
        """Write one item without a transaction. Returns the code of the error."""
        route = self.routes.of(write.key)
        answer = await self.cluster.nodes[0].router.call(route, Write(route.epoch, (write,)))
        error = answer.results[0].error
        return None if error is None else error.code

    async def write_large_items(self) -> list[bytes]:
        """Write 20 items of 390 KB to one partition, and return their keys."""
        large = {"pk": {"S": "-"}, "v": {"N": "1"}, "text": {"S": "x" * 390_000}}
        keys = [KEYS[0] + bytes([number]) for number in range(20)]
        for key in keys:
            write = ItemWrite(WriteKind.PUT, key, encode_item(large), item_size(large))
            assert await self.write(write) is None
        return keys

    async def values(self) -> list[int]:
        found = []
        for key in KEYS:
            route = self.routes.of(key)
            answer = await self.cluster.nodes[0].router.call(route, Get(route.epoch, (key,)))
            value = answer.values[0]
            found.append(0 if value is None else int(decode_item(item_of(value))["v"]["N"]))
        return found

    async def read(self) -> set[int]:
        """Read all items in a transaction. Returns the positions of conflicts."""
        return (await self.coordinator.read([RoutedKey(self.routes.of(key), key) for key in KEYS]))[1]

    def locked(self) -> int:
        """Return the number of locked items, as the leaders see them."""
        replicas = [replica for one in self.cluster.nodes for replica in one.host.replicas.values()]
        return sum(len(replica.state.locks) for replica in replicas if replica.core.leads)

    async def execute(self, transaction: bytes, write: ItemWrite) -> TransactionResults:
        """Send a transaction to the partition that has all its items."""
        route = self.routes.of(write.key)
        return await self.cluster.nodes[0].router.call(
            route, ExecuteTransaction(route.epoch, transaction, (write,))
        )

    async def abandon(
        self, writes: list[ItemWrite], *, prepared: int, committed: bool, age_s: int = 0
    ) -> LedgerEntry:
        """Do what a coordinator does until it fails: after a number of partitions are prepared, or after the decision.

        Returns the first record in the ledger.
        """
        transaction = b"\x00" * 8 + b"abandoned"
        partitions = tuple(self.routes.of(write.key).partition for write in writes)
        began_us = int((self.cluster.clock.wall() - age_s) * 1e6)
        record = TransactionRecord(transaction, b"", partitions, began_us)
        entry = await self.coordinator.ledger.replace(LedgerEntry(TOKEN, None, None), record)
        assert entry is not None
        for route, write in self.routed(*writes)[:prepared]:
            request = PrepareTransaction(route.epoch, transaction, (write,), TOKEN)
            assert (await self.cluster.nodes[0].router.call(route, request)).accepted
        if committed:
            assert await self.coordinator.ledger.replace(entry, attrs.evolve(record, committed=True))
        return entry


@asynccontextmanager
async def table() -> AsyncIterator[Table]:
    async with running(partitions=PARTITIONS) as cluster:
        database = node(cluster, "n1").database
        await database.tables.create(HERE, spec())
        await database.tables.get(HERE)  # it waits until the table is active
        yield Table(cluster)


async def test_all_items_are_written_or_none(autojump_clock: MockClock) -> None:
    async with table() as one:
        first = await one.transact(*(put(key, 1) for key in KEYS))
        assert first.committed
        assert await one.values() == [1, 1, 1, 1]
        refused = await one.transact(
            put(KEYS[0], 2),
            attrs.evolve(put(KEYS[1], 2), condition=has(7)),
            attrs.evolve(put(KEYS[2], 2), condition=has(1)),
            ItemWrite(WriteKind.CHECK, KEYS[3], b"", 0, has(8)),
        )
        assert not refused.committed
        assert [result.condition_met for result in refused.results] == [True, False, True, False]
        assert await one.values() == [1, 1, 1, 1]
        assert one.locked() == 0


@pytest.mark.slow
async def test_a_transaction_in_one_partition_takes_one_log_entry(autojump_clock: MockClock) -> None:
    async with table() as one:
        route = one.routes.of(KEYS[0])
        replica = one.cluster.nodes[0].host.replicas[route.partition]
        before = replica.core.last_index
        assert (await one.transact(put(KEYS[0], 1), put(KEYS[0] + b"a", 1))).committed
        assert replica.core.last_index == before + 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("prepared", "committed", "after"),
    [(0, False, 1), (1, False, 1), (PARTITIONS, False, 1), (PARTITIONS, True, 2)],
)
async def test_an_abandoned_transaction_is_finished_as_the_ledger_says(
    autojump_clock: MockClock, prepared: int, committed: bool, after: int
) -> None:
    async with table() as one:
        assert (await one.transact(*(put(key, 1) for key in KEYS))).committed
        await one.abandon([put(key, 2) for key in KEYS], prepared=prepared, committed=committed)
        assert await one.values() == [1, 1, 1, 1], "reads neither wait nor see unfinished writes"
        assert await one.read() == set(range(prepared))
        if prepared:
            assert await one.write(put(KEYS[0], 3)) == "TransactionConflictException"
        await until(one.cluster, lambda: one.locked() == 0)
        assert await one.values() == [after] * PARTITIONS
        assert await one.read() == set()
        assert await one.write(put(KEYS[0], 3)) is None


@pytest.mark.slow
async def test_a_transaction_conflicts_with_a_prepared_one(autojump_clock: MockClock) -> None:
    async with table() as one:
        await one.abandon([put(KEYS[0], 2)], prepared=1, committed=False)
        refused = await one.transact(put(KEYS[0], 3), put(KEYS[1], 3))
        codes = [None if result.error is None else result.error.code for result in refused.results]
        assert (refused.committed, codes) == (False, ["TransactionConflictException", None])


@pytest.mark.slow
async def test_a_repeated_token_has_no_second_effect(autojump_clock: MockClock) -> None:
    async with table() as one:
        for keys in (KEYS[:1], KEYS):  # in one partition and in several
            token = token_key("a", "b", str(len(keys)))
            writes = [put(key, 1) for key in keys]
            assert not (await one.transact(*writes, token=token)).repeated
            assert await one.write(put(keys[0], 5)) is None
            again = await one.transact(*writes, token=token)
            assert (again.committed, again.repeated) == (True, True)
            assert [result.new_size for result in again.results] == [write.size for write in writes]
            assert (await one.values())[0] == 5
            with pytest.raises(ApiError) as caught:
                await one.transact(put(keys[0], 2), *writes[1:], token=token)
            assert caught.value.code == "IdempotentParameterMismatchException"


@pytest.mark.slow
async def test_a_token_may_be_used_again_after_a_refusal_and_after_ten_minutes(
    autojump_clock: MockClock,
) -> None:
    async with table() as one:
        for keys in (KEYS[:1], KEYS):
            refused = attrs.evolve(put(keys[0], 9), condition=has(-1))
            rest = [put(key, 9) for key in keys[1:]]
            assert not (await one.transact(refused, *rest, token=TOKEN)).committed
            assert (await one.transact(put(keys[0], 1), *rest, token=TOKEN)).committed
            await one.cluster.wall_clock.advance(601)
            third = await one.transact(put(keys[0], 2), token=TOKEN)
            assert (third.committed, third.repeated) == (True, False)
            await one.cluster.wall_clock.advance(601)


@pytest.mark.slow
async def test_one_of_two_transactions_over_the_same_partitions_is_committed(
    autojump_clock: MockClock,
) -> None:
    async with table() as one:
        for value in range(20):
            committed: list[bool] = []

            async def transact(
                keys: list[bytes], value: int = value, committed: list[bool] = committed
            ) -> None:
                committed.append((await one.transact(*(put(key, value) for key in keys))).committed)

            async with trio.open_nursery() as nursery:
                nursery.start_soon(transact, KEYS[:2])
                nursery.start_soon(transact, KEYS[1::-1])
            assert any(committed)


@pytest.mark.slow
async def test_concurrent_transfers_keep_the_sum(autojump_clock: MockClock) -> None:
    async with table() as one:
        assert (await one.transact(*(put(key, 10) for key in KEYS))).committed
        done = 0

        async def transfer(number: int) -> None:
            nonlocal done
            source, target = KEYS[number % PARTITIONS], KEYS[(number + 1 + number // PARTITIONS) % PARTITIONS]
            if source == target:
                return
            key = encode_item({"pk": {"S": ""}})

            def add(where: bytes, amount: int) -> ItemWrite:
                text = ExpressionText("ADD v :a", None, encode_item({":a": {"N": str(amount)}}))
                return ItemWrite(WriteKind.UPDATE, where, key, 0, None, text)

            for _ in range(20):
                if (await one.transact(add(source, -1), add(target, 1))).committed:
                    done += 1
                    return
                await trio.sleep(0.01 * number)

        async with trio.open_nursery() as nursery:
            for number in range(16):
                nursery.start_soon(transfer, number)
        assert done > 0
        assert sum(await one.values()) == 10 * PARTITIONS
        assert one.locked() == 0


# -- late messages, lost answers and clocks -------------------------------------------------------------------


@pytest.mark.slow
async def test_a_late_copy_of_a_request_does_not_perform_a_transaction_that_was_refused(
    autojump_clock: MockClock,
) -> None:
    async with table() as one:
        write = attrs.evolve(put(KEYS[0], 2), condition=has(1))
        assert not (await one.execute(b"t" * 16, write)).accepted
        assert await one.write(put(KEYS[0], 1)) is None
        late = await one.execute(b"t" * 16, write)
        assert (late.accepted, late.repeated) == (False, True)
        assert (await one.values())[0] == 1


@pytest.mark.slow
async def test_a_late_request_to_prepare_is_aborted_although_its_token_was_used_again(
    autojump_clock: MockClock,
) -> None:
    async with table() as one:
        assert (await one.transact(*(put(key, 1) for key in KEYS), token=TOKEN)).committed
        route = one.routes.of(KEYS[0])
        late = PrepareTransaction(route.epoch, b"\x00" * 8 + b"aborted ", (put(KEYS[0], 2),), TOKEN)
        assert (await one.cluster.nodes[0].router.call(route, late)).accepted
        await until(one.cluster, lambda: one.locked() == 0)
        assert await one.values() == [1, 1, 1, 1]


@pytest.mark.slow
async def test_a_commit_that_arrives_twice_is_performed_once(autojump_clock: MockClock) -> None:
    async with table() as one:
        await one.abandon([put(key, 2) for key in KEYS], prepared=PARTITIONS, committed=True)
        await until(one.cluster, lambda: one.locked() == 0)
        assert await one.write(put(KEYS[0], 3)) is None
        route = one.routes.of(KEYS[0])
        again = FinishTransaction(route.epoch, b"\x00" * 8 + b"abandoned", commit=True)
        await one.cluster.nodes[0].router.call(route, again)
        assert await one.values() == [3, 2, 2, 2]


@pytest.mark.slow
async def test_an_item_that_exists_for_a_moment_during_a_read_is_a_conflict(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    reads = 0
    async with table() as one:
        assert (await one.transact(*(put(key, 1) for key in KEYS[1:]))).committed
        assert await one.read() == set()

        async def create_and_delete(self: TransactionCoordinator, _branch: str, _max_s: float) -> None:
            nonlocal reads
            reads += 1
            if reads > PARTITIONS:  # before each read of the second round
                assert await one.write(put(KEYS[0], 1)) is None
                assert await one.write(ItemWrite(WriteKind.DELETE, KEYS[0], b"", 0)) is None

        monkeypatch.setattr(TransactionCoordinator, "_buggify_delay", create_and_delete)
        assert await one.read() == {0}


@pytest.mark.slow
async def test_a_transaction_is_remembered_although_the_clock_has_gone_back(
    autojump_clock: MockClock,
) -> None:
    async with table() as one:
        now = int(one.cluster.clock.wall() * 1e6).to_bytes(8)
        await one.cluster.wall_clock.advance(3600)
        assert await one.write(put(KEYS[0], 0)) is None  # the partition's timestamps never go back
        assert (await one.execute(now + b"first   ", put(KEYS[0], 1))).accepted
        assert (await one.execute(now + b"second \0", put(KEYS[0], 2))).accepted
        assert (await one.execute(now + b"first   ", put(KEYS[0], 1))).repeated
        assert (await one.values())[0] == 2


@pytest.mark.slow
async def test_a_coordinator_may_still_commit_when_its_token_has_expired(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with table() as one:
        writes = [put(key, 2) for key in KEYS]
        pending = await one.abandon(writes, prepared=PARTITIONS, committed=False, age_s=601)
        assert pending.record is not None
        committed = attrs.evolve(pending.record, committed=True)
        replace = Ledger.replace

        async def replace_too_late(
            self: Ledger, entry: LedgerEntry, record: TransactionRecord | None
        ) -> LedgerEntry | None:
            if entry == pending:
                await replace(self, pending, committed)
            return await replace(self, entry, record)

        monkeypatch.setattr(Ledger, "replace", replace_too_late)
        with suppress(ApiError):
            await one.transact(put(KEYS[0], 3), put(KEYS[1], 3), token=TOKEN)
        await until(one.cluster, lambda: one.locked() == 0)
        assert (await one.values())[2:] == [2, 2]


@pytest.mark.slow
async def test_a_committed_transaction_is_finished_although_one_of_its_tables_was_deleted(
    autojump_clock: MockClock,
) -> None:
    async with table() as one:
        database = node(one.cluster, "n1").database
        other = TableAddress(HERE.account, HERE.region, "other")
        await database.tables.create(other, spec("other"))
        await database.tables.get(other)
        here = one.routes
        view = one.cluster.nodes[0].view
        there = view.routes[view.tables[other].table_id]
        writes = [put(key, 2) for key in KEYS[:2]]
        record = TransactionRecord(
            b"\x00" * 8 + b"abandoned",
            b"",
            (here.of(KEYS[0]).partition, there.of(KEYS[0]).partition),
            int(one.cluster.clock.wall() * 1e6),
        )
        pending = await one.coordinator.ledger.replace(LedgerEntry(TOKEN, None, None), record)
        assert pending is not None
        for route in (here.of(KEYS[0]), there.of(KEYS[0])):
            prepare = PrepareTransaction(route.epoch, record.transaction, (writes[0],), TOKEN)
            assert (await one.cluster.nodes[0].router.call(route, prepare)).accepted
        assert await one.coordinator.ledger.replace(pending, attrs.evolve(record, committed=True))
        await database.tables.delete(other)
        await until(one.cluster, lambda: other not in view.tables)
        assert (await one.transact(put(KEYS[1], 3), token=TOKEN)).committed  # the old record is void
        await until(one.cluster, lambda: one.locked() == 0)
        assert (await one.values())[:2] == [2, 3]


@attrs.define
class LosesAnswers:
    """A router that performs a request and loses the answer, after which `meanwhile` happens."""

    router: Router
    meanwhile: CompareAndSwap | None

    @property
    def system_route(self) -> PartitionRecord:
        return self.router.system_route

    async def call(self, route: PartitionRecord, request: CompareAndSwap) -> object:
        answer = await self.router.call(route, request)
        if self.meanwhile is None:
            return answer
        meanwhile, self.meanwhile = self.meanwhile, None
        assert (await self.router.call(route, meanwhile)).done
        raise OutcomeUnknown("the answer was lost")


@pytest.mark.slow
async def test_a_decision_is_not_called_failed_if_its_record_was_removed_since(
    autojump_clock: MockClock,
) -> None:
    async with table() as one:
        router = one.cluster.nodes[0].router
        record = TransactionRecord(b"t" * 16, b"", (), 0)
        pending = await one.coordinator.ledger.replace(LedgerEntry(TOKEN, None, None), record)
        assert pending is not None
        committed = attrs.evolve(record, committed=True)
        encoded = encode_record(committed)
        removal = CompareAndSwap(1, ((TOKEN, encoded),), ((TOKEN, None),))
        ledger = Ledger(LosesAnswers(router, removal))  # type: ignore[arg-type]  # it has what the ledger uses
        with pytest.raises(OutcomeUnknown):
            await ledger.replace(pending, committed)


@pytest.mark.slow
async def test_a_request_that_may_have_been_performed_is_never_called_undone(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with table() as one:
        route, errors = one.routes.of(KEYS[0]), iter([OutcomeUnknown("the answer was lost")])

        async def ask(self: Router, node: NodeId, route: PartitionRecord, request: object, *_: str) -> None:
            error: OperatingError = next(errors, NotLeader(None))
            raise error

        monkeypatch.setattr(Router, "_ask", ask)
        with pytest.raises(OutcomeUnknown):
            await one.cluster.nodes[0].router.call(
                route, ExecuteTransaction(route.epoch, b"t" * 16, (put(KEYS[0], 1),))
            )


async def test_a_transaction_is_a_repeated_one_if_the_answer_to_its_first_attempt_was_lost(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The old items are not known then, from which the consumed capacity of indexes is computed."""
    ask, lost = Router._ask, list[OutcomeUnknown]()

    async def ask_and_lose(
        self: Router, node: NodeId, route: PartitionRecord, request: Request[Any], *actor: str
    ) -> Any:
        answer = await ask(self, node, route, request, *actor)
        if isinstance(request, ExecuteTransaction) and lost:
            raise lost.pop()
        return answer

    monkeypatch.setattr(Router, "_ask", ask_and_lose)
    async with table() as one:
        for token in (None, TOKEN):
            lost.append(OutcomeUnknown("the answer was lost"))
            outcome = await one.transact(attrs.evolve(put(KEYS[0], 1), return_old=True), token=token)
            assert (outcome.committed, outcome.repeated) == (True, True)


@pytest.mark.slow
async def test_a_partition_that_has_refused_a_transaction_does_not_perform_it_later(
    autojump_clock: MockClock,
) -> None:
    async with table() as one:
        route = one.routes.of(KEYS[0])
        refuse = RefuseTransaction(route.epoch, b"t" * 16)
        assert not (await one.cluster.nodes[0].router.call(route, refuse)).accepted
        assert not (await one.execute(b"t" * 16, put(KEYS[0], 1))).accepted
        assert (await one.execute(b"u" * 16, put(KEYS[0], 2))).accepted
        refuse = RefuseTransaction(route.epoch, b"u" * 16)
        assert (await one.cluster.nodes[0].router.call(route, refuse)).accepted


@pytest.mark.slow
async def test_a_partition_is_asked_again_if_its_key_range_has_changed(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    call, changed = Router.call, [WrongEpoch("the partition was split")]

    async def call_after_split(self: Router, route: PartitionRecord, request: Request[Message]) -> Message:
        if isinstance(request, FinishTransaction) and changed:
            raise changed.pop()
        return await call(self, route, request)

    monkeypatch.setattr(Router, "call", call_after_split)
    send_by_call(monkeypatch)
    async with table() as one:
        assert (await one.transact(*(put(key, 1) for key in KEYS))).committed
        assert await one.values() == [1, 1, 1, 1]
        assert not changed


@pytest.mark.slow
@pytest.mark.parametrize("error", [NotLeader(None), OutcomeUnknown("the request was lost")])
async def test_a_failed_request_to_finish_is_repeated_while_another_partition_is_silent(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch, error: OperatingError
) -> None:
    call_once = Router.call_once
    async with table() as one:
        silent, failing = (one.routes.of(key).partition for key in KEYS[:2])

        def disturb(self: Router, route: PartitionRecord, request: Request[Any], callback: Any) -> None:
            if route.partition == failing:
                callback(error)
            elif route.partition != silent:
                call_once(self, route, request, callback)

        monkeypatch.setattr(Router, "call_once", disturb)
        with trio.fail_after(1):
            assert (await one.transact(*(put(key, 1) for key in KEYS))).committed
        assert (await one.values(), one.locked()) == ([1, 1, 1, 1], 0)


@pytest.mark.slow
async def test_items_that_are_too_large_together_are_not_all_evaluated(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    evaluated = 0

    def evaluate(*arguments: Any) -> Evaluated:
        nonlocal evaluated
        evaluated += 1
        return writes.evaluate(*arguments)

    monkeypatch.setattr(transactions, "evaluate", evaluate)
    async with table() as one:
        keys = await one.write_large_items()
        with pytest.raises(ApiError, match="aggregate size"):
            await one.transact(*(ItemWrite(WriteKind.CHECK, key, b"", 0, has(1)) for key in keys))
        assert evaluated == 11


@pytest.mark.slow
async def test_items_that_are_too_large_together_are_not_all_sent(autojump_clock: MockClock) -> None:
    async with table() as one:
        keys = await one.write_large_items()
        values, _ = await one.coordinator.read([RoutedKey(one.routes.of(key), key) for key in keys])
        stored = [value for value in values if value is not None]
        assert sum(map(size_of, stored)) > 20 * 390_000
        assert sum(map(len, stored)) < 4.1 * 1024**2


@pytest.mark.slow
async def test_a_transaction_whose_log_entry_does_not_fit_into_a_frame_is_refused(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(transactions, "LOG_BYTES_MAX", 1_000)
    long = {**item(KEYS[0], 2), "text": {"S": "x" * 1_000}}
    write = ItemWrite(WriteKind.PUT, KEYS[0], encode_item(long), item_size(long))
    async with table() as one:
        for others in ([], KEYS[1:]):  # in one partition, and in several
            with pytest.raises(ApiError, match="aggregate size"):
                await one.transact(write, *(put(key, 2) for key in others))
            assert (await one.transact(*(put(key, 1) for key in KEYS))).committed
            assert await one.values() == [1, 1, 1, 1]
