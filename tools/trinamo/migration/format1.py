"""Format 1, frozen: finds the replicas in a store, and reads their logs. Numbers are unsigned and big-endian.

Family `log`:

    "r" partition 8              CBOR ["lsm.replica", partition, keyspace, start, end, epoch, voters, learners, owner,
                                       truncated index, truncated term, schema]
    "h" partition 8              term 8 | commit 8 | vote
    "e" partition 8 | index 8    term 8 | kind 1 | payload

Family `data` has the keys `keyspace 8 | kind 1 | rest`. From kind 128 on, `rest` begins with the partition 8.

    1 to 7     items, entries of local indexes, sizes of item collections: header | data
    FEED       log index 8 | number 4     CBOR [timestamp, key, old item, new item, reason]
    CURSOR     name                       header | position 8
    SETTINGS                              header | CBOR ["partition.settings", feed, expiry, index ids, version, stream,
                                                         streams, numbers of Kinesis destinations]
    SHARD      entry before it 8          header | CBOR ["partition.shard", label, after, opened, parent, up to, closed]
    APPLIED                               index 8 | term 8 | timestamp 8 | timestamp of the last delete 8 | counts

    header     1 | timestamp 8 | log index 8 | DynamoDB size 4

An item is JSON, or CBOR if it has binary values. Its sets are in the order in which the client gave them. The items of the
system partition are the records of the catalog. Members of groups never changed, and partitions were never split.
"""

import struct
from base64 import b64encode
from collections.abc import Iterator
from decimal import Decimal
from typing import Any, Final, NamedTuple

import attrs
import cbor2
import orjson

from trinamo.base import StorageDamaged
from trinamo.world import Engine, Family

SYSTEM_PARTITION: Final = 1
ITEM, LAST_INDEX, COLLECTION = 1, 6, 7
FEED, MARK, CURSOR, SETTINGS, SHARD, APPLIED = 128, 129, 131, 132, 133, 255
HEADER: Final = struct.Struct(">BQQI")
FEED_KEY: Final = struct.Struct(">QI")
_DATA_ENTRY: Final = 1

RowKey = tuple[int, bytes]
"""The kind of a row, and its key without keyspace, kind and partition."""


class Settings(NamedTuple):
    feed: bool = False
    expiry: str | None = None
    indexes: tuple[str, ...] = ()
    version: int = 0
    stream: str | None = None
    streams: tuple[str, ...] = ()
    destinations: tuple[int, ...] = ()

    @staticmethod
    def decode(data: bytes) -> Settings:
        return Settings(*cbor2.loads(data)[1:])


class Applied(NamedTuple):
    entry: int = 0
    term: int = 0
    timestamp: int = 0
    deleted: int = 0


@attrs.frozen
class Replica:
    """A replica in a store."""

    engine: Engine
    partition: int
    keyspace: int
    start: bytes
    end: bytes
    epoch: int
    voters: list[str]
    learners: list[str]
    owner: bytes
    truncated_index: int
    truncated_term: int
    schema: bytes

    @staticmethod
    def find(engine: Engine, partition: int) -> Replica | None:
        record = engine.get(Family.LOG, b"r" + partition.to_bytes(8))
        return None if record is None else Replica(engine, *cbor2.loads(record)[1:])

    def get(self, kind: int, key: bytes) -> bytes | None:
        owner = self.partition.to_bytes(8) if kind >= FEED else b""
        return self.engine.get(Family.DATA, self.keyspace.to_bytes(8) + bytes([kind]) + owner + key)

    def rows(self, first: int = 0, last: int = APPLIED - 1) -> Iterator[tuple[RowKey, bytes]]:
        """Iterate over the applied rows of the kinds from `first` to `last`, in order."""
        prefix = self.keyspace.to_bytes(8)
        for key, value in self.engine.scan(Family.DATA, prefix + bytes([first]), prefix + bytes([last + 1])):
            yield (key[8], key[17:] if key[8] >= FEED else key[9:]), value

    def applied(self) -> Applied:
        value = self.get(APPLIED, b"")
        return Applied() if value is None else Applied(*struct.unpack_from(">4Q", value))

    def term(self) -> int:
        """Return the latest term in which the replica has taken part."""
        return int.from_bytes((self.engine.get(Family.LOG, b"h" + self.partition.to_bytes(8)) or b"")[:8])

    def last_entry(self) -> tuple[int, int]:
        """Return term and index of the last entry, by which Raft compares logs."""
        applied = self.applied()
        return max(
            ((term, index) for index, term, _ in self.unapplied()), default=(applied.term, applied.entry)
        )

    def unapplied(self) -> Iterator[tuple[int, int, bytes | None]]:
        """Iterate over the entries after the applied one: index, term, and the payload if it has effects."""
        applied, prefix = self.applied(), b"e" + self.partition.to_bytes(8)
        if applied.entry < self.truncated_index:
            raise StorageDamaged(f"partition {self.partition} lost data it had applied")
        if applied.entry > self.truncated_index:
            held = self.engine.get(Family.LOG, prefix + applied.entry.to_bytes(8))
            if held is None or int.from_bytes(held[:8]) != applied.term:
                return  # the machine lost the end of the log: what follows in it was overwritten
        entries = self.engine.scan(Family.LOG, prefix + (applied.entry + 1).to_bytes(8), prefix + b"\xff" * 8)
        for index, (key, value) in enumerate(entries, applied.entry + 1):
            if key != prefix + index.to_bytes(8):
                raise StorageDamaged(f"the log of partition {self.partition} lacks entry {index}")
            yield index, int.from_bytes(value[:8]), value[9:] if value[8] == _DATA_ENTRY else None


def data_of(value: bytes) -> bytes:
    """Return a stored value without its header."""
    return value[HEADER.size :]


def read_item(encoded: bytes) -> dict[str, Any]:
    """Return an item with binaries as base64 text and sets in ascending order, so that equal items compare equal."""
    item: dict[str, Any] = orjson.loads(encoded) if encoded.startswith(b"{") else cbor2.loads(encoded)
    return {name: _normalized(value) for name, value in item.items()}


def _normalized(value: dict[str, Any]) -> dict[str, Any]:
    [(code, content)] = value.items()
    match code:
        case "B":
            content = b64encode(content).decode()
        case "BS":
            content = [b64encode(member).decode() for member in sorted(content)]
        case "SS":
            content = sorted(content)
        case "NS":
            content = sorted(content, key=Decimal)
        case "L":
            content = [_normalized(element) for element in content]
        case "M":
            content = {name: _normalized(entry) for name, entry in content.items()}
    return {code: content}
