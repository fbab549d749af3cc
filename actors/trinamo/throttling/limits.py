"""The limits of one table and its global indexes: which request they admit, and what it takes from them.

    provisioned    the provisioned units, with a burst
    on-demand      the warm throughput, which grows to twice the previous peak, up to the quota; and the maximum, if one is set
    both           the limit of each key range

1. All partitions share the buckets of their table. That is adaptive capacity: one of them may use all of it.
2. A write to the table also needs a positive balance in every global index, and in each of its key ranges: back-pressure.
3. What is refused takes nothing.
"""

from collections.abc import Sequence
from typing import Final

from trinamo.cluster import PartitionRecord, TableRecord
from trinamo.model.requests.limits import TABLE_READ_UNITS, TABLE_WRITE_UNITS
from trinamo.model.settings.throughput import warm_units
from trinamo.model.tables.specs import BillingMode, IndexSpec, TableSpec, TableStatus, Throughput
from trinamo.throttling.buckets import Peaks, TokenBucket
from trinamo.throttling.key_ranges import KeyRanges
from trinamo.throttling.messages import Charge, Limit, Refusal

BURST_S: Final = 300.0  # DynamoDB keeps unused capacity for so long
FIRST_S: Final = 1.0  # a new limit has the units of this time, and saves up the rest


class _Rate:
    """The limits of the reads, or of the writes, of a table or index as a whole."""

    def __init__(self, quota: int) -> None:
        self.warm = 0
        self._quota = quota
        self._chosen: tuple[Limit, TokenBucket] | None = None  # by the user: provisioned units, or a maximum
        self._on_demand: TokenBucket | None = None
        self._peaks = Peaks()

    def configure(self, mode: BillingMode, chosen: int | None, warm: int, age_s: float, now: float) -> None:
        """Set the rates. A bucket that is new has saved for `age_s`."""
        limit = Limit.PROVISIONED if mode is BillingMode.PROVISIONED else Limit.ON_DEMAND_MAX
        if chosen is None or chosen <= 0:
            self._chosen = None
        elif self._chosen is None or self._chosen[0] is not limit:
            self._chosen = limit, TokenBucket(chosen, BURST_S, FIRST_S + age_s, now)
        else:
            self._chosen[1].set_rate(chosen, now)
        self.warm = min(max(self.warm, warm), self._quota)
        if mode is BillingMode.PROVISIONED:
            self._on_demand = None
        elif self._on_demand is None or self._on_demand.rate != self.warm:
            self._on_demand = TokenBucket(self.warm, FIRST_S, FIRST_S, now)

    def grow(self, now: float) -> bool:
        """Raise the warm throughput to twice the previous peak. Returns whether it has changed."""
        allowed = min(self._peaks.allowed(now), self._quota)
        if self._on_demand is None or allowed <= self.warm:
            return False
        self.warm, self._on_demand = allowed, TokenBucket(allowed, FIRST_S, FIRST_S, now)
        return True

    def exceeded(self, now: float) -> Limit | None:
        if self._chosen is not None and not self._chosen[1].admits(now):
            return self._chosen[0]
        if self._on_demand is not None and not self._on_demand.admits(now):
            return Limit.ACCOUNT if self.warm == self._quota else Limit.KEY_RANGE
        return None

    def take(self, units: float, now: float) -> None:
        if self._chosen is not None:
            self._chosen[1].take(units, now)
        if self._on_demand is not None:
            self._on_demand.take(units, now)
            self._peaks.count(units, self.warm, now)


class ResourceLimits:
    """The limits of a table without its global indexes, or of one of these."""

    def __init__(self, partition_limit: int) -> None:
        self.ranges = KeyRanges(partition_limit)
        self._rates = _Rate(TABLE_READ_UNITS), _Rate(TABLE_WRITE_UNITS)
        self._partitions: Sequence[PartitionRecord] = ()

    @property
    def warm(self) -> Throughput:
        """The warm throughput, which may have grown beyond that in the catalog."""
        return Throughput(*(rate.warm for rate in self._rates))

    def configure(
        self,
        mode: BillingMode,
        spec: TableSpec | IndexSpec,
        partitions: Sequence[PartitionRecord],
        age_s: float,
        now: float,
    ) -> None:
        """Follow the catalog."""
        provisioned = spec.throughput or Throughput()
        chosen = provisioned if mode is BillingMode.PROVISIONED else spec.on_demand or Throughput()
        warm = warm_units(mode, provisioned, spec.warm)
        self._rates[0].configure(mode, chosen.read, warm.read or 0, age_s, now)
        self._rates[1].configure(mode, chosen.write, warm.write or 0, age_s, now)
        self._partitions = partitions
        self._divide()

    def grow(self, now: float) -> None:
        """Allow what earlier peaks allow by now."""
        if self._rates[0].grow(now) | self._rates[1].grow(now):
            self._divide()

    def _divide(self) -> None:
        self.ranges.divide(self._partitions, [rate.warm for rate in self._rates])

    def exceeded(self, write: bool, key: bytes | None, now: float) -> Limit | None:
        """Return the limit that allows no read or write at a key now. The key None stands for all keys."""
        self.grow(now)
        limit = self._rates[write].exceeded(now)
        if limit is not None:
            return limit
        ranges = self.ranges.used.values() if key is None else [self.ranges.of(key, now)]
        return None if all(each.admits(write, now) for each in ranges) else Limit.KEY_RANGE

    def take(self, charge: Charge, now: float) -> None:
        self._rates[charge.write].take(charge.units, now)
        key_range = self.ranges.of(charge.key, now)
        key_range.buckets[charge.write].take(charge.units, now)
        key_range.sample(charge)


class TableLimits:
    """The limits of a table and its global indexes."""

    def __init__(self, record: TableRecord, partition_limit: int, age_s: float, now: float) -> None:
        """The buckets have what an idle table saves in `age_s`."""
        self.resources: dict[str | None, ResourceLimits] = {}
        """By the name of the index, None for the table."""
        self._partition_limit = partition_limit
        self.configure(record, now, age_s)

    def __repr__(self) -> str:
        return f"<TableLimits of {len(self.resources) - 1} indexes>"

    def configure(self, record: TableRecord, now: float, age_s: float = 0.0) -> None:
        """Follow the spec in force. The numbers of an update count when it is complete."""
        owners: list[tuple[str | None, TableSpec | IndexSpec, Sequence[PartitionRecord]]]
        owners = [(None, record.spec, record.partitions)]
        for spec in record.spec.global_indexes:
            if (index := record.index(spec.name)) is not None and index.status is not TableStatus.DELETING:
                owners.append((spec.name, spec, index.partitions))
        known, self.resources = self.resources, {}
        for name, settings, partitions in owners:
            resource = self.resources[name] = known.get(name) or ResourceLimits(self._partition_limit)
            resource.configure(record.spec.billing_mode, settings, partitions, age_s, now)

    def admit(self, charges: Sequence[Charge], now: float, *, together: bool) -> tuple[Refusal | None, ...]:
        """Take each charge that is allowed, in order, and return the refusals. If they belong `together`, take all or none."""
        refusals: list[Refusal | None] = []
        for charge in charges:
            refusals.append(self._refusal(charge, now))
            if not together and refusals[-1] is None:
                self.take([charge], now)
        if together and not any(refusals):
            self.take(charges, now)
        return tuple(refusals)

    def take(self, charges: Sequence[Charge], now: float) -> None:
        """Take charges, whatever the limits."""
        for charge in charges:
            if charge.index in self.resources:  # it may have been deleted meanwhile
                self.resources[charge.index].take(charge, now)

    def _refusal(self, charge: Charge, now: float) -> Refusal | None:
        own = self.resources.get(charge.index)
        if own is not None and (limit := own.exceeded(charge.write, charge.key, now)) is not None:
            own.ranges.of(charge.key, now).sample(charge)
            return Refusal(charge.index, charge.write, limit)
        for name, resource in self.resources.items() if charge.write else ():
            if name is not None and (limit := resource.exceeded(True, None, now)) is not None:
                return Refusal(name, True, limit)
        return None
