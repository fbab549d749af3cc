"""Finds changes to the files that were open before the sensors listened, such as the database of a module's connection.

Only Linux tells their names. The functions of `os` are bound at import, because a test may mock them.
"""

import logging
from collections.abc import Iterator
from contextlib import suppress
from os import fstat, listdir, lstat, readlink
from stat import S_ISREG, S_IWUSR
from typing import Final

from trinamo.testing.side_effects.files import is_log, shown
from trinamo.testing.side_effects.paths import basename, realpath

_DESCRIPTORS: Final = "/proc/self/fd"


class OpenFiles:
    """The files that are open for writing at its creation."""

    def __init__(self) -> None:
        self._versions = dict(_versions())

    def changed(self) -> list[str]:
        paths = [path for path, version in _versions() if self._versions.get(path, version) != version]
        return [shown(each.removesuffix("-wal")) for each in paths if not _is_housekeeping(each)]


def _versions() -> Iterator[tuple[str, tuple[int, int]]]:
    """Yield each path with its size and its time of change."""
    try:
        descriptors = listdir(_DESCRIPTORS)
        outputs = {fstat(each).st_ino for each in (1, 2)}
    except OSError:
        return
    for each in descriptors:
        with suppress(OSError):  # it was closed meanwhile
            status, link = fstat(int(each)), f"{_DESCRIPTORS}/{each}"
            is_named_file = S_ISREG(status.st_mode) and status.st_nlink > 0
            if is_named_file and status.st_ino not in outputs and lstat(link).st_mode & S_IWUSR:
                yield readlink(link), (status.st_size, status.st_mtime_ns)


def _is_housekeeping(path: str) -> bool:
    if is_log(path) or path.endswith(("-shm", "-journal")) or basename(path).startswith(".coverage"):
        return True
    loggers = [logging.root, *logging.root.manager.loggerDict.values()]
    handlers = (handler for logger in loggers for handler in getattr(logger, "handlers", ()))
    return any(
        realpath(each.baseFilename) == path for each in handlers if isinstance(each, logging.FileHandler)
    )
