"""The values that a deployed table keeps in its template after updates, although CreateTable rejects them.

Each has the same effect as no value, so a new table does without it.
"""

from collections.abc import Iterator
from typing import Any, Final

from trinamo.model.requests.limits import WARM_READ_UNITS, WARM_WRITE_UNITS
from trinamo.model.settings.throughput import NO_LIMIT

_INDEXES: Final = "GlobalSecondaryIndexes"
_LIMITS: Final = "OnDemandThroughput"
_WARM: Final = "WarmThroughput"
_WARM_ON_DEMAND: Final = {"Read": WARM_READ_UNITS, "Write": WARM_WRITE_UNITS}

Request = dict[str, Any]


def creatable(request: Request) -> Request:
    """Return a table without its removed limits and its outgrown warm throughput. The request may be invalid."""
    is_on_demand = request.get("BillingMode") == "PAY_PER_REQUEST"

    def cleaned(holder: Any) -> Any:
        if not isinstance(holder, dict):
            return holder
        removed = [name for name, units in _object(holder, _LIMITS).items() if units == NO_LIMIT]
        outgrown = list(_outgrown(holder, is_on_demand))
        holder = dict(holder)
        for setting, names in (_LIMITS, removed), (_WARM, outgrown):
            if names and (
                rest := {name: units for name, units in holder.pop(setting).items() if name not in names}
            ):
                holder[setting] = rest
        return holder

    table: Request = cleaned(request)
    if isinstance(table.get(_INDEXES), list):
        table[_INDEXES] = list(map(cleaned, table[_INDEXES]))
    return table


def outgrown_notes(request: Request) -> Iterator[str]:
    """Name the warm throughput that `creatable` drops. A first deployment would reject it."""
    table, indexes = f"table {request['TableName']}", request.get(_INDEXES)
    holders = [(table, request)] + [
        (f"index {each.get('IndexName')} of {table}", each)
        for each in (indexes if isinstance(indexes, list) else ())
        if isinstance(each, dict)
    ]
    for owner, holder in holders:
        for name, units in _outgrown(holder, request.get("BillingMode") == "PAY_PER_REQUEST").items():
            yield f"{owner} already has a warm throughput of {units:,}; its lower {name} is left out"


def _outgrown(holder: Request, is_on_demand: bool) -> dict[str, int]:
    """Return the members of WarmThroughput that a later capacity or billing mode exceeds, each with the higher value."""
    found = {}
    for kind, on_demand in _WARM_ON_DEMAND.items():
        declared = _object(holder, _WARM).get(name := f"{kind}UnitsPerSecond")
        provisioned = _object(holder, "ProvisionedThroughput").get(f"{kind}CapacityUnits")
        least = on_demand if is_on_demand else provisioned
        if type(declared) is int and type(least) is int and 0 < declared < least:
            found[name] = least
    return found


def _object(holder: Request, name: str) -> Request:
    return value if isinstance(value := holder.get(name), dict) else {}
