"""The context of control loops: the parts and settings of a node that they use."""

from collections.abc import Awaitable, Callable, Iterable, Mapping
from itertools import chain
from typing import TYPE_CHECKING

import attrs

from trinamo.actor import ActorSystem
from trinamo.base import NodeId, PartitionId
from trinamo.cluster.catalog import Catalog
from trinamo.cluster.records import SYSTEM_PARTITION, PartitionRecord, TableRecord
from trinamo.cluster.router import Router
from trinamo.cluster.transaction_coordinator import TransactionCoordinator
from trinamo.cluster.view import CatalogView
from trinamo.faults.regions import NO_REGION_FAULTS, RegionFaults
from trinamo.model.scaling.targets import TargetKey
from trinamo.model.tables.specs import TableAddress
from trinamo.partition import Host, ReplicaView
from trinamo.partition.messages.replication import Replicate, Replicated
from trinamo.s3.store import NoStore, ObjectStore
from trinamo.supervisor.loop.kinesis_sink import NoSink, Sink
from trinamo.supervisor.loop.messages import SUPERVISOR, SplitReport
from trinamo.world import Clock, Failpoints, Random

if TYPE_CHECKING:
    from trinamo.throttling.limiter import RateLimiter

Consumption = Callable[[float], Awaitable[Mapping[tuple[TargetKey, int], float] | None]]
"""Returns the units that the whole cluster has consumed since a time, by the minute since 1970; None if that is not known."""


async def unknown_consumption(_since: float) -> None:
    return None


async def no_charge(*_: object) -> None:
    return None


@attrs.frozen
class LedPartition:
    """A partition of a table, or of one of its global indexes, that this node leads."""

    replica: ReplicaView
    route: PartitionRecord
    table: TableRecord


@attrs.frozen(kw_only=True)
class ControlContext:
    """The parts and settings of a node that its control loops use."""

    clock: Clock
    random: Random
    system: ActorSystem
    host: Host
    router: Router
    catalog: Catalog
    transactions: TransactionCoordinator
    settled: bool = True
    spread_leaders: bool = False
    shard_s: float
    """How long a shard of a stream is open."""
    feed_bytes_max: int
    """The limit for the change feeds of all replicas of the node together."""
    history_bytes_max: int
    """The same for their histories."""
    split_bytes: int
    """A partition whose items are larger than this together is split."""
    split_heat: int = 0
    """A partition with more writes a second than this is split, or with three times as many reads. 0: none is."""
    replace_after_s: float = 300.0
    """The replicas of a node that is silent for so long are rebuilt on other nodes."""
    limiter: "RateLimiter | None" = None
    """None without throttling."""
    sink: Sink = NoSink()
    store: ObjectStore = NoStore()
    index_lag_s: Callable[[TableAddress, str], float] = lambda _table, _index: 0.0
    """Returns by how many seconds a fault delays the next changes of a global index."""
    region_faults: RegionFaults = NO_REGION_FAULTS
    count_expired: Callable[[TableAddress, int], None] = lambda _table, _items: None
    """Is told how many expired items of a table were deleted."""
    charge_replicated: Callable[[TableRecord, TableRecord, Replicate, Replicated], Awaitable[None]] = (
        no_charge
    )
    """Is told which writes of the first table the second one has applied."""
    consumed: Consumption = unknown_consumption

    @property
    def node(self) -> NodeId:
        return self.system.node

    @property
    def view(self) -> CatalogView:
        return self.catalog.view

    @property
    def failpoints(self) -> Failpoints:
        return self.system.world.failpoints

    def leads(self, partition: PartitionId) -> bool:
        """Whether this node believes that it leads a partition."""
        replica = self.host.replicas.get(partition)
        return replica is not None and replica.core.leads

    def report(self, message: SplitReport) -> None:
        """Tell the supervisor of the node that leads the system partition, if this node knows one."""
        leader = self.router.leader(SYSTEM_PARTITION)
        if leader is not None:
            self.system.tell(leader, SUPERVISOR, message)

    def find_led(self, partition: PartitionId) -> LedPartition | None:
        """Return a partition if it belongs to a table and this node leads it."""
        table, route = self.view.tables_of.get(partition), self.view.partitions.get(partition)
        if table is None or route is None or table.is_spare or not self.leads(partition):
            return None
        return LedPartition(self.host.replicas[partition], route, table)

    def find_led_in(
        self, table: TableRecord, partition: PartitionId, *, indexes: bool
    ) -> LedPartition | None:
        """Return a partition if it is among those of `led`, or with `indexes` among those of `led_with_indexes`."""
        led = self.find_led(partition)
        if led is None or led.table is not table:
            return None
        if indexes:
            return None if any(each.partition.partition == partition for each in table.all_splits) else led
        return led if self.view.routes[table.table_id].of(led.route.start).partition == partition else None

    def led(self, table: TableRecord) -> Iterable[LedPartition]:
        """Iterate over those partitions of a table that this node leads, without those of its global indexes."""
        return self._led(table, table.partitions)

    def led_with_indexes(self, table: TableRecord) -> Iterable[LedPartition]:
        """Iterate over those partitions of a table and its global indexes that this node leads."""
        return self._led(table, chain(table.partitions, *(index.partitions for index in table.indexes)))

    def _led(self, table: TableRecord, routes: Iterable[PartitionRecord]) -> Iterable[LedPartition]:
        for route in () if table.is_spare else routes:  # a spare needs no work
            if self.leads(route.partition):
                yield LedPartition(self.host.replicas[route.partition], route, table)
