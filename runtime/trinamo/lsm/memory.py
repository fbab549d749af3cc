"""The engine of a node in memory: `data` is in RocksDB or in the portable engine, and `log` in dicts.

The log is written for each request on each node, but only read when a replica starts. A write to a dict takes a thirtieth of
the time of one to RocksDB. `data` needs sorted keys and cheap snapshots, so it needs a whole engine.

The keys of `log` are divided into groups by their first bytes. All entries of a partition's log are in one group, so reading
them takes no longer if there are many partitions.
"""

from collections.abc import Iterator, Mapping
from typing import Final

from trinamo.base import StorageError
from trinamo.lsm.choice import open_in_memory
from trinamo.lsm.portable import PortableEngine
from trinamo.lsm.rocks import RocksEngine
from trinamo.lsm.sorted_rows import ChangeBatch
from trinamo.world import Batch, Engine, Family, Snapshot
from trinamo.world.storage import DATA, LOG

GROUP_PREFIX: Final = 9  # the kind and the partition of a log entry (`trinamo.lsm.layout.entry_key`)

Rows = dict[bytes, bytes]


class MemorySnapshot:
    """The state of both families at one moment. Groups of `log` are shared with the engine, which copies one before it changes it."""

    __slots__ = ("_data", "_log")

    def __init__(self, log: Mapping[bytes, Rows], data: Snapshot) -> None:
        self._log = log
        self._data = data

    def get(self, family: Family, key: bytes) -> bytes | None:
        found = self._data.get(family, key)  # also for `log`, since it refuses when the snapshot is closed
        return found if family is DATA else self._log.get(key[:GROUP_PREFIX], {}).get(key)

    def scan(
        self, family: Family, start: bytes, end: bytes, *, reverse: bool = False
    ) -> Iterator[tuple[bytes, bytes]]:
        rows = self._data.scan(family, start, end, reverse=reverse)
        return rows if family is DATA else _scan(self._log, start, end, reverse)

    def close(self) -> None:
        self._data.close()


class MemoryEngine:
    """A store that ends with the process, or with `close`."""

    def __init__(self, data: RocksEngine | PortableEngine | None = None) -> None:
        """`data` is an empty engine in memory. By default, `open_in_memory` chooses its kind."""
        self._data = data or open_in_memory()
        self.portable = self._data if isinstance(self._data, PortableEngine) else None
        self.is_portable = self.portable is not None
        self.rocksdb = self._data if isinstance(self._data, RocksEngine) else None
        self._log: dict[bytes, Rows] = {}
        self._shared: set[bytes] = set()  # the groups that a snapshot may still read
        self._closed = False

    def __repr__(self) -> str:
        return f"<MemoryEngine {sum(map(len, self._log.values()))} rows in the log>"

    def get(self, family: Family, key: bytes) -> bytes | None:
        if family is DATA:
            return self._data.get(family, key)
        return self._log.get(key[:GROUP_PREFIX], {}).get(key)

    def scan(
        self, family: Family, start: bytes, end: bytes, *, reverse: bool = False
    ) -> Iterator[tuple[bytes, bytes]]:
        if family is DATA:
            return self._data.scan(family, start, end, reverse=reverse)
        return _scan(self._log, start, end, reverse)

    def snapshot(self) -> MemorySnapshot:
        self._shared = set(self._log)
        return MemorySnapshot(self._log.copy(), self._data.snapshot())

    def batch(self, family: Family) -> Batch:
        return self._data.batch(family) if family is DATA else ChangeBatch(LOG)

    def write(self, batch: Batch) -> None:
        if not isinstance(batch, ChangeBatch) or batch.family is DATA:
            self._data.write(batch)
            return
        if self._closed:
            raise StorageError("the engine is closed")
        for key, value, end in batch.changes:
            if value is not None:
                self._group(key)[key] = value
            elif end is None:
                self._delete(key)
            else:
                for each, _ in _scan(self._log, key, end, reverse=False):
                    self._delete(each)

    def _delete(self, key: bytes) -> None:
        group = self._group(key)
        group.pop(key, None)
        if not group:
            del self._log[key[:GROUP_PREFIX]]

    def _group(self, key: bytes) -> Rows:
        """Return the group of a key, which may then be changed."""
        prefix = key[:GROUP_PREFIX]
        group = self._log.get(prefix)
        if group is None:
            group = self._log[prefix] = {}
        elif prefix in self._shared:
            self._shared.remove(prefix)
            group = self._log[prefix] = group.copy()
        return group

    def sync(self) -> None:
        """Do nothing: no write survives a crash."""

    def flush_data(self) -> None:
        """Do nothing: no write survives a crash."""

    def compact(self, start: bytes, end: bytes) -> None:
        self._data.compact(start, end)

    def data_size(self) -> int:
        return 0

    def free_old_rows(self) -> bool:
        """Free replaced and deleted rows before the write buffer is full. Returns False if there are too few."""
        return self._data.free_old_rows()

    def stalled(self) -> bool:
        return False

    def close(self) -> None:
        self._closed = True
        self._data.close()


def is_portable(engine: Engine) -> bool:
    """Return whether a node's data is in the portable engine, in memory or in a directory."""
    return portable_of(engine) is not None


def portable_of(engine: Engine) -> PortableEngine | None:
    """Return the portable engine that holds a node's data, if there is one."""
    if isinstance(engine, MemoryEngine):
        return engine.portable
    return engine if isinstance(engine, PortableEngine) else None


def rocksdb_of(engine: Engine) -> RocksEngine | None:
    """Return the RocksDB that holds a node's data, if there is one."""
    if isinstance(engine, MemoryEngine):
        return engine.rocksdb
    return engine if isinstance(engine, RocksEngine) else None


def _scan(
    log: Mapping[bytes, Rows], start: bytes, end: bytes, reverse: bool
) -> Iterator[tuple[bytes, bytes]]:
    first, last = start[:GROUP_PREFIX], end[:GROUP_PREFIX]
    groups = [first] if first == last else [prefix for prefix in log if first <= prefix <= last]
    rows = [row for prefix in groups for row in log.get(prefix, {}).items() if start <= row[0] < end]
    return iter(sorted(rows, reverse=reverse))
