"""UpdateTable: changes settings of a table. Most take some time to be in force.

Requests about replicas do not get here (`trinamo.gateway.operations.regions.update_table`).
"""

from typing import Any, Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import DEFINED_TABLE_NAME, control_address
from trinamo.gateway.operations.tables.describe_table import describe
from trinamo.model.indexes.global_index_updates import global_index_actions
from trinamo.model.requests.shapes import Request
from trinamo.model.settings.throughput import NO_LIMIT
from trinamo.model.tables.specs import TableSpec
from trinamo.model.tables.update_table import (
    TableUpdate,
    TimeLimits,
    check_update,
    update_table_shape,
    updated_table,
)

SHAPE: Final = update_table_shape(DEFINED_TABLE_NAME)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    check_update(request)
    address = await control_address(database, caller, request["TableName"])
    tables = database.tables
    limits = TimeLimits(of_settings=not tables.settled, of_indexes=not tables.settled or tables.throttling)
    owned = tables.resolve(address)

    def alter(spec: TableSpec, now: float) -> TableUpdate:
        return updated_table(spec, request, now, limits, owned)

    table = await tables.update(address, alter, request)
    return orjson.dumps({"TableDescription": _answer(describe(table), request)})


def _answer(description: dict[str, Any], request: Request) -> dict[str, Any]:
    """Return the description with what only the answer shows: observed."""
    if "TableClass" in request or "BillingMode" in request:  # also if it is the present one
        description["TableStatus"] = "UPDATING"
    if "SSESpecification" in request:
        description["TableStatus"] = "ACTIVE"
    _show_removed_limits(description, request)
    updates = global_index_actions(request, "Update")
    for index in description.get("GlobalSecondaryIndexes", ()):
        _show_removed_limits(index, updates.get(index["IndexName"], {}))
    return description


def _show_removed_limits(description: dict[str, Any], given: Request) -> None:
    for name, units in given.get("OnDemandThroughput", {}).items():
        if units == NO_LIMIT:
            description.setdefault("OnDemandThroughput", {})[name] = units


UPDATE_TABLE: Final = Operation("UpdateTable", SHAPE, _perform)
