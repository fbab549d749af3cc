"""The invariants of a repaired cluster that is idle.

1. Nodes send heartbeats and look for changes of the catalog, roll shards over, and no more.
2. No request waits in a replica.
3. The counts of items and the sizes of the change feed and the history that a replica keeps are those of the rows that it holds.
4. Replicas of a partition are equal, row by row.
5. No item is locked by a transaction, and a minute later none is undecided.
6. Nothing is unfinished: no split, move, backfill, copy, restore or other change of a table.
7. Nodes hold nothing that belongs to nobody: no replica that the catalog lacks, no keyspace without a replica, no items that
   a split has moved, no history without point-in-time recovery, no stamps or tombstones.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

import trio

from trinamo.base import PartitionId
from trinamo.cluster import SYSTEM_PARTITION, CatalogView
from trinamo.cluster.records import decode_record
from trinamo.cluster.transaction_ledger import TRANSACTIONS_END, TRANSACTIONS_PREFIX, TransactionRecord
from trinamo.lsm import Kind
from trinamo.lsm.layout import KEYSPACE_END, U64, keyspace_prefix
from trinamo.lsm.store import Store
from trinamo.model.tables.specs import TableStatus
from trinamo.partition import Replica
from trinamo.partition.evaluation.key_range import COUNTED
from trinamo.partition.state.feed import BYTES
from trinamo.partition.state.history import size_of_rows
from trinamo.partition.state.stored import item_of, size_of
from trinamo.selfcheck.simulator.checks.split_progress import SplitProgress
from trinamo.sim.member import Member
from trinamo.sim.world.network import Hub
from trinamo.world import Family

SETTLE_S: Final = 3.0  # longer than any request waits for an index
MEASURED_S: Final = 1.0
# From each node to each other in a second: 12.5 heartbeats, as many answers, and checks of the catalog.
FRAMES_MAX: Final = 32
ROLL_FRAMES: Final = 4  # for each replica: the entry and its commit, each with an answer
BUSY_MAX: Final = 15  # seconds since the last progress of a split


async def frames_when_idle(hub: Hub, members: Sequence[Member], splits: SplitProgress) -> int:
    """Wait until all work has ended. Returns the number of frames that the nodes send per second after that.

    Those for shards that roll over do not count: in some seeds dozens of partitions do that every second.
    """
    await trio.sleep(SETTLE_S)
    frames = busy_seconds = 0
    while busy_seconds < BUSY_MAX:
        before, shards = hub.frames, _count_shards(members)
        await trio.sleep(MEASURED_S)
        frames = hub.frames - before - ROLL_FRAMES * max(0, _count_shards(members) - shards)
        if frames <= _frames_max(len(members)):
            break
        busy_seconds = 0 if splits.has_advanced() else busy_seconds + 1
    return frames


def _count_shards(members: Iterable[Member]) -> int:
    return sum(
        len(each.state.shards.all) for member in members for each in member.host.replica_actors.values()
    )


def _frames_max(nodes: int) -> int:
    return FRAMES_MAX * nodes * (nodes - 1)


def locked(members: Iterable[Member]) -> list[str]:
    """Return the replicas with items that a transaction has locked."""
    return [
        f"{member.node}/p{partition}: {replica.state.locks!r}"
        for member in members
        for partition, replica in sorted(member.host.replica_actors.items())
        if replica.state.locks
    ]


def undecided(members: Iterable[Member]) -> set[bytes]:
    """Return the transactions over several partitions that the ledger neither commits nor has forgotten."""
    found = set()
    for member in members:
        if SYSTEM_PARTITION not in member.host.replica_actors:
            continue
        for key, value in member.store.keyspace(SYSTEM_PARTITION).scan(
            Kind.ITEM, TRANSACTIONS_PREFIX, TRANSACTIONS_END
        ):
            record = decode_record(item_of(value))
            assert isinstance(record, TransactionRecord), key
            if len(record.partitions) > 1 and not record.committed:
                found.add(record.transaction)
    return found


def unfinished_splits(catalog: CatalogView) -> Iterator[str]:
    for table in catalog.tables.values():
        for split in table.all_splits:
            new = split.partition
            yield f"p{split.source} of {table.spec.name} is being split into p{new.partition} on {new.replicas}"


def unfinished(catalog: CatalogView, members: Iterable[Member]) -> Iterator[str]:
    """Yield the work that the catalog or a node has begun and not ended."""
    yield from unfinished_splits(catalog)
    for route in catalog.moving:
        yield f"p{route.partition} on {route.replicas} has the unfinished {route.move}"
    for table in catalog.tables.values():
        name = table.spec.name
        if table.status is not TableStatus.ACTIVE or table.time_to_live_is_changing:
            yield f"{name} of {table.account} is {table.status.value}, with the TTL {table.expiry}"
        if table.holds or table.filling or table.history_is_pending:
            yield f"{name} of {table.account} has {table.holds}, {table.filling}, a history since {table.history_since_us}"
        for job in table.jobs:
            yield f"{job} is still running"
        if table.is_retired and not table.streams:
            yield f"{name} is deleted, and kept for nothing"
        for index in table.indexes:
            if index.status is not TableStatus.ACTIVE and table.is_visible:
                yield f"the index {index.name} of {name} is {index.status.value}"
    for member in members:
        for partition, replica in sorted(member.host.replica_actors.items()):
            found = catalog.find_partition(partition)
            if found is None or member.node not in found[0].replicas:
                yield f"{member.node} has a replica of p{partition} that the catalog does not name"
            elif replica.state.has_moved_items() and catalog.tables_of[partition].is_visible:
                yield f"{member.node}/p{partition} still has items that a split has moved"
            elif _has_history(replica) and not catalog.tables_of[partition].keeps_history:
                yield f"{member.node}/p{partition} keeps a history that nobody needs"
            elif (
                next(replica.state.keyspace.scan(Kind.STAMP), None)
                and catalog.tables_of[partition].is_visible
            ):
                yield f"{member.node}/p{partition} still has stamps"
        for keyspace in _orphaned(member.store):
            yield f"{member.node} has rows in the keyspace {keyspace}, which no replica uses"


def _has_history(replica: Replica) -> bool:
    return replica.state.settings.history or replica.state.history.totals.size > 0


def _orphaned(store: Store) -> Iterator[int]:
    """Yield one keyspace with rows from each gap between those of the replicas."""
    low = 0
    for used in [*sorted(record.keyspace for record in store.records()), KEYSPACE_END]:
        found = next(store.engine.scan(Family.DATA, keyspace_prefix(low), keyspace_prefix(used)), None)
        if found is not None:
            yield U64.unpack_from(found[0])[0]
        low = used + 1


def violations(frames: int, members: Iterable[Member]) -> Iterator[str]:
    """Yield the violations in an idle cluster that sends this number of frames per second."""
    nodes = list(members)
    if frames > _frames_max(len(nodes)):
        yield f"without any requests, {len(nodes)} nodes send {frames} frames per second"
    for member in nodes:
        for partition, replica in sorted(member.host.replica_actors.items()):
            for each in (*_waits(replica), *_miscounted(member.store, partition), *_history_errors(replica)):
                yield f"{member.node}/p{partition} {each}"


def _waits(replica: Replica) -> Iterator[str]:
    waiting = len(replica.feed_progress._waiting)
    if waiting:
        yield f"has {waiting} requests that wait for an index, but no client sent any"


def _miscounted(store: Store, partition: PartitionId) -> Iterator[str]:
    keyspace = store.keyspace(partition)
    cursor = keyspace.get(Kind.CURSOR, BYTES.encode())
    accounted = 0 if cursor is None else int.from_bytes(item_of(cursor))
    held = sum(len(record) for _, record in keyspace.scan(Kind.FEED))
    if accounted != held:
        yield f"believes that its feed takes {accounted} bytes, and it takes {held}"
    counts = store.applied(partition).counts
    # A split has moved the items from this key on. They are deleted later.
    counted_end = keyspace.get(Kind.RANGE, COUNTED)
    end = b"" if counted_end is None else item_of(counted_end)
    for at in range(0, len(counts), 2):
        kind = Kind(at // 2 + 1)
        sizes = [size_of(value) for _, value in keyspace.scan(kind, b"", end)]
        if tuple(counts[at : at + 2]) != (len(sizes), sum(sizes)):
            yield f"counts {counts[at : at + 2]} rows and bytes of {kind.name}, and holds {len(sizes), sum(sizes)}"


def _history_errors(replica: Replica) -> Iterator[str]:
    history = replica.state.history
    versions = sorted(
        (each.key, each.time_us, size_of_rows(each.key, item_of(each.stored)))
        for each in history.versions(b"", b"")
    )
    if versions != sorted(history.oldest()) or sum(size for _, _, size in versions) != history.totals.size:
        yield f"believes that its history has {history.totals} in {list(history.oldest())}, and it has {versions}"
