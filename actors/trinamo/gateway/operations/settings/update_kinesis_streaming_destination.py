"""UpdateKinesisStreamingDestination: sets the precision of the timestamps that a Kinesis data stream receives."""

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
from trinamo.model.streams.kinesis_destinations import STREAM_ARN, UPDATE_CONFIGURATION, with_precision
from trinamo.model.tables.specs import TableSpec

SHAPE: Final = Structure(
    "UpdateKinesisStreamingDestinationInput", EXISTING_TABLE_NAME, STREAM_ARN, UPDATE_CONFIGURATION
)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    stream_arn, given = request["StreamArn"], request.get(UPDATE_CONFIGURATION.name)
    precision = None if given is None else given.get("ApproximateCreationDateTimePrecision")

    def change(spec: TableSpec, _: float) -> TableSpec:
        return with_precision(spec, stream_arn, precision)

    address = await control_address(database, caller, request["TableName"])
    await database.tables.change_settings(address, change)
    answer = {"TableName": address.name, "StreamArn": stream_arn, "DestinationStatus": "UPDATING"}
    return orjson.dumps(answer if given is None else {**answer, UPDATE_CONFIGURATION.name: given})


UPDATE_KINESIS_STREAMING_DESTINATION: Final = Operation("UpdateKinesisStreamingDestination", SHAPE, _perform)
