"""Ends splits that make no progress, or that would hold up users (docs/design/splits.md, rules 10 and 11).

The old partition decides first, in its log, whether the split is cancelled. Then the catalog follows. So users are protected
even while the catalog is unavailable.

A user who requested a cancelled split receives an error. New partitions avoid silent nodes, if other nodes are available.
"""

from typing import Final

from trinamo.base.log import Logger
from trinamo.cluster.records import SplitRecord
from trinamo.partition.messages.splits import CancelSplit
from trinamo.supervisor.loop.control_context import ControlContext, LedPartition
from trinamo.supervisor.loop.partition_workers import PartitionWorker

BACKLOG_SHARE: Final = 0.75
"""Of the backlog at which writes are refused. The rest is for the writes that come before the cancellation."""

_log = Logger("trinamo.cluster")


async def give_up(context: ControlContext, led: LedPartition, split: SplitRecord) -> None:
    """Remove a split from the catalog, or give it another new partition. Raises operating errors.

    It is placed anew if the range has ended, or if another attempt would avoid a silent node, and so may succeed.
    """
    cancelled = await _cancel(context, led, split)
    context.failpoints.crash_point("split: cancelled, in the catalog")
    again = not cancelled or any(map(context.catalog.placement.avoids, split.partition.replicas))
    if await context.catalog.end_split(led.table.table_id, split.consumer, again=again):
        event = "split restarted with a new placement" if again else "split canceled"
        _log.warning(
            event, table=led.table.spec.name, partition=split.source, replicas=split.partition.replicas
        )


async def _cancel(context: ControlContext, led: LedPartition, split: SplitRecord) -> bool:
    request = CancelSplit(led.route.epoch, split.partition.start, split.consumer)
    return (await context.router.call(led.route, request)).done


class BacklogGuard(PartitionWorker):
    """Cancels the split of a partition before it lags so much that writes are refused.

    The worker of the split cannot do that: it may wait for the new partition for seconds.
    """

    async def step(self, led: LedPartition) -> float | None:
        progress, state = self.follow_feed(led.replica), led.replica.state
        split = next((each for each in led.table.all_splits if each.source == self.key.partition), None)
        if (
            split is None
            or not state.settings.has_consumer(split.consumer)
            or state.end == split.partition.start
        ):
            return None
        if progress.find_overloaded_index([split.consumer], BACKLOG_SHARE) is not None:
            await _cancel(self.context, led, split)
        return None
