"""The usage of a cluster: the meters of all its processes together (docs/usage.md)."""

from collections.abc import Collection, Sequence
from typing import Any

from trinamo.cluster.records import TableRecord
from trinamo.model.tables.specs import TableAddress
from trinamo.node.node import Node
from trinamo.server.control.live_cluster import LiveCluster, everywhere
from trinamo.server.control.wall_clock import WallClock
from trinamo.server.rpc import Function
from trinamo.usage.charges import Resource, Units
from trinamo.usage.meter import Meter
from trinamo.usage.prices import PRICES, Prices
from trinamo.usage.snapshot import PARTS, Snapshot


class ClusterUsage:
    """Reads and clears the meters. That of a process lasts while its nodes crash, and ends with the process."""

    def __init__(self, cluster: LiveCluster, wall_clock: WallClock, prices: Prices = PRICES) -> None:
        self.meter = Meter(self._now, self.partitions)
        self.prices = prices
        self.functions: dict[str, Function] = {"usage": self._snapshot_here, "clear usage": self._clear_here}
        self._cluster = cluster
        self._wall_clock = wall_clock
        self._node: Node | None = None

    def __repr__(self) -> str:
        return f"<ClusterUsage {self.meter!r}>"

    def _now(self) -> float:
        """Return what `WallClock.now` returns, without looking for a live node for each request."""
        if self._node is not None and self._node.alive:
            return self._node.world.clock.wall()
        self._node = next(iter(self._cluster.nodes), None)
        return self._wall_clock.now()

    async def snapshot(self, parts: Collection[str] = PARTS, **selection: Any) -> Snapshot:
        """Return the sums of all processes. The arguments are those of `Meter.snapshot`."""
        if self._cluster.processes is None:
            return self.meter.snapshot(parts, **selection)
        return Snapshot.from_trees(await everywhere(self._cluster, "usage", parts=list(parts), **selection))

    async def minutes(self, since: float = 0.0) -> dict[Resource, dict[int, Units]]:
        """Return the load on each table and global index in each minute since 1970 in which it had any."""
        return (await self.snapshot(("minutes",), since=since)).by_minute()

    async def clear(self, account: str | None = None, region: str | None = None) -> None:
        """Forget the usage of all tables, or of those of an account or Region."""
        await everywhere(self._cluster, "clear usage", account=account, region=region)

    async def _snapshot_here(self, parameters: dict[str, Any]) -> dict[str, Any]:
        return self.meter.snapshot(**parameters).to_tree()

    async def _clear_here(self, parameters: dict[str, Any]) -> None:
        self.meter.clear(**parameters)

    def record(self, table: TableAddress) -> TableRecord | None:
        """Return the record of a table, if a node of this process knows it."""
        return next((found for node in self._cluster.nodes if (found := node.view.tables.get(table))), None)

    def partitions(self, resource: Resource) -> tuple[Sequence[bytes], Sequence[int]]:
        """Return the first keys and the ids of the partitions of a table or global index."""
        record = self.record(resource.table)
        found = record.index(resource.index) if record is not None and resource.index else record
        partitions = () if found is None else found.partitions
        return [each.start for each in partitions], [each.partition for each in partitions]
