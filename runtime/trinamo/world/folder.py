"""A folder: named files that are written once, and that appear whole or not at all."""

import os
import tempfile
import weakref
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import IO, Final, Protocol

from trinamo.base import StorageError
from trinamo.world.disk_space import is_almost_full
from trinamo.world.files import make_synced_directory, sync_directory, try_lock
from trinamo.world.spool import MEMORY_MAX
from trinamo.world.threads import Lock

_LOCK: Final = "LOCK"
_UNFINISHED: Final = "UNFINISHED"


class Folder(Protocol):
    """Its methods block, may be called from any thread, and raise `StorageError`."""

    @property
    def is_durable(self) -> bool:
        """Whether the files outlast the process."""

    def sizes(self) -> dict[str, int]:
        """Return the size of each file, by name."""

    def create(self, name: str, parts: Iterable[bytes]) -> None:
        """Write a new file. It never replaces one, and leaves the space that a disk keeps."""

    def read(self, name: str, position: int, size: int) -> bytes:
        """Return `size` bytes of a file, or fewer at its end."""

    def remove(self, name: str) -> bool:
        """Remove a file, and return whether it existed."""

    def clean(self) -> None:
        """Free the space of a file whose writer was killed."""


class DirectoryFolder:
    """A directory that several processes may share. It is created with its first file, which survives a power failure."""

    is_durable = True

    def __init__(self, path: Path) -> None:
        self._path = path

    def __repr__(self) -> str:
        return f"<DirectoryFolder {self._path}>"

    def sizes(self) -> dict[str, int]:
        found = {}
        with _as_storage_error(self._path), suppress(FileNotFoundError):
            for name in sorted(set(os.listdir(self._path)) - {_LOCK, _UNFINISHED}):
                with suppress(FileNotFoundError):
                    found[name] = (self._path / name).stat().st_size
        return found

    def create(self, name: str, parts: Iterable[bytes]) -> None:
        path, unfinished = self._path / name, self._path / _UNFINISHED
        with _as_storage_error(self._path):
            make_synced_directory(self._path)
            with (self._path / _LOCK).open("ab", buffering=0) as lock:
                if not try_lock(lock):
                    raise StorageError(f"another process is writing to {self._path}; try again")
                if path.exists():
                    raise StorageError(f"{path} exists")
                try:
                    with unfinished.open("wb") as file:
                        _write(file, parts, self._path)
                        os.fsync(file.fileno())
                    unfinished.rename(path)
                finally:
                    unfinished.unlink(missing_ok=True)
            sync_directory(self._path)

    def read(self, name: str, position: int, size: int) -> bytes:
        with _as_storage_error(self._path / name), (self._path / name).open("rb") as file:
            file.seek(position)
            return file.read(size)

    def remove(self, name: str) -> bool:
        with _as_storage_error(self._path / name), suppress(FileNotFoundError):
            (self._path / name).unlink()
            sync_directory(self._path)
            return True
        return False

    def clean(self) -> None:
        with _as_storage_error(self._path):
            if (self._path / _UNFINISHED).exists():
                with (self._path / _LOCK).open("ab", buffering=0) as lock:
                    if try_lock(lock):  # otherwise its writer is alive
                        (self._path / _UNFINISHED).unlink(missing_ok=True)


class TemporaryFolder:
    """Files that end with the process. Small ones are in memory, and the others are temporary files without a name."""

    is_durable = False

    def __init__(self) -> None:
        self._files: dict[str, IO[bytes]] = {}
        self._lock = Lock()  # readers share the position of a file
        # With `__del__`, the garbage collector might finalize a file first, which warns.
        weakref.finalize(self, _close_all, self._files)

    def __repr__(self) -> str:
        return f"<TemporaryFolder {list(self._files)}>"

    def sizes(self) -> dict[str, int]:
        with self._lock:
            return {name: file.seek(0, os.SEEK_END) for name, file in sorted(self._files.items())}

    def create(self, name: str, parts: Iterable[bytes]) -> None:
        with _as_storage_error("a temporary file"), ExitStack() as on_failure:
            file = on_failure.enter_context(tempfile.SpooledTemporaryFile(MEMORY_MAX))
            _write(file, parts, None)
            with self._lock:
                if self._files.setdefault(name, file) is not file:
                    raise StorageError(f"{name} exists")
            on_failure.pop_all()

    def read(self, name: str, position: int, size: int) -> bytes:
        with _as_storage_error("a temporary file"), self._lock:
            if name not in self._files:
                raise StorageError(f"{name} was removed")
            self._files[name].seek(position)
            return self._files[name].read(size)

    def remove(self, name: str) -> bool:
        with self._lock:
            if (file := self._files.pop(name, None)) is not None:
                file.close()
            return file is not None

    def clean(self) -> None:
        """The operating system does that."""


def _close_all(files: dict[str, IO[bytes]]) -> None:
    for file in files.values():
        file.close()


def _write(file: IO[bytes], parts: Iterable[bytes], directory: Path | None) -> None:
    """Fill a file in `directory`. None stands for a temporary file, which begins in memory."""
    for part in parts:
        if directory is not None or file.tell() + len(part) > MEMORY_MAX:
            directory = directory or Path(tempfile.gettempdir())
            if is_almost_full(directory):
                raise StorageError(f"the disk of {directory} is almost full")
        file.write(part)
    file.flush()


@contextmanager
def _as_storage_error(subject: Path | str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise StorageError(f"{subject}: {error.strerror}") from error
