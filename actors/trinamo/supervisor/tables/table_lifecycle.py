"""Completes pending changes of tables, such as CREATING to ACTIVE, on the node that leads the system partition.

Each transition first prepares all partitions for the next record of the table (`trinamo.cluster.transitions`), and then
commits that record. If the table has changed meanwhile, it commits nothing and begins again from the new record. So any
node can continue after a failover.

Several transitions of a table can run at the same time, such as an index backfill and a change of the time to live.
"""

from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import Final

import trio

from trinamo.base.log import Logger
from trinamo.cluster.backups import end_deletion
from trinamo.cluster.records import SYSTEM_PARTITION, TableRecord
from trinamo.cluster.transitions import (
    complete,
    complete_destinations,
    complete_index,
    complete_time_to_live,
)
from trinamo.model.streams.kinesis_destinations import receiving_destinations
from trinamo.model.tables.specs import TableStatus
from trinamo.supervisor.feed.index_backfill import backfill_index
from trinamo.supervisor.feed.partition_settings import configure_all
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.loop.worker_set import Worker, WorkerSet
from trinamo.supervisor.regions.journals import end_journal
from trinamo.supervisor.regions.membership import complete_membership, drain
from trinamo.supervisor.tables.table_copies import copy_items, fix_moments

TRANSITION_MIN_S: Final = 0.3
TRANSITION_MAX_S: Final = 2.0
"""The duration of a transition in realistic mode: shorter than on AWS, but long enough that clients see it."""
_HISTORY: Final = "history"  # this transition takes effect at once, as on AWS

Key = tuple[str, str]
"""The id of a table, and the name of its transition."""
Transition = Callable[[TableRecord], Awaitable[None]]

_log = Logger("trinamo.cluster")


class TableLifecycle(WorkerSet[Key]):
    """Runs the pending transitions of all tables."""

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._committing = trio.Lock()  # concurrent changes of the catalog would only fail and retry

    def wanted(self, table: TableRecord) -> Iterator[Key]:
        if self.context.leads(SYSTEM_PARTITION):
            for name in self.pending(table):
                yield table.table_id, name

    def make_worker(self, key: Key) -> Worker:
        return _TransitionWorker(self, key)

    def pending(self, table: TableRecord) -> dict[str, Transition]:
        """Return the pending transitions of a table, by name. A hidden table of a restore only begins its history."""
        if table.is_restoring:
            return {_HISTORY: partial(fix_moments, self.context)} if table.history_is_pending else {}
        if table.filling is not None:  # an import has a worker of its own
            return {"copy": partial(copy_items, self.context)} if table.filling.source else {}
        if table.is_journal and len(table.peers) < 2:
            return {"ending": partial(end_journal, self.context)}
        pending: dict[str, Transition] = {}
        if table.history_is_pending and table.status is not TableStatus.CREATING:
            pending[_HISTORY] = partial(fix_moments, self.context)
        match table.status:
            case TableStatus.CREATING | TableStatus.UPDATING:
                return {"status": self._complete, **pending}
            case TableStatus.DELETING:
                return {"deletion": self._delete, **pending}
        if table.time_to_live_is_changing:
            pending["time to live"] = self._change_time_to_live
        if table.destinations_are_changing:
            pending["Kinesis destinations"] = self._change_destinations
        for index in () if table.splits else table.indexes:  # a backfill reads the partitions of one moment
            if index.status is TableStatus.CREATING:
                pending[f"index {index.index_id}"] = partial(self._fill_index, index.index_id)
        return pending

    async def _complete(self, table: TableRecord) -> None:
        await self._prepare(table)
        ready = table if table.member is None else await complete_membership(self.context, table)
        async with self._committing:
            await self.context.catalog.replace(table, complete(ready))

    async def _delete(self, table: TableRecord) -> None:
        catalog = self.context.catalog
        if table.is_draining:
            table = await drain(self.context, table.table_id)
        if table.streams:
            await self._prepare(table)  # closes the shards of the streams
        async with self._committing:
            now = round(self.context.clock.wall(), 3)
            backups = {
                each.catalog_key: each.backup.name for each in catalog.view.tables.values() if each.backup
            }
            change = await catalog.change(
                partial(end_deletion, catalog.placement, table_id=table.table_id, now=now)
            )
        for key in () if change is None else change.removed:
            if key in backups and key != table.catalog_key:
                _log.warning("too many backups of deleted tables: the oldest is removed", backup=backups[key])

    async def _change_time_to_live(self, table: TableRecord) -> None:
        await self._prepare(table)
        async with self._committing:
            await self.context.catalog.replace(table, complete_time_to_live(table))

    async def _change_destinations(self, table: TableRecord) -> None:
        problems: dict[int, str] = {}
        for destination in receiving_destinations(table.target_spec):
            problem = await self.context.sink.problem(destination.stream_arn)
            if problem is not None:
                problems[destination.number] = problem
        await self._prepare(table)
        completed = complete_destinations(table, lambda each: problems.get(each.number))
        async with self._committing:
            await self.context.catalog.replace(table, completed)

    async def _fill_index(self, index_id: str, table: TableRecord) -> None:
        await backfill_index(self.context.router, table, index_id)
        async with self._committing:
            await self.context.catalog.update(
                table.table_id, lambda now: complete_index(now, index_id, table.partitions)
            )

    async def _prepare(self, table: TableRecord) -> None:
        await configure_all(self.context.router, table)
        self.context.failpoints.crash_point("table: prepared, transition not committed")


class _TransitionWorker(Worker):
    """One transition of one table. It begins again if the table changes meanwhile."""

    def __init__(self, lifecycle: TableLifecycle, key: Key) -> None:
        super().__init__()
        self._lifecycle = lifecycle
        self._key = key

    async def run(self) -> None:
        context = self._lifecycle.context
        table_id, name = self._key
        if not context.settled and name != _HISTORY:
            wait_s = TRANSITION_MIN_S + context.random.random() * (TRANSITION_MAX_S - TRANSITION_MIN_S)
            await context.clock.sleep_until(context.clock.monotonic() + wait_s)
        routes = context.view.routes.get(table_id)
        transition = None if routes is None else self._lifecycle.pending(routes.record).get(name)
        if routes is not None and transition is not None:
            await transition(routes.record)
