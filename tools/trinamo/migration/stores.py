"""The two sides of a migration: the old stores, which are only read, and the new ones."""

import struct
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import cbor2

from trinamo.base import StorageDamaged, StorageError
from trinamo.lsm.formats import format_of
from trinamo.lsm.rocks import RocksBatch, RocksEngine
from trinamo.world import Family
from trinamo.world.disk_space import SPACE_KEPT, is_almost_full

BATCH_SIZE: Final = 1 << 20  # bytes of all batches together
REPORT_SIZE: Final = 32 << 20  # bytes between two lines of progress: some seconds of small items

Report = Callable[[str], None]


class NodeDamaged(Exception):
    """An old store turned out to be damaged. The migration can begin again without it."""

    def __init__(self, node: str, reason: str) -> None:
        super().__init__(node, reason)
        self.node, self.reason = node, reason


class OldStores:
    """The stores of a data directory. `damaged` has the reason for each node that is left out."""

    def __init__(self, path: Path, nodes: Sequence[str], damaged: Mapping[str, str]) -> None:
        self.nodes = nodes
        self.engines: dict[str, RocksEngine] = {}
        self._path = path
        self._damaged = damaged

    def open(self, expected: int) -> None:
        """Open the stores that are not damaged. They must have the format `expected`."""
        for node in self.nodes:
            if node not in self._damaged:
                with self.reading(node):
                    self.engines[node] = RocksEngine(self._path / node, read_only=True)
                    found = format_of(self.engines[node])
                if found is None:
                    raise NodeDamaged(node, "it has no format")
                if found != expected:
                    raise StorageError(
                        f"{node} has format {found}, but other nodes have {expected}: restore all from the same copy"
                    )

    def close(self) -> None:
        for engine in self.engines.values():
            engine.close()

    @contextmanager
    def reading(self, node: str) -> Iterator[None]:
        """Raise `NodeDamaged` for what cannot be read or decoded in this block."""
        try:
            yield
        except (StorageDamaged, cbor2.CBORDecodeError, struct.error, ValueError) as error:
            raise NodeDamaged(node, str(error)) from error

    def majority(self, voters: Sequence[str]) -> Sequence[str]:
        """Return the voters that have a store. Raises `StorageDamaged` unless one of them has each committed entry."""
        present = [node for node in voters if node in self.engines]
        if len(voters) - len(present) > len(voters) // 2:
            lost = [
                f"{node} ({self._damaged.get(node, 'missing')})" for node in voters if node not in present
            ]
            raise StorageDamaged(
                f"the data of {' and '.join(lost)} is damaged, and too few copies are left: restore these directories"
            )
        return present


class NewStores:
    """Stores that are being written in the directory `path`. `expected_size` is an estimate, for the progress."""

    def __init__(self, path: Path, expected_size: int, report: Report) -> None:
        self._report = report
        self._path = path
        self._expected_size = max(expected_size, 1)
        self._engines: dict[str, RocksEngine] = {}
        self._batches: dict[tuple[str, Family], RocksBatch] = {}
        self._rows = self._size = self._written_size = self._reported_size = 0

    def put(self, nodes: Sequence[str], family: Family, key: bytes, value: bytes) -> None:
        """Put a row into the stores of these nodes."""
        for node in nodes:
            (self._batches.get((node, family)) or self._new_batch(node, family)).put(key, value)
        self._rows += 1
        self._size += (len(key) + len(value)) * len(nodes)
        if self._size - self._written_size >= BATCH_SIZE:
            self._write()

    def finish(self) -> Sequence[str]:
        """Make all rows durable. Returns the nodes that have a store."""
        self._write()
        with _writing():
            for engine in self._engines.values():
                engine.flush_data()
                engine.sync()
        return list(self._engines)

    def close(self) -> None:
        self._batches.clear()
        for engine in self._engines.values():
            engine.close()

    def _new_batch(self, node: str, family: Family) -> RocksBatch:
        if node not in self._engines:
            with _writing():
                self._engines[node] = RocksEngine(self._path / node)
        batch = self._batches[node, family] = self._engines[node].batch(family)
        return batch

    def _write(self) -> None:
        if is_almost_full(self._path):
            needed = megabytes(self._expected_size + SPACE_KEPT)
            raise StorageError(f"the disk is almost full; the migration needs about {needed} of free space")
        with _writing():
            for (node, _), batch in self._batches.items():
                self._engines[node].write(batch)
        self._batches.clear()
        self._written_size = self._size
        if self._size - self._reported_size >= REPORT_SIZE:
            self._reported_size = self._size
            percent = min(99, 100 * self._size // self._expected_size)
            self._report(f"migrated {self._rows:,} rows, about {percent} %")


def megabytes(size: int) -> str:
    return f"{size / 1e6:,.1f} MB"


@contextmanager
def _writing() -> Iterator[None]:
    """Keep an error of a new store from being taken for damage of the old one that is being read."""
    try:
        yield
    except StorageDamaged as error:
        raise StorageError(str(error)) from error
