"""The rare states that a run has reached. A simulator that never reaches a state says nothing about it.

They are read off the logs, the leaders and the catalog, so the code under test has no hooks for them.
"""

from collections.abc import Hashable, Iterator, Sequence
from typing import Final

import trio

from trinamo.base import PartitionId
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.cluster.records import NodeState, TableRecord
from trinamo.model.tables.specs import TableStatus
from trinamo.partition import Replica
from trinamo.partition.state.command import Command
from trinamo.partition.state.item_commands import ExpireItem, PutItem
from trinamo.partition.state.lock_commands import UnlockItem
from trinamo.raft import Membership
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.failpoints import FailpointPlan

RARE_STATES: Final = (
    "two-phase commit finished",
    "transaction recovered",
    "finish repeated",
    "prepare after its abort",
    "locks inherited by a leader",
    "locks during a split",
    "split of a split",
    "split of an index",
    "split during a backfill",
    "split with a dead node",
    "leader with an old catalog",
    "leader without the catalog",
    "entry long unapplied",
    "voter replaced",
    "catalog moved",
    "node down",
    "replica installed",
    "item expired",
    "table restored",
)
LONG_S: Final = 0.1  # a commit takes some milliseconds


class RareStates:
    """A `trinamo.selfcheck.simulator.checks.invariants.Observer` that finds nothing wrong, and counts."""

    def __init__(self, cluster: SimulatedCluster, failpoints: FailpointPlan) -> None:
        self._cluster = cluster
        self._failpoints = failpoints
        self._reached: dict[str, set[Hashable]] = {state: set() for state in RARE_STATES}
        self._terms: dict[PartitionId, int] = {}
        self._unapplied: dict[PartitionId, tuple[int, float]] = {}
        self._restoring: set[str] = set()
        cluster.catalog.subscribe(self._on_catalog)

    def counts(self) -> dict[str, int]:
        """Return how often each state was reached, without those that were not."""
        counts = {state: len(occasions) for state, occasions in self._reached.items()}
        points, given_up = self._failpoints.reached, self._cluster.delays.given_up
        counts["transaction recovered"] = points.get("transaction recovery: decided", 0)
        counts["replica installed"] = points.get("install: switched", 0)
        counts["finish repeated"] = given_up.get("FinishTransaction", 0)
        counts["prepare after its abort"] = given_up.get("PrepareTransaction", 0)
        return {state: count for state, count in counts.items() if count}

    def _reach(self, state: str, occasion: Hashable, *, when: bool = True) -> None:
        if when:
            self._reached[state].add(occasion)

    def on_gap(self, partition: PartitionId) -> None:
        """Do nothing: a state that was not seen is not counted."""

    def on_commands(self, partition: PartitionId, index: int, commands: Sequence[Command]) -> Iterator[str]:
        kinds = set(map(type, commands))
        self._reach("two-phase commit finished", (partition, index), when={PutItem, UnlockItem} <= kinds)
        self._reach("item expired", (partition, index), when=ExpireItem in kinds)
        return iter(())

    def on_membership(self, partition: PartitionId, before: Membership, after: Membership) -> Iterator[str]:
        if any(node not in after.members for node in before.voters):
            state = "catalog moved" if partition == SYSTEM_PARTITION else "voter replaced"
            self._reach(state, (partition, after.version))
        return iter(())

    def on_leader(self, replica: Replica) -> Iterator[str]:
        partition, core, cluster = replica.partition, replica.core, self._cluster
        table = cluster.catalog.tables_of.get(partition)
        if table is None or not core.committed_in_term:
            return iter(())
        term, node = (partition, core.term), cluster.node(replica.host.node)
        if self._terms.get(partition) != core.term:
            self._terms[partition] = core.term
            self._reach("locks inherited by a leader", term, when=bool(replica.state.locks))
            self._reach(
                "leader without the catalog", term, when=SYSTEM_PARTITION not in node.host.replica_actors
            )
        if table.splits and any(split.source == partition for split in table.splits):
            self._reach("locks during a split", term, when=bool(replica.state.locks))
            known = node.view.tables_of.get(partition)
            is_old = known is not None and any(split not in table.splits for split in known.splits)
            self._reach("leader with an old catalog", term, when=is_old)
        if core.commit < core.last_index:
            index, since = self._unapplied.get(partition, (0, 0.0))
            if index <= core.commit:
                self._unapplied[partition] = core.last_index, trio.current_time()
            else:
                self._reach("entry long unapplied", term, when=trio.current_time() > since + LONG_S)
        return iter(())

    def _on_catalog(self, table_id: str | None) -> None:
        catalog = self._cluster.catalog
        for record in catalog.topology.nodes:
            self._reach("node down", record.node, when=record.state is NodeState.DOWN)
        if table_id in catalog.routes:
            self._on_table(catalog.routes[table_id].record)

    def _on_table(self, table: TableRecord) -> None:
        if table.is_restoring:
            self._restoring.add(table.table_id)
        self._reach(
            "table restored", table.table_id, when=table.is_visible and table.table_id in self._restoring
        )
        is_filling = any(index.status is TableStatus.CREATING for index in table.indexes)
        for split in table.all_splits:
            new, source = split.partition.partition, self._cluster.catalog.partitions[split.source]
            self._reach("split of a split", new, when=source.origin is not None)
            self._reach("split of an index", new, when=split not in table.splits)
            self._reach("split during a backfill", new, when=is_filling)
            dead = set(self._cluster.dead) & {*source.replicas, *split.partition.replicas}
            self._reach("split with a dead node", new, when=bool(dead))
