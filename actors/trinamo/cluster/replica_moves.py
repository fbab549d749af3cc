"""Completes moves of replicas in the catalog, on the node that leads the partition.

    catalog: a move begins -> the new node gets a replica -> it becomes a voter -> the old replica leaves the group
      -> catalog: the move is complete -> the old node deletes its replica

The host of the leader changes the members of the group (`trinamo.partition.membership_changes`). This loop only waits for
that. So any node can continue after a crash: the catalog has all that is needed.

The old node keeps its replica until the catalog no longer names it. So a move that is cancelled loses nothing.
"""

from collections.abc import Iterator
from typing import Final

from trinamo.cluster.control_loop import ControlLoop
from trinamo.cluster.records import PartitionRecord
from trinamo.cluster.transitions import complete_move

CHECK_S: Final = 0.08  # a tick of the host, which does one step at each


class ReplicaMoves(ControlLoop):
    """Completes the moves of partitions that this node leads."""

    interval_s = 5.0

    def notify(self, table_id: str | None = None) -> None:
        self._notified.set()

    async def reconcile(self) -> None:
        context = self.context
        while led := list(self._led()):
            done = [route for route in led if self._is_complete(route)]
            if done:
                await context.catalog.replace_partitions(
                    {route.partition: (route, complete_move(route)) for route in done}
                )
            await context.clock.sleep_until(context.clock.monotonic() + CHECK_S)

    def _is_complete(self, route: PartitionRecord) -> bool:
        host, found = self.context.host, self.context.view.find_partition(route.partition)
        if found is None or not host.has_members(route.partition, route.target_replicas):
            return False
        # After a cancellation the members may be those from before the move. Only their version shows that the group knows.
        _, version = found
        is_cancelled = route.move is not None and route.move.added is None
        return not is_cancelled or host.replicas[route.partition].core.membership.version >= version

    def _led(self) -> Iterator[PartitionRecord]:
        """Iterate over the moves of partitions that this node leads."""
        context = self.context
        for route in context.view.moving:
            if context.leads(route.partition):
                yield route
