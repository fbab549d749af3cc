"""Reorders the replicas in the records of tables, so that spread leaders are even (docs/design/membership.md).

The order is in the catalog, where nodes of every version read it. So two nodes never pass a leadership back and forth.

The order is chosen for a new table, after a split, and when replicas have moved. A deleted table moves no leader.
"""

from collections import Counter
from collections.abc import Collection, Iterable

import attrs

from trinamo.base import NodeId, PartitionId
from trinamo.cluster.records import PartitionRecord, TableRecord
from trinamo.cluster.transitions import replace_partitions
from trinamo.ring import even_leaders


def count_leaders(routes: Iterable[PartitionRecord]) -> Counter[NodeId]:
    """Return how many of the partitions prefer each node."""
    return Counter(route.target_replicas[0] for route in routes)


def with_even_leaders(
    table: TableRecord, led: Counter[NodeId], kept: Collection[PartitionId] = ()
) -> TableRecord:
    """Return a table whose leaders are even, as are those of each index. Updates `led`, the counts of the whole cluster.

    The partitions in `kept` keep their leaders. So do those in a move or a split, whose work would begin again.
    """
    kept = {*kept, *(split.source for split in table.all_splits)}
    replaced: dict[PartitionId, tuple[PartitionRecord, PartitionRecord]] = {}
    for routes in (table.partitions, *(index.partitions for index in table.indexes)):
        candidates = [
            route.target_replicas[:1] if route.move or route.partition in kept else route.replicas
            for route in routes
        ]
        led.subtract(count_leaders(routes))
        for route, replicas in zip(routes, even_leaders(candidates, led), strict=True):
            led[replicas[0]] += 1
            if replicas[0] != route.target_replicas[0]:
                replaced[route.partition] = route, attrs.evolve(route, replicas=replicas)
    return replace_partitions(table, replaced) if replaced else table
