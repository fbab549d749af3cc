"""Tells splits that make progress from those that are stuck or endless.

With a tiny `split_bytes`, a repaired cluster splits its partitions again and again, and needs longer than usual to become
idle. *Progress* means that more live partitions hold items than ever before. No client adds items then, so progress must end.
A split that is stuck, that begins again and again, or that makes an empty partition is no progress.
"""

from itertools import chain

from trinamo.sim.cluster import SimulatedCluster
from trinamo.supervisor.splits.split_points import size_of_items


class SplitProgress:
    """The progress since this object was created. `cluster` is None for a single Raft group, which has no splits."""

    def __init__(self, cluster: SimulatedCluster | None) -> None:
        self._cluster = cluster
        self._most = self._count_filled()

    def has_advanced(self) -> bool:
        """Whether there was progress since the last call."""
        earlier, self._most = self._most, max(self._most, self._count_filled())
        return self._most > earlier

    def _count_filled(self) -> int:
        if self._cluster is None:
            return 0
        groups = self._cluster.groups()
        return sum(
            any(map(size_of_items, groups.get(route.partition, {}).values()))
            for table in self._cluster.catalog.tables.values()
            for route in chain(table.partitions, *(index.partitions for index in table.indexes))
        )
