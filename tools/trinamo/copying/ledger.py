"""What a copy with `--follow` has written to each key of its targets, so that it can tell the writes of other programs.

A table may have more keys than fit into memory, and a resumed copy needs them too. So they are in SQLite.
"""

import sqlite3
import weakref
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final, NamedTuple

from trinamo.copying.progress import CopyFailed

ABSENT: Final = b""
"""The fingerprint for a key without an item."""
LATE_MAX_S: Final = 900.0
"""A request may arrive until its signature expires."""

_SCHEMA: Final = """
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL;
CREATE TABLE IF NOT EXISTS targets (
    id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, is_complete INTEGER, undone INTEGER
);
CREATE TABLE IF NOT EXISTS writes (
    target INTEGER, key BLOB, old BLOB, new BLOB, expires REAL, PRIMARY KEY (target, key)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS unanswered (
    target INTEGER, key BLOB, new BLOB, until REAL, PRIMARY KEY (target, key, new)
) WITHOUT ROWID;
"""


class Written(NamedTuple):
    """The fingerprints of an item before and after the copy's last write. They are equal once that write is acknowledged.

    From the time `expires`, TTL may delete the item.
    """

    old: bytes
    new: bytes
    expires: float | None = None


class Ledger:
    """The writes of one command, in a file or in memory. All methods raise `CopyFailed`."""

    def __init__(self, path: Path | None = None) -> None:
        self._path = path
        self._database: sqlite3.Connection | None = None  # a copy without --follow makes no file

    def begin(self, name: str) -> None:
        """Start the record of a target that is empty."""
        with self._transaction() as database:
            database.execute(
                "DELETE FROM writes WHERE target IN (SELECT id FROM targets WHERE name = ?)", (name,)
            )
            database.execute("REPLACE INTO targets VALUES (NULL, ?, 1, 0)", (name,))

    def resume(self, name: str) -> bool:
        """Continue the record of a target. Return False if it lacks earlier writes, because its file was lost."""
        with self._transaction() as database:
            database.execute("INSERT OR IGNORE INTO targets VALUES (NULL, ?, 0, 0)", (name,))
        return self._target(name)[1]

    def undone(self, name: str) -> int:
        """Return how many writes of other programs the copy has undone in a target."""
        return self._target(name)[2]

    def read(self, name: str, keys: Sequence[bytes]) -> list[Written | None]:
        """Return the record for the fingerprint of each key. None means that it is not known."""
        target, is_complete, _ = self._target(name)
        unwritten = Written(ABSENT, ABSENT) if is_complete else None
        query = "SELECT old, new, expires FROM writes WHERE target = ? AND key = ?"
        with self._transaction() as database:
            rows = [database.execute(query, (target, key)).fetchone() for key in keys]
        return [unwritten if row is None else Written(*row) for row in rows]

    def write(self, name: str, records: Mapping[bytes, Written], *, undone: int = 0) -> None:
        """Store records by the fingerprints of their keys, and count further undone writes."""
        target = self._target(name)[0]
        with self._transaction() as database:
            rows = [(target, key, *record) for key, record in records.items()]
            database.executemany("REPLACE INTO writes VALUES (?, ?, ?, ?, ?)", rows)
            database.execute("UPDATE targets SET undone = undone + ? WHERE id = ?", (undone, target))

    def note_unanswered(self, name: str, key: bytes, new: bytes, now: float) -> None:
        """Record a write that got no response. `now` is the wall clock."""
        row = self._target(name)[0], key, new, now + LATE_MAX_S
        with self._transaction() as database:
            database.execute("DELETE FROM unanswered WHERE until < ?", (now,))
            database.execute("REPLACE INTO unanswered VALUES (?, ?, ?, ?)", row)

    def is_unanswered(self, name: str, key: bytes, new: bytes, now: float) -> bool:
        """Return whether such a write got no response, so recently that it may have arrived after later ones."""
        query = "SELECT 1 FROM unanswered WHERE target = ? AND key = ? AND new = ? AND until >= ?"
        row = self._target(name)[0], key, new, now
        with self._transaction() as database:
            return database.execute(query, row).fetchone() is not None

    def close(self, *, remove: bool = False) -> None:
        if self._database is not None:
            self._database.close()
            self._database = None
        if remove and self._path is not None:
            self._path.unlink(missing_ok=True)

    def _target(self, name: str) -> tuple[int, bool, int]:
        with self._transaction() as database:
            query = "SELECT id, is_complete, undone FROM targets WHERE name = ?"
            target, is_complete, undone = database.execute(query, (name,)).fetchone()
        return target, bool(is_complete), undone

    @contextmanager
    def _transaction(self) -> Iterator[sqlite3.Connection]:
        try:
            if self._database is None:
                # Any thread may collect the ledger, and so close its connection.
                self._database = sqlite3.connect(self._path or ":memory:", check_same_thread=False)
                weakref.finalize(self, self._database.close)
                self._database.executescript(_SCHEMA)
            with self._database:
                yield self._database
        except sqlite3.Error as error:
            raise CopyFailed(f"{self._path}: {error}") from None
