"""The keys and records of a node's store (docs/design/storage.md). Numbers are unsigned and big-endian, so that they sort.

Family `log`:

    "f"                                 format number, 4 bytes
    "k"                                 keyspace ids below this are used, 8 bytes
    "o"                                 partitions up to this one are older than the store, 8 bytes
    "r" partition 8                     replica record: CBOR, see `ReplicaRecord`
    "h" partition 8                     hard state of the partition's log: see `trinamo.raft.storage`
    "e" partition 8 | index 8           log entry: see there

Family `data`:

    keyspace 8 | kind 1 | rest

Kinds below 128 are *ranged*: `rest` is a key in the key range of the partition. The key of an index entry begins like that of
its item, so both are in the same partition.
Kinds from 128 on are *owned*: `rest` begins with the 8 bytes of a partition.
Kind 255 is the replica's `AppliedState`; `rest` is only the partition. Kind 254 is the payload of the last applied change of
membership; it is absent while the group has the members it began with.
"""

import struct
from enum import IntEnum
from functools import cache

from trinamo.base import Index, KeyspaceId, NodeId, PartitionId, Term, immutable
from trinamo.wire import Message

FORMAT = 8
FORMAT_KEY = b"f"
KEYSPACE_KEY = b"k"
OLDER_PARTITIONS_KEY = b"o"
RECORD_PREFIX = b"r"
TOPOLOGY_KEY = b"t"
OWNED = 128  # the first owned kind

U64 = struct.Struct(">Q")
_ENTRY_KEY = struct.Struct(">cQQ")
_REPLICA_KEY = struct.Struct(">cQ")
_DATA_PREFIX = struct.Struct(">QB")
_OWNED_PREFIX = struct.Struct(">QBQ")
KEYSPACE_END = 1 << 64


@cache
def _numbers(count: int) -> struct.Struct:
    return struct.Struct(f">{count}Q")


class Kind(IntEnum):
    """The kinds of rows in the family `data`."""

    ITEM = 1
    LSI_1 = 2  # entries of a table's local indexes, by their position in its declaration
    LSI_2 = 3
    LSI_3 = 4
    LSI_4 = 5
    LSI_5 = 6
    COLLECTION = 7  # the sizes of item collections
    LOCK = 8  # the items that prepared transactions have reserved
    STAMP = 9  # when and where the items of a global table were last written or deleted
    FEED = 128
    CURSOR = 131
    SETTINGS = 132
    SHARD = 133
    EXECUTED = 134  # the transactions that this partition has executed alone
    RANGE = 135  # the end of the key range, if it was moved
    VERSION = 136  # the history: replaced items, by key and time
    AGE = 137  # the same by time
    REPLICATION = 138  # what a partition of a global table has sent, received and lost
    MEMBERSHIP = 254
    APPLIED = 255


ITEM, LOCK, FEED, RANGE, APPLIED = Kind.ITEM, Kind.LOCK, Kind.FEED, Kind.RANGE, Kind.APPLIED
STAMP, SETTINGS, VERSION, AGE = Kind.STAMP, Kind.SETTINGS, Kind.VERSION, Kind.AGE
"""For code that every request passes: a global is faster to look up than a member of an enum."""

_KINDS = tuple(Kind)  # faster than the class itself, and a node that starts reads them for each replica


@immutable
class ReplicaRecord(Message):
    """A replica on this node."""

    WIRE = "lsm.replica"
    partition: PartitionId
    keyspace: KeyspaceId
    start: bytes
    """The first key of the partition."""
    end: bytes
    """The key after the last; b"" for no end."""
    epoch: int
    voters: tuple[NodeId, ...]
    """The members that the group began with, or those of an installed snapshot. Later changes are in `data`."""
    learners: tuple[NodeId, ...]
    owner: bytes
    """The owner of the partition, such as a table; encoded by the layer above."""
    truncated_index: Index = Index(0)
    """The last entry that was deleted from the log, because its effects are durable in `data`."""
    truncated_term: Term = Term(0)
    schema: bytes = b""
    """The schema of the partition's state machine, encoded by the layer above."""
    rejoining: int = 0
    """If this is not 0, the replica lost its log, and with it votes and acknowledged entries. It takes no part in the group until
    the leader has accepted it as a new member. The number identifies this loss."""


@immutable
class AppliedState:
    """The last entry applied to a replica's data, with the clocks and counts at that entry."""

    index: Index = Index(0)
    term: Term = Term(0)
    clock: int = 0
    """The hybrid clock: the greatest hybrid timestamp applied."""
    deleted: int = 0
    """The greatest hybrid timestamp of a delete."""
    counts: tuple[int, ...] = ()
    """The numbers of items and index entries; defined by the layer above."""

    def encode(self) -> bytes:
        counts = self.counts
        return _numbers(4 + len(counts)).pack(self.index, self.term, self.clock, self.deleted, *counts)

    @staticmethod
    def decode(value: bytes | None) -> AppliedState:
        """Return the state from its stored value, or that of an empty replica for None."""
        if value is None:
            return AppliedState()
        index, term, clock, deleted, *counts = _numbers(len(value) // U64.size).unpack(value)
        return AppliedState(Index(index), Term(term), clock, deleted, tuple(counts))


def record_key(partition: PartitionId) -> bytes:
    return _REPLICA_KEY.pack(b"r", partition)


def hard_state_key(partition: PartitionId) -> bytes:
    return _REPLICA_KEY.pack(b"h", partition)


def entry_key(partition: PartitionId, index: int) -> bytes:
    return _ENTRY_KEY.pack(b"e", partition, index)


def log_end(partition: PartitionId) -> bytes:
    """Return a key after every entry of the partition; index 2^64 - 1 is never reached."""
    return _ENTRY_KEY.pack(b"e", partition, KEYSPACE_END - 1)


def keyspace_prefix(keyspace: int) -> bytes:
    """Return the prefix of the keyspace's keys. For `KEYSPACE_END`, a key after all keyspaces."""
    return U64.pack(keyspace) if keyspace < KEYSPACE_END else b"\xff" * 9


def kind_prefix(keyspace: KeyspaceId, kind: int) -> bytes:
    return _DATA_PREFIX.pack(keyspace, kind)


def kind_end(keyspace: KeyspaceId, kind: int) -> bytes:
    return kind_prefix(keyspace, kind + 1) if kind < 255 else keyspace_prefix(keyspace + 1)


def applied_key(keyspace: KeyspaceId, partition: PartitionId) -> bytes:
    return _OWNED_PREFIX.pack(keyspace, Kind.APPLIED, partition)


def is_replica_state(key: bytes) -> bool:
    """Return whether a key of `data` is that of a replica's applied state or membership."""
    return len(key) > U64.size and key[U64.size] >= Kind.MEMBERSHIP


def row_prefixes(keyspace: KeyspaceId, partition: PartitionId) -> dict[int, bytes]:
    """Return the prefix of a replica's rows of each kind."""
    return {
        kind: _OWNED_PREFIX.pack(keyspace, kind, partition)
        if kind >= OWNED
        else _DATA_PREFIX.pack(keyspace, kind)
        for kind in _KINDS
    }


def replica_bounds(record: ReplicaRecord, kind: int) -> tuple[bytes, bytes]:
    """Return the range [start, end) of keys that holds all rows of `kind` that belong to this replica."""
    if kind >= OWNED:
        start = _OWNED_PREFIX.pack(record.keyspace, kind, record.partition)
        return start, _OWNED_PREFIX.pack(record.keyspace, kind, record.partition + 1)
    prefix = kind_prefix(record.keyspace, kind)
    return prefix + record.start, prefix + record.end if record.end else kind_end(record.keyspace, kind)
