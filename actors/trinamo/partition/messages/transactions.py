"""Requests of transactions to a partition, and their answers."""

from trinamo.base import immutable
from trinamo.partition.messages.requests import (
    Done,
    ItemWrite,
    PartitionRequest,
    WriteKind,
    WriteResult,
    are_in_range,
    size_of_writes,
)
from trinamo.wire import Message


@immutable
class TransactionResults(Message):
    """The result of each write, in order. If `accepted`, all writes were performed, or all items locked; otherwise none.

    If the transaction is `repeated`, this partition had decided it before. Then the results have only the sizes of the
    items, or there are none.
    """

    WIRE = "transaction.results"
    accepted: bool
    results: tuple[WriteResult, ...]
    repeated: bool = False
    prepared_us: int = 0
    """If items were locked: a time after all of their earlier changes. The commit time is the latest of these."""


@immutable
class _TransactionWrites(PartitionRequest[TransactionResults]):
    transaction: bytes
    """The id of the transaction: 8 bytes of time in microseconds, then 8 random bytes."""
    writes: tuple[ItemWrite, ...]

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return are_in_range(tuple([write.key for write in self.writes]), start, end)

    def adds_data(self) -> bool:
        return any(write.kind in (WriteKind.PUT, WriteKind.UPDATE) for write in self.writes)

    def data_size(self) -> int:
        return size_of_writes(self.writes)


@immutable
class ExecuteTransaction(_TransactionWrites):
    """Perform all writes of a transaction, or none. All its items are in this partition.

    The partition remembers its decision, so a second request with the same id has no effect. With `only_check`, evaluate
    the conditions and change nothing.
    """

    WIRE = "transaction.execute"
    only_check: bool = False

    def is_new_write(self) -> bool:
        return True


@immutable
class RefuseTransaction(PartitionRequest[TransactionResults]):
    """Refuse a transaction, unless this partition has executed it before. Then the answer is `accepted`."""

    WIRE = "transaction.refuse"
    transaction: bytes


@immutable
class PrepareTransaction(_TransactionWrites):
    """Evaluate the writes of a transaction in this partition, and lock their items if all of them can be performed."""

    WIRE = "transaction.prepare"
    IDEMPOTENT = False
    ledger_key: bytes
    has_locks: bool = False
    """Whether the transaction has locks in another partition. Then it must not wait: a split may be waiting for those."""

    def is_new_write(self) -> bool:
        return not self.has_locks


@immutable
class FinishTransaction(PartitionRequest[Done]):
    """Remove the locks of a transaction. With `commit`, perform its writes first."""

    WIRE = "transaction.finish"
    transaction: bytes
    commit: bool
    committed_us: int = 0


@immutable
class PreparedTransactions(Message):
    """The ids of the transactions that have locks in a partition, and its last applied entry.

    No entry after `last_executed` has an `ExecuteTransaction`.
    """

    WIRE = "transaction.prepared"
    transactions: tuple[bytes, ...]
    applied: int = 0
    last_executed: int = 0


@immutable
class ReadPrepared(PartitionRequest[PreparedTransactions]):
    """Read which transactions have locks."""

    WIRE = "transaction.read_prepared"


@immutable
class ItemVersions(Message):
    """Stored values, None for missing items. `locked` has the positions of items that a transaction has locked.

    `deleted` is the hybrid timestamp of the partition's last delete: an item that is missing now has been missing since then.
    """

    WIRE = "transaction.item_versions"
    values: tuple[bytes | None, ...]
    locked: tuple[int, ...]
    deleted: int


@immutable
class GetVersions(PartitionRequest[ItemVersions]):
    """Read items for a transaction. With `only_headers`, the values are only the headers (`trinamo.partition.state.stored`)."""

    WIRE = "transaction.get_versions"
    keys: tuple[bytes, ...]
    only_headers: bool = False

    def needs_all_writes(self) -> bool:
        return True

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return are_in_range(self.keys, start, end)
