"""Translates the errors of SQLite and of the file system."""

import errno
import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from trinamo.base import StorageDamaged, StorageError

# The statements are constant. So a generic error or a violated constraint means that the stored schema has changed.
_DAMAGE: Final = (
    sqlite3.SQLITE_CORRUPT,
    sqlite3.SQLITE_NOTADB,
    sqlite3.SQLITE_ERROR,
    sqlite3.SQLITE_CONSTRAINT,
)


@contextmanager
def storage_errors(verb: str, path: Path) -> Iterator[None]:
    """Raise `StorageError` or `StorageDamaged` if the block fails to use the file `path`."""
    try:
        yield
    except sqlite3.Error as error:
        code = getattr(error, "sqlite_errorcode", 0) & 0xFF  # without the extended code
        if code == sqlite3.SQLITE_BUSY:
            raise StorageError(f"data directory {path.parent} is in use by another process") from error
        kind = StorageDamaged if code in _DAMAGE else StorageError
        raise kind(f"storage could not {verb} {path}: {' '.join(str(error).split())}") from error
    except UnicodeDecodeError as error:  # SQLite's message quotes the damaged bytes
        raise StorageDamaged(f"the schema of {path} is damaged") from error
    except OSError as error:
        kind = StorageDamaged if error.errno in (errno.ENOENT, errno.EIO) else StorageError
        raise kind(f"storage could not {verb} {path}: {error.strerror}") from error
