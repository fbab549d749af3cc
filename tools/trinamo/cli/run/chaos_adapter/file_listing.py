"""Lists the files of a project, so that two listings show what was written in between."""

import os
from collections import deque
from collections.abc import Iterable
from contextlib import suppress
from itertools import islice
from pathlib import Path
from stat import S_ISDIR, S_ISREG
from typing import Final, NamedTuple

_SKIPPED: Final = frozenset(
    {".git", ".gradle", ".hg", ".mypy_cache", ".terraform", "__pycache__", "cdk.out", "node_modules"}
)
_ENVIRONMENT_MARKS: Final = ("pyvenv.cfg", "conda-meta")
"""A folder with such an entry is a virtual environment."""


class Stamp(NamedTuple):
    """Differs after a file was written."""

    size: int
    modified_ns: int
    changed_ns: int


class FileListing(NamedTuple):
    files: dict[Path, Stamp]
    is_complete: bool
    """False if the listing has reached its limit of entries."""


def stamp_of(path: Path) -> Stamp | None:
    """Return None unless the path is a regular file."""
    with suppress(OSError):
        if S_ISREG((status := path.lstat()).st_mode):
            return _stamp(status)
    return None


def list_files(roots: Iterable[Path], entries_max: int) -> FileListing:
    """List regular files, the shallowest first. Links, dependencies and virtual environments are left out."""
    files: dict[Path, Stamp] = {}
    waiting, left, is_complete = deque(roots), entries_max, True
    while waiting:
        path = waiting.popleft()
        with suppress(OSError):  # it is missing or unreadable
            status = path.lstat()
            if S_ISREG(status.st_mode):
                files[path] = _stamp(status)
            elif S_ISDIR(status.st_mode) and not _is_environment(path):
                with os.scandir(path) as entries:
                    # One entry beyond the limit shows whether the folder has more.
                    names = [each.name for each in islice(entries, left + 1)]
                waiting += (path / name for name in names[:left] if name not in _SKIPPED)
                is_complete &= len(names) <= left
                left = max(left - len(names), 0)
    return FileListing(files, is_complete)


def _is_environment(folder: Path) -> bool:
    return any(os.path.exists(folder / each) for each in _ENVIRONMENT_MARKS)


def _stamp(status: os.stat_result) -> Stamp:
    return Stamp(status.st_size, status.st_mtime_ns, status.st_ctime_ns)
