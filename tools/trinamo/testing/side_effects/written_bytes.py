"""Counts the bytes that this process writes. If known writers explain all of them, no native code has written a file.

The functions of `os` are bound at import, because a test may mock them.

`bytes_written` reads Linux's counter for the whole process. `OpenedFiles` is one of the known writers: it adds up how much
the files grow that Python itself has opened. `changed_files` compares the two.
"""

import re
from os import O_RDONLY, close, read, stat
from os import open as open_descriptor
from typing import Final

FILES_MAX: Final = 32  # older ones are mostly closed


class OpenedFiles:
    """The growth of the latest files that Python has opened for writing."""

    def __init__(self) -> None:
        self._sizes: dict[str, int] = {}
        self._total = 0

    def add(self, path: str, *, truncates: bool) -> None:
        """Begin to measure a file that is about to be opened."""
        self.measure()
        self._sizes[path] = 0 if truncates else _size(path)
        for oldest in list(self._sizes)[:-FILES_MAX]:
            self._sizes.pop(oldest, None)

    def clear(self) -> None:
        self._sizes.clear()

    def measure(self) -> int:
        """Return the total growth in bytes. Also call this before a file is moved or deleted."""
        for path, old in list(self._sizes.items()):
            new = self._sizes[path] = _size(path)
            self._total += max(new - old, 0)
        return self._total


def bytes_written(task: str) -> int | None:
    """Return the bytes that a process or thread has written to files and pipes. Only Linux counts them.

    `task` is a folder in /proc: "self" for this process, or "self/task/ID" for one of its threads.
    """
    try:
        descriptor = open_descriptor(f"/proc/{task}/io", O_RDONLY)
        try:
            # `wchar` counts the bytes of all write calls. Some sandboxes always show 0, so that value counts as unknown.
            found = re.search(rb"wchar: ([1-9]\d*)", read(descriptor, 1_000))
        finally:
            close(descriptor)
    except OSError:
        return None
    return int(found[1]) if found else None


def _size(path: str) -> int:
    try:
        return stat(path).st_size
    except OSError:
        return 0
