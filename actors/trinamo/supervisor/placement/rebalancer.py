"""Moves replicas when nodes join, leave or stay silent (docs/design/membership.md). This runs on the node that leads the system
partition.

    JOINING    gets replicas until it has the average number                                 -> ACTIVE
    LEAVING    its replicas move to other nodes                                              -> removed
    any        if it is silent for `replace_after_s`, and there are enough other nodes       -> DOWN
    DOWN       its replicas are rebuilt on other nodes; when it answers again                -> JOINING

`next_change` computes from the catalog what is to be done next. So any node can continue. Only some replicas of a node move at the
same time, because each move copies a partition. Moves that copy nothing are not counted, and repairs wait only for repairs.
Spread leaders are made even when no more moves begin.

A repair is a move that replaces a silent replica, or adds a missing one. A move copies nothing if it is canceled, if its
new node is silent, or if its partition has had no leader for five seconds. No move begins while a majority of the
partition's replicas are silent. The new partition of an unfinished split moves like any other, so it is repaired, and does
not keep a node from leaving.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from functools import partial
from itertools import chain
from typing import Final

from trinamo.base import NodeId, PartitionId
from trinamo.cluster.catalog import CatalogChange
from trinamo.cluster.leader_balance import count_leaders, with_even_leaders
from trinamo.cluster.records import (
    SYSTEM_PARTITION,
    Counters,
    NodeState,
    PartitionRecord,
    ReplicaMove,
    TableRecord,
    Topology,
)
from trinamo.cluster.topology import with_state, with_system_route, without_node
from trinamo.cluster.transitions import begin_move, cancel_move, replace_partitions
from trinamo.model.tables.specs import TableAddress
from trinamo.ring import rebalance, token_of
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.loop.control_loop import ControlLoop
from trinamo.supervisor.placement.move_monitor import MoveMonitor

MOVES_MAX: Final = 4  # of one node at the same time
PAUSE_S: Final = 0.2  # between two looks while replicas move


class Rebalancer(ControlLoop):
    """Begins moves of replicas."""

    interval_s = 1.0  # within which a silent node is noticed

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._silent_since: dict[NodeId, float] = {}
        self._monitor = MoveMonitor(context)

    async def reconcile(self) -> None:
        context = self.context
        while context.leads(SYSTEM_PARTITION):
            silent, lost = self._find_silent()
            self._monitor.update()
            observed = silent, lost, self._monitor.leaderless, self._monitor.avoided, context.spread_leaders
            topology, tables = context.view.topology, context.view.tables
            if not lost and all(record.state is NodeState.ACTIVE for record in topology.nodes):
                return
            if next_change(topology, tables.values(), *observed) is not None:
                await context.catalog.change(partial(_decide, *observed))
            elif not any(context.view.moving):
                return  # nothing can be done now
            await context.clock.sleep_until(context.clock.monotonic() + PAUSE_S)
        self._silent_since.clear()

    def _find_silent(self) -> tuple[Sequence[NodeId], Sequence[NodeId]]:
        """Return the nodes that do not answer now, and those that have not answered for `replace_after_s`."""
        context, now, before = self.context, self.context.clock.monotonic(), self._silent_since
        nodes = context.view.topology.node_ids
        self._silent_since = {
            node: before.get(node, now) for node in nodes if context.system.suspects(node, now)
        }
        lost = [node for node, since in self._silent_since.items() if since + context.replace_after_s <= now]
        return list(self._silent_since), lost


def _decide(
    silent: Collection[NodeId],
    lost: Collection[NodeId],
    leaderless: Collection[PartitionId],
    avoided: Sequence[NodeId],
    spread_leaders: bool,
    counters: Counters,
    tables: dict[TableAddress, TableRecord],
) -> CatalogChange | None:
    assert counters.topology is not None, "it was read"
    return next_change(counters.topology, tables.values(), silent, lost, leaderless, avoided, spread_leaders)


def next_change(
    topology: Topology,
    tables: Iterable[TableRecord],
    silent: Collection[NodeId],
    lost: Collection[NodeId],
    leaderless: Collection[PartitionId] = (),
    avoided: Sequence[NodeId] = (),
    spread_leaders: bool = False,
) -> CatalogChange | None:
    """Return the next change of the catalog on the way to the wanted placement, None if there is nothing to do now.

    Nodes in `silent` do not answer at present, and those in `lost` have not answered for long. The moves of partitions
    in `leaderless` stand still, and nodes in `avoided` have recently failed to take a replica (`MoveMonitor`).
    """
    staying = [record for record in topology.nodes if record.state is not NodeState.LEAVING]
    kept = [each.node for each in staying if each.state is not NodeState.DOWN and each.node not in lost]
    if len(kept) < topology.replication_factor:
        kept = [each.node for each in staying]  # there is no other node for the replicas of the lost ones
    joining = [record.node for record in topology.nodes if record.state is NodeState.JOINING]
    tables = list(tables)
    routes = [topology.system, *chain.from_iterable(table.all_partitions for table in tables)]
    present = [(token_of(f"{route.partition}".encode()), route.target_replicas) for route in routes]
    owners = _positions_by_owner(tables, routes) if spread_leaders else ()
    wanted = rebalance(
        present,
        kept,
        topology.replication_factor,
        joining=joining,
        silent=silent,
        avoided=avoided,
        owners=owners,
    )
    replaced = _moves(routes, wanted, silent, leaderless)
    changed = [new for table in tables if (new := replace_partitions(table, replaced)) != table]
    if spread_leaders and not replaced:
        led = count_leaders(routes[1:])
        settled = (table for table in tables if not any(route.move for route in table.all_partitions))
        changed = [new for table in settled if (new := with_even_leaders(table, led)) is not table]
    _, system = replaced.get(SYSTEM_PARTITION, (None, topology.system))
    new_topology = with_system_route(topology, system)
    busy = {
        node
        for route, target in zip(routes, wanted, strict=True)
        if _has_quorum(route, lost)  # a joining node does not wait for the others
        for node in {*route.replicas} ^ {*target} | ({*route.replicas} if route.move is not None else set())
    }
    for record in topology.nodes:
        node = record.node
        match record.state:
            case NodeState.JOINING if node not in busy and node not in silent:
                new_topology = with_state(new_topology, node, NodeState.ACTIVE)
            case NodeState.LEAVING if not any(node in route.replicas for route in routes):
                new_topology = without_node(new_topology, node)
            case NodeState.DOWN if node not in silent:
                new_topology = with_state(new_topology, node, NodeState.JOINING)
            case NodeState.ACTIVE | NodeState.JOINING if node not in kept:
                new_topology = with_state(new_topology, node, NodeState.DOWN)
            case _:
                pass
    if not changed and new_topology == topology:
        return None
    return CatalogChange(changed, [], topology=None if new_topology == topology else new_topology)


def _positions_by_owner(tables: Sequence[TableRecord], routes: Sequence[PartitionRecord]) -> list[list[int]]:
    """Return where the partitions of each table and index are in `routes`."""
    positions = {route.partition: position for position, route in enumerate(routes)}
    owned = [table.partitions for table in tables]
    owned += [index.partitions for table in tables for index in table.indexes]
    return [[positions[route.partition] for route in partitions] for partitions in owned]


def _moves(
    routes: Sequence[PartitionRecord],
    wanted: Sequence[tuple[NodeId, ...]],
    silent: Collection[NodeId],
    leaderless: Collection[PartitionId],
) -> dict[PartitionId, tuple[PartitionRecord, PartitionRecord]]:
    """Return the old and the new record of each partition of which a replica begins to move now."""
    slots = _Slots(silent)
    for route in routes:
        if route.move is not None and route.partition not in leaderless and _has_quorum(route, silent):
            slots.take(route.move)
    replaced: dict[PartitionId, tuple[PartitionRecord, PartitionRecord]] = {}
    for route, target in zip(routes, wanted, strict=True):
        if route.move is not None:
            if route.move.added is not None and route.move.added not in target:
                replaced[route.partition] = route, cancel_move(route)
            continue
        new = begin_move(route, target)
        if new.move is None or not _has_quorum(route, silent) or not slots.are_free(new.move):
            continue
        assert len(new.target_replicas) >= len(route.replicas), "a move never lowers the number of replicas"
        slots.take(new.move)
        replaced[route.partition] = route, new
    return replaced


def _has_quorum(route: PartitionRecord, silent: Collection[NodeId]) -> bool:
    """Whether most replicas of a partition answer, without one that is being added."""
    nodes = [node for node in route.replicas if route.move is None or node != route.move.added]
    return 2 * sum(node not in silent for node in nodes) > len(nodes)


class _Slots:
    """Counts the moves of each node that copy a partition. A repair is a move that replaces no replica that answers."""

    def __init__(self, silent: Collection[NodeId]) -> None:
        self._silent = silent
        self._moves: Counter[NodeId | None] = Counter()
        self._repairs: Counter[NodeId | None] = Counter()

    def are_free(self, move: ReplicaMove) -> bool:
        taken = self._repairs if self._is_repair(move) else self._moves
        return max(taken[move.added], taken[move.removed]) < MOVES_MAX

    def take(self, move: ReplicaMove) -> None:
        if move.added is None or move.added in self._silent:
            return
        nodes = [node for node in (move.added, move.removed) if node is not None]
        self._moves.update(nodes)
        if self._is_repair(move):
            self._repairs.update(nodes)

    def _is_repair(self, move: ReplicaMove) -> bool:
        return move.removed is None or move.removed in self._silent
