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
from trinamo.formats.same_key import are_equal, different_rows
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
        """Raise `InvalidFile` if the table would reject a change, or if it would replace a different row."""
        write = encoded(change.write, change.where)
        item = valid_item(item_in(change), change.where, options)
        key = key_of(item, change.where, options)
        row = self._size, change.is_explicit, key
        if not self._keys.execute("INSERT OR IGNORE INTO keys VALUES (?, ?, ?)", row).rowcount:
            self._check_repetition(change, key, options)
            self._keys.execute("UPDATE keys SET last = ?, is_explicit = is_explicit OR ? WHERE key = ?", row)
        self._size += self._file.write(pickle.dumps((write, change.where, key)))
        self.count += 1

    def __iter__(self) -> Iterator[tuple[Change, bytes]]:
        """Yield each change with the digest of its key."""
        self._file.seek(0)
        for _ in range(self.count):
            yield self._next()

    def plain_puts(self) -> Iterator[tuple[Change, bytes]]:
        """Yield one put for each key whose stored item the input does not explicitly replace or delete."""
        for (offset,) in self._keys.execute("SELECT last FROM keys WHERE NOT is_explicit ORDER BY last"):
            self._file.seek(offset)
            yield self._next()

    def _check_repetition(self, change: Change, key: bytes, options: ReadOptions) -> None:
        [(offset,)] = self._keys.execute("SELECT last FROM keys WHERE key = ?", (key,))
        self._file.seek(offset)
        earlier, _ = self._next()
        self._file.seek(0, os.SEEK_END)
        if "PutRequest" in earlier.write and "PutRequest" in change.write:
            if not change.is_explicit and not are_equal(item_in(earlier), item_in(change)):
                raise different_rows(item_in(change), options.key, change.where, earlier.where)
            self.replaced += 1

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
            yield CheckedChanges(file, keys)
    except (OSError, sqlite3.Error) as error:
        raise FileError(
            f"the temporary copy of the input: {error}; free some space, or name another directory in TMPDIR"
        ) from None
