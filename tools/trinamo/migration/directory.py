"""Migrates a data directory: locks it, writes new stores beside the old ones, and exchanges them.

One rename commits the migration: that of the first new store. Before it, the earlier version can still open and change the
directory, so an interrupted migration begins again. After it, that version rejects the directory, and the next start finishes the
exchange.
"""

import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Final

from trinamo.base import StorageDamaged, StorageError
from trinamo.lsm.formats import find_format, find_stores
from trinamo.migration import from_format1
from trinamo.migration.exchange import Exchange
from trinamo.migration.locks import locked_directory, locked_store
from trinamo.migration.stores import NewStores, NodeDamaged, OldStores, Report, megabytes

_IS_WINDOWS: Final = sys.platform == "win32"

MIGRATIONS: Final[dict[int, Callable[[OldStores, NewStores], None]]] = {1: from_format1.rewrite}
"""For each format in `trinamo.lsm.formats.MIGRATED`, the function that writes its stores in a later format."""


def migrate(path: Path, report: Report) -> None:
    """Bring a data directory to a format that this version opens. `report` is called with lines for the user.

    Raises `StorageError`. Then the directory has all its data, and the next call tries again.
    """
    try:
        with locked_directory(path):
            migrate_locked(path, report)
    except (StorageError, OSError) as error:
        kind = StorageDamaged if isinstance(error, StorageDamaged) else StorageError
        raise kind(f"data directory {path} was not migrated, and no data was lost: {error}") from error


def migrate_locked(path: Path, report: Report) -> None:
    """Do what `migrate` does, in a directory that the caller has locked. Also raises `OSError`."""
    exchange = Exchange(path)
    exchange.recover()
    while (found := find_format(path)) in MIGRATIONS:
        assert found is not None
        if _IS_WINDOWS:
            raise StorageError(
                "it has an earlier format, which Windows cannot migrate: open it once in WSL or a container"
            )
        _migrate_from(found, path, exchange, report)


def recover(path: Path) -> None:
    """Only finish or undo an exchange of stores that was interrupted. Raises `StorageError`."""
    try:
        with locked_directory(path):
            Exchange(path).recover()
    except (StorageError, OSError) as error:
        raise StorageError(f"data directory {path}: {error}") from error


def _migrate_from(found: int, path: Path, exchange: Exchange, report: Report) -> None:
    nodes = find_stores(path)
    with ExitStack() as locks:
        for node in nodes:
            locks.enter_context(locked_store(path / node))
        size = sum(
            file.stat().st_size for node in nodes for file in (path / node).iterdir() if _has_rows(file)
        )
        report(f"migrating {path} from format {found} ({megabytes(size)}); it is safe to interrupt this")
        damaged: dict[str, str] = {}
        while True:
            try:
                written = _write(found, OldStores(path, nodes, damaged), exchange, size, report)
                break
            except NodeDamaged as error:
                damaged[error.node] = error.reason
        exchange.commit(written, damaged)
    for node, reason in damaged.items():
        report(
            f"{node} was damaged ({reason}); its data came from the other nodes, its files are in {node}.damaged"
        )
    report(f"migrated {path}")


def _write(found: int, old: OldStores, exchange: Exchange, size: int, report: Report) -> Sequence[str]:
    """Write the new stores, and return their nodes. After an error nothing is left of them."""
    try:
        exchange.begin()
        with closing(old), closing(NewStores(exchange.new, size, report)) as new:
            old.open(found)
            MIGRATIONS[found](old, new)
            return sorted(new.finish(), key=lambda node: int(node[1:]))
    except BaseException:
        with suppress(OSError):  # the next start removes the rest
            exchange.recover()
        raise


def _has_rows(file: Path) -> bool:
    return file.suffix in (".sst", ".log")
