"""Looks at the files that are open, which no audit event tells about. It has three parts:

* `OpenFiles` finds changes to files that were open before the sensors listened, such as the database of a module's connection.
* `FilePositions` rewinds open files, so that a further run reads the same data.
* The functions name the files whose changes have a known cause: output, logs, tools and other processes.

Only Linux tells the names of open files, in /proc. The functions of `os` are bound at import, because a test may mock them.
"""

import logging
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from os import SEEK_CUR, SEEK_SET, fstat, listdir, lseek, lstat, readlink
from stat import S_ISREG, S_IWUSR
from typing import Final

from trinamo.testing.side_effects.files import is_log, shown
from trinamo.testing.side_effects.outputs import outputs
from trinamo.testing.side_effects.paths import basename, realpath

ALL_DESCRIPTORS_MAX: Final = 20_000

_DESCRIPTORS: Final = "/proc/self/fd"
_FILE_HANDLER: Final = logging.FileHandler


class OpenFiles:
    """The files that are open for writing when this object is created."""

    def __init__(self) -> None:
        self._versions = dict(_versions())

    def changed(self) -> list[str]:
        """Return those that have changed since then. SQLite's write-ahead log is named as its database."""
        paths = [path for path, version in _versions() if self._versions.get(path, version) != version]
        return [shown(path.removesuffix("-wal")) for path in paths if not is_log_or_tool_file(path)]


class FilePositions:
    """The position in each file that is open when this object is created."""

    def __init__(self) -> None:
        self._saved: list[tuple[int, int, object]] = []
        """Each descriptor with its position and its `_identity`."""
        with suppress(OSError):
            for descriptor in map(int, listdir(_DESCRIPTORS)):
                with suppress(OSError):  # it is closed, or has no position
                    # A process that shares the descriptor moves its position by writing. The identity is read before the
                    # position, so that `restore` sees such a write, and does not take it for a read.
                    identity = _identity(descriptor)
                    self._saved.append((descriptor, lseek(descriptor, 0, SEEK_CUR), identity))

    def restore(self) -> None:
        """Rewind the files that have only been read since then."""
        for descriptor, position, identity in self._saved:
            with suppress(OSError):  # it was closed meanwhile
                if lseek(descriptor, 0, SEEK_CUR) != position and _identity(descriptor) == identity:
                    lseek(descriptor, position, SEEK_SET)


def _identity(descriptor: int) -> object:
    """Return a value that changes when the file is written, or when the descriptor leads to another file."""
    status = fstat(descriptor)
    return status.st_ino, status.st_size, status.st_mtime_ns


def _versions() -> Iterator[tuple[str, tuple[int, int]]]:
    """Yield the path of each file that this process has open for writing, with its size and its time of change."""
    try:
        descriptors = listdir(_DESCRIPTORS)
    except OSError:
        return
    ignored = outputs()
    for descriptor in descriptors:
        with suppress(OSError):  # it was closed meanwhile
            status, link = fstat(int(descriptor)), f"{_DESCRIPTORS}/{descriptor}"
            is_named_file = S_ISREG(status.st_mode) and status.st_nlink > 0
            is_output = (status.st_dev, status.st_ino) in ignored
            # The permissions of a link in /proc show the mode in which the file was opened.
            if is_named_file and not is_output and lstat(link).st_mode & S_IWUSR:
                yield readlink(link), (status.st_size, status.st_mtime_ns)


def writable_files() -> list[str]:
    """Return the paths of the files that are open for writing."""
    return [path for path, _ in _versions()]


def files_of_other_processes() -> set[str]:
    """Return the paths that only other processes have open for writing, such as the output of a server."""
    paths = set()
    with suppress(OSError):
        for link in islice(_all_descriptors(), ALL_DESCRIPTORS_MAX):
            with suppress(OSError):  # it was closed meanwhile
                if lstat(link).st_mode & S_IWUSR:
                    paths.add(readlink(link))
    return paths.difference(writable_files())


def _all_descriptors() -> Iterator[str]:
    """Yield the link in /proc for each descriptor of each process. The highest process IDs, mostly the newest, come first."""
    for process in filter(str.isdigit, reversed(listdir("/proc"))):
        with suppress(OSError):  # it has ended, or belongs to another user
            yield from (f"/proc/{process}/fd/{each}" for each in listdir(f"/proc/{process}/fd"))


def is_log_or_tool_file(path: str) -> bool:
    """Whether a file is a log, one of SQLite's helper files, or the data of coverage.py."""
    if is_log(path) or path.endswith(("-shm", "-journal")) or basename(path).startswith(".coverage"):
        return True
    return path in map(realpath, log_files())


def log_files() -> list[str]:
    return [each.baseFilename for each in log_handlers() if isinstance(each, _FILE_HANDLER)]


def log_handlers() -> list[logging.Handler]:
    loggers = [logging.root, *logging.root.manager.loggerDict.values()]
    return [handler for logger in loggers for handler in getattr(logger, "handlers", ())]
