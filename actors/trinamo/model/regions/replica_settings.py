"""The settings of the replicas of a global table. Each replica has a spec of its own.

    the same everywhere    billing mode, write capacity and limits, indexes, warm throughput, type of encryption, time to live
    copied, or overridden  read capacity and limits, table class
    local                  deletion protection, backups, tags, insights, Kinesis destinations, policies, the key of encryption

An override is no more than a value that differs from that of other replicas. So a later change anywhere replaces it.
"""

from typing import Any, Final

import attrs

from trinamo.model.requests.errors import index_not_found, validation
from trinamo.model.requests.shapes import Request
from trinamo.model.settings.throughput import updated_limits
from trinamo.model.tables.specs import (
    BillingMode,
    ChangeHistory,
    Encryption,
    IndexSpec,
    TableSpec,
    Throughput,
    stream_label,
)

DEFAULT_CLASS: Final = "STANDARD"
_COPIED: Final = (
    "attributes",
    "billing_mode",
    "on_demand_since",
    "warm",
    "table_class",
    "time_to_live",
    "vector_indexes",
)


def with_stream(spec: TableSpec, now: float) -> TableSpec:
    """Return the spec of a table that gets a replica. It needs a stream, of any view."""
    if spec.stream_view is not None:
        return spec
    label = stream_label(now, spec.stream_label)
    return attrs.evolve(spec, stream_view="NEW_AND_OLD_IMAGES", stream_label=label)


def new_replica(source: TableSpec, create: Request, now: float) -> TableSpec:
    """Return the spec of a new replica. Overrides that do not fit the table are ignored: observed."""
    encryption = source.encryption and attrs.evolve(source.encryption, key=create.get("KMSMasterKeyId"))
    copy = TableSpec(
        source.name,
        keys=source.keys,
        throughput=source.throughput,
        on_demand=source.on_demand,
        local_indexes=source.local_indexes,
        global_indexes=source.global_indexes,
        stream_view=source.stream_view,
        stream_label=stream_label(now, None),
        encryption=encryption,
        changes=ChangeHistory(time_to_live_at=source.changes.time_to_live_at),
        **{name: getattr(source, name) for name in _COPIED},
    )
    return _with_overrides(copy, create)


def updated_replica(spec: TableSpec, update: Request, now: float) -> TableSpec:
    """Return the spec of a replica with new overrides. Raises `ApiError`."""
    indexes = update.get("GlobalSecondaryIndexes", [])
    if spec.billing_mode is BillingMode.PAY_PER_REQUEST and any(
        each.get("ProvisionedThroughputOverride") for each in (update, *indexes)
    ):
        raise validation(
            "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST"
        )
    for index in indexes:
        if all(each.name != index["IndexName"] for each in spec.global_indexes):
            raise index_not_found(index["IndexName"])
    return _with_class_change(spec, _with_overrides(spec, update), now)


def _with_overrides(spec: TableSpec, action: Request) -> TableSpec:
    given = {each["IndexName"]: each for each in action.get("GlobalSecondaryIndexes", [])}
    mode, table_class = spec.billing_mode, action.get("TableClassOverride")
    return attrs.evolve(
        _with_reads(spec, action, mode),
        global_indexes=tuple(
            _with_reads(each, given.get(each.name, {}), mode) for each in spec.global_indexes
        ),
        table_class=spec.table_class if table_class in (None, class_of(spec)) else table_class,
    )


def _with_reads[Capacity: (TableSpec, IndexSpec)](
    spec: Capacity, action: Request, mode: BillingMode
) -> Capacity:
    units = action.get("ProvisionedThroughputOverride", {}).get("ReadCapacityUnits")
    if mode is BillingMode.PROVISIONED and units is not None and spec.throughput is not None:
        return attrs.evolve(spec, throughput=Throughput(units, spec.throughput.write))
    limit = action.get("OnDemandThroughputOverride")
    if mode is BillingMode.PAY_PER_REQUEST and limit:
        return attrs.evolve(spec, on_demand=updated_limits(limit, spec.on_demand))
    return spec


def class_of(spec: TableSpec) -> str:
    """Return the table class, also if it was never set."""
    return spec.table_class or DEFAULT_CLASS


def _with_class_change(old: TableSpec, new: TableSpec, now: float) -> TableSpec:
    """Count a change of the class against the replica's own limit."""
    if class_of(old) == class_of(new):
        return new
    times = (*old.changes.table_class_changes[-1:], now)
    return attrs.evolve(new, changes=attrs.evolve(new.changes, table_class_changes=times))


def follow(spec: TableSpec, before: TableSpec, after: TableSpec) -> TableSpec:
    """Return the spec of a replica after that of another one has changed from `before` to `after`."""
    changed: dict[str, Any] = {
        name: getattr(after, name) for name in _COPIED if getattr(before, name) != getattr(after, name)
    }
    if _kind_of(before.encryption) != _kind_of(after.encryption):
        changed["encryption"] = after.encryption and attrs.evolve(after.encryption, key=None)
    if before.time_to_live != after.time_to_live:
        changed["changes"] = attrs.evolve(spec.changes, time_to_live_at=after.changes.time_to_live_at)
    indexes = _follow_indexes(spec, before, after)
    names = (None, *(index.name for index in indexes))
    insights = tuple(each for each in spec.insights if each.index in names)
    new = attrs.evolve(
        _follow_capacity(spec, before, after), global_indexes=indexes, insights=insights, **changed
    )
    return _with_class_change(spec, new, max(after.changes.table_class_changes, default=0.0))


def _kind_of(encryption: Encryption | None) -> tuple[bool, str] | None:
    return None if encryption is None else (encryption.enabled, encryption.type)


def _follow_indexes(spec: TableSpec, before: TableSpec, after: TableSpec) -> tuple[IndexSpec, ...]:
    old, new = ({index.name: index for index in each.global_indexes} for each in (before, after))
    indexes = {each.name: each for each in spec.global_indexes if each.name in new or each.name not in old}
    for name, index in new.items():
        if name not in old:
            indexes[name] = index
        elif name in indexes and index != old[name]:
            indexes[name] = attrs.evolve(_follow_capacity(indexes[name], old[name], index), warm=index.warm)
    return tuple(indexes.values())


def _follow_capacity[Capacity: (TableSpec, IndexSpec)](
    spec: Capacity, before: Capacity, after: Capacity
) -> Capacity:
    changed: dict[str, Any] = {}
    for name in ("throughput", "on_demand"):
        own, old, new = (getattr(each, name) or Throughput() for each in (spec, before, after))
        if old != new:
            units = Throughput(own.read if old.read == new.read else new.read, new.write)
            changed[name] = None if units == Throughput() else units
    if before.throughput != after.throughput and after.throughput not in (None, Throughput(0, 0)):
        changed["on_demand"] = None  # a provisioned table has no limits, not even overridden ones
    return attrs.evolve(spec, **changed)
