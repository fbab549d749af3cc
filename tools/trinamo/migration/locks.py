"""Keeps other processes away while the stores of a data directory are rewritten. Functions raise `StorageError` and `OSError`."""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from trinamo.base import StorageError
from trinamo.lsm.formats import MIGRATION_DIRECTORY
from trinamo.lsm.store_files import LOCK
from trinamo.world.files import remove_locked, try_lock

_IN_USE: Final = "it is in use by another process"

if sys.platform == "win32":

    @contextmanager
    def locked_directory(path: Path) -> Iterator[None]:
        """Windows cannot lock a directory."""
        name = path / f"{MIGRATION_DIRECTORY}.lock"
        with name.open("a+b", buffering=0) as file:
            if not try_lock(file):
                raise StorageError(_IN_USE)
            try:
                yield
            finally:
                remove_locked(file, name)

    @contextmanager
    def locked_store(store: Path) -> Iterator[None]:
        """Only check the lock of RocksDB: Windows renames no directory with an open file, whoever has opened it."""
        try:
            (store / LOCK).open("ab").close()
        except PermissionError as error:
            raise StorageError(_IN_USE) from error
        yield

else:
    import fcntl

    @contextmanager
    def locked_directory(path: Path) -> Iterator[None]:
        """Lock out other rewrites, and the servers that start and find `MIGRATION_DIRECTORY`."""
        with _locked(path, os.O_RDONLY, fcntl.flock):
            yield

    @contextmanager
    def locked_store(store: Path) -> Iterator[None]:
        """Lock a store as both engines do. The lock also ends if this process closes an engine that has locked it."""
        with _locked(store / LOCK, os.O_RDWR | os.O_CREAT, fcntl.lockf):
            yield

    @contextmanager
    def _locked(path: Path, flags: int, lock: Callable[[int, int], object]) -> Iterator[None]:
        descriptor = os.open(path, flags, 0o644)
        try:
            try:
                lock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except (BlockingIOError, PermissionError) as error:
                raise StorageError(_IN_USE) from error
            yield
        finally:
            os.close(descriptor)
