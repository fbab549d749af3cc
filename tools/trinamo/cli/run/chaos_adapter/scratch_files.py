"""Keeps the list in which all executions of the command record their scratch files (docs/design/adapters.md).

A *scratch file* is one that the tests have created in the system's temporary folder. A repeat may replace such a file,
but never an older one of the user. An adapter appends the path of each to the list, followed by a NUL byte, so that later
executions know the files of earlier ones.
"""

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path


@contextmanager
def scratch_list() -> Iterator[Path]:
    """Yield the path of a new, empty list."""
    # The temporary folder may be in the project. The name begins with a dot, because the search for changed files there
    # ignores hidden folders.
    with tempfile.TemporaryDirectory(prefix=".trinamo-scratch-", ignore_cleanup_errors=True) as folder:
        path = Path(folder, "paths")
        path.touch()
        yield path


@contextmanager
def removing_new_files(listing: Path) -> Iterator[None]:
    """Remove the files that are first listed in this block, which has the hidden executions.

    The next run would treat them as the user's files. The time of the list's last change stands for the start of the block.
    """
    listed_before, began_ns = _paths_in(listing), 0
    with suppress(OSError):
        began_ns = listing.stat().st_mtime_ns
    try:
        yield
    finally:
        for path in _paths_in(listing) - listed_before:
            with suppress(OSError):  # it is a folder, or the code has removed it
                # Keep a file in a folder that was listed before. Also keep an older file, which an allowed effect may have
                # moved here.
                if listed_before.isdisjoint(path.parents) and path.lstat().st_mtime_ns >= began_ns:
                    path.unlink()


def _paths_in(listing: Path) -> set[Path]:
    try:
        return set(map(Path, os.fsdecode(listing.read_bytes()).split("\0")[:-1]))
    except OSError:  # a test has emptied the temporary folder
        return set()
