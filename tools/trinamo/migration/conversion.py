"""Moves the stores of a data directory to the other engine (docs/reference/upgrading.md).

1. Both engines hold the same rows, so they are copied without a look at their meaning. The directory's other files stay.
2. Each copy is closed, opened again, and compared with its source. Only when all agree are the stores exchanged (`exchange`).
3. One store is open at a time, because the portable engine keeps all rows of a store in memory.
"""

import errno
import hashlib
import struct
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Final

from trinamo.base import StorageDamaged, StorageError
from trinamo.base.byte_sizes import size_text
from trinamo.lsm.choice import open_in_directory
from trinamo.lsm.conversion_advice import require_rocksdb_for
from trinamo.lsm.formats import FORMAT, SUBSETS, format_of
from trinamo.lsm.memory_probe import exceeds_memory
from trinamo.lsm.rocks import RocksEngine
from trinamo.lsm.sorted_rows import ROW_OVERHEAD
from trinamo.lsm.store_files import EngineName, engine_of, find_stores
from trinamo.migration.directory import migrate_locked
from trinamo.migration.exchange import Exchange
from trinamo.migration.locks import locked_directory, locked_store
from trinamo.migration.other_files import check_other_files
from trinamo.migration.stores import BATCH_SIZE, Report
from trinamo.world import Engine, Family
from trinamo.world.disk_space import is_almost_full

TITLES: Final[dict[EngineName, str]] = {"rocksdb": "RocksDB", "portable": "the portable engine"}
FLUSH_SIZE: Final = 16 << 20  # far less than the space that is kept on a disk
_LENGTHS: Final = struct.Struct(">II")
_END: Final = b"\xff" * 9  # after all keys


def convert(path: Path, target: EngineName, report: Report) -> list[str]:
    """Give all stores the engine `target`, and return the nodes that had another one. `report` gets lines for the user.

    Raises `StorageError`. Then the directory has all its data.
    """
    try:
        with locked_directory(path), ExitStack() as locks:
            migrate_locked(path, report)
            engines = engines_of(path)
            if not engines:
                raise StorageError(
                    "it has no Trinamo data: name the directory of --data, which has n1, n2, ..."
                )
            stores = [path / node for node, engine in engines.items() if engine != target]
            if stores:
                require_rocksdb_for(path, target)
            for store in stores:
                _check_movable(store)
                check_other_files(store, target)
                locks.enter_context(locked_store(store))
            if target == "portable":
                _check_memory(stores)
            if stores:
                report(f"converting {path} to {TITLES[target]}; it is safe to interrupt this")
                _replace(stores, target, Exchange(path), locks, report)
            return [store.name for store in stores]
    except (StorageError, OSError) as error:
        raise StorageError(
            f"data directory {path} was not converted, and no data was lost: {error}"
        ) from error


def engines_of(path: Path) -> dict[str, EngineName]:
    """Return the engine of each node that has data. Raises `OSError`."""
    return {node: engine for node in find_stores(path) if (engine := engine_of(path / node))}


def _check_movable(store: Path) -> None:
    """A store that lies elsewhere would end the exchange halfway, or would be left behind."""
    is_elsewhere = store.is_symlink() or store.is_junction() or store.is_mount()
    try:  # only this finds a bind mount of the same file system: Linux compares the mounts before it looks for the file
        (store / "no such file").rename(store.parent / "no such file")
    except OSError as error:
        is_elsewhere |= error.errno == errno.EXDEV
    if is_elsewhere:
        raise StorageError(f"{store} is a link or a mount point: convert a copy that has plain directories")


def _check_memory(stores: Sequence[Path]) -> None:
    size = 0
    for store in stores:
        with _source(store) as engine:
            rows = engine.scan(Family.DATA, b"", _END)
            size += sum(len(key) + len(value) + ROW_OVERHEAD for key, value in rows)
    if size and (described := exceeds_memory(size)):
        raise StorageError(
            f"the portable engine keeps all data in memory, and it would not fit: {described}. "
            "Delete tables or backups, or set that variable higher, also for the server"
        )


def _replace(
    stores: Sequence[Path], target: EngineName, exchange: Exchange, locks: ExitStack, report: Report
) -> None:
    try:
        exchange.begin()
        for store in stores:
            copy = exchange.new / store.name
            copy.mkdir()
            with _source(store) as source:
                rows, size = _copy(source, copy, target)
                expected = _digest(source)
            locks.enter_context(locked_store(store))  # the portable engine has ended the first lock
            with closing(_open(copy)) as engine:
                if _digest(engine) != expected:
                    raise StorageError(f"the copy of {store.name} differs from its source")
            report(f"copied and verified {store.name}: {rows:,} rows, {size_text(size)}")
        exchange.commit([store.name for store in stores], ())
    except BaseException:
        with suppress(OSError):  # the next start does the rest
            exchange.recover()
        raise


def _copy(source: Engine, copy: Path, target: EngineName) -> tuple[int, int]:
    """Write a durable copy, and return the number and the bytes of its rows."""
    count = size = 0
    with closing(open_in_directory(copy, target)) as engine:
        for family in Family:
            for rows in _batches(source.scan(family, b"", _END)):
                if is_almost_full(copy):
                    raise StorageError(
                        "the disk is almost full, and must have room for a second copy of the data"
                    )
                batch = engine.batch(family)
                for key, value in rows:
                    batch.put(key, value)
                    size += len(key) + len(value)
                count += len(rows)
                engine.write(batch)
                if engine.data_size() >= FLUSH_SIZE:
                    engine.flush_data()
        engine.flush_data()
        engine.sync()
    return count, size


def _batches(rows: Iterator[tuple[bytes, bytes]]) -> Iterator[list[tuple[bytes, bytes]]]:
    batch: list[tuple[bytes, bytes]] = []
    size = 0
    for row in rows:
        batch.append(row)
        size += len(row[0]) + len(row[1])
        if size >= BATCH_SIZE:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


def _digest(engine: Engine) -> bytes:
    digest = hashlib.sha256()
    for family in Family:
        for key, value in engine.scan(family, b"", _END):
            digest.update(_LENGTHS.pack(len(key), len(value)) + key + value)
        digest.update(_LENGTHS.pack(0, 0))
    return digest.digest()


def _open(store: Path) -> Engine:
    if engine_of(store) == "rocksdb":
        return RocksEngine(store, read_only=True)
    return open_in_directory(store, "portable")


@contextmanager
def _source(store: Path) -> Iterator[Engine]:
    try:
        with closing(_open(store)) as engine:
            if (found := format_of(engine)) not in {None, FORMAT, *SUBSETS}:
                raise StorageError(
                    f"{store.name} has format {found}, and this version converts formats up to {FORMAT}"
                )
            yield engine
    except StorageDamaged as error:
        raise StorageError(
            f"{error}. If {store} is damaged and most other nodes are not, move it elsewhere: "
            "the next start copies its data from them"
        ) from error
