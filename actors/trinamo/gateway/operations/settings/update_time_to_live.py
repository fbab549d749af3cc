"""UpdateTimeToLive: sets the attribute that says when items of a table expire, or disables expiry."""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import (
    EXISTING_TABLE_NAME,
    control_address,
)
from trinamo.model.requests.errors import TableBeingCreated, in_use
from trinamo.model.requests.shapes import Request, Structure
from trinamo.model.settings.time_to_live import CHANGE_INTERVAL_S, SPECIFICATION, with_time_to_live
from trinamo.model.tables.specs import TableSpec

SHAPE: Final = Structure("UpdateTimeToLiveInput", EXISTING_TABLE_NAME, SPECIFICATION)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    given = request[SPECIFICATION.name]
    interval_s = 0 if database.tables.settled else CHANGE_INTERVAL_S

    def change(spec: TableSpec, now: float) -> TableSpec:
        return with_time_to_live(
            spec, given["AttributeName"], enabled=given["Enabled"], now=now, interval_s=interval_s
        )

    address = await control_address(database, caller, request["TableName"])
    try:
        await database.tables.change_settings(address, change)
    except TableBeingCreated:
        raise in_use(f"Table {address.name} is being created") from None  # observed: another order of words
    return orjson.dumps({SPECIFICATION.name: given})


UPDATE_TIME_TO_LIVE: Final = Operation("UpdateTimeToLive", SHAPE, _perform)
