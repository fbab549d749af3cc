"""Lets a restore keep the tables that still equal their copies, so that it costs as much as the tables that have changed.

1. A table is kept only if its replacement would look the same. So it has no stream, history or replica, which would begin again.
2. The restore is still one step. Requests are held back from the last look at the kept tables until the others are exchanged.
   If a kept table has changed by then, the attempt fails without an effect, and the next one replaces all tables.
3. A write that has ended in doubt may reach its table at any later time, and only a new table is safe from it.
4. One table is always replaced. Its ID tells whether an exchange was committed if the answer is lost.
"""

from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import AsyncExitStack, suppress
from typing import NamedTuple

from trinamo.base import OperatingError, WrongEpoch
from trinamo.cluster import TableRecord
from trinamo.cluster.catalog import Tables
from trinamo.model.tables.specs import TableAddress, TableStatus
from trinamo.node.node import Node
from trinamo.server.control.marks import Mark, changes_since, mark_of
from trinamo.server.control.request_barrier import RequestBarrier
from trinamo.supervisor.tables.table_snapshots import SavedTable


class Likeness(NamedTuple):
    """The moment at which a table equaled its copy, and the requests in doubt that cannot reach that table."""

    mark: Mark
    doubts: int


Likenesses = dict[TableAddress, Likeness]


def _may_keep(table: TableRecord) -> bool:
    spec = table.target_spec
    has_consumers = table.streams or spec.stream_view or spec.recovery or spec.destinations
    is_global = table.member is not None or table.shared_replicas
    is_changing = {table.status, *(each.status for each in table.indexes)} != {TableStatus.ACTIVE}
    return table.is_visible and not (has_consumers or is_global or is_changing or table.holds or table.splits)


async def likenesses_of(
    node: Node, tables: Iterable[TableRecord], on_progress: Callable[[], Awaitable[None]]
) -> Likenesses:
    """Mark tables that are about to be copied. Raises operating errors."""
    found: Likenesses = {}
    for table in filter(_may_keep, tables):
        if (mark := await mark_of(node, [table])) is not None:
            found[table.address] = Likeness(mark, 0)
        await on_progress()
    return found


class KeptTables:
    """One attempt of a restore. `hold` must stay open until the attempt has ended."""

    def __init__(self, node: Node, barrier: RequestBarrier, hold: AsyncExitStack, known: Likenesses) -> None:
        self.tables: dict[TableAddress, TableRecord] = {}
        self._node = node
        self._barrier = barrier
        self._hold = hold
        self._known = known
        self._filled: list[tuple[TableRecord, Mark]] = []
        self._doubts = barrier.doubts

    async def choose(self, copies: Sequence[SavedTable]) -> list[SavedTable]:
        """Choose the tables to keep, and return the copies of the others."""
        with suppress(OperatingError):  # a replacement needs none of the old partitions
            for copy in copies if self._barrier.is_idle else ():
                table = self._node.view.tables.get(copy.record.address)
                if table is not None and _may_keep(table) and await self._is_unchanged(table):
                    self.tables[table.address] = table
        if copies and len(self.tables) == len(copies):
            del self.tables[min(copies, key=lambda each: each.end - each.start).record.address]
        return [each for each in copies if each.record.address not in self.tables]

    async def before_exchange(self, hidden: Sequence[TableRecord]) -> None:
        """Mark the new tables, and hold back requests if tables are kept. Raises operating errors."""
        with suppress(OperatingError):  # the next restore replaces a table without a mark
            for table in hidden:
                if (mark := await mark_of(self._node, [table])) is not None:
                    self._filled.append((table, mark))
        if not self.tables:
            return
        if not self._barrier.is_idle:  # a request may take long, and all others would wait for it
            raise _changed()
        await self._hold.enter_async_context(self._barrier.closed())
        for table in self.tables.values():
            if not await self._is_unchanged(table):
                raise _changed()

    def with_kept(self, restored: Tables) -> Tables:
        """Return all tables after the exchange. Raises `WrongEpoch` if the catalog has changed a kept one."""
        if any(self._node.view.tables.get(address) != table for address, table in self.tables.items()):
            raise _changed()
        return {**self.tables, **restored}

    def likenesses(self) -> Likenesses:
        """Return those of all tables, right after the exchange."""
        found = {address: self._known[address] for address in self.tables}
        for hidden, mark in self._filled:
            routes = self._node.view.routes.get(hidden.table_id)
            if routes is not None and routes.record.target_spec == hidden.target_spec:
                exchanged = mark._replace(versions={hidden.table_id: routes.record.version})
                found[routes.record.address] = Likeness(exchanged, self._doubts)
        return found

    async def _is_unchanged(self, table: TableRecord) -> bool:
        known = self._known.get(table.address)
        if known is None or known.doubts != self._barrier.doubts:
            return False
        changes = await changes_since(self._node, [table], known.mark)
        return changes is not None and not changes.keys


def _changed() -> WrongEpoch:
    return WrongEpoch("a table was in use during the restore")
