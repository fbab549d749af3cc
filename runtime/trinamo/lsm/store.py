"""The store of a node: the records of its replicas, and the index up to which the data of each is durable
(docs/design/storage.md).

The same code runs over RocksDB, the portable engine and the simulator's engine.

1. The durable index of a replica is the applied index noted before a flush of `data` that succeeded. The truncated index of
   its record is never above it. So a replica whose applied index is below its truncated index has lost data.
2. Records change through batches of the family `log`, which `GroupCommit` writes for all replicas together. In memory a
   change is visible as soon as it is in a batch.
3. A keyspace is deleted only when no record on disk names it (`garbage.py`).
4. A new store records which partitions existed before it. A replica of these that it lacks may have been lost with the
   store before.
"""

import math
from collections.abc import Callable
from functools import partial

import attrs
import cbor2
import trio

from trinamo.base import (
    Index,
    KeyspaceId,
    MemoryFull,
    NodeId,
    PartitionId,
    StorageDamaged,
    StorageError,
    StorageFull,
    Term,
    WireError,
)
from trinamo.lsm.formats import check_format
from trinamo.lsm.garbage import KeyspaceGarbage, KeyspaceIds, delete_range
from trinamo.lsm.keyspace import Keyspace, Progress
from trinamo.lsm.layout import (
    KEYSPACE_END,
    OLDER_PARTITIONS_KEY,
    RECORD_PREFIX,
    TOPOLOGY_KEY,
    U64,
    AppliedState,
    ReplicaRecord,
    applied_key,
    entry_key,
    hard_state_key,
    keyspace_prefix,
    log_end,
    record_key,
)
from trinamo.lsm.memory import portable_of, rocksdb_of
from trinamo.lsm.row_memory import ROW_MEMORY
from trinamo.lsm.tombstones import TombstoneRuns
from trinamo.wire import from_wire, to_wire
from trinamo.world import Batch, Durability, Engine, Family, Storage

SWEEP_STEPS_MAX = (
    128  # in one round of maintenance, so that a large table does not delay the truncation of logs
)
FLUSHED_FOR_SPACE_MIN = 64 << 10  # an empty write buffer of RocksDB has a size too


class Store:
    """A node's replicas on disk. Each run of the node creates a new object."""

    def __init__(self, storage: Storage, engine: Engine) -> None:
        """Read what `engine` holds."""
        self.durability = storage.durability
        self._storage = storage
        self.openings = 0
        """How many times this node has opened the engine. After each opening, records whose write had failed may be missing."""
        self.rounds_removed = 0
        """How many rounds of maintenance have found the files removed."""
        self._read(engine)

    @staticmethod
    def open(storage: Storage) -> Store:
        """Open the node's storage. Raises `StorageError`, with a text for users, if it is in use or has another format."""
        return Store(storage, storage.open())

    async def reopen(self) -> None:
        """Open the engine again after an error, and read all records again. No replica may run meanwhile."""
        self._read(await self._storage.run(self._storage.reopen))

    async def replace(self, draw_number: Callable[[], int]) -> None:
        """Begin again with an empty engine, because the old one is damaged. All replicas are recorded as lost.

        `draw_number` returns a new value of `ReplicaRecord.rejoining`. No replica may run meanwhile.
        """
        lost = self.records()
        self._read(await self._storage.run(self._storage.replace))
        self.record_older_partitions(max((record.partition for record in lost), default=PartitionId(0)))
        batch = self.engine.batch(Family.LOG)
        for record in lost:
            empty = attrs.evolve(
                record,
                keyspace=self.new_keyspace(),
                truncated_index=Index(0),
                truncated_term=Term(0),
                rejoining=draw_number(),
            )
            self.create_replica(batch, empty)
        self.write_log(batch)

    def _read(self, engine: Engine) -> None:
        if self.durability is not Durability.MEMORY:
            engine.sync()  # this run depends on all writes of the last one, including unsynced ones
        check_format(engine)
        self.engine = engine
        self._portable = portable_of(engine)
        self._tombstones = TombstoneRuns(rocksdb_of(engine), self._storage.almost_full)
        self._records: dict[PartitionId, ReplicaRecord] = {}
        self._progress: dict[PartitionId, Progress] = {}
        self._keyspace_ids = KeyspaceIds(engine, self.write_log)
        self.garbage = KeyspaceGarbage(
            engine, self._keyspace_ids, lambda: [record.keyspace for record in self._records.values()]
        )
        self._read_records()
        self.garbage.find()
        self.openings += 1

    def __repr__(self) -> str:
        return f"<Store {len(self._records)} replicas {len(self.garbage)} garbage>"

    # -- replica records --------------------------------------------------------------------------------------

    def records(self) -> list[ReplicaRecord]:
        """Return all replicas on this node, by partition."""
        return [self._records[partition] for partition in sorted(self._records)]

    def record(self, partition: PartitionId) -> ReplicaRecord:
        return self._records[partition]

    def find_record(self, partition: PartitionId) -> ReplicaRecord | None:
        return self._records.get(partition)

    def create_replica(self, batch: Batch, record: ReplicaRecord) -> None:
        """Add a replica. `record.keyspace` is a new one."""
        assert record.partition not in self._records, f"partition {record.partition} has a replica already"
        self.put_record(batch, record)

    def put_record(self, batch: Batch, record: ReplicaRecord) -> None:
        """Change a record. If it names another keyspace now, discard the old one once this is durable."""
        old = self._records.get(record.partition)
        self._records[record.partition] = record
        self.garbage.unprotect(record.keyspace)
        if old is None or old.keyspace != record.keyspace:
            if old is not None:
                self.garbage.protect(old.keyspace)
            self._progress[record.partition] = self._found_progress(record)
        progress = self._progress[record.partition]
        assert record.truncated_index <= progress.applied, "the log begins after what is applied"
        assert record.truncated_index <= self.durable(record.partition), (
            "the log begins after what is durable"
        )
        batch.put(record_key(record.partition), cbor2.dumps(to_wire(record)))

    def drop_replica(self, batch: Batch, partition: PartitionId) -> KeyspaceId:
        """Delete a replica's record, hard state and log. Discard the keyspace returned once this is durable."""
        record = self._records.pop(partition)
        self.garbage.protect(record.keyspace)
        del self._progress[partition]
        batch.delete(record_key(partition))
        batch.delete(hard_state_key(partition))
        self.reset_log(batch, partition)
        return record.keyspace

    def reset_log(self, batch: Batch, partition: PartitionId) -> None:
        """Delete every entry of the partition's log."""
        delete_range(self.engine, batch, Family.LOG, entry_key(partition, 0), log_end(partition))

    def write_log(self, batch: Batch) -> None:
        """Write `batch` at once, and sync it. Blocks: for the start of a node, and for tests."""
        self.engine.write(batch)
        if self.durability is not Durability.MEMORY:
            self.engine.sync()

    # -- data -------------------------------------------------------------------------------------------------

    def almost_full(self) -> bool:
        """Return whether new data must be refused, for lack of disk space or of memory."""
        return self._is_short() or self._is_overdrawn()

    def room_for_batch(self) -> float:
        """Return how many bytes the next batch of writes may add to the debts of the disk. Negative if `almost_full`."""
        if self._is_short():
            return -1
        disk = self._storage.disk
        return math.inf if disk is None else disk.room_for_batch()

    def count_debt(self, of_leaders: Callable[[], int]) -> None:
        """Let the disk count what the leaders of this node owe, in place of those of its last run."""
        if self._storage.disk is not None:
            self._storage.disk.leaders[self._storage] = of_leaders

    def should_flush_for_space(self) -> bool:
        """Return whether only debts make the disk almost full. A flush may take much less than they say."""
        has_debt = self.engine.data_size() >= FLUSHED_FOR_SPACE_MIN
        return has_debt and self._is_overdrawn() and not self._storage.almost_full()

    def _is_short(self) -> bool:
        return self._storage.almost_full() or (self._portable is not None and self._portable.lacks_memory())

    def _is_overdrawn(self) -> bool:
        return self._storage.disk is not None and self._storage.disk.count_room() < 0

    def shortage(self, node: NodeId) -> StorageFull:
        """Return the error that says why the store of this node is `almost_full`."""
        if self._portable is not None and self._portable.lacks_memory():
            return MemoryFull(f"the memory of {node} is almost full ({ROW_MEMORY.describe()})")
        return StorageFull(f"the disk of {node} is almost full")

    def has_room_to_reopen(self) -> bool:
        """Return whether the disk has the space that `reopen` needs."""
        return self._storage.has_room_to_reopen()

    def is_removed(self) -> bool:
        """Return whether the files of the store were removed."""
        return self._storage.is_removed()

    def keyspace(self, partition: PartitionId) -> Keyspace:
        """Return the replica's data. Valid until its record names another keyspace."""
        return Keyspace(self.engine, self._records[partition], self._progress[partition], self._tombstones)

    def new_keyspace(self) -> KeyspaceId:
        """Return the id of a new keyspace. It is kept until a record has named it, or it is discarded."""
        keyspace = self._keyspace_ids.draw()
        self.garbage.protect(keyspace)
        return keyspace

    def applied(self, partition: PartitionId) -> AppliedState:
        """Return what a replica has applied."""
        key = applied_key(self._records[partition].keyspace, partition)
        value = self.engine.get(Family.DATA, key)
        return AppliedState.decode(value)

    def durable(self, partition: PartitionId) -> Index:
        """Return the index up to which the replica's effects are durable."""
        progress = self._progress[partition]
        return progress.applied if self.durability is Durability.MEMORY else progress.durable

    async def flush(self) -> None:
        """Make all data applied so far durable, then advance `durable`."""
        noted = self._note_applied()
        await self._storage.run(self.engine.flush_data)
        _advance_durable(noted)

    async def sweep(self) -> None:
        """Delete some garbage. Other tasks run between the steps. Raises `StorageError`."""
        garbage = self.garbage
        if not garbage and garbage.unfinished is None:
            return
        self._tombstones.has_deletes = True
        if garbage.unfinished is None:
            garbage.sweep(in_steps=self._portable is not None)
        if garbage.unfinished is not None and self.durability is Durability.OS:
            # Otherwise a machine crash could bring back the record of a keyspace that has lost some of its rows.
            await self._storage.run(self.engine.sync)
        for _ in range(SWEEP_STEPS_MAX):
            if garbage.unfinished is None:
                return
            garbage.sweep_step()
            await trio.lowlevel.checkpoint()

    def can_free_space(self) -> bool:
        """Return whether the disk is almost full, and deleted rows may still take some of its space."""
        rocksdb = rocksdb_of(self.engine)
        is_compacting = rocksdb is not None and rocksdb.is_compacting()
        if not self._tombstones.has_deletes or is_compacting:
            return False
        return self._storage.almost_full() or self._is_overdrawn()

    async def free_space(self) -> None:
        """Return the space of all deleted rows and log entries to the file system. Raises `StorageError`."""
        self._tombstones.has_deletes = False
        try:
            await self._storage.run(partial(self.engine.compact, b"", keyspace_prefix(KEYSPACE_END)))
        except StorageError:
            self._tombstones.has_deletes = True
            raise

    async def compact(self) -> None:
        """Free the disk space and the memory of the last large sweep, and drop runs of deleted items. Raises `StorageError`."""
        swept, self.garbage.uncompacted = self.garbage.uncompacted, None
        if swept is not None:
            await self._storage.run(partial(self.engine.compact, *swept))
        self._tombstones.compact()

    def flush_blocking(self) -> None:
        """Do the same as `flush`, but block. For the start of a node, before the event loop runs."""
        noted = self._note_applied()
        self.engine.flush_data()
        _advance_durable(noted)

    def _note_applied(self) -> list[tuple[Progress, Index]]:
        return [(progress, progress.applied) for progress in self._progress.values()]

    # -- older partitions -------------------------------------------------------------------------------------

    def record_older_partitions(self, last: PartitionId) -> None:
        """Record, once in the life of a new store, that the partitions up to `last` existed before it."""
        if not self.is_new:
            return
        batch = self.engine.batch(Family.LOG)
        batch.put(OLDER_PARTITIONS_KEY, U64.pack(last))
        self.write_log(batch)  # without this record the store would look like an emptied one

    def put_older_partitions(self, batch: Batch, last: PartitionId) -> None:
        """Make `is_older` true for at least the partitions up to `last`."""
        if not self.is_older(last):
            batch.put(OLDER_PARTITIONS_KEY, U64.pack(last))

    @property
    def is_new(self) -> bool:
        """Whether `record_older_partitions` was never called for this store."""
        return not self._records and self.engine.get(Family.LOG, OLDER_PARTITIONS_KEY) is None

    def is_older(self, partition: PartitionId) -> bool:
        """Whether this node may have had a replica of the partition that this store lacks: in an earlier store, or a deleted one."""
        last = self.engine.get(Family.LOG, OLDER_PARTITIONS_KEY)
        return last is not None and partition <= U64.unpack(last)[0]

    # -- the cluster ------------------------------------------------------------------------------------------

    @property
    def topology(self) -> bytes | None:
        """What this node knew last about the other nodes of its cluster, encoded by the layer above."""
        return self.engine.get(Family.LOG, TOPOLOGY_KEY)

    def put_topology(self, batch: Batch, topology: bytes) -> None:
        batch.put(TOPOLOGY_KEY, topology)

    # -- opening ----------------------------------------------------------------------------------------------

    def _read_records(self) -> None:
        for key, value in self.engine.scan(Family.LOG, RECORD_PREFIX, bytes([RECORD_PREFIX[0] + 1])):
            record = _decode_record(value)
            if key != record_key(record.partition):
                raise StorageDamaged(f"the record of partition {record.partition} is under another's key")
            self._records[record.partition] = record
            self._progress[record.partition] = self._found_progress(record)

    def _found_progress(self, record: ReplicaRecord) -> Progress:
        """Return the progress of data that was written before this start. If the engine has stayed open, some of it may be
        unflushed. The truncated index is a lower bound of what is durable."""
        try:
            applied = self.applied(record.partition)
        except StorageDamaged:  # the replica reads it again when it starts, and fails alone
            return Progress(record.truncated_index, record.truncated_index)
        return Progress(applied.index, record.truncated_index)


def _advance_durable(noted: list[tuple[Progress, Index]]) -> None:
    for progress, applied in noted:
        progress.durable = max(progress.durable, applied)


def _decode_record(value: bytes) -> ReplicaRecord:
    try:
        record = from_wire(cbor2.loads(value))
    except (WireError, cbor2.CBORDecodeError) as error:
        raise StorageDamaged(f"a replica record is not readable: {error}") from error
    if not isinstance(record, ReplicaRecord):
        raise StorageDamaged(f"a replica record is a {type(record).__name__}")
    return record
