"""Decides which partitions are split. This runs on the node that leads the system partition.

The leaders of partitions report those that are large or hot (`split_by_size`, `split_by_heat`). They do so again if no split
begins, so a report may be lost. A partition whose splits are cancelled gets growing pauses (docs/design/splits.md, rule 10):
each attempt copies items, and makes the backfill of a new index begin again.
"""

from contextlib import suppress
from typing import Final, NamedTuple

from trinamo.base import PartitionId
from trinamo.cluster.records import SYSTEM_PARTITION
from trinamo.model.requests.errors import ApiError
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.loop.control_loop import ControlLoop
from trinamo.supervisor.loop.messages import SplitReport

PAUSE_MIN_S: Final = 10.0
PAUSE_MAX_S: Final = 600.0


class _Attempt(NamedTuple):
    """The last split that was begun of a partition whose range had this `end`."""

    end: bytes
    began_at: float
    pause_s: float


class SplitPlanner(ControlLoop):
    """Begins the splits that were reported."""

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._reports: dict[PartitionId, SplitReport] = {}
        self._attempts: dict[PartitionId, _Attempt] = {}  # until the range of the partition is smaller

    def consider(self, report: SplitReport) -> None:
        """Begin a split soon, if this node decides and the report still applies then."""
        if self.context.leads(SYSTEM_PARTITION):
            self._reports[report.partition] = report
            self.notify()

    async def reconcile(self) -> None:
        self._attempts = {id_: last for id_, last in self._attempts.items() if self._ends_at(id_, last.end)}
        reports, self._reports = self._reports, {}
        for report in reports.values():
            if self._ends_at(report.partition, report.end):  # otherwise it was split meanwhile
                await self._begin(report)

    def _ends_at(self, partition: PartitionId, end: bytes) -> bool:
        route = self.context.view.partitions.get(partition)
        return route is not None and route.end == end

    async def _begin(self, report: SplitReport) -> None:
        now, last = self.context.clock.monotonic(), self._attempts.get(report.partition)
        if last is not None and now < last.began_at + last.pause_s:
            return
        table = self.context.view.tables_of[report.partition]
        index = table.index_of(report.partition)
        with suppress(ApiError):  # the table was deleted meanwhile, or a split has begun
            await self.context.catalog.begin_split(
                table.table_id, report.start, None if index is None else index.name
            )
            pause_s = PAUSE_MIN_S if last is None else min(2 * last.pause_s, PAUSE_MAX_S)
            self._attempts[report.partition] = _Attempt(report.end, now, pause_s)
