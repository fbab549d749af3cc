"""The writes that a copy of a table may not have yet, each with the items that it replaced.

1. A copy lacks the last writes of its table, never one in between. So a write that is not recorded settles all before it.
2. A write is settled after `LAG_S`.
"""

from collections import deque
from collections.abc import Hashable, Iterator
from typing import Final

import attrs

from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.items import Item

LAG_S: Final = 1.0  # DynamoDB: copies, indexes and replicas usually have a write within a second
WRITES_MAX: Final = 32  # each has up to 128 KB of requests and 100 items


@attrs.define(eq=False)
class Write:
    """What one request did to one table."""

    table: TableAddress
    before: dict[bytes, Item | None]
    """By `id_of`."""
    at: float
    author: object
    missed_by: set[Hashable] = attrs.Factory(set)
    """A reader misses a write once, so that code which polls gets on."""


class RecentWrites:
    """Tables are told apart by name alone, since in a shared cluster all accounts and Regions have the same ones."""

    def __init__(self) -> None:
        self._writes: deque[Write] = deque(maxlen=WRITES_MAX)

    def __bool__(self) -> bool:
        return bool(self._writes)

    def add(self, write: Write) -> None:
        self._writes.append(write)

    def settle(self, table: str | None = None) -> None:
        """Let all copies have the writes of a table, or of all tables."""
        kept = [each for each in self._writes if table not in (None, each.table.name)]
        self._writes = deque(kept, maxlen=WRITES_MAX)

    def newest_first(self, table: str, now: float) -> Iterator[Write]:
        for write in reversed(list(self._writes)):
            if write.table.name == table:
                if abs(now - write.at) > LAG_S:
                    return
                yield write
