"""A replica's log as a crash at this moment would leave it. It is read from the simulated disk, and not from the code under test."""

from trinamo.base import NodeId, PartitionId
from trinamo.lsm import ReplicaRecord, Store
from trinamo.lsm.layout import entry_key, hard_state_key, record_key
from trinamo.sim.world.crashable import CrashableEngine
from trinamo.wire import decode_payload, from_wire
from trinamo.world import Durability, Family


class StoredLog:
    """Terms and votes must be synced. Entries must be synced with `fsync`, and otherwise only written.

    `trinamo.raft.storage` describes the bytes.
    """

    def __init__(self, store: Store, partition: PartitionId) -> None:
        engine = store.engine
        assert isinstance(engine, CrashableEngine)
        self.is_readable = engine.is_open
        """False after a crash, and while the store is opened again."""
        self._synced = engine.get_durable
        self._kept = engine.get_durable if store.durability is Durability.FSYNC else engine.get_written
        self._partition = partition

    def has_vote(self, term: int, candidate: NodeId) -> bool:
        """Return whether the replica could vote for no other candidate of this term."""
        state = self._synced(Family.LOG, hard_state_key(self._partition)) or b""
        stored_term = int.from_bytes(state[:8])
        return stored_term > term or (stored_term == term and state[16:].decode() == candidate)

    def has_term(self, term: int) -> bool:
        """Return whether the replica would reject the leaders of earlier terms.

        A start raises the term to that of the entry behind which the log begins, and need not store it again.
        """
        state = self._kept(Family.LOG, hard_state_key(self._partition)) or b""
        if int.from_bytes(state[:8]) >= term:
            return True
        record = self._record()
        return record is not None and record.truncated_term >= term

    def has_entry(self, index: int, term: int) -> bool:
        """Return whether the log has an entry, or begins after it."""
        entry = self._kept(Family.LOG, entry_key(self._partition, index))
        if entry is not None and int.from_bytes(entry[:8]) == term:
            return True
        record = self._record()
        return record is not None and record.truncated_index >= index

    def _record(self) -> ReplicaRecord | None:
        encoded = self._kept(Family.LOG, record_key(self._partition))
        record = None if encoded is None else from_wire(decode_payload(encoded))
        return record if isinstance(record, ReplicaRecord) else None
