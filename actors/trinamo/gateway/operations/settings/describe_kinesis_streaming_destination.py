"""DescribeKinesisStreamingDestination: the Kinesis data streams that receive a table's changes, disabled ones included."""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import (
    EXISTING_TABLE_NAME,
    control_address,
)
from trinamo.model.requests.errors import table_not_found
from trinamo.model.requests.shapes import Request, Structure
from trinamo.model.streams.kinesis_destinations import description

SHAPE: Final = Structure("DescribeKinesisStreamingDestinationInput", EXISTING_TABLE_NAME)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    address = await control_address(database, caller, request["TableName"])
    table = await database.tables.find(address)
    if table is None:
        raise table_not_found(address.name)
    destinations = [description(each) for each in table.spec.destinations]
    return orjson.dumps({"TableName": address.name, "KinesisDataStreamDestinations": destinations})


DESCRIBE_KINESIS_STREAMING_DESTINATION: Final = Operation(
    "DescribeKinesisStreamingDestination", SHAPE, _perform
)
