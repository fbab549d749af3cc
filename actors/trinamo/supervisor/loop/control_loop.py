"""Control loops: the background work of a node.

A control loop compares the present state with the catalog, and acts on the difference, at least every `interval_s`. Most
loops are `TableLoop`s. They also do so for one table when its record has changed, and for one partition when this node has
begun or ceased to lead it.

1. A loop keeps no state that it could not read again. So it may fail and restart, or run on two nodes at once.
2. A notification only makes a loop run earlier. If one is lost, work is delayed, but not lost.
3. A notification names the table or the partition that has changed. A `TableLoop` checks only that one, and other loops ignore
   the notification. So the cost of a change does not depend on the number of tables, and the cost of an election does not depend on
   the number of partitions. A loop that has no work is not woken at all, since that takes longer than most work. Tables with
   unfinished work wait for the next `interval_s`.
4. After an unexpected exception, the loop continues with the other tables. It tries this one again after a pause, which grows
   with each failure.
"""

from abc import abstractmethod
from typing import ClassVar, Final, NamedTuple

import trio

from trinamo.actor import Backoff
from trinamo.base import OperatingError, PartitionId
from trinamo.base.log import Logger
from trinamo.cluster.records import TableRecord
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.world import move_on_at

TABLES_AT_ONCE: Final = 16  # then other tasks run: the leaders of a thousand tables may have changed together
ALL_TABLES_S: Final = 60.0  # a `TableLoop` then checks all tables, in case a notification was lost

_log = Logger("trinamo.cluster")


class _Failure(NamedTuple):
    """An unexpected exception of a table, and the time of the next attempt."""

    backoff: Backoff
    again_at: float


class ControlLoop:
    """Calls `reconcile` at least every `interval_s`, and when the supervisor notifies it."""

    interval_s: ClassVar[float] = 60.0

    def __init__(self, context: ControlContext) -> None:
        self.name = type(self).__name__
        self.context = context
        self._notified = trio.Event()

    def __repr__(self) -> str:
        return f"<{self.name} {self.context.node}>"

    def notify(self, table_id: str | None = None) -> None:
        """Called when a table has changed. None means all tables."""
        if table_id is None:
            self._notified.set()

    def notify_partition(self, table_id: str, partition: PartitionId) -> None:
        """Called when this node has begun or ceased to lead a partition of a table or of its indexes."""

    async def run(self) -> None:
        """Reconcile after notifications and every `interval_s`, until cancelled."""
        clock = self.context.clock
        next_look = clock.monotonic()
        while True:
            self._notified = trio.Event()
            if clock.monotonic() < next_look:
                await self._attempt()
            else:
                await self.attempt()
                # All loops of all nodes wake at the same moments, so that an idle process wakes only once.
                next_look = (clock.monotonic() // self.interval_s + 1) * self.interval_s
            await move_on_at(clock, next_look, self._notified.wait)

    async def attempt(self) -> None:
        """Reconcile once, including the work that waits for the next `interval_s`."""
        await self._attempt()

    async def _attempt(self) -> None:
        """After an operating error, the next attempt repeats the work."""
        try:
            await self.reconcile()
        except OperatingError as error:
            _log.info("reconciliation failed", loop=self.name, node=self.context.node, reason=str(error))

    @abstractmethod
    async def reconcile(self) -> None:
        """Do all work that is due now. Raises operating errors."""


class TableLoop(ControlLoop):
    """Reconciles each table by itself: after its changes, every `interval_s` until it is done, and every `ALL_TABLES_S`."""

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._due: dict[str, None] = {}  # the ids of tables that must be reconciled
        self._due_partitions: dict[PartitionId, str] = {}
        """The single partitions that must be reconciled, each with the id of its table."""
        self._unfinished: dict[str, None] = {}  # the ids of those that are due after the next `interval_s`
        self._unfinished_due = False
        self._all_due = True
        self._all_due_at = 0.0
        # The ids of tables that were reconciled and not removed since. The order of a set would differ between runs.
        self._known: dict[str, None] = {}
        self._failed: dict[str, _Failure] = {}  # by the id of the table, until it is reconciled
        self._reconciling = trio.Lock()

    def notify(self, table_id: str | None = None) -> None:
        if table_id is None:
            self._all_due = True
        elif self._must_wake(table_id):
            self._due[table_id] = None
        else:
            return
        self._notified.set()

    def notify_partition(self, table_id: str, partition: PartitionId) -> None:
        if self._must_wake(table_id, partition):
            self._due_partitions[partition] = table_id
            self._notified.set()

    def _must_wake(self, table_id: str, partition: PartitionId | None = None) -> bool:
        routes = self.context.view.routes.get(table_id)
        if routes is None:
            return table_id in self._known
        try:
            table = routes.record
            return self.has_work(table) if partition is None else self.has_work_in(table, partition)
        except Exception:  # noqa: BLE001  # the loop meets the same error, and reports it
            return True

    def has_work(self, table: TableRecord) -> bool:
        """Return False if `reconcile_table` would certainly do nothing for a table now."""
        return True

    def has_work_in(self, table: TableRecord, partition: PartitionId) -> bool:
        """Return False if `reconcile_partition` would certainly do nothing now."""
        return False

    async def run(self) -> None:
        self._all_due = True  # the last run may have failed
        await super().run()

    async def attempt(self) -> None:
        self._unfinished_due = True
        await super().attempt()

    async def reconcile(self) -> None:
        """Do all work that is due now. If another task does so already, wait for it: it has taken the tables that are due."""
        async with self._reconciling:
            await self._reconcile()

    async def _reconcile(self) -> None:
        view, now = self.context.view, self.context.clock.monotonic()
        if self._all_due or now >= self._all_due_at:
            self._all_due, self._all_due_at = False, now + ALL_TABLES_S
            self._due = dict.fromkeys((*self._known, *view.routes))
        if self._unfinished_due:
            self._unfinished_due = False
            self._due |= self._unfinished
        due, self._due = self._due, {}
        partitions, self._due_partitions = self._due_partitions, {}
        work: list[tuple[str, PartitionId | None]] = [(table_id, None) for table_id in due]
        work += [(table_id, partition) for partition, table_id in partitions.items() if table_id not in due]
        for number, (table_id, partition) in enumerate(work, 1):
            if number % TABLES_AT_ONCE == 0:
                await trio.lowlevel.checkpoint()
            failure = self._failed.get(table_id)
            is_paused = failure is not None and now < failure.again_at
            if is_paused or not await self._try_table(table_id, partition):
                self._unfinished[table_id] = None
            elif partition is None:
                self._unfinished.pop(table_id, None)

    async def _try_table(self, table_id: str, partition: PartitionId | None) -> bool:
        """Reconcile one table, or only one of its partitions. Returns False if the table must be reconciled again."""
        routes, failure = self.context.view.routes.get(table_id), self._failed.get(table_id)
        if routes is None:
            self._known.pop(table_id, None)
        else:
            self._known[table_id] = None
        if failure is not None:
            failure.backoff.on_start()
        try:
            if routes is None or partition is None or failure is not None:
                done = await self.reconcile_table(table_id, None if routes is None else routes.record)
            else:
                done = await self.reconcile_partition(routes.record, partition)
        except Exception as error:  # whatever is wrong with a table, the others are reconciled
            log = _log.bind(loop=self.name, node=self.context.node, table=table_id)
            if isinstance(error, OperatingError):
                log.info("table not reconciled", reason=str(error))
                return False
            log.error("table not reconciled", exc_info=error)
            backoff = Backoff(self.context.clock) if failure is None else failure.backoff
            self._failed[table_id] = _Failure(backoff, backoff.next_start())
            return False
        self._failed.pop(table_id, None)
        return done

    @abstractmethod
    async def reconcile_table(self, table_id: str, table: TableRecord | None) -> bool:
        """Do all work that is due now for one table, None if it was removed. Raises operating errors.

        Returns False if there may be more to do without another change of the table.
        """

    async def reconcile_partition(self, table: TableRecord, partition: PartitionId) -> bool:
        """Do the part of `reconcile_table` that depends on whether this node leads a partition. The result is the same."""
        return True
