"""Stores for tests, on RocksDB in memory and on the crashable engine."""

import random
from collections.abc import Callable

import attrs

from trinamo.base import Index, KeyspaceId, NodeId, PartitionId, Term
from trinamo.lsm import AppliedState, Kind, MemoryStorage, ReplicaRecord, Store
from trinamo.raft.entry import Entry, EntryKind
from trinamo.sim.world.storage import SimulatedStorage
from trinamo.world import Batch, Durability, Family, Storage

STORAGES: dict[str, Callable[[], Storage]] = {
    "memory": MemoryStorage,
    "crashable": lambda: SimulatedStorage(random.Random(0), Durability.FSYNC),
}


def simulated(seed: int = 0, durability: Durability = Durability.FSYNC) -> SimulatedStorage:
    return SimulatedStorage(random.Random(seed), durability)


class RacingStorage(SimulatedStorage):
    """Calls `meanwhile` after blocking work has ended, before the event loop knows that."""

    def __init__(self) -> None:
        super().__init__(random.Random(0), Durability.FSYNC)
        self.meanwhile: Callable[[], None] = lambda: None

    async def run[T](self, work: Callable[[], T]) -> T:
        result = work()
        self.meanwhile()
        return result


def record(partition: int, keyspace: int, start: bytes = b"", end: bytes = b"") -> ReplicaRecord:
    return ReplicaRecord(
        PartitionId(partition),
        KeyspaceId(keyspace),
        start,
        end,
        1,
        (NodeId("n1"),),
        (NodeId("n2"),),
        b"table",
    )


def create(store: Store, partition: int, start: bytes = b"", end: bytes = b"") -> ReplicaRecord:
    made = record(partition, store.new_keyspace(), start, end)
    write_log(store, lambda batch: store.create_replica(batch, made))
    return made


def write_log(store: Store, fill: Callable[[Batch], None]) -> None:
    batch = store.engine.batch(Family.LOG)
    fill(batch)
    store.write_log(batch)


def drop(store: Store, partition: int) -> None:
    dropped: list[KeyspaceId] = []
    write_log(store, lambda batch: dropped.append(store.drop_replica(batch, PartitionId(partition))))
    store.garbage.discard(dropped[0])


def truncate(store: Store, partition: int, index: int, term: int) -> None:
    """Record a truncated index, although there is no log."""
    made = attrs.evolve(
        store.record(PartitionId(partition)), truncated_index=Index(index), truncated_term=Term(term)
    )
    write_log(store, lambda batch: store.put_record(batch, made))


def apply(store: Store, partition: int, index: int, items: dict[bytes, bytes], term: int = 1) -> None:
    batch = store.keyspace(PartitionId(partition)).batch()
    for key, value in items.items():
        batch.put(Kind.ITEM, key, value)
    batch.commit(state(index, term))


def state(index: int, term: int = 1) -> AppliedState:
    return AppliedState(Index(index), Term(term), index * 10, index)


def items(store: Store, partition: int) -> dict[bytes, bytes]:
    keyspace = store.keyspace(PartitionId(partition))
    prefix = len(keyspace.prefix(Kind.ITEM))
    return {key[prefix:]: value for key, value in keyspace.scan(Kind.ITEM)}


def entry(index: int, term: int = 1, payload: bytes = b"payload") -> Entry:
    return Entry(Index(index), Term(term), EntryKind.DATA, payload)


def data_rows(store: Store) -> int:
    return sum(1 for _ in store.engine.scan(Family.DATA, b"", b"\xff" * 9))


def lost(store: Store) -> list[PartitionId]:
    """Return the replicas whose data is older than the beginning of their log, so that nothing can complete it."""
    return [
        record.partition
        for record in store.records()
        if store.applied(record.partition).index < record.truncated_index
    ]
