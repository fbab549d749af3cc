"""The whole input of an import, checked before any of it is written.

The changes and their keys wait in temporary files, so memory does not grow, and a pipe is read only once.
"""

import os
import pickle
import sqlite3
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import IO

import attrs
import orjson

from trinamo.formats.errors import FileError
from trinamo.formats.same_key import are_equal
from trinamo.item_files.changes import Change, ReadOptions, encoded
from trinamo.item_files.keys import item_in, key_of, valid_item


@attrs.define
class CheckedChanges:
    """Changes in the order of their input."""

    _file: IO[bytes]
    _keys: sqlite3.Connection
    count: int = 0
    replaced: int = 0
    """How many puts follow another put of their key."""
    _size: int = 0

    def add(self, change: Change, options: ReadOptions) -> None:
        """Raise `InvalidFile` if the table would reject a change."""
        write = encoded(change.write, change.where)
        item = valid_item(item_in(change), change.where, options)
        key = key_of(item, change.where, options)
        row = self._size, change.is_explicit, key
        if not self._keys.execute("INSERT OR IGNORE INTO keys VALUES (?, ?, ?)", row).rowcount:
            self._check_repetition(change, key)
            self._keys.execute("UPDATE keys SET last = ?, is_explicit = is_explicit OR ? WHERE key = ?", row)
        self._size += self._file.write(pickle.dumps((write, change.where, key)))
        self.count += 1

    def conflicts(self) -> Iterator[tuple[Change, Change]]:
        """Yield the first two different items of each key that has some."""
        for earlier, later in self._keys.execute("SELECT earlier, later FROM conflicts ORDER BY later"):
            yield self._at(earlier)[0], self._at(later)[0]

    def __iter__(self) -> Iterator[tuple[Change, bytes]]:
        """Yield each change with the digest of its key."""
        self._file.seek(0)
        for _ in range(self.count):
            yield self._next()

    def plain_puts(self) -> Iterator[tuple[Change, bytes]]:
        """Yield one put for each key whose stored item the input does not explicitly replace or delete."""
        for (offset,) in self._keys.execute("SELECT last FROM keys WHERE NOT is_explicit ORDER BY last"):
            yield self._at(offset)

    def _check_repetition(self, change: Change, key: bytes) -> None:
        [(offset,)] = self._keys.execute("SELECT last FROM keys WHERE key = ?", (key,))
        earlier, _ = self._at(offset)
        self._file.seek(0, os.SEEK_END)
        if "PutRequest" in earlier.write and "PutRequest" in change.write:
            if not change.is_explicit and not are_equal(item_in(earlier), item_in(change)):
                self._keys.execute(
                    "INSERT OR IGNORE INTO conflicts VALUES (?, ?, ?)", (key, offset, self._size)
                )
            self.replaced += 1

    def _at(self, offset: int) -> tuple[Change, bytes]:
        self._file.seek(offset)
        return self._next()

    def _next(self) -> tuple[Change, bytes]:
        write, where, key = pickle.load(self._file)
        return Change(orjson.loads(write), where), key


@contextmanager
def checked_changes() -> Iterator[CheckedChanges]:
    """Provide the temporary files. Raises `FileError` if their disk is full."""
    try:
        with tempfile.TemporaryFile() as file, closing(sqlite3.connect("")) as keys:
            keys.execute("PRAGMA journal_mode = OFF")
            keys.execute("CREATE TABLE keys (last INTEGER, is_explicit, key BLOB PRIMARY KEY) WITHOUT ROWID")
            keys.execute("CREATE TABLE conflicts (key BLOB PRIMARY KEY, earlier, later) WITHOUT ROWID")
            yield CheckedChanges(file, keys)
    except (OSError, sqlite3.Error) as error:
        raise FileError(
            f"the temporary copy of the input: {error}; free some space, or name another directory in TMPDIR"
        ) from None
