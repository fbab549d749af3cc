"""Tells the scratch files of the code under test from the other files in the system's temporary folder.

A scratch file has no content from before the tests: this process has created it, or has replaced it without reading it.
The second case gives a fixed name, such as /tmp/report.csv, the same verdict on a new machine and in every later run.

The functions of `os` are bound at import, because a test may mock them.

A write to a scratch file is no side effect, so it does not keep a call from being repeated. `trinamo run --chaos` starts
the test command several times, and each such *execution* is a new process.

A file that only a rerun has made the project's code write is deleted at exit. Whatever else writes a file keeps it, so that
no report of pytest or a plugin is lost.
"""

import tempfile
from collections.abc import Callable
from contextlib import suppress
from io import FileIO
from os import environ, fsdecode, fsencode, getcwd, listdir, lstat, remove, sep
from stat import S_ISREG
from typing import Any, Final

from trinamo.testing.callers.context import current_caller
from trinamo.testing.side_effects.paths import basename, dirname, realpath

PATHS_MAX: Final = 10_000

_Version = tuple[int, int, int]
"""The inode, the size and the time of a file."""


class ScratchFiles:
    """The scratch files and folders of this process, by their real paths. There are none before `allow`.

    The sensor of files calls the `on_` methods just before each operation.
    """

    def __init__(self) -> None:
        self.phase_began_ns: int | None = None
        """When the running phase of the test began, by the clock of files."""
        self.is_rerun = False
        """Whether a phase of a rerun with faults is running."""
        self._is_hidden_execution = bool(environ.get("TRINAMO_GUARD_EFFECTS"))
        """Whether `trinamo run` has started this whole process as a rerun."""
        self._is_by_project: Callable[[], bool] = lambda: True
        self._list = environ.get("TRINAMO_SCRATCH_FILES")
        """Under `trinamo run`, the path of a list that all executions of the test command share. Each adds its scratch files."""
        self._of_reruns: dict[str, _Version | None] = {}
        """Without that list, the files that only reruns have written, each as the last rerun has left it."""
        self._of_phase: set[str] = set()
        """Those of them that the running phase writes."""
        self._folders: dict[str, frozenset[str]] = {}
        """For each folder that can hold scratch files, the names that it had at first. Its subfolders need their own entry."""
        self._prefixes: tuple[str, ...] = ()
        """How the paths in the temporary folders begin. `on_read` resolves only such paths."""
        self._paths: dict[str, bool] = {}
        """The scratch files. The value is True if a repeat has written the content, and False if the test's own call has."""
        self._read: set[str] = set()
        """The older files whose content the code uses."""
        self._project = realpath(getcwd())

    def allow(self, is_by_project: Callable[[], bool] = lambda: True) -> None:
        """Begin to accept scratch files in the system's temporary folders, unless such a folder is the project itself.

        `is_by_project` tells whether the project's code causes the present operation, rather than a plugin or a test tool.
        """
        self._is_by_project = is_by_project
        names = tempfile.gettempdir(), "/tmp"  # code for Lambda names /tmp, whatever the system's folder is
        self._folders = {folder: _names_in(folder) for folder in set(map(realpath, names)) - {self._project}}
        self._prefixes = (*names, *self._folders)

    def forbid(self) -> None:
        """Forget all scratch files, and delete those that only reruns have written."""
        self._folders, self._prefixes, self._paths = {}, (), {}
        while self._of_reruns:  # the next run would treat them as the user's files
            path, version = self._of_reruns.popitem()
            if (
                _version_of(path) == version
            ):  # else an open file, native code or another process has written it since
                with suppress(OSError):
                    remove(path)

    def end_phase(self) -> None:
        """Note that a phase of the test has ended. What follows is no work of a rerun."""
        self.is_rerun = False
        while self._of_phase:
            path = self._of_phase.pop()
            self._of_reruns[path] = _version_of(path)

    def __contains__(self, path: str) -> bool:
        return path in self._paths

    def would_collect_repeats(self, path: str) -> bool:
        """Whether appending to a file would add the output of a repeat to that of the ordinary call."""
        return _is_repeat() and self._paths.get(path) is False

    def on_create(self, path: str) -> bool:
        """Note a path that does not exist yet, and return whether it is a scratch file."""
        if dirname(path) not in self._folders:
            return False
        is_new = path not in self._paths and len(self._of_reruns) < PATHS_MAX
        if is_new and not self._list and self._is_by_rerun():
            self._of_reruns[path] = None
        self._add(path)
        return True

    def on_change(self, path: str) -> None:
        """Note any change to a scratch file. It follows `on_create`, `on_replace` or `on_remove`, if one of them applies."""
        if path not in self._of_reruns:
            return
        if self._is_by_rerun() and (path in self._of_phase or _version_of(path) == self._of_reruns[path]):
            self._of_phase.add(path)
        else:
            self._of_phase.discard(path)
            self._of_reruns.pop(path, None)

    def on_read(self, name: Any) -> None:
        """Note that the code reads a file. An older file that it has read is its input, so replacing it later is a side effect."""
        if isinstance(name, int) or not fsdecode(name).startswith(self._prefixes):
            return
        path = realpath(fsdecode(name))
        if dirname(path) in self._folders and path not in self._paths and len(self._read) < PATHS_MAX:
            self._read.add(path)

    def on_replace(self, path: str) -> None:
        """Note that a file loses all of its content."""
        if dirname(path) not in self._folders:
            return
        if path in self._paths or self._is_leftover(path):
            self._add(path)

    def on_remove(self, path: str) -> None:
        """Note that a file is deleted or moved. If it is as new as the phase, native code has created it unseen."""
        if dirname(path) not in self._folders or self.phase_began_ns is None:
            return
        if basename(path) in self._folders[dirname(path)] and not self._may_adopt(path):
            return  # another program may have written it
        if (_written_ns(path) or 0) >= self.phase_began_ns:
            self._add(path)

    def on_existing_folder(self, path: str) -> None:
        """Note a folder that the code would have created. It can hold scratch files, but its older files stay protected."""
        if path in self._folders:
            return
        holds_project = (self._project + sep).startswith(path + sep)
        if dirname(path) in self._folders and not holds_project and len(self._folders) < PATHS_MAX:
            self._folders[path] = _names_in(path)

    def _is_by_rerun(self) -> bool:
        return self.is_rerun and self._is_by_project()

    def _is_leftover(self, path: str) -> bool:
        """Whether a file that is being replaced may count as the output of an earlier run, because the code has not read it."""
        return path not in self._read and _written_ns(path) is not None and self._may_adopt(path)

    def _may_adopt(self, path: str) -> bool:
        """Whether an older file may become a scratch file.

        The ordinary run replaces the file with or without chaos. In a repeat or a rerun, a fault can lead the code to a file that
        the test otherwise leaves alone. So these get only the files that an earlier execution has listed.
        """
        return not (self.is_rerun or self._is_hidden_execution or _is_repeat()) or self._is_listed(path)

    def _is_listed(self, path: str) -> bool:
        """Whether the shared list has this path, or a folder that contains it."""
        if self._list:
            with suppress(OSError), FileIO(self._list) as file:
                listed = fsdecode(file.readall()).split("\0")[:-1]
                return any((path + sep).startswith(each + sep) for each in listed)
        return False

    def _add(self, path: str) -> None:
        """Count a path as a scratch file. The shared list has one path after another, each followed by a NUL byte."""
        if self._list and path not in self._paths and len(self._paths) < PATHS_MAX:
            # If this fails, a later execution stops the write and reports it.
            with suppress(OSError), FileIO(self._list, "a") as file:
                file.write(fsencode(path) + b"\0")
        self._paths[path] = _is_repeat()
        if len(self._paths) > PATHS_MAX:
            del self._paths[next(iter(self._paths))]


def _is_repeat() -> bool:
    return current_caller.get() is not None


def _names_in(folder: str) -> frozenset[str]:
    try:
        return frozenset(listdir(folder))
    except OSError:  # Windows has no /tmp
        return frozenset()


def _version_of(path: str) -> _Version | None:
    try:
        status = lstat(path)
    except OSError:
        return None
    return status.st_ino, status.st_size, status.st_mtime_ns


def _written_ns(path: str) -> int | None:
    """Return when a regular file was last written, or None for anything else."""
    try:
        status = lstat(path)
    except OSError:
        return None
    # A program can set the mtime to the future, but not the ctime.
    return min(status.st_mtime_ns, status.st_ctime_ns) if S_ISREG(status.st_mode) else None
