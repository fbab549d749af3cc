"""The shards of a partition's streams: each is a range of its log (docs/design/change-feed.md, rule 9).

    SHARD     index of the last entry before it 8     CBOR of `ShardRecord`

A shard is open while the settings name its stream, or until it is closed after some hours. Then its child begins after
the same entry. Only commands of the log change shards, so every replica has the same.

1. At most one shard is open. The changes of an entry belong to at most one shard, of one stream.
2. The bounds of a shard decide which changes belong to it. Records of the feed do not refer to shards.
3. All streams share one cursor. Their readers no longer get the changes of entries up to it.
"""

from collections.abc import Iterable
from typing import Protocol

import attrs
import cbor2

from trinamo.lsm.keyspace import KeyspaceReader
from trinamo.lsm.layout import Kind
from trinamo.partition.messages.shards import ShardRecord
from trinamo.partition.state.settings import Settings
from trinamo.partition.state.stored import item_of
from trinamo.wire import from_wire, to_wire


class EntryWriter(Protocol):
    """Writes the effects of one log entry: the part of `StateUpdate` that shards use."""

    @property
    def index(self) -> int: ...

    @property
    def timestamp(self) -> int: ...

    def put(self, kind: int, key: bytes, data: bytes) -> None: ...

    def delete(self, kind: int, key: bytes) -> None: ...


class Shards:
    """The shards of one partition, in the order in which they began."""

    def __init__(self, partition: int, records: Iterable[ShardRecord] = ()) -> None:
        self._partition = partition
        self._records = {record.after: record for record in records}

    def __repr__(self) -> str:
        return f"<Shards {[*self._records]}>"

    @classmethod
    def read(cls, reader: KeyspaceReader) -> Shards:
        """Read the shards from the store."""
        records = [_decode(item_of(value)) for _, value in reader.scan(Kind.SHARD)]
        return cls(reader.record.partition, records)

    @property
    def all(self) -> tuple[ShardRecord, ...]:
        return tuple(self._records.values())

    @property
    def open(self) -> ShardRecord | None:
        """The shard that receives new changes."""
        last = next(reversed(self._records.values()), None)
        return last if last is not None and last.up_to is None else None

    def of(self, label: str) -> tuple[ShardRecord, ...]:
        """Return the shards of one stream."""
        return tuple(record for record in self._records.values() if record.label == label)

    # -- changes by commands ----------------------------------------------------------------------------------

    def on_settings(self, update: EntryWriter, settings: Settings) -> None:
        """Open a shard for the stream if it has none, starting after this entry. Delete shards of streams that have ended."""
        stream = settings.stream
        opened = self.open
        if opened is not None and opened.label != stream:
            self._close(update, opened)
            opened = None
        for record in self.all:
            if record.label not in settings.streams:
                self.drop(update, record.after)
        if opened is None and stream is not None:
            self._put(update, ShardRecord(stream, update.index, update.timestamp, settings.parent_shard))

    def roll(self, update: EntryWriter, after: int) -> None:
        """Close the shard that began after the entry `after`, if it is still open, and open its child.

        The id of a shard contains the millisecond in which it began, so the child begins at least one later. A shard
        that began after this same entry has no changes yet, and stays open.
        """
        opened = self.open
        if opened is not None and opened.after == after < update.index:
            self._close(update, opened)
            parent, later = str(opened.id_in(self._partition)), (opened.began_ms + 1) * 1000
            self._put(update, ShardRecord(opened.label, update.index, max(update.timestamp, later), parent))

    def drop(self, update: EntryWriter, after: int) -> None:
        """Delete the shard that began after the entry `after`, if it exists."""
        if self._records.pop(after, None) is not None:
            update.delete(Kind.SHARD, after.to_bytes(8))

    def _close(self, update: EntryWriter, record: ShardRecord) -> None:
        self._put(update, attrs.evolve(record, up_to=update.index, closed_at=update.timestamp))

    def _put(self, update: EntryWriter, record: ShardRecord) -> None:
        self._records[record.after] = record
        update.put(Kind.SHARD, record.after.to_bytes(8), cbor2.dumps(to_wire(record)))


def _decode(item: bytes) -> ShardRecord:
    record = from_wire(cbor2.loads(item))
    assert isinstance(record, ShardRecord)
    return record
