"""Spares: the emptied partitions of tables that a reset has removed, for the next new tables (docs/design/spares.md).

This module decides which tables are kept, and which spare a new table takes. `trinamo.supervisor.tables.spare_renewal` empties them.

1. A spare has a new id, and keeps only the partitions of its old table and the schema of their local indexes.
2. Its partitions have the next epoch in the catalog. It may be taken only when all of them have reached that epoch, which
   proves that they are empty.
3. A partition is kept or taken only if it has had a single leader, and has a replica on every node. Otherwise a new table
   could be placed or led differently.
4. A table is not kept if a partition is too large, was split, is moving, or has served `USES_MAX` tables. Nor is it kept if
   it is global, is changing its status, or is in use by a backup, a restore or a job. A reset that sets an advanced clock
   back keeps no table.
5. A new or restored table takes a spare of its *shape*, in any account and Region. The shape is the number of GSIs and
   vector indexes, and the LSIs with the table's key schema.
6. CreateTable commits such a table as ACTIVE, and responds with CREATING as usual. A table with a stream goes through
   CREATING, because its partitions must open their shards.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final

import attrs

from trinamo.base import PartitionId
from trinamo.cluster.records import SPARE, IndexRecord, PartitionRecord, TableRecord
from trinamo.cluster.view import CatalogView
from trinamo.model.tables.specs import TableSpec, TableStatus
from trinamo.partition import ReplicaView

PARTITIONS_MAX: Final = 64  # of all spares together; each takes about 0.1 MB
ITEMS_MAX: Final = 200  # of a partition: it is faster to remove a larger one than to erase its rows
BYTES_MAX: Final = 1 << 20
USES_MAX: Final = 100  # erased rows stay in the store as tombstones, which slow down scans
_FIRST_TERM: Final = 1


class Spares:
    """Decides about spares, from the replicas of one node."""

    def __init__(
        self,
        view: CatalogView,
        replicas: Mapping[PartitionId, ReplicaView],
        draw_id: Callable[[], str],
        partitions: int,
    ) -> None:
        """`partitions` is the initial number of partitions of each table or index."""
        self._view = view
        self._replicas = replicas
        self._draw_id = draw_id
        self._partitions = partitions

    def keep(
        self, removed: Iterable[TableRecord], tables: Iterable[TableRecord]
    ) -> tuple[list[TableRecord], list[TableRecord]]:
        """Return new spares for some of the `removed` tables, and the oldest spares among `tables` that must make room."""
        room, kept = PARTITIONS_MAX, list[TableRecord]()
        for table in removed:
            if (count := _count_partitions(table)) <= room and self._is_reusable(table):
                kept.append(self._as_spare(table))
                room -= count
        surplus: list[TableRecord] = []
        for spare in sorted((each for each in tables if each.is_spare), key=lambda each: -each.version):
            room -= _count_partitions(spare)
            if room < 0:
                surplus.append(spare)
        return kept, surplus

    def find(self, table: TableRecord, tables: Iterable[TableRecord]) -> TableRecord | None:
        """Return a spare among `tables` whose partitions a new table can take."""
        if table.member is not None or table.backup is not None:
            return None
        shape = _shape(table.spec, len(table.spec.partitioned_indexes))
        for spare in tables:
            if spare.is_spare and _shape(spare.spec, len(spare.indexes)) == shape and self.is_ready(spare):
                return spare
        return None

    def is_ready(self, spare: TableRecord) -> bool:
        """Whether this node knows that all partitions of a spare are empty and undisturbed."""
        return all(self._undisturbed(route) for route in spare.all_partitions)

    def _is_reusable(self, table: TableRecord) -> bool:
        is_needed = table.holds or table.jobs or table.filling or table.member or table.shared_replicas
        if is_needed or not table.is_visible:
            return False
        owners: tuple[TableRecord | IndexRecord, ...] = (table, *table.indexes)
        return all(
            owner.status is TableStatus.ACTIVE
            and not owner.splits
            and len(owner.partitions) == self._partitions
            and all(route.epoch < USES_MAX and self._is_small(route) for route in owner.partitions)
            for owner in owners
        )

    def _is_small(self, route: PartitionRecord) -> bool:
        replica = self._undisturbed(route)
        if replica is None:
            return False
        state = replica.state
        items, size = state.applied.counts[:2]
        return items <= ITEMS_MAX and size + state.feed.size + state.history.totals.size <= BYTES_MAX

    def _undisturbed(self, route: PartitionRecord) -> ReplicaView | None:
        """Return this node's replica of a partition, if it has the epoch of the route and is as rule 3 requires."""
        replica = self._replicas.get(route.partition)
        if replica is None or route.move is not None or replica.state.epoch != route.epoch:
            return None
        if len(route.replicas) != len(self._view.topology.nodes):
            return None
        return replica if replica.core.term == _FIRST_TERM and replica.core.leader is not None else None

    def _as_spare(self, table: TableRecord) -> TableRecord:
        table_id, spec = self._draw_id(), table.spec
        indexes = tuple(
            IndexRecord("", self._draw_id(), TableStatus.ACTIVE, _in_next_epoch(index.partitions))
            for index in table.indexes
        )
        return TableRecord(
            account=f"{SPARE}{SPARE}{table_id}",
            region="",
            table_id=table_id,
            spec=TableSpec("", (), spec.keys, local_indexes=spec.local_indexes),
            status=TableStatus.ACTIVE,
            created_at=0.0,
            partitions=_in_next_epoch(table.partitions),
            indexes=indexes,
        )


def with_partitions_of(spare: TableRecord, table: TableRecord) -> TableRecord:
    """Return a new table with the partitions of a spare. It also takes the ids, which no user has seen."""
    indexes = tuple(
        attrs.evolve(index, name=spec.name, status=TableStatus.CREATING)
        for index, spec in zip(spare.indexes, table.spec.partitioned_indexes, strict=True)
    )
    return attrs.evolve(table, table_id=spare.table_id, partitions=spare.partitions, indexes=indexes)


def _shape(spec: TableSpec, indexes: int) -> object:
    """Return all that the replicas of a table know about it. Only local indexes make them depend on its keys."""
    return indexes, spec.local_indexes and (spec.keys, spec.local_indexes)


def _in_next_epoch(routes: Sequence[PartitionRecord]) -> tuple[PartitionRecord, ...]:
    return tuple(attrs.evolve(route, epoch=route.epoch + 1) for route in routes)


def _count_partitions(table: TableRecord) -> int:
    return len(table.partitions) + sum(len(index.partitions) for index in table.indexes)
