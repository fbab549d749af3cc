"""Lists the data files of a project again and again, at a bounded cost. `changed_files` compares the listings.

The shallowest folders are listed each time. A deeper folder is listed only if its modification time shows a new entry.
The functions of `os` are bound at import, because a test may mock them.
"""

import os
import re
from collections import deque
from collections.abc import Iterable
from contextlib import suppress
from itertools import islice
from os import scandir, stat
from typing import Final

ENTRIES_MAX: Final = 5_000  # of the shallowest folders, and again of the changed folders
FOLDER_ENTRIES_MAX: Final = 500  # so that one large folder does not hide the others
FOLDERS_MAX: Final = 10_000
SEARCHED_ENTRIES_MAX: Final = 200_000  # of the one search for folders

_IGNORED_NAME: Final = re.compile(
    r"[.#].*|.*(~|\.py[ci]?)|__pycache__|node_modules|cdk\.out|nohup\.out|.*\.log[.-][\d.-]+"
)
"""Hidden files, editors' backups, source code, dependencies, and other programs' logs."""
_IGNORED_FOLDER_MARKS: Final = frozenset({"pyvenv.cfg", "conda-meta", "CACHEDIR.TAG"})
"""A folder with such an entry is a virtual environment or a cache."""

Listing = dict[str, os.stat_result]
"""Files by their paths. A folder that is too large to list stands for its new files."""


class Listings:
    """The listings of one project."""

    def __init__(self, root: str) -> None:
        self._root = root
        self._folders: dict[str, None] | None = None
        """The known folders at all depths, as an ordered set. They are searched at the first need."""

    def shallow(self) -> Listing:
        """Return the files of the shallowest folders."""
        return self._list([self._root], set())

    def with_new_files(self, since_ns: int) -> Listing:
        """Return the shallowest files, and those of all folders that have gained an entry since a time."""
        if self._folders is None:
            self._folders = dict.fromkeys(self._find_folders())
        visited: set[str] = set()
        listing = self._list([self._root], visited)
        changed = [each for each in self._folders if each not in visited and _has_changed(each, since_ns)]
        listing |= self._list(changed, visited)
        if len(self._folders) < FOLDERS_MAX:
            self._folders |= dict.fromkeys(sorted(visited))
        return listing

    def _list(self, starts: Iterable[str], visited: set[str]) -> Listing:
        """List folders breadth-first, up to `ENTRIES_MAX` entries. Skip those in `visited`, and add the others to it."""
        folders, entries_left, listing = deque(starts), ENTRIES_MAX, Listing()
        while folders and entries_left > 0:
            if (folder := folders.popleft()) in visited:
                continue
            visited.add(folder)
            entries = self._entries(folder, FOLDER_ENTRIES_MAX)
            entries_left -= len(entries)
            folders += _subfolders(entries)
            paths = [each.path for each in entries if _is_data_file(each)]
            # The folder may have more entries. Its own modification time then shows that it has gained one.
            if len(entries) == FOLDER_ENTRIES_MAX:
                paths.append(folder)
            for path in paths:
                with suppress(OSError):  # it is gone
                    listing[path] = stat(path)
        return listing

    def _find_folders(self) -> list[str]:
        """Return the folders at all depths, the shallowest first, up to the limits."""
        folders, entries_left = [self._root], SEARCHED_ENTRIES_MAX
        for folder in folders:  # the list grows meanwhile
            entries = self._entries(folder, ENTRIES_MAX)
            folders.extend(_subfolders(entries))
            entries_left -= len(entries)
            if entries_left <= 0 or len(folders) >= FOLDERS_MAX:
                break
        return folders[:FOLDERS_MAX]

    def _entries(self, folder: str, limit: int) -> list[os.DirEntry[str]]:
        try:
            with scandir(folder) as found:
                entries = list(islice(found, limit))
        except OSError:  # it is gone or unreadable
            return []
        is_ignored = folder != self._root and any(each.name in _IGNORED_FOLDER_MARKS for each in entries)
        return [] if is_ignored else entries


def _subfolders(entries: Iterable[os.DirEntry[str]]) -> list[str]:
    folders = (each for each in entries if each.is_dir(follow_symlinks=False))
    return sorted(each.path for each in folders if not _IGNORED_NAME.fullmatch(each.name))


def _is_data_file(entry: os.DirEntry[str]) -> bool:
    return entry.is_file(follow_symlinks=False) and not _IGNORED_NAME.fullmatch(entry.name)


def _has_changed(folder: str, since_ns: int) -> bool:
    try:
        return stat(folder).st_mtime_ns >= since_ns
    except OSError:
        return False
