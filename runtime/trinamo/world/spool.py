"""A spool: records that are appended once and read many times, and that may be too large for memory."""

import tempfile
import weakref
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Final

from trinamo.base import StorageError
from trinamo.world.disk_space import is_almost_full

MEMORY_MAX: Final = 1 << 20  # the data of most tests, and of all simulations, so these use no disk
_LENGTH_SIZE: Final = 4


class Spool:
    """Keeps records in memory, and moves them to a file in `directory` when they exceed `MEMORY_MAX`.

    The default is the system's temporary directory. The file has no name, so a process that is killed leaves nothing behind.
    It is deleted by `close`, or with the last reference to the spool.
    """

    def __init__(self, directory: Path | None = None) -> None:
        self._directory = directory
        name = None if directory is None else str(directory)
        self._file = tempfile.SpooledTemporaryFile(MEMORY_MAX, dir=name)  # noqa: SIM115  # see `close`
        self.close = weakref.finalize(self, _discard, self._file)
        self.end = 0
        """The position of the next record."""

    def __repr__(self) -> str:
        return f"<Spool {self.end} bytes>"

    def append(self, record: bytes) -> None:
        """Add a record. Raises `StorageError`."""
        with _as_storage_error("written"):
            if self.end + len(record) > MEMORY_MAX:
                directory = self._directory or Path(tempfile.gettempdir())  # it writes a file to find one
                if is_almost_full(directory):
                    raise StorageError(f"the disk of {directory} is almost full")
            self._file.seek(self.end)
            written = self._file.write(len(record).to_bytes(_LENGTH_SIZE) + record)
            self._file.flush()  # so that a full disk is reported now, and not to a reader
        self.end += written

    def read(self, start: int, end: int) -> Iterator[bytes]:
        """Yield the records between two positions. Several readers may take turns. Raises `StorageError`."""
        while start < end:
            with _as_storage_error("read"):
                self._file.seek(start)
                record = self._file.read(int.from_bytes(self._file.read(_LENGTH_SIZE)))
            start += _LENGTH_SIZE + len(record)
            yield record

    def positions(self, start: int, end: int) -> Iterator[int]:
        """Yield the position of each record between two positions, without reading it. Raises `StorageError`."""
        while start < end:
            yield start
            with _as_storage_error("read"):
                self._file.seek(start)
                start += _LENGTH_SIZE + int.from_bytes(self._file.read(_LENGTH_SIZE))


def _discard(file: IO[bytes]) -> None:
    with suppress(OSError):  # closing repeats a flush that has failed
        file.close()


@contextmanager
def _as_storage_error(verb: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise StorageError(f"a temporary file could not be {verb}: {error.strerror}") from error
