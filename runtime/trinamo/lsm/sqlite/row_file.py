"""The rows of one family in a SQLite database. They are read once, when the store is opened.

1. A write is one transaction in SQLite's write-ahead log (WAL). It is not synced. `sync` syncs the WAL without the
   connection, so other writes do not wait for the disk.
2. SQLite has no checksums for its pages, so each row has one. SQLite's integrity check finds missing rows.
3. SQLite accepts a database whose WAL is missing. So `user_version` is 1 in the main file and 0 in the WAL. Whoever merges
   and removes the WAL leaves a 0, and a 1 without a WAL means that writes are lost.
4. Every changed page passes through the WAL, also for a delete. So a transaction is kept to a share of the free space, and the
   WAL of a failed one is truncated.
"""

import os
import sqlite3
import sys
from collections.abc import Generator, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Final
from zlib import crc32

from trinamo.base import StorageDamaged, StorageError
from trinamo.lsm.sorted_rows import ChangeBatch
from trinamo.lsm.sqlite.errors import storage_errors
from trinamo.lsm.sqlite.wal import check_wal
from trinamo.world.disk_space import free_bytes
from trinamo.world.threads import Lock

WAL_SIZE_MAX: Final = 4 << 20  # SQLite's default
PAGE_SIZE: Final = 4_096  # SQLite's default
FREE_SPACE_SHARES: Final = (
    16  # several nodes may share the disk, and a checkpoint needs the space of the WAL again
)
VACUUM_STEP_PAGES: Final = 2_000
STATEMENT_ROWS_MAX: Final = 256  # a worker thread waits for Python's global lock after each statement

_WAL_VERSIONS: Final = slice(18, 20)  # here and below: fields of the database header
_USER_VERSION: Final = slice(60, 64)
_SCHEMA: Final = """
    PRAGMA auto_vacuum = INCREMENTAL;
    CREATE TABLE rows (key BLOB NOT NULL UNIQUE, checksum INTEGER NOT NULL, value BLOB NOT NULL);
    PRAGMA journal_mode = WAL;
"""
_SETTINGS: Final = """
    PRAGMA locking_mode = EXCLUSIVE;
    PRAGMA synchronous = NORMAL;
    PRAGMA checkpoint_fullfsync = ON;
    PRAGMA wal_autocheckpoint = 0;
    PRAGMA secure_delete = OFF;
    PRAGMA temp_store = MEMORY;
"""


def connect(path: Path) -> sqlite3.Connection:
    """Return a connection that any thread may use, and that does not wait for locks."""
    return sqlite3.connect(path.absolute(), timeout=0, isolation_level=None, check_same_thread=False)


def create_row_file(path: Path) -> None:
    """Create a database without rows."""
    with closing(connect(path)) as database:
        database.executescript("PRAGMA locking_mode = EXCLUSIVE;" + _SCHEMA)


class RowFile:
    """An existing database. Any thread may use it. Call `read` and then `checkpoint` before the first write."""

    def __init__(self, path: Path) -> None:
        self.wants_checkpoint = False
        self.wal_size = 0
        """The bytes that the next checkpoint copies."""
        self._path = path
        self._wal_path = path.with_name(f"{path.name}-wal")
        self._lock = Lock()
        with storage_errors("open", path), ExitStack() as opened:
            needs_wal = self._needs_wal()
            if self._wal_path.exists():
                check_wal(self._wal_path)
            elif needs_wal:
                raise StorageDamaged(f"{self._wal_path} is missing")
            opened.callback(self._restore_empty_wal)
            self._database = opened.enter_context(closing(connect(path)))
            self._database.executescript(_SETTINGS)
            self._wal = opened.enter_context(self._wal_path.open("r+b", buffering=0))
            self._opened = opened.pop_all()

    def measure(self) -> tuple[int, int]:
        """Return the number of rows, and the bytes of their keys and values."""
        with self._using("read") as database:
            [(count, size)] = database.execute(
                "SELECT count(*), total(length(key) + length(value)) FROM rows"
            )
        return count, int(size)

    def read(self) -> Generator[tuple[bytes, bytes]]:
        """Yield all rows. Raises `StorageDamaged`."""
        with self._using("read") as database:
            database.text_factory = bytes  # damage may turn any value into invalid text
            if database.execute("PRAGMA integrity_check(1)").fetchall() != [(b"ok",)]:
                raise StorageDamaged(f"{self._path} fails SQLite's integrity check")
            with closing(database.execute("SELECT key, checksum, value FROM rows")) as rows:
                for key, checksum, value in rows:
                    are_bytes = isinstance(key, bytes) and isinstance(value, bytes)
                    if not are_bytes or checksum != _checksum(key, value):
                        raise StorageDamaged(f"a row of {self._path} has a wrong checksum")
                    yield key, value

    def write(self, batches: Iterable[ChangeBatch]) -> None:
        """Apply the batches in one transaction."""
        try:
            self._write(batches)
        except StorageError:
            with suppress(StorageError):
                self.checkpoint()
            raise

    def _write(self, batches: Iterable[ChangeBatch]) -> None:
        with self._using("write") as database:
            with database:
                database.execute("BEGIN")
                latest: dict[bytes, bytes | None] = {}
                for batch in batches:
                    for key, value, end in batch.changes:
                        if end is None:
                            latest[key] = value
                            continue
                        _write_rows(database, latest)
                        latest.clear()
                        database.execute("DELETE FROM rows WHERE key >= ? AND key < ?", (key, end))
                _write_rows(database, latest)
            self.wal_size = self._wal.seek(0, os.SEEK_END)
            self.wants_checkpoint = self.wal_size > WAL_SIZE_MAX

    def transaction_bytes_max(self) -> int:
        """Return how much the next transaction may add to the WAL."""
        with storage_errors("write", self._path):
            return free_bytes(self._path.parent) // FREE_SPACE_SHARES

    def sync(self) -> None:
        """Make all writes survive a machine crash."""
        if self._wal.closed:
            raise StorageError("the engine is closed")
        with storage_errors("sync", self._path):
            os.fsync(self._wal)
            if sys.platform == "darwin":  # there, fsync leaves the bytes in the drive's cache
                import fcntl

                with suppress(OSError):  # some file systems lack it
                    fcntl.fcntl(self._wal, fcntl.F_FULLFSYNC)

    def checkpoint(self) -> None:
        """Move all writes from the WAL to the main file, and sync it."""
        with self._using("flush") as database:
            database.executescript(
                "PRAGMA user_version = 1; PRAGMA wal_checkpoint(TRUNCATE); PRAGMA user_version = 0;"
            )
            self.wants_checkpoint, self.wal_size = False, 0

    def shrink(self) -> None:
        """Return the pages of deleted rows to the file system."""
        with self._using("compact") as database:
            [(free,)] = database.execute("PRAGMA freelist_count")
        self.checkpoint()
        while free > 0:
            # To move a page also changes the page that points to it.
            pages = min(VACUUM_STEP_PAGES, 1 + self.transaction_bytes_max() // (2 * PAGE_SIZE))
            with self._using("compact") as database:
                database.executescript(f"PRAGMA incremental_vacuum({pages})")
            self.checkpoint()
            free -= pages

    def close(self) -> None:
        with self._lock:
            self._opened.close()

    @contextmanager
    def _using(self, verb: str) -> Iterator[sqlite3.Connection]:
        with self._lock, storage_errors(verb, self._path):
            yield self._database

    def _needs_wal(self) -> bool:
        with self._path.open("rb") as file:
            header = file.read(_USER_VERSION.stop)
        if header[_WAL_VERSIONS] != b"\x02\x02":  # SQLite takes an empty file for a new database
            raise StorageDamaged(f"the header of {self._path} is damaged")
        return any(header[_USER_VERSION])

    def _restore_empty_wal(self) -> None:
        """If `checkpoint` failed halfway, SQLite has merged and removed a WAL that lacked the 0 (rule 3)."""
        with suppress(OSError, StorageDamaged):  # the next opening reports it
            if self._needs_wal():
                self._wal_path.touch()


def _write_rows(database: sqlite3.Connection, latest: dict[bytes, bytes | None]) -> None:
    changes = list(latest.items())
    for first in range(0, len(changes), STATEMENT_ROWS_MAX):
        some = changes[first : first + STATEMENT_ROWS_MAX]
        if deleted := [key for key, value in some if value is None]:
            database.execute(f"DELETE FROM rows WHERE key IN ({','.join('?' * len(deleted))})", deleted)
        if rows := [(key, _checksum(key, value), value) for key, value in some if value is not None]:
            places = ",".join(["(?,?,?)"] * len(rows))
            database.execute(f"REPLACE INTO rows VALUES {places}", [field for row in rows for field in row])


def _checksum(key: bytes, value: bytes) -> int:
    return crc32(value, crc32(key, len(key)))
