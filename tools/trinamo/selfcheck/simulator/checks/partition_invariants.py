"""Invariants of partitions and transactions, checked during the whole run like those of Raft (`checks/invariants.py`).

1. After the entry that ends a partition's range, no entry writes or locks an item beyond the end (docs/design/splits.md).
2. A move never lowers the number of voters below that of the replicas (docs/design/membership.md).
3. The ledger keeps a committed transaction until no partition has a lock of it (docs/design/transactions.md).
4. A group with locks does not hibernate: nobody would finish an abandoned transaction.
5. A snapshot ends after all transactions that had locks in its tables when it began. Otherwise it may have half of one.
6. No backfill record is removed before all required consumers have read it (docs/design/change-feed.md, rule 8).
"""

from collections.abc import Iterable, Iterator, Sequence

import attrs

from trinamo.base import PartitionId
from trinamo.cluster import SYSTEM_PARTITION, CatalogView
from trinamo.cluster.records import decode_record
from trinamo.cluster.transaction_ledger import TRANSACTIONS_PREFIX, TransactionRecord
from trinamo.partition import Replica
from trinamo.partition.evaluation.feed_commands import AdvanceCursor, RecordItem, TrimBackfill
from trinamo.partition.evaluation.key_range import SetRangeEnd
from trinamo.partition.state.command import Command
from trinamo.partition.state.item_commands import DeleteItem, ExpireItem, PutItem
from trinamo.partition.state.lock_commands import LockItem
from trinamo.partition.state.settings import decode_settings
from trinamo.partition.state.settings_commands import ChangeSettings
from trinamo.raft import Membership
from trinamo.sim.member import Member


@attrs.define(eq=False)
class _Feed:
    """What the log of a partition says about its feed: the cursors of required consumers, and the entries with backfill records."""

    cursors: dict[str, int] = attrs.Factory(dict)
    backfilled: set[int] = attrs.Factory(set)

    def follow(self, index: int, commands: Sequence[Command]) -> Iterator[tuple[int, str]]:
        """Apply an entry. Yields the entries whose backfill records it removes too early, with a consumer that needs them."""
        removed: set[int] = set()
        for command in commands:
            if isinstance(command, RecordItem):
                self.backfilled.add(index)
            elif isinstance(command, AdvanceCursor) and command.name in self.cursors:
                self.cursors[command.name] = max(self.cursors[command.name], command.position)
            elif isinstance(command, ChangeSettings):
                required = decode_settings(command.settings).required
                self.cursors = {name: self.cursors.get(name, index) for name in required}
            elif isinstance(command, TrimBackfill):
                removed |= {entry for entry in self.backfilled if command.first <= entry < command.below}
        self.backfilled -= removed
        for entry in sorted(removed):
            yield from ((entry, name) for name, position in self.cursors.items() if position < entry)


@attrs.define(eq=False)
class PartitionInvariants:
    """A `trinamo.selfcheck.simulator.checks.invariants.Observer` of a cluster whose newest catalog is `_catalog`."""

    _catalog: CatalogView
    _ends: dict[PartitionId, tuple[int, bytes]] = attrs.Factory(dict)
    """The entry that ended the range of each partition last, and that end."""
    _feeds: dict[PartitionId, _Feed] = attrs.Factory(dict)
    _committed: dict[bytes, bytes] = attrs.Factory(dict)
    """The committed transactions in the ledger, by their keys there."""
    _forgotten: set[bytes] = attrs.Factory(set)
    """The committed transactions that were removed from the ledger."""

    def expect_lost_entries(self, *, of_all_nodes: bool) -> None:
        """Forget what the entries so far have said, if a power failure may take them.

        One node is enough to lose a transaction's decision or its end (docs/design/raft.md, "What survives").
        """
        self._committed.clear()
        self._forgotten.clear()
        if of_all_nodes:
            self._ends.clear()
            self._feeds.clear()

    def on_gap(self, partition: PartitionId) -> None:
        self._feeds.pop(partition, None)  # the missing entries may have moved or removed any cursor

    def on_commands(self, partition: PartitionId, index: int, commands: Sequence[Command]) -> Iterator[str]:
        for entry, consumer in self._feeds.setdefault(partition, _Feed()).follow(index, commands):
            yield f"entry {index} of p{partition} removes the backfill records of entry {entry}, which {consumer} has yet to read"
        for command in commands:
            if isinstance(command, SetRangeEnd):
                self._ends[partition] = index, command.end
            elif isinstance(command, PutItem | DeleteItem | ExpireItem | LockItem):
                ended_at, end = self._ends.get(partition, (0, b""))
                if end and command.key >= end and index >= ended_at:
                    yield f"entry {index} of p{partition} has {command}, beyond the end {end!r} of entry {ended_at}"
                if partition == SYSTEM_PARTITION and command.key.startswith(TRANSACTIONS_PREFIX):
                    self._follow_ledger(command.key, command.item if isinstance(command, PutItem) else None)

    def _follow_ledger(self, key: bytes, encoded: bytes | None) -> None:
        if key in self._committed:
            self._forgotten.add(self._committed.pop(key))
        record = None if encoded is None else decode_record(encoded)
        if isinstance(record, TransactionRecord) and record.committed:
            self._committed[key] = record.transaction
            self._forgotten.discard(record.transaction)

    def on_membership(self, partition: PartitionId, before: Membership, after: Membership) -> Iterator[str]:
        # A voter that has lost its data becomes a learner. That is no move.
        is_removal = any(node not in after.members for node in before.voters)
        if is_removal and len(after.voters) < self._catalog.topology.replication_factor:
            yield f"p{partition} had the voters {before.voters}, and a move leaves it {after.voters}"

    def prepared(self, members: Iterable[Member], region: str | None) -> set[tuple[PartitionId, bytes]]:
        """Return the transactions that certainly have locks now in the tables of a Region, or of all, by partition."""
        return {
            (partition, transaction)
            for member in members
            for partition, replica in member.host.replica_actors.items()
            if replica.state.locks and replica.core.lease_valid(member.clock.monotonic())
            if (table := self._catalog.tables_of.get(partition))
            and table.is_visible
            and region in (None, table.region)
            for transaction in replica.state.locks.transactions
        }

    def on_leader(self, replica: Replica) -> Iterator[str]:
        locks = replica.state.locks
        route = self._catalog.partitions.get(replica.partition)
        if not locks or route is None or route.epoch != replica.state.epoch:  # its table was removed
            return
        if replica.core.hibernating:
            yield f"{replica!r} hibernates with {locks!r}"
        if replica.core.lease_valid(replica.host.clock.monotonic()):  # so its locks are those of now
            for transaction in locks.transactions:
                if transaction in self._forgotten:
                    yield f"{replica!r} has locks of {transaction.hex()}, which the ledger committed and has forgotten"
