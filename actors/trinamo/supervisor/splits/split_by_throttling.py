"""Finds key ranges that are throttled for heat. Their partitions are split, and each part has the limit of a partition."""

from typing import Final

from trinamo.base.log import Logger
from trinamo.cluster.records import TableRecord
from trinamo.model.tables.specs import TableStatus
from trinamo.supervisor.loop.control_loop import ControlLoop
from trinamo.supervisor.loop.messages import PartitionIsHot
from trinamo.supervisor.splits.split_points import find_hot_key
from trinamo.throttling.key_ranges import KeyRangeLimit

SPLITS_MAX_S: Final = 10.0  # how long an advance of the clock waits for the splits that are due
REPORT_AGAIN_S: Final = 0.1

_log = Logger("trinamo.cluster")


class SplitByThrottling(ControlLoop):
    """Reports the hot key ranges of this node's rate limiter, until they are split."""

    interval_s = 2.0

    async def reconcile(self) -> None:
        self._report_all()

    async def wait_done(self) -> None:
        """Return when the splits that are due are complete, or after `SPLITS_MAX_S`. An isolated node gets none."""
        clock, router = self.context.clock, self.context.router
        deadline = clock.monotonic() + SPLITS_MAX_S
        while router.has_quorum_contact() and self._report_all():
            if clock.monotonic() >= deadline:
                _log.warning(
                    "stopped waiting for splits of hot partitions; they continue in the background",
                    limit_s=SPLITS_MAX_S,
                )
                return
            await self.context.view.wait_change_until(clock, clock.monotonic() + REPORT_AGAIN_S)

    def _report_all(self) -> bool:
        """Returns whether any range waits for its split."""
        context, waiting = self.context, False
        assert context.limiter is not None, "the loop runs with throttling"
        now = context.limiter.now()
        for table_id, limits in context.limiter.tables.items() if context.split_heat else ():
            for index, resource in limits.resources.items():
                for key_range in resource.ranges.used.values():
                    if key_range.is_hot(now):
                        waiting |= self._report(context.view.routes[table_id].record, index, key_range)
        return waiting

    def _report(self, table: TableRecord, index: str | None, key_range: KeyRangeLimit) -> bool:
        """Report a range if a split helps, and return whether it does."""
        accesses = list(key_range.accesses)
        periods = accesses[: len(accesses) // 2], accesses[len(accesses) // 2 :]
        key = find_hot_key(periods, within_collections=index is not None or not table.spec.local_indexes)
        owner = table if index is None else table.index(index)
        if key is None or owner is None or table.status is TableStatus.DELETING or not table.is_visible:
            key_range.forget_heat()
            return False
        route = [each for each in owner.partitions if each.start <= key][-1]
        if all(split.source != route.partition for split in owner.splits):
            self.context.report(PartitionIsHot(route.partition, key, route.end))
        return True
