"""Lets the tasks of one event loop take turns at a contended item. Otherwise only one of them could win each round."""

import weakref
from collections.abc import Mapping
from typing import Any, Final

import anyio
from anyio.lowlevel import RunVar

_LOCKS: Final["RunVar[weakref.WeakValueDictionary[str, anyio.Lock]]"] = RunVar("item_locks")


def lock_of(update: Mapping[str, Any]) -> anyio.Lock:
    """Return the lock of an update's item, which exists for as long as a task holds it or waits for it."""
    if (locks := _LOCKS.get(None)) is None:
        _LOCKS.set(locks := weakref.WeakValueDictionary())
    return locks.setdefault(repr((update["TableName"], sorted(update["Key"].items()))), anyio.Lock())
