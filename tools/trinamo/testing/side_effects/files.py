"""Senses changes to files outside the test's temporary folders, also through a file that was opened earlier.

Python raises an audit event when it opens, moves, changes or deletes a file. Each `_on_` method turns such an event into a
contact, or into None if the file is temporary. A write to an open file raises no event. So the sensor remembers each file that
is opened for writing. If the file is still open later, the sensor *follows* it: it patches the file object's `write`.

The sensor also notes which changes it has seen, so that `changed_files` does not take them for writes of native code.
The functions of `os` are bound at import, because a test may mock them.
"""

import gc
import io
import os
import re
import shutil
import tempfile
import weakref
from collections.abc import Collection, Iterator
from contextlib import suppress
from functools import partial
from mmap import ACCESS_COPY, ACCESS_READ
from os import fsdecode, fstat, getcwd, listdir, lstat, readlink, stat
from stat import S_ISFIFO
from typing import Any, Final

from trinamo.testing.callers.context import current_caller
from trinamo.testing.side_effects.contacts import (
    Contact,
    ContactReach,
    Dropped,
    before_call,
    on_audit_event,
    sense,
)
from trinamo.testing.side_effects.origins import is_called_by, is_housekeeping, is_logging, outer_frames
from trinamo.testing.side_effects.paths import basename, dirname, isabs, join, realpath
from trinamo.testing.side_effects.scratch import ScratchFiles
from trinamo.testing.side_effects.written_bytes import OpenedFiles

PATHS_MAX: Final = 10_000  # of temporary files, and of files that may still be open
DESCRIPTORS_MAX: Final = 512

_WRITING: Final = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_APPEND
_STREAMS: Final = re.compile(r"/dev/(null|tty|std(out|err)|fd/[12])$|/proc/self/fd/[12]$|(?i:nul|con)$")
"""The null device and the process's own output, on Unix and on Windows. A write there is no side effect."""
_LOG: Final = re.compile(r"\.log(\.[\d-]+)?$")
_FILE_TYPES: Final = (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom, io.FileIO)

FileIdentity = tuple[int, int]
"""The device and the inode of a file."""


class Files:
    """The sensor of the file operations that Python itself performs."""

    def __init__(self) -> None:
        self._system_folder = realpath(tempfile.gettempdir())
        self.scratch = ScratchFiles()
        # This measures how many bytes Python itself writes to files, which `changed_files` subtracts from those of the process.
        self.growth = OpenedFiles()
        self._folders: set[str] = set()
        """pytest's temporary folders."""
        self._temporary: dict[str, None] = {}
        """What `tempfile` has created, the oldest first."""
        self._with_known_writer: set[str] = set()
        """The files that a test tool or a sensed database driver writes."""
        self._written: set[str] = set()
        """The paths that were written in this phase of the test, and their folders."""
        self._results: dict[str, tuple[int, int]] = {}
        """The size and time of the paths of earlier phases. The time alone is too coarse to tell phases apart."""
        self._opened: dict[str | FileIdentity, Contact] = {}
        """The files and pipes that were opened for writing since `follow_open_files`."""
        self._followed: dict[FileIdentity, Contact] = {}
        """The open files whose writes are sensed, each with the contact that a write makes."""
        self._mapped: dict[FileIdentity, Contact] = {}
        """The files that `mmap` has mapped for writing. Such writes cannot be sensed."""

    def install(self) -> None:
        """Register the sensors. In the audit events, a `folder` is the descriptor to which a path is relative (`dir_fd`),
        or -1."""
        on_audit_event("open", self._on_open)
        for name in "write", "pwrite", "writev":
            before_call(os, name, self._on_write)
        on_audit_event("mmap.__new__", self._on_map)
        on_audit_event("os.mkdir", self._on_mkdir)
        for name in "os.remove", "os.rmdir", "shutil.rmtree":
            on_audit_event(name, partial(self._on_change, "deletes"))
        for name in "os.chmod", "os.chown", "os.utime":
            on_audit_event(name, lambda path, *more: self._on_change("changes", path, more[-1]))
        on_audit_event("os.truncate", lambda path, _: self._on_change("writes to", path))
        on_audit_event("os.rename", self._on_rename)
        on_audit_event("os.link", lambda _, path, __, folder: self._contact("creates", _entry(path, folder)))
        on_audit_event("os.symlink", lambda _, path, folder: self._contact("creates", _entry(path, folder)))
        for name in "tempfile.mkstemp", "tempfile.mkdtemp":
            on_audit_event(name, self._on_temporary)
        for name in "fcntl.flock", "fcntl.lockf", "msvcrt.locking":
            on_audit_event(name, lambda *_: Contact("locks a file", ContactReach.TEST, may_lock=True))

    def is_temporary(self, path: str) -> bool:
        """Whether a real path is in pytest's temporary folder, or in what this process has created in the system's."""
        if path.rpartition(".")[0] in self._temporary:  # a download goes to a name with a suffix first
            return True
        while path not in self._folders and path not in self._temporary and path not in self.scratch:
            # Go up one folder. The root is its own parent.
            if path == (path := dirname(path)):
                return False
        return True

    def has_sensed(self, path: str, status: os.stat_result) -> bool:
        """Whether a sensor has already judged the changes to a file."""
        # SQLite's write-ahead log counts as its database.
        if path in self._written or path.removesuffix("-wal") in self._with_known_writer:
            return True
        if self._results.get(path) == (status.st_size, status.st_mtime_ns):
            return True
        return _identity(status) in self._followed or self.is_temporary(path)

    def sensed_size(self, path: str) -> int:
        """Return the size at which Python has left a file in an earlier phase, or 0."""
        return self._results.get(path, (0, 0))[0]

    def add_known_writer(self, path: str) -> None:
        """Note that a test tool or a sensed database driver writes to a file."""
        if len(self._with_known_writer) < PATHS_MAX:
            self._with_known_writer.add(path)

    def begin_phase(self) -> None:
        """Keep only the result of the earlier writes, so that a later write to the same file is noticed."""
        for path in list(self._written):
            with suppress(OSError):
                status = stat(path)
                self._results[path] = status.st_size, status.st_mtime_ns
        self._written.clear()
        self.growth.clear()
        if len(self._results) > PATHS_MAX:
            self._results.clear()

    def follow_open_files(self) -> None:
        """Sense the writes to files that are still open. Python has no audit event for them."""
        # Forget the followed files that have been closed, and add the new ones. Only their identities are known, so their
        # file objects are searched among all objects.
        contacts, self._opened = self.unfollowed(), {}
        if contacts:
            self._followed = {
                identity: self._followed[identity] for identity in _open_among(self._followed)
            } | contacts
        for value in gc.get_objects() if contacts else ():  # this is slow, but rare
            if type(value) in _FILE_TYPES:
                with suppress(OSError, ValueError):
                    if value.writable() and (contact := contacts.get(_identity(fstat(value.fileno())))):
                        _follow(value, contact)

    def unfollowed(self) -> dict[FileIdentity, Contact]:
        """Return the files that are open for writing, and whose writes are not sensed yet."""
        contacts: dict[FileIdentity, Contact] = {}
        for file, contact in list(self._opened.items()):
            with suppress(OSError):
                contacts[_identity(stat(file)) if isinstance(file, str) else file] = contact
        found = {each: contacts[each] for each in _open_among(contacts)}
        self._opened = {each: contacts[each] for each in found}
        return found

    def unseen_writes(self) -> list[Contact]:
        """Return the writes that any call may make unnoticed: to the `unfollowed` files, and through an open `mmap`."""
        self._mapped = {each: self._mapped[each] for each in _open_among(self._mapped)}
        return [*self.unfollowed().values(), *self._mapped.values()]

    def _on_map(self, descriptor: int, _: int, access: int, *__: Any) -> None:
        """Note a file that is mapped for writing, if a write to it is a contact. The descriptor -1 maps only memory."""
        if descriptor > 0 and access not in (ACCESS_READ, ACCESS_COPY):
            file, contacts = _identity(fstat(descriptor)), self._followed | self.unfollowed()
            self._mapped |= {file: contacts[file]} if file in contacts else {}

    def _on_open(self, path: Any, mode: Any, flags: int) -> Contact | None:
        """Judge the opening of a file. `path` is a descriptor if the code wraps one in a file object."""
        if not flags & _WRITING:
            self.scratch.on_read(path)
            return None
        if isinstance(path, int):
            with suppress(OSError):
                if path > 2 and S_ISFIFO((status := fstat(path)).st_mode):
                    self._remember(_identity(status), Contact("writes to a pipe"))
            return None
        if _STREAMS.match(fsdecode(path)):
            return None
        real = realpath(fsdecode(path))
        # `tempfile` opens the folder itself to create a temporary file.
        if real == self._system_folder and is_called_by("tempfile"):
            return None
        if is_log(real) and not self.is_temporary(real):
            self._remember(real, log := Contact(f"writes to {shown(real)}", ContactReach.LOG, is_file=True))
            return log
        truncates = bool(flags & os.O_TRUNC)
        self.growth.add(real, truncates=truncates)
        # A file that is opened for appending never becomes a scratch file. Even an existing scratch file counts as a side effect
        # if a repeat would append to what the ordinary call has written.
        if flags & os.O_APPEND:
            if self.scratch.would_collect_repeats(real):
                return Contact(f"writes to {shown(real)}", is_file=True)
        elif flags & os.O_CREAT:
            self._claim_scratch(real, replaces=truncates)
        if contact := self._contact("writes to", real):
            self._remember(real, contact)
        # The file is temporary, but its exclusive creation can serve as a lock, which may prevent a race.
        elif flags & os.O_EXCL and not is_called_by("tempfile"):
            return Contact("creates a lock file", ContactReach.TEST, may_lock=True)
        return contact

    def _on_write(self, descriptor: int, *_: Any) -> Contact | None:
        """Sense `os.write` and its relatives on a followed file."""
        with suppress(OSError, TypeError):
            return self._followed.get(_identity(fstat(descriptor))) if self._followed else None
        return None

    def _remember(self, file: str | FileIdentity, contact: Contact) -> None:
        """Note a file that is being opened for writing, so that `follow_open_files` finds it if it stays open."""
        if is_housekeeping():
            if isinstance(file, str):
                self.add_known_writer(file)
        elif len(self._opened) < PATHS_MAX:
            self._opened[file] = (
                contact._replace(reach=ContactReach.LOG) if is_logging(is_file=True) else contact
            )

    def _on_mkdir(self, path: Any, mode: int, folder: int) -> Contact | None:
        """Judge a new folder. The one that pytest's `getbasetemp` creates holds every `tmp_path`, so it counts as temporary."""
        entry = _entry(path, folder)
        if self.is_temporary(entry):
            return None
        is_of_pytest = any(frame.f_code.co_name == "getbasetemp" for frame, _ in outer_frames())
        if _exists(entry):
            if not is_of_pytest:
                self.scratch.on_existing_folder(entry)
            return None
        if is_of_pytest:
            self._folders.add(entry)
        else:
            self._claim_scratch(entry, replaces=False)
        return self._contact("creates", entry)

    def _on_change(self, verb: str, path: Any, folder: int | None = None) -> Contact | None:
        """Judge an operation on an existing path. Without such a path, the operation fails, and changes nothing."""
        if isinstance(path, int) or (folder not in (None, -1) and is_called_by("shutil")):
            # A descriptor was judged when it was opened. `shutil.rmtree` was judged as a whole, before its single deletions.
            return None
        entry = _entry(path, folder)
        if verb in ("deletes", "moves"):
            # This is the last chance to measure the file under its name.
            self.growth.measure()
            self.scratch.on_remove(entry)
        return self._contact(verb, entry) if _exists(entry) else None

    def _on_rename(self, source: Any, target: Any, source_folder: int, target_folder: int) -> Contact | None:
        """Judge both ends of a move. If the source is temporary, the target may become a scratch file, as with an atomic save."""
        moved, entry = self._on_change("moves", source, source_folder), _entry(target, target_folder)
        if moved is None:
            self._claim_scratch(entry, replaces=True)
        written = self._contact("writes to", entry)
        return moved or written

    def _claim_scratch(self, path: str, *, replaces: bool) -> None:
        """Count a path that is about to be written as a scratch file, if it is one."""
        if path in self._temporary:
            return
        if not _exists(path):
            if self.scratch.on_create(path):
                _remove_after_repeats(path)
        elif replaces:
            self.scratch.on_replace(path)

    def _on_temporary(self, path: Any) -> None:
        """Note a file or folder that `tempfile` creates in the system's temporary folder."""
        entry = _entry(path, None)
        if dirname(entry) == self._system_folder:
            self._temporary[entry] = None
            if len(self._temporary) > PATHS_MAX:
                # At the bound, keep the latest half of the paths that still exist.
                self._temporary = dict.fromkeys([*filter(_exists, self._temporary), entry][-PATHS_MAX // 2 :])
            _remove_after_repeats(entry)

    def _contact(self, verb: str, path: str) -> Contact | None:
        """Return the contact for a change to a real path, and note the path as written.

        A temporary path is no side effect. Its deletion is still reported, because that shows that an exit handler cleans up.
        """
        if self.is_temporary(path):
            self.scratch.on_change(path)
            return (
                Contact("deletes its own file", ContactReach.TEST, releases=True)
                if verb == "deletes"
                else None
            )
        if verb != "deletes" and len(self._written) < PATHS_MAX:
            self._written.update((path, dirname(path)))
        return Contact(f"{verb} {shown(path)}", is_file=True, releases=verb == "deletes")


def is_log(path: str) -> bool:
    return _LOG.search(path) is not None


def shown(path: str) -> str:
    """Return a path for a message: relative to the working directory, if it is inside it."""
    return path.removeprefix(realpath(getcwd()) + os.sep)


def remove_temporary(path: str) -> None:
    """Remove a temporary file or folder that a repeat has left behind."""
    with suppress(OSError):
        (shutil.rmtree if os.path.isdir(path) else os.remove)(path)


def _remove_after_repeats(path: str) -> None:
    """Schedule the removal of a new temporary path, if a repeat creates it."""
    if (caller := current_caller.get()) is not None and not _is_in_import():
        caller.services.temporary.append(path)


def _entry(path: Any, folder: int | None) -> str:
    """Return the real path of a directory entry, which may itself be a link. `folder` is a descriptor."""
    name = fsdecode(path).rstrip(os.sep) or os.sep
    if folder is not None and folder >= 0:
        try:
            name = join(readlink(f"/proc/self/fd/{folder}"), name)
        except OSError:  # only Linux tells, so it counts as outside
            return name
    return realpath(name) if basename(name) in (".", "..") else join(realpath(dirname(name)), basename(name))


def _exists(path: str) -> bool:
    """Whether a path exists. A relative path is one that `_entry` could not resolve, so it may exist."""
    try:
        lstat(path)
    except OSError:
        return not isabs(path)
    return True


def _is_in_import() -> bool:
    """Whether a module is being imported. It outlives the repeat, and may keep its temporary folder."""
    return any(frame.f_code.co_name == "_find_and_load" for frame, _ in outer_frames())


def _identity(status: os.stat_result) -> FileIdentity:
    return status.st_dev, status.st_ino


def _open_among(files: Collection[FileIdentity]) -> Iterator[FileIdentity]:
    """Yield those of the files that this process has open."""
    try:
        descriptors = map(int, listdir("/dev/fd") if files else ())
    except OSError:  # on Windows
        descriptors = map(int, range(DESCRIPTORS_MAX))
    for descriptor in descriptors:
        with suppress(OSError):
            if (identity := _identity(fstat(descriptor))) in files:
                yield identity


def _follow(file: Any, contact: Contact) -> None:
    """Sense the writes of a file object. `print` and `csv` write from C, so the binary layers sense for the text layer.

    The text layer is told to pass on each write at once. A binary file gets attributes that hide its methods `write` and
    `truncate`.
    """
    if type(file) is io.TextIOWrapper:
        file.reconfigure(write_through=True)
        return
    if isinstance(file, io.FileIO) and any(_is_buffer_of(each, file) for each in gc.get_referrers(file)):
        return  # a flush only passes on what the buffer has sensed
    reference = weakref.ref(file)  # the file must still close when the project drops it

    def sensed(name: str, *arguments: Any) -> Any:
        __tracebackhide__ = True
        with suppress(Dropped):
            sense(lambda: contact)
            return getattr(type(present := reference()), name)(present, *arguments)
        # The gate has dropped this write to a log, and the code is told that it has succeeded.
        return len(arguments[0]) if name == "write" else 0

    for name in "write", "truncate":
        vars(file)[name] = partial(sensed, name)


def _is_buffer_of(candidate: object, file: object) -> bool:
    return type(candidate) in _FILE_TYPES and getattr(candidate, "raw", None) is file
