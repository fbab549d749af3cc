"""EnableKinesisStreamingDestination: sends the later changes of a table to a Kinesis data stream."""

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
from trinamo.model.streams.kinesis_destinations import ENABLE_CONFIGURATION, STREAM_ARN, with_enabled
from trinamo.model.tables.specs import TableSpec

SHAPE: Final = Structure(
    "EnableKinesisStreamingDestinationInput", EXISTING_TABLE_NAME, STREAM_ARN, ENABLE_CONFIGURATION
)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    stream_arn, given = request["StreamArn"], request.get(ENABLE_CONFIGURATION.name)
    precision = None if given is None else given.get("ApproximateCreationDateTimePrecision")

    def change(spec: TableSpec, now: float) -> TableSpec:
        return with_enabled(spec, stream_arn, precision, now)

    address = await control_address(database, caller, request["TableName"])
    await database.tables.change_settings(address, change)
    answer = {"TableName": address.name, "StreamArn": stream_arn, "DestinationStatus": "ENABLING"}
    return orjson.dumps(answer if given is None else {**answer, ENABLE_CONFIGURATION.name: given})


ENABLE_KINESIS_STREAMING_DESTINATION: Final = Operation("EnableKinesisStreamingDestination", SHAPE, _perform)
