"""The keys of imported items: whether an item has one, and whether an earlier item had the same."""

import hashlib
import sqlite3
from contextlib import suppress
from typing import Any

from trinamo.formats.errors import FileError, InvalidFile
from trinamo.item_files.changes import Change, listed
from trinamo.item_files.values import TYPES, Item, display_item
from trinamo.model.values.numbers import NumberError, canonical


def item_in(change: Change) -> Item:
    """Return the item that a change puts, or the key that it deletes."""
    [request] = change.write.values()
    item: Item = request["Item"] if "Item" in request else request["Key"]
    return item


def key_of(change: Change, types: dict[str, str], *, is_seed: bool = False) -> bytes:
    """Return a digest of the key, whose attributes and their types are `types`. Raises `InvalidFile`."""
    item = item_in(change)
    parts = []
    for name, code in types.items():
        if name not in item:
            raise InvalidFile(
                f"{change.where}: the item lacks the key {name}; it has {listed(item) or 'nothing'}"
            )
        held = item[name].get(code)
        if held is None:
            raise InvalidFile(f"{change.where}: {_wrong_type(name, item[name], code, is_seed)}")
        if code == "N" and isinstance(held, str):
            with suppress(NumberError):  # the service reports it
                held = canonical(held)
        parts.append(held if isinstance(held, str) else None)
    return hashlib.blake2b(repr(parts).encode(), digest_size=12).digest()


def _wrong_type(name: str, value: dict[str, Any], code: str, is_seed: bool) -> str:
    [(found, held)] = value.items()
    typed = found == "M" and isinstance(held, dict) and len(held) == 1 and held.keys() <= TYPES
    remedy = (
        "a file cannot mix plain JSON and DynamoDB JSON" if is_seed else "omit --plain to read DynamoDB JSON"
    )
    advice = f"; {remedy}" if typed else ""
    return f"the key {name} is of type {found}, but the table's key is of type {code}{advice}"


class Replacements:
    """Counts the items that replace earlier ones. The keys are in a temporary file, so memory does not grow."""

    def __init__(self, key: tuple[str, ...]) -> None:
        self.count = 0
        self.first = ""
        self._key = key
        self._seen = sqlite3.connect("")
        self._seen.execute("PRAGMA journal_mode = OFF")
        self._seen.execute("CREATE TABLE seen (key BLOB PRIMARY KEY) WITHOUT ROWID")

    def add(self, change: Change, key: bytes) -> bool:
        """Note a change, and return whether it puts a key that no earlier item has. Raises `FileError` if the disk is full."""
        try:
            if "DeleteRequest" in change.write:
                self._seen.execute("DELETE FROM seen WHERE key = ?", (key,))
                return False
            if self._seen.execute("INSERT OR IGNORE INTO seen VALUES (?)", (key,)).rowcount:
                return True
        except sqlite3.Error as error:
            raise FileError(f"the temporary file of keys: {error}") from None
        self.count += 1
        if not self.first:
            item = item_in(change)
            self.first = f"{change.where}, {display_item({name: item[name] for name in self._key})[:200]}"
        return False

    def close(self) -> None:
        self._seen.close()
