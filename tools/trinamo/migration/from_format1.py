"""The migration from format 1 to 4. The nodes of format 1 always ran in one process, so all stores are at hand.

Logs are not translated. For each partition the replica is chosen that Raft could elect: the one with the most up-to-date
log among a majority. Its log has every committed entry (Raft, section 5.4.1), and a leader would commit the rest. So the
whole log is applied, and every voter gets the resulting rows, with an empty log that begins after them.

1. Partitions and log indexes stay as they are, and with them shard ids, sequence numbers, and the cursors of global
   indexes, Kinesis destinations and triggers.
2. Work in progress, such as a backfill, is not finished here. The catalog still names it, so the control loops do that.
"""

import struct
from collections.abc import Iterator, Sequence
from typing import Any, Final

import cbor2

from trinamo.migration import format4
from trinamo.migration.format1 import (
    COLLECTION,
    CURSOR,
    FEED,
    HEADER,
    ITEM,
    LAST_INDEX,
    SETTINGS,
    SHARD,
    SYSTEM_PARTITION,
    Replica,
    RowKey,
    data_of,
)
from trinamo.migration.format1_replay import Replayed
from trinamo.migration.stores import NewStores, OldStores
from trinamo.world import Family

_APPLIED: Final = 255
_FEED_SIZE: Final = b"bytes"


def rewrite(old: OldStores, new: NewStores) -> None:
    """Write the stores of format 4."""
    system_voters = _system_voters(old)
    system = _elect(old, SYSTEM_PARTITION, system_voters)
    version, groups = 0, {SYSTEM_PARTITION: system_voters}
    if system is not None:
        with old.reading(system[0]):
            version, routes = _read_catalog(Replayed(system[1]))
        groups |= routes
    count = max(int(node[1:]) for nodes in (old.nodes, *groups.values()) for node in nodes)
    nodes = [f"n{number}" for number in range(1, count + 1)]
    topology = format4.topology(nodes, system_voters)
    for partition, voters in groups.items():
        if (elected := _elect(old, partition, voters)) is not None:
            node, replica, term = elected
            with old.reading(node):
                replayed = Replayed(replica)
                _write_replica(new, replayed, _rows(replayed, version + 1, topology), voters, term)
    new.put(nodes, Family.LOG, b"f", (4).to_bytes(4))
    new.put(nodes, Family.LOG, b"k", (max(groups) + 1).to_bytes(8))  # a keyspace has the id of its partition
    new.put(nodes, Family.LOG, b"o", bytes(8))  # no partition is older than these stores
    if system is not None:
        new.put(nodes, Family.LOG, b"t", cbor2.dumps(["catalog.topology", *topology]))


def _system_voters(old: OldStores) -> Sequence[str]:
    """Return the voters of the system partition, as the first node knows them. Later nodes may have been added to a
    cluster of one or two, and never had a vote."""
    for node, engine in old.engines.items():
        with old.reading(node):
            if (replica := Replica.find(engine, SYSTEM_PARTITION)) is not None:
                return replica.voters
    return [f"n{number}" for number in range(1, min(3, int(old.nodes[-1][1:])) + 1)]


def _elect(old: OldStores, partition: int, voters: Sequence[str]) -> tuple[str, Replica, int] | None:
    """Return the node and the replica with the most up-to-date log, and the latest term. None if no replica was started."""
    elected, best, term = None, (-1, -1), 0
    for node in old.majority(voters):
        with old.reading(node):
            if (replica := Replica.find(old.engines[node], partition)) is not None:
                last = replica.last_entry()
                term = max(term, replica.term(), last[0])
                if last > best:
                    elected, best = (node, replica), last
    return None if elected is None else (*elected, term)


def _read_catalog(system: Replayed) -> tuple[int, dict[int, Sequence[str]]]:
    """Return the version of the catalog, and the voters of the partitions of all tables and global indexes."""
    version, groups = 0, {}
    for (_, key), value in system.rows():
        record = cbor2.loads(data_of(value))
        if key == b"c":
            version = record[2]
        else:
            for route in [*record[7], *(route for index in record[9] for route in index[3])]:
                groups[route[0]] = route[4]
    return version, groups


def _rows(replayed: Replayed, version: int, topology: list[Any]) -> Iterator[tuple[RowKey, bytes]]:
    """Iterate over the rows of a replica in format 4."""
    is_system, feed_size = replayed.replica.partition == SYSTEM_PARTITION, 0
    for (kind, key), value in replayed.rows():
        header, data = value[: HEADER.size], data_of(value)
        if is_system:
            data = format4.catalog_record(data, version, topology)
            yield (kind, key), header[:-4] + len(data).to_bytes(4) + data
        elif ITEM <= kind <= LAST_INDEX:
            yield (kind, key), header + format4.item(data)
        elif kind == FEED:
            record = format4.change(value)
            feed_size += len(record)
            yield (kind, key), record
        elif kind == CURSOR:
            yield (kind, format4.cursor_name(key)), value
        elif kind == SETTINGS:
            yield (kind, key), header + format4.settings(data)
        elif kind in (COLLECTION, SHARD):
            yield (kind, key), value
        else:
            raise ValueError(f"a row has the unknown kind {kind}")
    applied = replayed.applied
    yield (CURSOR, _FEED_SIZE), HEADER.pack(1, applied.timestamp, applied.entry, 0) + feed_size.to_bytes(8)


def _write_replica(
    new: NewStores, replayed: Replayed, rows: Iterator[tuple[RowKey, bytes]], voters: Sequence[str], term: int
) -> None:
    replica, applied = replayed.replica, replayed.applied
    partition = replica.partition.to_bytes(8)
    local_indexes = len(cbor2.loads(replica.schema)[2]) if replica.schema else 0
    counts = [0, 0] * (1 + local_indexes)  # the number of rows and their size, for items and each local index
    for (kind, key), value in rows:
        if kind <= LAST_INDEX:
            counts[2 * kind - 2] += 1
            counts[2 * kind - 1] += HEADER.unpack_from(value)[3]
        new.put(
            voters, Family.DATA, partition + bytes([kind]) + (partition if kind >= FEED else b"") + key, value
        )
    state = struct.pack(f">{4 + len(counts)}Q", *applied, *counts)
    new.put(voters, Family.DATA, partition + bytes([_APPLIED]) + partition, state)
    new.put(voters, Family.LOG, b"h" + partition, struct.pack(">QQ", term, applied.entry))
    record = [replica.partition, replica.partition, replica.start, replica.end, replica.epoch, voters, []]
    record += [replica.owner, applied.entry, applied.term, replica.schema, 0]
    new.put(voters, Family.LOG, b"r" + partition, cbor2.dumps(["lsm.replica", *record]))
