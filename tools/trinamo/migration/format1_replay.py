"""The state machine of format 1, frozen: the rows of a replica after all entries of its log.

    payload of an entry    CBOR [timestamp, [[key, size, data or null, kind, old size], ...], old items]

An effect puts or deletes a row, except for these kinds:

    MARK        the next change of this key is an expiry
    FEED        with data, a backfill record of this key; without, trims the feed below the entry in the key
    SETTINGS    also starts cursors, and opens and closes shards
    SHARD       with data, closes the shard and opens its child; without, deletes it

The old files are only read. The effects stay in memory: they are what the write buffers held when the process ended.
"""

from collections.abc import Iterator
from heapq import merge
from typing import Any, Final

import attrs
import cbor2

from trinamo.migration.format1 import (
    CURSOR,
    FEED,
    FEED_KEY,
    HEADER,
    ITEM,
    MARK,
    SETTINGS,
    SHARD,
    Applied,
    Replica,
    RowKey,
    Settings,
    data_of,
    read_item,
)

_USER, _EXPIRED, _BACKFILLED = 0, 1, 2
_TRIMMED: Final = b"trimmed"


@attrs.define
class _Shard:
    label: str
    after: int
    opened: int
    parent: str | None = None
    up_to: int | None = None
    closed: int | None = None


class Replayed:
    """A replica with its whole log applied."""

    def __init__(self, replica: Replica) -> None:
        self.replica = replica
        self._index, self._term, self._timestamp, self._deleted = replica.applied()
        self._changed: dict[RowKey, bytes | None] = {}
        settings = self._get(SETTINGS, b"")
        self._settings = Settings() if settings is None else Settings.decode(settings)
        self._shards = [_Shard(*cbor2.loads(data_of(value))[1:]) for _, value in replica.rows(SHARD, SHARD)]
        for index, term, payload in replica.unapplied():
            self._index, self._term = index, term
            if payload is not None:
                self._timestamp, effects, *_ = cbor2.loads(payload)
                self._apply(effects)

    @property
    def applied(self) -> Applied:
        return Applied(self._index, self._term, self._timestamp, self._deleted)

    def rows(self) -> Iterator[tuple[RowKey, bytes]]:
        """Iterate over all rows but the applied state, in order."""
        first_kept = FEED_KEY.pack(self._position(_TRIMMED), 0)
        kept = (row for row in self.replica.rows() if row[0] not in self._changed)
        written = sorted((key, value) for key, value in self._changed.items() if value is not None)
        for (kind, key), value in merge(kept, written):
            if kind != FEED or key >= first_kept:
                yield (kind, key), value

    def _get(self, kind: int, key: bytes) -> bytes | None:
        value = self._changed[kind, key] if (kind, key) in self._changed else self.replica.get(kind, key)
        return None if value is None else data_of(value)

    def _put(self, kind: int, key: bytes, data: bytes | None, size: int = 0) -> None:
        header = HEADER.pack(1, self._timestamp, self._index, size)
        self._changed[kind, key] = None if data is None else header + data

    def _position(self, cursor: bytes) -> int:
        return int.from_bytes(self._get(CURSOR, cursor) or b"")

    def _apply(self, effects: list[Any]) -> None:
        has_feed = self._settings.feed  # settings hold from the next entry on
        changes: list[tuple[bytes, bytes | None, bytes | None, int]] = []
        expired: set[bytes] = set()
        for key, size, data, kind, _ in effects:
            if kind == ITEM:
                if has_feed and _differ(old := self._get(ITEM, key), data):
                    changes.append((key, old, data, _EXPIRED if key in expired else _USER))
                expired.discard(key)
                self._put(ITEM, key, data, size)
                if data is None:
                    self._deleted = self._timestamp
            elif kind == MARK:
                expired.add(key)
            elif kind == FEED and data is not None:
                if has_feed and (item := self._get(ITEM, key)) is not None:
                    changes.append((key, None, item, _BACKFILLED))
            elif kind == FEED:
                self._put(CURSOR, _TRIMMED, max(key, self._position(_TRIMMED).to_bytes(8)))
            elif kind == SETTINGS:
                self._change_settings(data)
            elif kind == SHARD and data is not None:
                self._roll_shard(int.from_bytes(key))
            elif kind == SHARD:
                self._drop_shard(int.from_bytes(key))
            else:
                self._put(kind, key, data, size)
        for number, change in enumerate(changes):
            self._changed[FEED, FEED_KEY.pack(self._index, number)] = cbor2.dumps([self._timestamp, *change])

    def _change_settings(self, data: bytes) -> None:
        old, new = self._settings, Settings.decode(data)
        self._settings = new
        self._put(SETTINGS, b"", data)
        cursors = [f"i/{each}" for each in new.indexes if each not in old.indexes]
        cursors += [f"k/{each}" for each in new.destinations if each not in old.destinations]
        if (opened := self._open_shard()) is not None and opened.label != new.stream:
            self._close_shard(opened)
        for shard in [each for each in self._shards if each.label not in new.streams]:
            self._drop_shard(shard.after)
        if new.stream is not None and self._open_shard() is None:
            if not self._shards:
                cursors.append("streams")
            self._put_shard(_Shard(new.stream, self._index, self._timestamp))
        for name in cursors:
            self._put(CURSOR, name.encode(), self._index.to_bytes(8))

    def _open_shard(self) -> _Shard | None:
        return self._shards[-1] if self._shards and self._shards[-1].up_to is None else None

    def _roll_shard(self, after: int) -> None:
        opened = self._open_shard()
        if opened is not None and opened.after == after and self._timestamp // 1000 > opened.opened // 1000:
            self._close_shard(opened)
            parent = f"shardId-{opened.opened // 1000:020}-{self.replica.partition:08x}"
            self._put_shard(_Shard(opened.label, self._index, self._timestamp, parent))

    def _close_shard(self, shard: _Shard) -> None:
        self._put_shard(attrs.evolve(shard, up_to=self._index, closed=self._timestamp))

    def _put_shard(self, shard: _Shard) -> None:
        self._shards = [*(each for each in self._shards if each.after != shard.after), shard]
        self._put(SHARD, shard.after.to_bytes(8), cbor2.dumps(["partition.shard", *attrs.astuple(shard)]))

    def _drop_shard(self, after: int) -> None:
        self._shards = [each for each in self._shards if each.after != after]
        self._put(SHARD, after.to_bytes(8), None)


def _differ(old: bytes | None, new: bytes | None) -> bool:
    if old is None or new is None:
        return old is not new
    return len(old) != len(new) or read_item(old) != read_item(new)
