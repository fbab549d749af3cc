"""Keeps the list in which all executions of the command record their scratch files (docs/design/adapters.md)."""

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path


@contextmanager
def scratch_list() -> Iterator[Path]:
    # The temporary folder may be in the project. The sensor of native writes ignores hidden folders there.
    with tempfile.TemporaryDirectory(prefix=".trinamo-scratch-", ignore_cleanup_errors=True) as folder:
        path = Path(folder, "paths")
        path.touch()
        yield path


@contextmanager
def removing_new_files(listing: Path) -> Iterator[None]:
    """Remove the files that are first listed in this block. The next run would treat them as the user's files."""
    ordinary, began_ns = _paths_in(listing), 0
    with suppress(OSError):
        began_ns = listing.stat().st_mtime_ns
    try:
        yield
    finally:
        for path in _paths_in(listing) - ordinary:
            with suppress(OSError):  # it is a folder, or the code has removed it
                # An allowed effect may have moved an older file here.
                if ordinary.isdisjoint(path.parents) and path.lstat().st_mtime_ns >= began_ns:
                    path.unlink()


def _paths_in(listing: Path) -> set[Path]:
    try:
        return set(map(Path, os.fsdecode(listing.read_bytes()).split("\0")[:-1]))
    except OSError:  # a test has emptied the temporary folder
        return set()
