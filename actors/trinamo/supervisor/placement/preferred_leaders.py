"""Transfers the leadership of partitions to their preferred leaders.

By default this is the replica on the lowest-numbered node, because requests arrive there. With `spread_leaders` the
leaders are spread over all nodes.
"""

from typing import Final
from weakref import WeakKeyDictionary

from trinamo.base import NodeId, PartitionId, Term
from trinamo.cluster.records import PartitionRecord, TableRecord, node_number
from trinamo.partition import ReplicaView
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.loop.control_loop import TableLoop

TRANSFERS_MAX: Final = 20
"""The maximum number of transfers in each `interval_s`. A node that returns may be preferred for hundreds of partitions. If all were
transferred together, requests would wait for seconds."""
LEADS_MIN_S: Final = 0.1
"""A new leader keeps its leadership at least this long. The fault `transfer` checks every 50 ms whether its target leads."""


class PreferredLeaders(TableLoop):
    """Transfers leadership from this node to the preferred leader of a partition, once the latter has caught up."""

    interval_s = 0.5

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._begun: list[float] = []  # the times of the transfers during the last `interval_s`
        self._first_seen: WeakKeyDictionary[ReplicaView, tuple[Term, float]] = WeakKeyDictionary()

    async def reconcile(self) -> None:
        since = self.context.clock.monotonic() - self.interval_s
        self._begun = [time for time in self._begun if time > since]
        self._transfer(self.context.router.system_route)
        await super().reconcile()

    def has_work(self, table: TableRecord) -> bool:
        context = self.context
        led = (route for route in table.all_partitions if context.leads(route.partition))
        return any(preferred_leader(context, route) != context.node for route in led)

    def has_work_in(self, table: TableRecord, partition: PartitionId) -> bool:
        context, route = self.context, self.context.view.partitions.get(partition)
        return (
            route is not None
            and context.leads(partition)
            and preferred_leader(context, route) != context.node
        )

    async def reconcile_partition(self, table: TableRecord, partition: PartitionId) -> bool:
        route = self.context.view.partitions.get(partition)
        return route is None or self._transfer(route)

    async def reconcile_table(self, table_id: str, table: TableRecord | None) -> bool:
        routes = () if table is None else table.all_partitions
        return not [route for route in routes if not self._transfer(route)]

    def _transfer(self, route: PartitionRecord) -> bool:
        """Transfer the leadership of a partition if that is due and possible. Returns False if this node still leads it."""
        context = self.context
        replica, preferred = context.host.replicas.get(route.partition), preferred_leader(context, route)
        if replica is None or preferred == context.node or not replica.core.leads:
            return True
        if (
            self._is_new_leader(replica)
            or len(self._begun) >= TRANSFERS_MAX
            or not context.host.hears(preferred)
        ):
            return False
        status = replica.core.status()
        possible = replica.core.committed_in_term and not context.host.rebuilds.is_leaving(preferred)
        for peer in status.peers if possible else ():
            if peer.node == preferred and peer.active and not peer.behind:
                replica.transfer(preferred)
                self._begun.append(context.clock.monotonic())
        return False

    def _is_new_leader(self, replica: ReplicaView) -> bool:
        """Whether this loop has seen a replica lead in its present term for less than `LEADS_MIN_S`."""
        now, seen = self.context.clock.monotonic(), self._first_seen.get(replica)
        if seen is None or seen[0] != replica.core.term:
            seen = self._first_seen[replica] = replica.core.term, now
        return now - seen[1] < LEADS_MIN_S


def preferred_leader(context: ControlContext, route: PartitionRecord) -> NodeId:
    """Return the node that should lead a partition."""
    replicas = route.target_replicas
    return (
        replicas[0] if context.spread_leaders else min(replicas, key=lambda node: (node_number(node), node))
    )
