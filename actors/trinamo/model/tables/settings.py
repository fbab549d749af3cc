"""The settings that UpdateTable changes: those that a request names, and those that are changing."""

import enum
from collections.abc import Iterator
from typing import Final

from trinamo.model.requests.shapes import Request
from trinamo.model.settings.throughput import warm_units
from trinamo.model.tables.specs import IndexSpec, TableSpec, Throughput


class Setting(enum.Enum):
    """A kind of change. Most have the name of their member in a request."""

    THROUGHPUT = "ProvisionedThroughput"
    MODE = "BillingMode"
    STREAM = "StreamSpecification"
    CLASS = "TableClass"
    ENCRYPTION = "SSESpecification"
    PROTECTION = "DeletionProtectionEnabled"
    LIMITS = "OnDemandThroughput"
    WARM = "WarmThroughput"
    REPLICAS = "ReplicaUpdates"
    NEW_INDEX = "Create"
    DELETED_INDEX = "Delete"
    UPDATED_INDEX = "Update"


INDEXES: Final = frozenset({Setting.NEW_INDEX, Setting.DELETED_INDEX})
CAPACITY: Final = frozenset({Setting.THROUGHPUT, Setting.MODE})

_OF_INDEXES: Final = INDEXES | {Setting.UPDATED_INDEX}
_SHOWN_AS_UPDATING: Final = CAPACITY | {Setting.STREAM, Setting.CLASS, Setting.DELETED_INDEX}


def index_actions(request: Request) -> Iterator[tuple[Setting, Request]]:
    """Yield the actions of a request on global and vector indexes."""
    for update in (*request.get("GlobalSecondaryIndexUpdates", ()), *request.get("VectorIndexUpdates", ())):
        for kind, action in update.items():
            yield Setting(kind), action


def requested_settings(request: Request) -> set[Setting]:
    """Return the settings that a request names, even with their present value. Empty throughput counts as absent."""
    named = {
        each for each in Setting if each not in _OF_INDEXES and request.get(each.value) not in (None, [])
    }
    named -= {each for each in (Setting.LIMITS, Setting.WARM) if not request.get(each.value)}
    return named | {kind for kind, _ in index_actions(request)}


def changing_settings(spec: TableSpec, target: TableSpec) -> set[Setting]:
    """Return the settings that differ between the spec in force and the target of an update.

    A new index is in both, and the table's own deletion protection and on-demand limits change at once.
    """
    differs = {
        Setting.THROUGHPUT: spec.throughput != target.throughput,
        Setting.MODE: spec.billing_mode is not target.billing_mode,
        Setting.STREAM: spec.stream_view != target.stream_view,
        Setting.CLASS: spec.table_class != target.table_class,
        Setting.ENCRYPTION: spec.encryption != target.encryption
        or spec.changes.encryption_changes != target.changes.encryption_changes,
        Setting.WARM: any(is_warming(spec, target, name) for name in (None, *_kept_indexes(spec, target))),
        Setting.DELETED_INDEX: bool(deleted_indexes(spec, target)),
        Setting.UPDATED_INDEX: bool(updated_indexes(spec, target)),
    }
    return {setting for setting, is_changing in differs.items() if is_changing}


def shows_as_updating(spec: TableSpec, target: TableSpec) -> bool:
    """Whether users see the table UPDATING for what differs. During other changes it stays ACTIVE."""
    return not _SHOWN_AS_UPDATING.isdisjoint(changing_settings(spec, target))


def deleted_indexes(spec: TableSpec, target: TableSpec) -> list[str]:
    """Return the names of the global and vector indexes that an update deletes."""
    kept = {index.name for index in target.partitioned_indexes}
    return [index.name for index in spec.partitioned_indexes if index.name not in kept]


def updated_indexes(spec: TableSpec, target: TableSpec) -> list[str]:
    """Return the names of the global indexes that are UPDATING: their capacity changes, or the table's class."""
    return [
        name
        for name, (old, new) in _kept_indexes(spec, target).items()
        if (old.throughput, old.on_demand, spec.table_class)
        != (new.throughput, new.on_demand, target.table_class)
    ]


def is_warming(spec: TableSpec, target: TableSpec, index: str | None = None) -> bool:
    """Whether the warm throughput of the table or of a global index rises on request, and not with its capacity."""
    pair = (spec, target) if index is None else _kept_indexes(spec, target).get(index)
    if pair is None or pair[0].warm == pair[1].warm:
        return False
    old, new = pair
    before = warm_units(spec.billing_mode, old.throughput or Throughput(), old.warm)
    units = new.throughput or Throughput()
    return warm_units(target.billing_mode, units, new.warm) != warm_units(target.billing_mode, units, before)


def _kept_indexes(spec: TableSpec, target: TableSpec) -> dict[str, tuple[IndexSpec, IndexSpec]]:
    new = {index.name: index for index in target.global_indexes}
    return {index.name: (index, new[index.name]) for index in spec.global_indexes if index.name in new}
