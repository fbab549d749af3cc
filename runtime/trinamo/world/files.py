"""Locks on open files, and the sync of a directory, on POSIX and on Windows. Functions raise `OSError`.

A lock ends when its file is closed, so also with its process. On POSIX it is a `flock`, which earlier releases take too.
"""

import errno
import os
import sys
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO, Final

_LOCKED_BYTE: Final = 2**31 - 2  # Windows lets nobody else read a locked range, so it lies beyond the data


def try_lock(file: BinaryIO) -> bool:
    """Lock an unbuffered file. Return False if another holder has it, or if its last holder has removed it."""
    if sys.platform == "win32":
        import msvcrt

        position = file.tell()
        file.seek(_LOCKED_BYTE)
        try:
            msvcrt.locking(file.fileno(), msvcrt.LK_NBLCK, 1)
        except PermissionError:
            return False
        finally:
            file.seek(position)
        return True
    try:
        import fcntl
    except ImportError:
        raise OSError(errno.ENOSYS, "this Python cannot lock files") from None
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return os.fstat(file.fileno()).st_nlink > 0


def remove_locked(file: BinaryIO, path: Path) -> None:
    """Remove and close a locked file. If another process has just opened it, that process may keep it, but without its data."""
    with file:
        if sys.platform != "win32":
            path.unlink(missing_ok=True)
            return
        file.truncate(0)
    with suppress(FileNotFoundError, PermissionError):  # Windows removes no file that is open
        path.unlink()


def make_synced_directory(path: Path) -> None:
    """Create a directory and its parents, so that their names survive a machine crash."""
    if path.is_dir():
        return
    path.mkdir(parents=True, exist_ok=True)
    for parent in path.resolve().parents:  # any of them may be new, even if it existed before this call
        with suppress(OSError):  # it may be unreadable, or on a file system that syncs no directories
            sync_directory(parent)


def sync_directory(path: Path) -> None:
    """Make the names in a directory survive a machine crash. Windows cannot open a directory for that."""
    if sys.platform != "win32":
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
