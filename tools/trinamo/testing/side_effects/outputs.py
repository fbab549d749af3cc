"""The files that receive this process's output. A change to them is no side effect of a test.

While a test runs, pytest points the descriptors 1 and 2 to its own files, and keeps the real ones under other numbers.
So the plugin calls `record_outputs` before that. The search for changed files then leaves out these files, as in
`pytest > out.txt`.
"""

from contextlib import suppress
from os import fstat

_outputs: set[tuple[int, int]] = set()


def record_outputs() -> None:
    """Remember the files that standard output and standard error lead to now."""
    _outputs.update(_present())


def outputs() -> set[tuple[int, int]]:
    """Return the device and the inode of each recorded file, and of the present ones."""
    return _outputs | _present()


def _present() -> set[tuple[int, int]]:
    found = set()
    for descriptor in (1, 2):
        with suppress(OSError):  # it is closed
            status = fstat(descriptor)
            found.add((status.st_dev, status.st_ino))
    return found
