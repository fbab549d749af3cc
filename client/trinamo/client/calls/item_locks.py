"""Lets the tasks of one event loop take turns at a contended item. Otherwise only one of them could win each round."""

import weakref
from collections.abc import Mapping
from typing import Any, Final

import anyio
from anyio.lowlevel import RunVar

_LOCKS: Final[RunVar[weakref.WeakValueDictionary[str, anyio.Lock]]] = RunVar("item_locks")


def lock_of(table: str, key: Mapping[str, Any] | None) -> anyio.Lock:
    """Return the lock of an item, or of its table if the key is unknown. It exists for as long as a task holds it or waits for it."""
    if (locks := _LOCKS.get(None)) is None:
        _LOCKS.set(locks := weakref.WeakValueDictionary())
    return locks.setdefault(repr((table, key and sorted(key.items()))), anyio.Lock())
