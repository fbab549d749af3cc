"""Finishes transactions whose coordinator has failed, and removes old records from the ledger.

A transaction usually has its locks for some milliseconds. If the leader of a partition sees a lock for `LOCK_MAX_S`, its
node asks the ledger: a committed transaction is performed, any other one is aborted. The coordinator may be alive
and slow; then its own decision fails, because the record has changed.
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

from trinamo.base import OperatingError, PartitionId
from trinamo.cluster.records import SYSTEM_PARTITION
from trinamo.cluster.tasks import for_each
from trinamo.cluster.transaction_ledger import TRANSACTIONS_PREFIX, LedgerEntry
from trinamo.partition.messages.transactions import FinishTransaction
from trinamo.partition.reads.reads import ROWS_PER_SLICE
from trinamo.supervisor.loop.control_context import ControlContext, LedPartition
from trinamo.supervisor.loop.control_loop import ControlLoop

LOCK_MAX_S: Final = 3.0
CLEANUP_INTERVAL_S: Final = 50.0  # less than the interval of the control loop
_BATCH_RECORDS: Final = 10_000  # bounds the memory of a cleanup


class _Prepared(NamedTuple):
    """The locks that a transaction has in a partition of this node."""

    led: LedPartition
    transaction: bytes
    ledger_key: bytes


class TransactionRecovery(ControlLoop):
    """Removes the locks of abandoned transactions from the partitions that this node leads."""

    interval_s = 1.0

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._since: dict[tuple[PartitionId, bytes], float] = {}  # when each transaction was first seen

    async def reconcile(self) -> None:
        now, since = self.context.clock.monotonic(), dict[tuple[PartitionId, bytes], float]()
        abandoned: list[_Prepared] = []
        for prepared in self._prepared():
            key = prepared.led.route.partition, prepared.transaction
            since[key] = self._since.get(key, now)
            if now - since[key] >= LOCK_MAX_S or self.context.failpoints.buggify(
                "transaction: early recovery"
            ):
                abandoned.append(prepared)
        self._since = since
        await for_each(abandoned, self._finish)

    def _prepared(self) -> Iterator[_Prepared]:
        for replica in self.context.host.awake:
            if replica.state.locks and (led := self.context.find_led(replica.partition)) is not None:
                for transaction, prepared in replica.state.locks.transactions.items():
                    yield _Prepared(led, transaction, prepared.ledger_key)

    async def _finish(self, abandoned: _Prepared) -> None:
        """Perform or abort the writes of a transaction in one partition, as the ledger says."""
        ledger, (led, transaction, key) = self.context.transactions.ledger, abandoned
        entry = await ledger.read(key)
        record = entry.record
        decided = record is None or record.transaction != transaction or record.committed
        if not decided and await ledger.replace(entry, None) is None:
            return  # it was decided meanwhile: the next attempt sees how
        self.context.failpoints.crash_point("transaction recovery: decided")
        commit = record is not None and record.transaction == transaction and record.committed
        committed_us = record.committed_us if record is not None and commit else 0
        request = FinishTransaction(led.route.epoch, transaction, commit, committed_us)
        await self.context.router.call(led.route, request)


class LedgerCleanup(ControlLoop):
    """Removes the records of old and abandoned transactions, on the node that leads the system partition."""

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._next = float("-inf")  # by the wall clock

    async def reconcile(self) -> None:
        """Read the whole ledger, at most once in `CLEANUP_INTERVAL_S`, however often this is called."""
        now = self.context.transactions.now()
        if not self.context.leads(SYSTEM_PARTITION) or self._next - CLEANUP_INTERVAL_S <= now < self._next:
            return
        self._next = now + CLEANUP_INTERVAL_S
        start: bytes | None = TRANSACTIONS_PREFIX
        failure: OperatingError | None = None
        while start is not None:
            old, start = await self._read_old(start)
            for first in range(0, len(old), ROWS_PER_SLICE):
                try:
                    await for_each(
                        old[first : first + ROWS_PER_SLICE], self.context.transactions.remove_if_over
                    )
                except OperatingError as error:
                    failure = error  # if one table is unavailable, the other records are still removed
        if failure is not None:
            raise failure

    async def _read_old(self, start: bytes | None) -> tuple[list[LedgerEntry], bytes | None]:
        """Return records that seem to be over, and the key at which to continue.

        They are in the order of their transactions. Keys come from random tokens, so their order would change a seeded run.
        """
        transactions, old = self.context.transactions, list[tuple[bytes, LedgerEntry]]()
        while start is not None and len(old) < _BATCH_RECORDS:
            entries = await transactions.ledger.read_from(start)
            old += [
                (each.record.transaction, each)
                for each in entries
                if each.record and transactions.seems_over(each.record)
            ]
            start = entries[-1].key + b"\x00" if entries else None
        return [entry for _, entry in sorted(old)], start
