"""A partition's part in transactions: the evaluation of its requests on the leader (docs/design/transactions.md).

If all items of a transaction are in this partition, `execute` performs it in one log entry. Otherwise `prepare` locks
the items, and `finish` performs or discards the writes, as the ledger has decided.

    EXECUTED    transaction id    CBOR [[old size, new size], ...], None if the transaction was refused

1. All writes of a transaction are evaluated, also after one was refused, since the client gets every reason.
2. `execute` decides once about each transaction id: a late copy of a request neither repeats a transaction nor performs
   one that was refused. The decisions are kept for `REMEMBERED_US`, longer than a client's token is valid. Users can advance
   the wall clock, so a decision also stays until it is old by the monotonic clock (`trinamo.partition.state.old_entries`).
3. `prepare` does everything that may fail. `finish` only writes values that the locks contain.
"""

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import TYPE_CHECKING, Final

import cbor2

from trinamo.base import LocksRefused, ProposalDropped, immutable
from trinamo.lsm.layout import ITEM, LOCK, Kind
from trinamo.model.requests.limits import TRANSACTION_SIZE_MAX
from trinamo.partition.evaluation.evaluation import Evaluation
from trinamo.partition.evaluation.history import SetTime
from trinamo.partition.evaluation.writes import INDEX_LAGS, Evaluated, evaluate, refused_by_lock, write_item
from trinamo.partition.messages.requests import Done, ItemWrite, WriteError, WriteKind, WriteResult
from trinamo.partition.messages.transactions import (
    ExecuteTransaction,
    FinishTransaction,
    PrepareTransaction,
    RefuseTransaction,
    TransactionResults,
)
from trinamo.partition.state.command import Command, PendingValue
from trinamo.partition.state.lock_commands import LockItem, UnlockItem
from trinamo.partition.state.locks import Lock
from trinamo.partition.state.stored import Value, version_of
from trinamo.wire import Message

if TYPE_CHECKING:
    from trinamo.partition.state.state_update import StateUpdate

REMEMBERED_US: Final = 20 * 60 * 1_000_000  # a client's token is valid for 10 minutes
REFUSED: Final = cbor2.dumps(None)
LOG_BYTES_MAX: Final = 32 * 1024 * 1024
"""A transaction has one log entry in each partition, which must fit into a frame. The JSON of its items has up to 28 MB, but
local indexes can have five copies of it."""
FORGET_EVERY: Final = 16
FORGOTTEN_AT_ONCE: Final = 64
"""One transaction in `FORGET_EVERY` removes up to `FORGOTTEN_AT_ONCE` old records, so they are removed faster than added."""


@immutable
class RecordExecuted(Command):
    """Remembers the decision about a transaction: the old and the new size of each item, or `REFUSED`."""

    transaction: bytes
    sizes: bytes

    def apply(self, update: "StateUpdate") -> None:
        update.put(Kind.EXECUTED, self.transaction, self.sizes)
        update.state.last_executed = update.index

    def pending(self) -> Iterable[PendingValue]:
        return ((Kind.EXECUTED, self.transaction, Value(0, self.sizes)),)


@immutable
class ForgetExecuted(Command):
    """Removes the decision about an old transaction."""

    transaction: bytes

    def apply(self, update: "StateUpdate") -> None:
        update.delete(Kind.EXECUTED, self.transaction)

    def pending(self) -> Iterable[PendingValue]:
        return ((Kind.EXECUTED, self.transaction, None),)


def execute(request: ExecuteTransaction, evaluation: Evaluation) -> Message:
    """Perform all writes of a transaction in one log entry, or none of them."""
    known = evaluation.get(Kind.EXECUTED, request.transaction)
    if known is not None:
        return _repeated(known)
    evaluation.require_own_writes()
    evaluated = _evaluate(request.writes, evaluation)
    results = tuple([each.result for each in evaluated])
    if request.only_check:
        return TransactionResults(False, results)
    if request.transaction[-1] % FORGET_EVERY == 0:  # the last byte is random
        _forget_old_transactions(request.transaction, evaluation)
    if not _are_accepted(evaluated):
        evaluation.add(RecordExecuted(request.transaction, REFUSED))
        return TransactionResults(False, results)
    for write, each in zip(request.writes, evaluated, strict=True):
        if write.kind is not WriteKind.CHECK:
            write_item(write.key, each.new, evaluation)
    sizes = cbor2.dumps([(result.old_size, result.new_size) for result in results])
    evaluation.add(RecordExecuted(request.transaction, sizes))
    return TransactionResults(True, results)


def refuse(request: RefuseTransaction, evaluation: Evaluation) -> Message:
    """Refuse a transaction for good, unless it was executed before. A late request to execute it has no effect then."""
    known = evaluation.get(Kind.EXECUTED, request.transaction)
    if known is not None:
        return _repeated(known)
    evaluation.add(RecordExecuted(request.transaction, REFUSED))
    return TransactionResults(False, (), True)


def _repeated(known: Value) -> TransactionResults:
    sizes = cbor2.loads(known.data)
    results = tuple(WriteResult(True, old, new) for old, new in sizes or ())
    return TransactionResults(sizes is not None, results, True)


def prepare(request: PrepareTransaction, evaluation: Evaluation) -> Message:
    """Lock the items of a transaction, if all its writes in this partition can be performed.

    Raises `ProposalDropped`, so that the sender asks again, while a split waits for locks or another attempt with the same
    token has some. If the transaction has locks elsewhere, it must not wait, so the error is `LocksRefused`.
    """
    refusal = LocksRefused if request.has_locks else ProposalDropped
    if evaluation.state.locks.refuses([write.key for write in request.writes], evaluation.now):
        raise refusal("another partition will take over the items when they have no locks")
    evaluation.require_own_writes()
    evaluated = _evaluate(request.writes, evaluation)
    results = tuple([each.result for each in evaluated])
    if not _are_accepted(evaluated):
        if _is_locked_by_other_attempt(request, evaluation):
            raise refusal("another attempt of this transaction still has locks")
        return TransactionResults(False, results)
    if evaluation.state.settings.history or evaluation.settings().history:
        evaluation.propose_earlier()  # their time in the history would be that of this entry, after the commit time
    for write, each in zip(request.writes, evaluated, strict=True):
        changes = write.kind is not WriteKind.CHECK
        new = each.new if changes else None
        size, item = (0, None) if new is None else (new.size, new.data)
        lock = Lock(request.transaction, request.ledger_key, changes, size, item)
        evaluation.add(LockItem(write.key, lock.encode()))
    return TransactionResults(True, results, prepared_us=evaluation.timestamp())


def _is_locked_by_other_attempt(request: PrepareTransaction, evaluation: Evaluation) -> bool:
    """The partition cannot release such a lock, because only the ledger knows which attempt is aborted."""
    for write in request.writes:
        if (stored := evaluation.get(LOCK, write.key)) is not None:
            lock = Lock.decode(stored.data)
            if lock.ledger_key == request.ledger_key and lock.transaction != request.transaction:
                return True
    return False


def finish(request: FinishTransaction, evaluation: Evaluation) -> Message:
    """Remove the locks of a transaction, and perform its writes if it is committed. Does nothing if it has no locks.

    In the history, its changes have the same time in all partitions, and later changes have a later one.
    """
    keys = evaluation.state.locks.keys(request.transaction)
    is_timed = bool(keys and request.committed_us) and evaluation.settings().history
    if request.committed_us:
        evaluation.timestamp(request.committed_us)
    if is_timed:
        evaluation.add(SetTime(request.committed_us))
    for key in keys:
        if evaluation.pending.has(LOCK, key):
            continue  # an earlier request has removed the lock, and another transaction may have the item now
        lock = evaluation.state.locks[key]
        evaluation.work += len(lock.item or b"")
        if request.commit and lock.changes:
            write_item(key, lock.new, evaluation)
        evaluation.add(UnlockItem(key))
    if is_timed:
        evaluation.add(SetTime(0))
    return Done()


def _evaluate(writes: Sequence[ItemWrite], evaluation: Evaluation) -> list[Evaluated]:
    """Evaluate each write as if it were alone. They have different items, so none depends on another.

    When the items are too large together, the rest is not evaluated: a hundred large items would take seconds.
    """
    assert len({write.key for write in writes}) == len(writes), (
        "the writes of a transaction have different items"
    )
    if evaluation.lagging_index is not None:
        error = WriteError(INDEX_LAGS, evaluation.lagging_index)
        return [Evaluated(WriteResult(True, 0, 0, None, error)) for _ in writes]
    evaluated: list[Evaluated] = []
    size = 0
    for write in writes:
        if size > TRANSACTION_SIZE_MAX:
            evaluated.append(Evaluated(WriteResult(True, 0, 0)))
        elif evaluation.is_locked(write.key):
            evaluated.append(Evaluated(refused_by_lock()))
        else:
            evaluated.append(_evaluate_write(write, evaluation))
        result = evaluated[-1].result
        size += max(result.old_size, result.new_size)
    return evaluated


def _evaluate_write(write: ItemWrite, evaluation: Evaluation) -> Evaluated:
    """Evaluate a write. Raises `Postponed` if its item has many values, so that other requests are served in between."""
    indexes, decoder = evaluation.state.local_indexes, evaluation.decoder
    if indexes is not None:  # the result also depends on the other items of the collection
        return evaluate(write, evaluation.get, indexes)
    stored = evaluation.get(ITEM, write.key)
    return decoder.evaluate(
        write,
        None if stored is None else stored.data,
        lambda: evaluate(write, lambda _kind, _key: stored, None, decoder.decode),
    )


def _are_accepted(evaluated: Sequence[Evaluated]) -> bool:
    """Whether all writes can be performed, and are not too large together."""
    log_bytes = 0
    for result, commands in evaluated:
        if not result.condition_met or result.error is not None:
            return False
        for command in commands:
            log_bytes += command.log_bytes()
    size = total_size([each.result for each in evaluated])
    return size <= TRANSACTION_SIZE_MAX and log_bytes <= LOG_BYTES_MAX


def total_size(results: Iterable[WriteResult]) -> int:
    """Return the size of a transaction's items, each as it is before or after the transaction, whichever is larger."""
    return sum([max(result.old_size, result.new_size) for result in results])


def _forget_old_transactions(transaction: bytes, evaluation: Evaluation) -> None:
    """Remove the oldest decisions if they are much older than this transaction. Transaction ids begin with their time.

    The partition's own timestamps could be hours ahead, because they do not go back when the clock does. And a
    decision may only seem old because the clock was advanced, while its request is still being repeated. So it must also
    have been applied some time ago.
    """
    state, keyspace = evaluation.state, evaluation.state.keyspace
    last_old = state.old_entries.last(state.applied.index, evaluation.now)
    oldest_kept = max(0, int.from_bytes(transaction[:8]) - REMEMBERED_US).to_bytes(8)
    prefix = len(keyspace.prefix(Kind.EXECUTED))
    for key, stored in islice(keyspace.scan(Kind.EXECUTED, b"", oldest_kept), FORGOTTEN_AT_ONCE):
        if version_of(stored)[1] <= last_old and evaluation.get(Kind.EXECUTED, key[prefix:]) is not None:
            evaluation.add(ForgetExecuted(key[prefix:]))
