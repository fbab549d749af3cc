"""DescribeTimeToLive: the attribute that says when items of a table expire."""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import (
    EXISTING_TABLE_NAME,
    control_address,
)
from trinamo.model.requests.errors import table_not_found, validation
from trinamo.model.requests.shapes import Request, Structure
from trinamo.model.settings.time_to_live import description
from trinamo.model.tables.specs import TableStatus

SHAPE: Final = Structure("DescribeTimeToLiveInput", EXISTING_TABLE_NAME)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    address = await control_address(database, caller, request["TableName"])
    table = await database.tables.find(address)
    if table is None:
        raise table_not_found(address.name)
    status = table.status
    if status in (TableStatus.CREATING, TableStatus.DELETING) and not database.tables.settled:
        raise validation(
            f"Cannot describe time to live while table is in {status} state: Current table state is {status}"
        )
    return orjson.dumps({"TimeToLiveDescription": description(table.spec.time_to_live)})


DESCRIBE_TIME_TO_LIVE: Final = Operation("DescribeTimeToLive", SHAPE, _perform)
