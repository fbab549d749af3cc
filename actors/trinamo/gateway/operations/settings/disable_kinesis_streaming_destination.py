"""DisableKinesisStreamingDestination: ends sending changes of a table to a Kinesis data stream."""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import (
    EXISTING_TABLE_NAME,
    control_address,
)
from trinamo.model.requests.shapes import Request, Structure
from trinamo.model.streams.kinesis_destinations import ENABLE_CONFIGURATION, STREAM_ARN, with_disabled
from trinamo.model.tables.specs import TableSpec

SHAPE: Final = Structure(
    "DisableKinesisStreamingDestinationInput", EXISTING_TABLE_NAME, STREAM_ARN, ENABLE_CONFIGURATION
)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    stream_arn = request["StreamArn"]

    def change(spec: TableSpec, _: float) -> TableSpec:
        return with_disabled(spec, stream_arn)

    address = await control_address(database, caller, request["TableName"])
    await database.tables.change_settings(address, change)
    return orjson.dumps(
        {"TableName": address.name, "StreamArn": stream_arn, "DestinationStatus": "DISABLING"}
    )


DISABLE_KINESIS_STREAMING_DESTINATION: Final = Operation(
    "DisableKinesisStreamingDestination", SHAPE, _perform
)
