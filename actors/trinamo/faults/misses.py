"""Faults that a test has added, but that had no effect. The pytest plugin fails the test, or names them in its summary.

A misspelled table cannot be rejected, because the test may create that table later.
"""

from collections import deque
from collections.abc import Callable, Collection, Mapping
from typing import Any, Final

import attrs

from trinamo.faults.fault import Fault, has_changed_read
from trinamo.faults.selection import OF_PARTS
from trinamo.model.tables.specs import table_address

_UNMATCHED: Final = "matched nothing"

FindMiss = Callable[[], str | None]
"""Returns why a fault has had no effect so far, or None."""

watched: Final[deque[tuple[str, FindMiss]]] = deque(maxlen=100)
"""The faults and triggers that this process has added, each written as a call. The pytest plugin takes them after each test."""


FindIndexes = Callable[[str | None], Mapping[str, Collection[str]] | None]
"""Returns the present tables with their indexes, or None if nobody can tell. It may leave out other indexes than the given one."""


@attrs.define(eq=False)
class Target:
    """The table or index that a fault names. `look` must be called while it may exist."""

    call: str
    _table: str | None
    _index: str | None
    _find_miss: FindMiss
    _find_indexes: FindIndexes
    lack: str | None = ""
    """What has never existed so far. It is None once the target was found."""

    def look(self) -> None:
        if self.lack is None:
            return
        tables = self._find_indexes(self._index)
        if tables is None or self._find_miss() != _UNMATCHED:  # some faults fire without their table
            self.lack = None
        elif self._table is not None and self._table not in tables:
            self.lack = self.lack or f"the table {self._table}"
        else:
            named = tables.values() if self._table is None else [tables[self._table]]
            is_found = self._index is None or any(self._index in each for each in named)
            self.lack = None if is_found else f"the index {self._index}"


targets: Final[deque[Target]] = deque(maxlen=100)
"""Those that were missing when their fault was added. The pytest plugin removes them."""


def watch(verb: str, fields: Mapping[str, Any], find_miss: FindMiss, find_indexes: FindIndexes) -> None:
    """Pass a new fault to the pytest plugin, if it has a field that can make it miss."""
    if OF_PARTS.isdisjoint(fields) and "count" not in fields:
        return
    arguments = ", ".join(f"{name}={value!r}" for name, value in fields.items() if value is not None)
    call = f"{verb}({arguments})"
    watched.append((call, find_miss))
    table, index = fields.get("table"), fields.get("index")
    if table or index:
        target = Target(call, table and table_address(table, "", "").name, index, find_miss, find_indexes)
        target.look()
        if target.lack is not None:
            targets.append(target)


def look_for_targets() -> None:
    for each in list(targets):
        each.look()


def miss_of_filter(shown: Mapping[str, Any]) -> str | None:
    """Describe a fault whose table, index or key has matched nothing. `shown` is the result of `Fault.show`."""
    has_filter = not OF_PARTS.isdisjoint(shown)
    return _UNMATCHED if has_filter and not shown["matched"] else None


def miss_of(fault: Fault) -> str | None:
    """Like `miss_of_filter`, but also describe a fault of reads whose `count` ended too early."""
    has_spared_reads = fault.fields.get("count") == fault.fired < fault.matched
    if fault.name in ("stale_reads", "short_pages") and has_spared_reads and not has_changed_read(fault):
        return "spent its count on reads that it did not change"
    return miss_of_filter(fault.show())
