"""Faults that a test has added, but that had no effect. The pytest plugin names them in its summary.

A misspelled table cannot be rejected, because the test may create that table later.
"""

from collections import deque
from collections.abc import Callable, Mapping
from typing import Any, Final

from trinamo.faults.fault import Fault, has_changed_read
from trinamo.faults.selection import OF_PARTS

FindMiss = Callable[[], str | None]
"""Returns why a fault has had no effect so far, or None."""

watched: Final[deque[tuple[str, FindMiss]]] = deque(maxlen=100)
"""The faults and triggers that this process has added, each written as a call. The pytest plugin takes them after each test."""


def watch(verb: str, fields: Mapping[str, Any], find_miss: FindMiss) -> None:
    """Pass a new fault to the pytest plugin, if it has a field that can make it miss."""
    if OF_PARTS.isdisjoint(fields) and "count" not in fields:
        return
    arguments = ", ".join(f"{name}={value!r}" for name, value in fields.items() if value is not None)
    watched.append((f"{verb}({arguments})", find_miss))


def miss_of_filter(shown: Mapping[str, Any]) -> str | None:
    """Describe a fault whose table, index or key has matched nothing. `shown` is the result of `Fault.show`."""
    has_filter = not OF_PARTS.isdisjoint(shown)
    return "matched nothing" if has_filter and not shown["matched"] else None


def miss_of(fault: Fault) -> str | None:
    """Like `miss_of_filter`, but also describe a fault of reads whose `count` ended too early."""
    has_spared_reads = fault.fields.get("count") == fault.fired < fault.matched
    if fault.name in ("stale_reads", "short_pages") and has_spared_reads and not has_changed_read(fault):
        return "spent its count on reads that it did not change"
    return miss_of_filter(fault.show())
