"""CreateTable: adds a table to the catalog. Its partitions start in the background."""

from typing import Any, Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import control_address
from trinamo.gateway.operations.tables.describe_table import describe
from trinamo.model.requests.arns import aws_partition
from trinamo.model.requests.errors import not_in_this_version, table_exists
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.create_table import CREATE_TABLE as SHAPE
from trinamo.model.tables.create_table import table_spec
from trinamo.model.tables.specs import TableAddress

# Parameters that this version does not support yet.
_UNSUPPORTED: Final = ("GlobalTableSettingsReplicationMode",)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    spec = table_spec(request, aws_partition(caller.region))
    address = await control_address(database, caller, request["TableName"])
    await _check_supported(database, address, request)
    table = await database.tables.create(address, spec)
    return orjson.dumps({"TableDescription": _answer(describe(table), request)})


def _answer(description: dict[str, Any], request: Request) -> dict[str, Any]:
    """Return the description without what the service does not know yet: observed."""
    description.get("BillingModeSummary", {}).pop("LastUpdateToPayPerRequestDateTime", None)
    for index in description.get("GlobalSecondaryIndexes", ()):
        del index["WarmThroughput"]
    if request.get("WarmThroughput"):
        description["WarmThroughput"]["Status"] = "UPDATING"
    else:
        del description["WarmThroughput"]
    return description


async def _check_supported(database: Database, address: TableAddress, request: Request) -> None:
    """Refuse unsupported parameters. DynamoDB's own errors come first, so this also checks whether the table exists."""
    missing = next((name for name in _UNSUPPORTED if request.get(name)), None)
    if missing is None:
        return
    if await database.tables.find(address) is not None:
        raise table_exists(address.name)
    raise not_in_this_version(f"{missing} of CreateTable")


CREATE_TABLE: Final = Operation("CreateTable", SHAPE, _perform)
