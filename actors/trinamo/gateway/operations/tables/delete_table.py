"""DeleteTable: deletes a table with all its items. The answer is only a part of the table's description."""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import DEFINED_TABLE_NAME, control_address
from trinamo.gateway.operations.tables.describe_table import describe
from trinamo.model.requests.shapes import Request, Structure

SHAPE: Final = Structure("DeleteTableInput", DEFINED_TABLE_NAME)

_SHOWN: Final = (  # observed
    "TableName",
    "TableStatus",
    "TableArn",
    "TableId",
    "ProvisionedThroughput",
    "BillingModeSummary",
    "TableSizeBytes",
    "ItemCount",
    "DeletionProtectionEnabled",
    "SSEDescription",
)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    address = await control_address(database, caller, request["TableName"])
    table = await database.tables.delete(address)
    description = describe(table)
    return orjson.dumps(
        {"TableDescription": {name: description[name] for name in _SHOWN if name in description}}
    )


DELETE_TABLE: Final = Operation("DeleteTable", SHAPE, _perform)
