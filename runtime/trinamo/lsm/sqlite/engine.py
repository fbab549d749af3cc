"""The portable engine in a directory. All rows are in memory, and each family also has a `RowFile`.

1. A batch of `log` is stored before `write` returns. Batches of `data` wait for `flush_data`, as in RocksDB.
2. Worker threads never change the rows in memory. A stored batch of `log` waits in a queue, and the thread that owns the
   engine applies it before the next read.
3. The files are in the subdirectory CURRENT. RocksDB needs a file of that name, so a release that knows only RocksDB fails
   to open the store. It would otherwise begin an empty database beside the files.
"""

import shutil
from collections import deque
from collections.abc import Iterable
from contextlib import ExitStack, closing, suppress
from itertools import islice
from pathlib import Path
from typing import Final

from trinamo.base import StorageError
from trinamo.lsm.layout import is_replica_state
from trinamo.lsm.portable import PortableEngine
from trinamo.lsm.row_memory import ROW_MEMORY, too_large
from trinamo.lsm.sorted_rows import ChangeBatch, SortedRows
from trinamo.lsm.sqlite.errors import storage_errors
from trinamo.lsm.sqlite.row_file import PAGE_SIZE, RowFile, connect, create_row_file
from trinamo.lsm.store_files import CURRENT, LOCK, PORTABLE
from trinamo.world import Batch, Family
from trinamo.world.files import sync_directory
from trinamo.world.heap import use_one_arena
from trinamo.world.memory_limits import process_memory
from trinamo.world.storage import DATA, LOG
from trinamo.world.threads import Lock

CHANGE_OVERHEAD: Final = 150  # bytes of Python's objects for a change that waits for a flush
START_MEMORY: Final = 24 << 20  # what a start needs after the rows, mostly for the stacks of threads


class SqliteEngine(PortableEngine):
    """The store in the directory `path`, which is locked until `close`.

    Without `with_items`, all rows are verified, but `data` keeps only the applied states and the memberships.
    """

    def __init__(self, path: Path, *, with_items: bool = True) -> None:
        super().__init__()
        if process_memory() is not None:
            use_one_arena()
        self._path = path
        self._unapplied: deque[ChangeBatch] = deque()
        self._unflushed: list[ChangeBatch] = []  # the owner appends, and a flush removes from the front
        self._bytes_written = self._bytes_flushed = 0
        self._writing_log, self._flushing = Lock(), Lock()
        self._is_shrinking_log = False
        self._files: dict[Family, RowFile] = {}
        with storage_errors("open", path / LOCK), ExitStack() as opened:
            # SQLite's lock works on every platform, and also within one process.
            lock = opened.enter_context(closing(connect(path / LOCK)))
            lock.executescript("PRAGMA journal_mode = OFF; BEGIN EXCLUSIVE;")
            opened.callback(super().close)
            _create_if_new(path)
            for family in Family:
                file = opened.enter_context(closing(RowFile(_file_of(family, path / CURRENT))))
                self._files[family] = file
            try:
                self._load(with_items)
            except MemoryError:
                raise too_large(path.parent) from None
            sync_directory(path / CURRENT)
            for file in self._files.values():
                file.checkpoint()  # writes the rows of the WAL again, because their sync may have failed
            self._opened = opened.pop_all()

    def _load(self, with_items: bool) -> None:
        with closing(self._files[LOG].read()) as rows:
            self._of(LOG).load(rows)
        with closing(self._files[DATA].read()) as rows:
            ROW_MEMORY.reserve(self._of(DATA), *self._files[DATA].measure())
            self._of(DATA).load(rows if with_items else (row for row in rows if is_replica_state(row[0])))
        if process_memory() is not None:
            bytes(START_MEMORY)  # raises `MemoryError` here, and not in the middle of the start

    def __repr__(self) -> str:
        return f"<SqliteEngine {self._path}>"

    def batch(self, family: Family) -> ChangeBatch:
        self._apply_log()  # bounds the queue while nobody reads
        return ChangeBatch(family)

    def write(self, batch: Batch) -> None:
        assert isinstance(batch, ChangeBatch)
        if batch.family is DATA:
            super().write(batch)
            self._unflushed.append(batch)
            for key, value, _ in batch.changes:
                self._bytes_written += len(key) + len(value or b"") + CHANGE_OVERHEAD
            return
        with self._writing_log:
            file = self._files[LOG]
            if file.wants_checkpoint:
                file.checkpoint()
            file.write([batch])
            self._unapplied.append(batch)

    def sync(self) -> None:
        self._files[LOG].sync()

    def flush_data(self) -> None:
        with self._flushing:
            file, written = self._files[DATA], self._bytes_written
            left = len(self._unflushed)
            self.sync()  # as RocksDB does: a power failure must not leave `data` ahead of `log`
            while True:
                batches = _first_batches(islice(self._unflushed, left), file.transaction_bytes_max())
                file.write(batches)
                del self._unflushed[: len(batches)]
                left -= len(batches)
                file.checkpoint()
                if not left:
                    break
            self._bytes_flushed = written

    def compact(self, start: bytes, end: bytes) -> None:
        # The log is first, because the flush may need its space.
        self._is_shrinking_log = True
        try:
            self._files[LOG].shrink()
        finally:
            self._is_shrinking_log = False
        try:
            self.flush_data()
        finally:
            self._files[DATA].shrink()
        super().compact(start, end)

    def data_size(self) -> int:
        return self._bytes_written - self._bytes_flushed

    def owed_size(self) -> int:
        return self.data_size() + sum(file.wal_size for file in self._files.values())

    def stalled(self) -> bool:
        return self._files[LOG].wants_checkpoint or self._is_shrinking_log

    def close(self) -> None:
        if self._unflushed:
            with suppress(StorageError):  # nothing is lost: `data` is restored from the log
                self.flush_data()
        self._opened.close()
        self._unflushed.clear()
        self._unapplied.clear()

    def _of(self, family: Family) -> SortedRows:
        if family is LOG:
            self._apply_log()
        return super()._of(family)

    def _apply_log(self) -> None:
        while self._unapplied:
            super()._of(LOG).apply(self._unapplied.popleft())


def _first_batches(batches: Iterable[ChangeBatch], wal_bytes: int) -> list[ChangeBatch]:
    """Return the batches that fill about `wal_bytes` of the WAL. A change may write a page of rows and one of the index."""
    first = []
    for batch in batches:
        first.append(batch)
        wal_bytes -= sum(2 * PAGE_SIZE + len(value or b"") for _, value, _ in batch.changes)
        if wal_bytes <= 0:
            break
    return first


def _create_if_new(path: Path) -> None:
    """Create all files by one rename, so that a file that is missing later is always damage."""
    if (path / PORTABLE).exists():
        return
    with storage_errors("create", path / CURRENT):
        if not (path / CURRENT).exists():
            new = path / f"{CURRENT}.new"
            shutil.rmtree(new, ignore_errors=True)
            new.mkdir()
            for family in Family:
                create_row_file(_file_of(family, new))
            sync_directory(new)
            new.rename(path / CURRENT)
            sync_directory(path)
            sync_directory(path.parent)
        (path / PORTABLE).write_text(
            "Trinamo's portable engine wrote this store. Releases up to 0.6.0 cannot open it.\n",
            encoding="utf-8",
        )


def _file_of(family: Family, directory: Path) -> Path:
    return directory / f"{family.value}.sqlite"
