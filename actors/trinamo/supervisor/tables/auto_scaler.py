"""Auto scaling: changes the capacity of tables as `trinamo.model.scaling.tracking` decides.

A decision is one change of the catalog, with the activities of the targets and the update of the table. Without a decision
nothing is written, and without a target nothing is read.

Usage is kept in memory, so minutes before a node knew a table's targets count as not observed, not as idle.
"""

from collections.abc import Mapping
from functools import partial
from typing import Final

import attrs
import trio

from trinamo.base import OperatingError
from trinamo.base.log import Logger
from trinamo.cluster.catalog import CatalogChange, Tables
from trinamo.cluster.global_tables import peers_of
from trinamo.cluster.records import SYSTEM_PARTITION, Counters, TableRecord
from trinamo.cluster.replica_scaling import copy_of, scaled_replicas
from trinamo.model.scaling.targets import WRITE, TargetKey
from trinamo.model.tables.specs import TableStatus
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.loop.control_loop import ControlLoop

TAKEOVER_S: Final = 120.0  # a new leader decides so much of the past again, which the old one may have missed
UPDATE_WAIT_MAX_S: Final = 2.0
ROUNDS: Final = (
    3  # a table that is being updated, also with its replicas, gets its decisions in the next round
)

_log = Logger("trinamo.cluster")


@attrs.define
class _Watch:
    """Since when this node knows that a table has targets, and up to when their decisions are made. By the wall clock."""

    since: float
    decided_until: float


class AutoScaler(ControlLoop):
    """Follows limits, schedules and load, on the node that leads the system partition."""

    interval_s = 5.0  # an alarm comes at most so long after the end of a minute

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._watches: dict[str, _Watch] = {}
        self._deciding = trio.Lock()

    def notify(self, table_id: str | None = None) -> None:
        targets_of = self.context.view.targets_of
        if table_id in targets_of or (table_id is None and targets_of):
            self._watch_tables()  # at once: the clock may be advanced before the loop runs
            super().notify()

    def _watch_tables(self) -> None:
        view, now = self.context.view, self.context.clock.wall()
        self._watches = {
            table_id: self._watches.get(table_id) or _Watch(now, now)
            for table_id in view.targets_of
            if table_id in view.routes
        }
        for watch in self._watches.values():  # the clock may have been set back
            watch.since, watch.decided_until = min(watch.since, now), min(watch.decided_until, now)

    async def catch_up(self) -> None:
        """Make the decisions that are due, and wait until the tables have their new capacity."""
        view, clock = self.context.view, self.context.clock
        if not view.targets or not self.context.leads(SYSTEM_PARTITION):
            return
        deadline, is_late = clock.monotonic() + UPDATE_WAIT_MAX_S, False
        for _ in range(ROUNDS):
            await self.attempt()
            while any(
                view.routes[each].record.next_spec is not None
                for each in view.targets_of
                if each in view.routes
            ):
                if clock.monotonic() >= deadline:
                    is_late = True
                    break
                await view.wait_change_until(clock, deadline)
        if is_late:
            _log.warning(
                "stopped waiting for auto scaling; it continues in the background", limit_s=UPDATE_WAIT_MAX_S
            )

    async def reconcile(self) -> None:
        self._watch_tables()
        if not self._watches:
            return
        async with self._deciding:
            now = round(self.context.clock.wall(), 3)
            if self.context.leads(SYSTEM_PARTITION):
                await self._decide_all(now)
            else:
                for watch in self._watches.values():
                    watch.decided_until = max(watch.decided_until, now - TAKEOVER_S)

    async def _decide_all(self, now: float) -> None:
        from trinamo.model.scaling.tracking import LOW_MINUTES, MINUTE_S

        watches = dict(self._watches)
        decided_until = min((watch.decided_until for watch in watches.values()), default=now)
        consumed: Mapping[tuple[TargetKey, int], float] | None = None
        if decided_until // MINUTE_S < now // MINUTE_S:
            try:
                consumed = await self.context.consumed(decided_until - LOW_MINUTES * MINUTE_S)
            except OperatingError as error:  # limits and schedules do not need it
                _log.info("usage not read", loop=self.name, node=self.context.node, reason=str(error))
        view = self.context.view
        for table_id, watch in watches.items():
            if self._idle_table(table_id) is None:
                continue
            decide = partial(self._decide, table_id, watch, consumed, now)
            if view.counters is not None and decide(view.counters, view.tables) is not None:
                await self.context.catalog.change(decide)
            watch.decided_until = now
            await trio.lowlevel.checkpoint()

    def _idle_table(self, table_id: str) -> TableRecord | None:
        """Return a table unless it is gone, or it or another replica is changing."""
        view = self.context.view
        routes = view.routes.get(table_id)
        if routes is None or not routes.record.is_visible:
            return None
        replicas = routes.record, *peers_of(routes.record, view.tables)
        return routes.record if all(each.status is TableStatus.ACTIVE for each in replicas) else None

    def _decide(
        self,
        table_id: str,
        watch: _Watch,
        consumed: Mapping[tuple[TargetKey, int], float] | None,
        now: float,
        _counters: Counters,
        tables: Tables,
    ) -> CatalogChange | None:
        from trinamo.model.scaling.tracking import MINUTE_S, Scaled, follow

        view, table = self.context.view, self._idle_table(table_id)
        if table is None:
            return None
        peers = peers_of(table, tables)

        def units(key: TargetKey, minute: int) -> float | None:
            """Write capacity is the same in all Regions, so it must suffice for the busiest."""
            if consumed is None or minute < watch.since // MINUTE_S:
                return None
            others = [key._replace(table=each.address) for each in peers if key.capacity == WRITE]
            return max(consumed.get((each, minute), 0.0) for each in (key, *others))

        filling = [index.name for index in table.indexes if index.status is not TableStatus.ACTIVE]
        old = tuple(each for each in view.targets_of.get(table_id, ()) if each.index not in filling)
        spec, new = follow(Scaled(table.spec, old), units, watch.decided_until, now)
        changed = [each for each in new if each not in old]
        draw_id = self.context.catalog.placement.draw_id
        changed += [
            copy_of(each, peer, view, draw_id, now)
            for each in changed
            if each.capacity == WRITE
            for peer in peers
        ]
        return CatalogChange(scaled_replicas(table, spec, view), [], targets=changed) if changed else None
