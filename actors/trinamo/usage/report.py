"""The report of `GET /_trinamo/usage`: a snapshot by table and index, with their settings, as a tree for JSON."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final, NamedTuple

import orjson

from trinamo.base import Tree
from trinamo.model.tables.specs import TableAddress
from trinamo.usage import charges
from trinamo.usage.charges import LOAD, Resource, Units
from trinamo.usage.hot_keys import weight
from trinamo.usage.snapshot import Snapshot, by_time, group_units

HOT_KEYS_MAX: Final = 20
_ALWAYS_SHOWN: Final = (
    charges.REQUESTS,
    charges.READ_UNITS,
    charges.WRITE_UNITS,
    charges.SCANS,
    charges.READ_THROTTLES,
    charges.WRITE_THROTTLES,
)
"""Other measures are left out while they are 0."""


class Capacity(NamedTuple):
    """The provisioned units of a table or global index from a time on; None while it is on demand."""

    since: float
    read: int | None
    write: int | None


class BillingSettings(NamedTuple):
    """What the catalog says about a table or global index. The last of the `capacities` is the present one."""

    table_class: str | None
    capacities: Sequence[Capacity]
    read_max: int | None
    write_max: int | None
    partitions: Sequence[int]


def report_of(snapshot: Snapshot, settings: Mapping[Resource, BillingSettings], now: float) -> Tree:
    """Return the report. A table that was deleted has no settings."""
    seconds = _length(span for (_, is_stream), span in snapshot.spans.items() if not is_stream)
    resources = sorted({*settings, *(key[0] for key in snapshot.counts)})
    tables = {resource: _resource_tree(resource, settings.get(resource)) for resource in resources}
    totals: Tree = dict.fromkeys(_ALWAYS_SHOWN, 0)
    for (resource, operation, measure, detail), amount in sorted(snapshot.counts.items()):
        table = tables[resource]
        all_sums = [totals, table["totals"], table["operations"].setdefault(operation, {})]
        if detail:
            all_sums.append(table["details"].setdefault(detail, {}))
        for sums in all_sums:
            sums[measure] = _number(sums.get(measure, 0) + amount)
    loads = _loads(snapshot)
    minutes = snapshot.by_minute()
    for resource in loads:
        if resource not in tables:  # only its local indexes were used, and it was deleted since
            tables[resource] = _resource_tree(resource, None)
    active: dict[TableAddress, set[int]] = {}
    for resource, by_minute in minutes.items():
        active.setdefault(resource.table, set()).update(by_minute)
    for resource, table in tables.items():
        table |= _periods(snapshot, resource.table, active.get(resource.table, ()))
        if resource in loads:
            table |= _rates(loads[resource], minutes.get(resource, {}).values(), table["seconds"] or seconds)
    return {
        "now": now,
        "seconds": seconds,
        "totals": totals,
        "tables": list(tables.values()),
        "hot_keys": _hot_keys(snapshot, loads),
    }


def add_series(report: Tree, snapshot: Snapshot, settings: Mapping[Resource, BillingSettings]) -> None:
    """Add the load over time to each table and global index of a report. Each point is a time and the numbers of `Units`."""
    seconds, minutes = by_time(snapshot.seconds), snapshot.by_minute()
    heat: dict[Resource, dict[int, list[list[float]]]] = {}
    for (resource, partition, second), units in group_units(snapshot.heat, tuple).items():
        heat.setdefault(resource, {}).setdefault(partition, []).append([second, *units])
    unknown = BillingSettings(None, (), None, None, ())  # the table was deleted, or is that of another engine
    named = {(*resource.table, resource.index or None): resource for resource in (*settings, *minutes)}
    for table in report["tables"]:
        resource = named.get((table["account"], table["region"], table["table"], table["index"]))
        if resource is not None:
            known = settings.get(resource, unknown)
            partitions = {id_: list[list[float]]() for id_ in known.partitions} | heat.get(resource, {})
            table["series"] = {
                "seconds": [[second, *units] for second, units in seconds.get(resource, {}).items()],
                "minutes": [[minute * 60, *units] for minute, units in minutes.get(resource, {}).items()],
                "provisioned": [list(each) for each in known.capacities],
                "partitions": [{"id": id_, "seconds": points} for id_, points in partitions.items()],
            }


def _names(resource: Resource) -> Tree:
    account, region, table = resource.table
    return {"account": account, "region": region, "table": table, "index": resource.index or None}


def _resource_tree(resource: Resource, settings: BillingSettings | None) -> Tree:
    tree = _names(resource) | {"totals": dict.fromkeys(_ALWAYS_SHOWN, 0), "operations": {}, "details": {}}
    if settings is not None:
        _, read, write = settings.capacities[-1]
        tree["table_class"] = settings.table_class or "STANDARD"
        if read is None:
            tree["on_demand_max"] = {"read": settings.read_max, "write": settings.write_max}
        else:
            tree["provisioned"] = {"read": read, "write": write}
    return tree


def _loads(snapshot: Snapshot) -> dict[Resource, Units]:
    """Return the whole load on each table, with its local indexes, and on each global index."""
    sums = {(*key, LOAD[key[2]]): amount for key, amount in snapshot.counts.items() if key[2] in LOAD}
    return group_units(sums, lambda key: key[0].provisioned)


def _length(spans: Iterable[tuple[int, int] | None]) -> int:
    """Return the seconds from the start of the first span to the end of the last."""
    moments = [moment for span in spans for moment in span or ()]
    return max(moments) - min(moments) + 1 if moments else 0


def _periods(snapshot: Snapshot, table: TableAddress, minutes: Collection[int]) -> Tree:
    """Return the periods from which a table's rates are computed. `minutes` are those in which it had load.

    The stream has its own period, because a consumer polls also while the table is idle.
    """
    return {
        "seconds": _length([snapshot.spans.get((table, False))]),
        "idle_seconds": 60 * (max(minutes) - min(minutes) + 1 - len(minutes)) if minutes else 0,
        "stream_seconds": _length([snapshot.spans.get((table, True))]),
    }


def _rates(load: Units, minutes: Iterable[Units], seconds: int) -> Tree:
    """Return the load, and the units a second of the busiest minute. A burst covers what is shorter."""
    minutes, seconds = list(minutes), max(1, seconds)
    return {
        "load": {"read": _number(load.read), "write": _number(load.write)},
        "peak": {
            "read": max([load.read / seconds, *(each.read / 60 for each in minutes)]),
            "write": max([load.write / seconds, *(each.write / 60 for each in minutes)]),
        },
    }


def _hot_keys(snapshot: Snapshot, loads: Mapping[Resource, Units]) -> list[Tree]:
    keys = sorted(group_units(snapshot.keys, tuple).items(), key=lambda each: (-weight(each[1]), each[0]))
    return [
        {
            **_names(resource),
            "key": orjson.loads(key),
            "read_units": _number(round(units.read, 1)),
            "write_units": _number(round(units.write, 1)),
            "throttles": round(units.read_throttles + units.write_throttles),
            "share": min(1.0, weight(units) / weight(loads.get(resource, units))),
        }
        for (resource, key), units in keys[:HOT_KEYS_MAX]
    ]


def _number(amount: float) -> float:
    return int(amount) if amount % 1 == 0 else amount
