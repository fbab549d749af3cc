"""Ends moves of replicas in the catalog, on the node that leads the partition.

    catalog: a move begins -> the new node gets a replica -> it becomes a voter -> the old replica leaves the group
      -> catalog: the move is complete -> the old node deletes its replica

The host of the leader changes the members of the group (`trinamo.partition.host.membership_changes`). This loop only waits for
that. So any node can continue after a crash: the catalog has all that is needed.

1. A move that is cancelled loses nothing (docs/design/membership.md, rule 4).
2. If the move waits for a learner that receives nothing for `STALLED_S`, it removes that learner instead. Usually that is
   the new replica, so the move is cancelled, and its node is avoided for five minutes if another one is available. It may also be
   an older replica that has lost its log. The new replica then takes that replica's place.
3. Both are decided for the version of the catalog that the change replaces. So no decision reaches a later move, even if that
   one is between the same nodes.
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

import attrs

from trinamo.base import NodeId, PartitionId
from trinamo.base.log import Logger
from trinamo.cluster.catalog import CatalogChange, Tables
from trinamo.cluster.records import SYSTEM_PARTITION, Counters, PartitionRecord, ReplicaMove
from trinamo.cluster.topology import with_system_route
from trinamo.cluster.transitions import complete_move, replace_partitions
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.loop.control_loop import ControlLoop

CHECK_S: Final = 0.08  # a tick of the host, which does one step at each
STALLED_S: Final = 10.0  # a transfer of a snapshot that has failed begins again within 5 s

_log = Logger("trinamo.cluster")


class _Progress(NamedTuple):
    """What a learner has received in a term and a move, and since when that has not changed."""

    state: object
    since: float


class ReplicaMoves(ControlLoop):
    """Completes or cancels the moves of partitions that this node leads."""

    interval_s = 5.0

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._progress: dict[tuple[PartitionId, NodeId], _Progress] = {}

    def notify(self, table_id: str | None = None) -> None:
        if any(self.context.view.moving):
            self._notified.set()

    def notify_partition(self, table_id: str, partition: PartitionId) -> None:
        self.notify(table_id)

    async def reconcile(self) -> None:
        context = self.context
        while any(self._led()):
            if self._next_records():
                await context.catalog.change(self._decide)
            await context.clock.sleep_until(context.clock.monotonic() + CHECK_S)
        self._progress.clear()

    def _decide(self, counters: Counters, tables: Tables) -> CatalogChange | None:
        assert counters.version == self.context.view.version, "a move ends by the catalog that is replaced"
        assert counters.topology is not None, "it was read"
        replaced = self._next_records()
        for old, new in replaced.values():
            assert len(new.target_replicas) >= len(old.replicas) - 1, "a move removes one replica at most"
            if new.move is not None:
                _log.warning("move has stalled", partition=new.partition, learner=new.move.removed)
        changed = [
            each for table in tables.values() if (each := replace_partitions(table, replaced)) != table
        ]
        system = replaced.get(SYSTEM_PARTITION)
        topology = None if system is None else with_system_route(counters.topology, system[1])
        return CatalogChange(changed, [], topology=topology) if replaced else None

    def _next_records(self) -> dict[PartitionId, tuple[PartitionRecord, PartitionRecord]]:
        """Return the old and the new record of each partition whose move is complete or has stalled."""
        self._observe()
        replaced: dict[PartitionId, tuple[PartitionRecord, PartitionRecord]] = {}
        for route in self._led():
            if self._is_complete(route):
                replaced[route.partition] = route, complete_move(route)
            elif (stalled := self._find_stalled(route)) is not None:
                replaced[route.partition] = route, attrs.evolve(route, move=ReplicaMove(None, stalled))
        return replaced

    def _is_complete(self, route: PartitionRecord) -> bool:
        host, found = self.context.host, self.context.view.find_partition(route.partition)
        if found is None or not host.has_members(route.partition, route.target_replicas):
            return False
        # After a cancellation the members may be those from before the move. Only their version shows that the group knows.
        _, version = found
        is_cancelled = route.move is not None and route.move.added is None
        return not is_cancelled or host.replicas[route.partition].core.membership.version >= version

    def _observe(self) -> None:
        """Record how far each learner is that should become a voter."""
        before, self._progress = self._progress, {}
        now = self.context.clock.monotonic()
        for route in self._led():
            replica = self.context.host.replicas[route.partition]
            for node in replica.core.membership.learners:
                if node in route.target_replicas:
                    key, state = (
                        (route.partition, node),
                        (replica.core.term, route.move, replica.received_by(node)),
                    )
                    known = before.get(key)
                    self._progress[key] = known if known and known.state == state else _Progress(state, now)

    def _find_stalled(self, route: PartitionRecord) -> NodeId | None:
        """Return the learner without which a move can end, if the move has waited for it in vain."""
        assert route.move is not None, "it moves"
        core, now = self.context.host.replicas[route.partition].core, self.context.clock.monotonic()
        added, voters = route.move.added, core.membership.voters
        if added is not None and added not in voters:
            awaited: tuple[NodeId, ...] = (added,)
        else:  # the old replica keeps its vote until all others have one
            awaited = route.target_replicas if route.move.removed in voters else ()
        for node in awaited if core.lease_valid(now) else ():
            progress = self._progress.get((route.partition, node))
            if progress is not None and now >= progress.since + STALLED_S:
                return node
        return None

    def _led(self) -> Iterator[PartitionRecord]:
        """Iterate over the moves of partitions that this node leads."""
        context = self.context
        for route in context.view.moving:
            if context.leads(route.partition):
                yield route
