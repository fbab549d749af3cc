"""Finds the project's files that native code has written. Such code raises no audit event, so only its result can be seen.

A file counts if it has changed since a `Mark`, no sensor has seen the write, and this process can have made it. Linux counts
the bytes that a process writes. That tells our writes from those of editors and other workers, and saves most listings.

The functions of `os` are bound at import, because a test may mock them.
"""

import os
import re
import tempfile
import threading
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from os import O_RDONLY, close, fstat, lseek, read, scandir, stat, write
from os import open as open_descriptor
from stat import S_ISDIR
from typing import Final, NamedTuple

from trinamo.testing.side_effects.files import Files
from trinamo.testing.side_effects.open_files import is_log_or_tool_file, log_files, writable_files
from trinamo.testing.side_effects.paths import realpath

ENTRIES_MAX: Final = 5_000  # of one listing
FOLDER_ENTRIES_MAX: Final = 500  # so that one large folder does not hide the others

_IGNORED_NAME: Final = re.compile(r"[.#].*|.*(~|\.py[ci]?)|__pycache__|node_modules|cdk\.out")
"""Hidden files, editors' backups, source code and dependencies."""
_IGNORED_FOLDER_MARKS: Final = frozenset({"pyvenv.cfg", "conda-meta", "CACHEDIR.TAG"})
_OWN_THREADS: Final = ("trinamo", "trinamo-progress")


class Mark(NamedTuple):
    """The start of a period in which files are watched."""

    time_ns: int
    written: int | None
    """The bytes that the process had written, if the system counts them."""
    harmless: dict[object, int]
    """The byte counts of output, of logs and of Trinamo's threads."""


class ChangedFiles:
    """The sensor for the files below the project's root."""

    def __init__(self, root: str, files: Files) -> None:
        self._root = realpath(root)
        self._files = files
        # Tests freeze Python's clocks, and the time of files lags behind those. So a file serves as the clock.
        self._clock = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115  # `close` closes it
        self._listed = dict(self._list())
        # A file that is empty at the start is probably where `tee` puts the run's output.
        self._outputs = {path for path, status in self._listed.items() if not status.st_size}
        self._outputs.update(writable_files())

    def close(self) -> None:
        self._clock.close()

    def mark(self) -> Mark:
        descriptor = self._clock.fileno()
        lseek(descriptor, 0, os.SEEK_SET)
        write(descriptor, b".")
        return Mark(fstat(descriptor).st_mtime_ns, _bytes_written("self"), _harmless_counts())

    def since(self, mark: Mark) -> list[str]:
        """Return the real paths that have been written since a mark. Each change is returned only once."""
        written = float("inf")
        if mark.written is not None and (total := _bytes_written("self")) is not None:
            written = total - mark.written
            if written == 0 or written == _harmless_bytes_since(mark):
                return []
        earlier, self._listed = self._listed, dict(self._list())
        changed = []
        for path, status in self._listed.items():
            old = earlier.get(path)
            if status.st_mtime_ns < mark.time_ns or _is_unchanged(old, status):
                continue
            growth = status.st_size - (old.st_size if old else 0)
            may_be_ours = growth <= written or S_ISDIR(status.st_mode)
            if may_be_ours and not self._is_explained(path, status):
                changed.append(path)
        return changed

    def _is_explained(self, path: str, status: os.stat_result) -> bool:
        return path in self._outputs or self._files.has_sensed(path, status) or is_log_or_tool_file(path)

    def _list(self) -> Iterator[tuple[str, os.stat_result]]:
        """Yield the files, the shallowest first. A folder that is too large to list stands for its new files."""
        folders, left = deque([self._root]), ENTRIES_MAX
        while folders and left > 0:
            folder = folders.popleft()
            try:
                with scandir(folder) as found:
                    entries = list(islice(found, FOLDER_ENTRIES_MAX))
                if folder != self._root and any(each.name in _IGNORED_FOLDER_MARKS for each in entries):
                    continue
                if len(entries) == FOLDER_ENTRIES_MAX:
                    yield folder, stat(folder)
            except OSError:  # it is gone or unreadable
                continue
            left -= len(entries)
            for entry in entries:
                if _IGNORED_NAME.fullmatch(entry.name):
                    continue
                with suppress(OSError):
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(entry.path)
                    elif entry.is_file(follow_symlinks=False):
                        yield entry.path, entry.stat()


def _is_unchanged(old: os.stat_result | None, new: os.stat_result) -> bool:
    return old is not None and (old.st_size, old.st_mtime_ns) == (new.st_size, new.st_mtime_ns)


def _bytes_written(task: str) -> int | None:
    """Return the bytes that a process or thread has written to files and pipes. Only Linux counts them."""
    try:
        descriptor = open_descriptor(f"/proc/{task}/io", O_RDONLY)
        try:
            found = re.search(rb"wchar: ([1-9]\d*)", read(descriptor, 1_000))  # some sandboxes always show 0
        finally:
            close(descriptor)
    except OSError:
        return None
    return int(found[1]) if found else None


def _harmless_counts() -> dict[object, int]:
    counts: dict[object, int] = {}
    outputs: list[int | str] = [1, 2, *log_files()]
    for output in outputs:
        with suppress(OSError):
            status = stat(output)
            counts[status.st_dev, status.st_ino] = status.st_size
    for thread in threading.enumerate():
        if thread.name in _OWN_THREADS:
            counts[thread.native_id] = _bytes_written(f"self/task/{thread.native_id}") or 0
    return counts


def _harmless_bytes_since(mark: Mark) -> int:
    return sum(count - mark.harmless.get(key, count) for key, count in _harmless_counts().items())
