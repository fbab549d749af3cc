"""Finds the project's files that native code has written. Such code raises no audit event, so only its result can be seen.

A file counts if it has changed since a `Mark`, no sensor has seen the write, and this process can have made it. Linux counts
the bytes that a process writes. That tells our writes from those of editors and other workers, and saves most listings.
A file belongs to another process if that process has it open, or if it changes before the first test.

The functions of `os` are bound at import, because a test may mock them.
"""

import logging
import os
import tempfile
import threading
from contextlib import suppress
from os import fstat, lseek, stat, write
from stat import S_ISDIR
from typing import Final, NamedTuple

from trinamo.testing.side_effects.files import Files
from trinamo.testing.side_effects.listings import Listings
from trinamo.testing.side_effects.open_files import (
    files_of_other_processes,
    is_log_or_tool_file,
    log_files,
    writable_files,
)
from trinamo.testing.side_effects.paths import realpath
from trinamo.testing.side_effects.written_bytes import bytes_written

_OWN_THREADS: Final = ("trinamo", "trinamo-progress")
"""The threads of the cluster and of the progress bar. What they write is not the test's."""


class Mark(NamedTuple):
    """The start of a period in which files are watched."""

    time_ns: int
    written: int | None
    """The bytes that the process had written, if the system counts them."""
    harmless: dict[object, int]
    """A byte count for each known writer: the output, each log, the files that Python has opened, and each thread of Trinamo."""


class ChangedFiles:
    """The sensor for the files below the project's root. Take a `mark`, let the test run, and then ask `since` for its writes."""

    def __init__(self, root: str, files: Files) -> None:
        self._listings = Listings(realpath(root))
        self._files = files
        # Tests freeze Python's clocks, and the time of files lags behind those. So a file serves as the clock.
        self._clock = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115  # `close` closes it
        self._listed = self._listings.shallow()
        self._outputs = set(writable_files())
        """The files that hold the output of this run or of other processes."""
        # Without /proc, we cannot see who has a file open. One that is still empty may be the output of `pytest | tee`.
        if self.mark().written is None:
            self._outputs.update(path for path, status in self._listed.items() if not status.st_size)

    def ignore_changing_files(self) -> None:
        """Leave out the files that something else has changed since the start. Call this before the first test."""
        earlier, self._listed = self._listed, self._listings.shallow()
        for path in (earlier.keys() & self._listed.keys()).difference(writable_files()):
            status = self._listed[path]
            has_changed = not S_ISDIR(status.st_mode) and not _is_unchanged(earlier[path], status)
            if has_changed and not self._files.has_sensed(path, status):
                self._outputs.add(path)

    def close(self) -> None:
        self._clock.close()

    def mark(self) -> Mark:
        """Begin a period. The time comes from a write to the clock file."""
        _skip_discarded_logs()
        descriptor = self._clock.fileno()
        lseek(descriptor, 0, os.SEEK_SET)
        write(descriptor, b".")
        return Mark(fstat(descriptor).st_mtime_ns, bytes_written("self"), _harmless_counts(self._files))

    def since(self, mark: Mark) -> list[str]:
        """Return the real paths that have been written since a mark. Each change is returned only once."""
        # Where the system does not count bytes, any growth may be ours.
        written = float("inf")
        if mark.written is not None and (total := bytes_written("self")) is not None:
            written = total - mark.written
            if written == 0 or written == _harmless_bytes_since(mark, self._files):
                return []  # known writers explain every byte, so no listing is needed
        earlier, self._listed = self._listed, self._listings.with_new_files(mark.time_ns)
        changed = []
        for path, status in self._listed.items():
            old = earlier.get(path)
            if status.st_mtime_ns < mark.time_ns or _is_unchanged(old, status):
                continue
            # The earlier size comes from the last listing, or from the sensor if Python has written the file since then.
            growth = status.st_size - max(old.st_size if old else 0, self._files.sensed_size(path))
            # A file that has grown by more than this process has written has another writer. A folder that is too large to
            # list stands for its new files, whose sizes are unknown.
            may_be_ours = growth <= written or S_ISDIR(status.st_mode)
            if may_be_ours and not self._is_explained(path, status):
                changed.append(path)
        return sorted(set(changed) - files_of_other_processes()) if changed else []

    def _is_explained(self, path: str, status: os.stat_result) -> bool:
        """Whether a change to a file has a known cause: it is output, a sensor has seen it, or a log or a tool writes there."""
        return path in self._outputs or self._files.has_sensed(path, status) or is_log_or_tool_file(path)


def _is_unchanged(old: os.stat_result | None, new: os.stat_result) -> bool:
    return old is not None and (old.st_size, old.st_mtime_ns) == (new.st_size, new.st_mtime_ns)


def _skip_discarded_logs() -> None:
    """Keep pytest from writing each log record to the null device, where the bytes cannot be measured."""
    for handler in logging.root.handlers:
        if getattr(handler, "baseFilename", None) == os.devnull:
            handler.addFilter(_reject)


def _reject(_: logging.LogRecord) -> bool:
    return False


def _harmless_counts(files: Files) -> dict[object, int]:
    """Return the present byte count of each known writer. Only the difference between two such counts has a meaning."""
    counts: dict[object, int] = {files: files.growth.measure()}
    outputs: list[int | str] = [1, 2, *log_files()]  # the descriptors of stdout and stderr, and paths
    for output in outputs:
        with suppress(OSError):
            status = stat(output)
            counts[status.st_dev, status.st_ino] = status.st_size
    for thread in threading.enumerate():
        if thread.name in _OWN_THREADS:
            counts[thread.native_id] = bytes_written(f"self/task/{thread.native_id}") or 0
    return counts


def _harmless_bytes_since(mark: Mark, files: Files) -> int:
    return sum(count - mark.harmless.get(key, count) for key, count in _harmless_counts(files).items())
