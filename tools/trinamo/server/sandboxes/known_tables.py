"""The tables that a sandbox has had since its last reset.

A trigger or a fault may name a table that is created later, so a wrong name cannot be rejected. A test adapter compares the
names with these tables when the test ends.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from trinamo.base import Tree

DELETED_MAX: Final = 1_000


class DeletedTables:
    """The tables that the requests of a sandbox have deleted through one process."""

    def __init__(self) -> None:
        self._names: set[str] = set()
        self._is_complete = True

    def add(self, names: set[str]) -> None:
        if len(self._names | names) <= DELETED_MAX:
            self._names |= names
        else:
            self._is_complete = False

    def show(self) -> Tree:
        return {"names": sorted(self._names), "is_complete": self._is_complete}


def known_tables(present: Sequence[tuple[str, bool]], deleted: Sequence[Tree]) -> Tree:
    """Merge the `present` tables, each a name and whether it has a stream, with the `deleted` ones of all processes."""
    return {
        "tables": sorted({name for name, _ in present}.union(*(part["names"] for part in deleted))),
        "streams": sorted({name for name, has_stream in present if has_stream}),
        "complete": all(part["is_complete"] for part in deleted),
    }


def index_names(creation: Mapping[str, Any]) -> list[str]:
    """Return the names of all indexes in a request of CreateTable, or in a table's description."""
    lists = (value for name, value in creation.items() if name.endswith("Indexes"))
    return sorted(index["IndexName"] for each in lists for index in each)
