"""The usage of a cluster: the meters of all its processes together (docs/dynamodb/usage.md)."""

from collections.abc import Callable, Collection, Container, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from trinamo.base.log import Logger
from trinamo.cluster.records import TableRecord
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.model.scaling.targets import READ, WRITE, TargetKey
from trinamo.model.tables.specs import TableAddress
from trinamo.node.node import Node
from trinamo.server.control.capacity_history import CapacityHistory
from trinamo.server.control.live_cluster import LiveCluster, everywhere, live_node
from trinamo.server.control.majority import on_majority
from trinamo.server.control.wall_clock import WallClock
from trinamo.server.rpc import Function
from trinamo.usage.charges import Resource, Units
from trinamo.usage.costs import RUNS, estimate
from trinamo.usage.meter import RECORDINGS_MAX, Meter, selector
from trinamo.usage.prices import PRICES, Prices
from trinamo.usage.report import BillingSettings, add_series, report_of
from trinamo.usage.snapshot import PARTS, Snapshot, Sums

LOAD_KEPT_S: Final = 20 * 60.0  # auto scaling looks back for 15 minutes, and a new leader for two more

_log = Logger("trinamo.node")


class ClusterUsage:
    """Reads and clears the meters. That of a process lasts while its nodes crash, and ends with the process."""

    def __init__(
        self,
        cluster: LiveCluster,
        wall_clock: WallClock,
        prices: Prices = PRICES,
        sandboxes: Container[str] = (),
    ) -> None:
        self.meter = Meter(self._now, self.partitions, sandboxes, self._offset)
        self.prices = prices
        self.functions: dict[str, Function] = {
            "usage": self._snapshot_here,
            "load": self._load_here,
            "clear usage": self._clear_here,
            "record usage": self._record_here,
        }
        self.capacities = CapacityHistory()
        self.pending: Callable[[str | None], Iterable[tuple[Resource, BillingSettings]]] = lambda _: ()
        """Returns the tables and GSIs that a sandbox, or any sandbox, gets only at their first use."""
        self._cluster = cluster
        self._wall_clock = wall_clock
        self._node: Node | None = None
        self._cleared: Sums = {}
        """The `Snapshot.minutes` from just before the usage was cleared. Without them auto scaling would see idle tables."""

    def __repr__(self) -> str:
        return f"<ClusterUsage {self.meter!r}>"

    def _now(self) -> float:
        """Return what `WallClock.now` returns, without looking for a live node for each request."""
        if self._node is not None and self._node.alive:
            return self._node.world.clock.wall()
        self._node = next(iter(self._cluster.nodes), None)
        return self._wall_clock.now()

    def _offset(self) -> float | None:
        """Return how far `_now` is ahead of real time, or None if no node of this process knows."""
        node = next(iter(self._cluster.nodes), None)
        return None if node is None or node.view.counters is None else node.view.clock_offset_s

    async def snapshot(self, parts: Collection[str] = PARTS, **selection: Any) -> Snapshot:
        """Return the sums of all processes. The arguments are those of `Meter.snapshot`."""
        if self._cluster.processes is None:
            return self.meter.snapshot(parts, **selection)
        return Snapshot.from_trees(await everywhere(self._cluster, "usage", parts=list(parts), **selection))

    def aliased(self, aliases: Mapping[TableAddress, TableAddress], **selection: Any) -> list[str]:
        """Return the ARNs of the tables whose aliases the `selection` names."""
        selects = selector(**selection)
        return [
            table.arn
            for alias, table in aliases.items()
            if selects(Resource(alias)) and not self._find(alias)
        ]

    async def minutes(self, since: float = 0.0) -> dict[Resource, dict[int, Units]]:
        """Return the load on each table and global index in each minute since 1970 in which it had any."""
        return Snapshot.from_trees(await everywhere(self._cluster, "load", since=since)).by_minute()

    async def consumed(self, since: float) -> dict[tuple[TargetKey, int], float]:
        """Return the same as auto scaling needs it. This is a `Consumption`."""
        return {
            (TargetKey(resource.table, resource.index, capacity), minute): total
            for resource, minutes in (await self.minutes(since)).items()
            for minute, units in minutes.items()
            for capacity, total in ((READ, units.read), (WRITE, units.write))
        }

    async def wait_for_replication(self, account: str | None = None) -> None:
        """In settled mode, wait until the writes of global tables are counted in all Regions that no fault holds back."""

        async def receive(node: Node) -> None:
            for record in [each for each in _records(node, account) if each.peers]:
                await node.database.replicas.receive(record)

        if any(each.peers for node in self._cluster.nodes for each in _records(node, account)):
            with suppress(BadControlRequest):  # without a majority, no write is replicated
                await on_majority(self._cluster, receive, failed="replication has stopped")

    async def clear(
        self, account: str | None = None, region: str | None = None, *, keep_load: bool = False
    ) -> None:
        """Forget the usage of all tables, or of those of an account or Region. With `keep_load`, `minutes` still has the latest."""
        await everywhere(self._cluster, "clear usage", account=account, region=region, keep_load=keep_load)

    def record(self, request: dict[str, Any]) -> None:
        """Begin or end a recording in this process: `{"begin": name}` or `{"end": name}`."""
        if "begin" in request:
            ended = self.meter.begin_recording(request["begin"])
            if ended is not None:
                _log.warning(
                    "oldest usage recording ended; too many are open", recording=ended, limit=RECORDINGS_MAX
                )
        else:
            self.meter.end_recording(request["end"])

    async def record_everywhere(self, request: dict[str, Any]) -> None:
        await everywhere(self._cluster, "record usage", **request)

    def report(
        self, snapshot: Snapshot, *, runs: int = RUNS, series: bool = False, **selection: Any
    ) -> dict[str, Any]:
        """Return the report of a snapshot. It also has the idle tables of the `selection`, which cost if they are provisioned."""
        now, selects = self._now(), selector(**selection)
        records = _records(live_node(self._cluster), selection.get("account")) if self._cluster.nodes else ()
        settings = {
            resource: found
            for record in records
            if record.is_visible and not record.is_journal and selects(Resource(record.address))
            for resource, found in self.capacities.settings(record, now)
        }
        settings = (
            dict(each for each in self.pending(selection.get("account")) if selects(each[0])) | settings
        )
        report = report_of(snapshot, settings, now)
        if series:
            add_series(report, snapshot, settings)
        if snapshot.log:
            report["log"] = [each._asdict() for each in snapshot.log]
        return report | {"cost": estimate(report, self.prices, runs)}

    def report_here(self, recording: str | None = None) -> dict[str, Any]:
        """Return the report of a cluster that has only this process."""
        if recording is not None and not self.meter.is_recording(recording):
            raise RuntimeError(f"at most {RECORDINGS_MAX} usage() blocks can be open at once")
        return self.report(self.meter.snapshot(("counts", "minutes", "keys"), recording=recording))

    async def _record_here(self, parameters: dict[str, Any]) -> None:
        self.record(parameters)

    async def _snapshot_here(self, parameters: dict[str, Any]) -> dict[str, Any]:
        return self.meter.snapshot(**parameters).to_tree()

    async def _load_here(self, parameters: dict[str, Any]) -> dict[str, Any]:
        return Snapshot(minutes=self._load(parameters["since"])).to_tree()

    def _load(self, since: float, account: str | None = None, region: str | None = None) -> Sums:
        """Return the minutes of the meter, of which an account and a Region select some, and all that were cleared."""
        load = self.meter.snapshot(("minutes",), account=account, region=region, since=since).minutes
        for key, amount in self._cleared.items():
            if key[1] >= since // 60:
                load[key] = load.get(key, 0.0) + amount
        return load

    async def _clear_here(self, parameters: dict[str, Any]) -> None:
        owner = parameters["account"], parameters["region"]
        if parameters["keep_load"]:
            self._cleared = self._load(self._now() - LOAD_KEPT_S, *owner)
        else:
            selects = selector(*owner)
            self._cleared = {key: amount for key, amount in self._cleared.items() if not selects(key[0])}
        self.meter.clear(*owner)

    def _find(self, table: TableAddress) -> TableRecord | None:
        """Return the record of a table, if a node of this process knows it."""
        return next((found for node in self._cluster.nodes if (found := node.view.tables.get(table))), None)

    def partitions(self, resource: Resource) -> tuple[Sequence[bytes], Sequence[int]]:
        """Return the first keys and the ids of the partitions of a table or global index."""
        record = self._find(resource.table)
        found = record.index(resource.index) if record is not None and resource.index else record
        partitions = () if found is None else found.partitions
        return [each.start for each in partitions], [each.partition for each in partitions]


def _records(node: Node, account: str | None) -> Iterable[TableRecord]:
    return node.view.tables.values() if account is None else node.view.owned_by(account)
