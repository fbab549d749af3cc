"""CreateTable: adds a table to the catalog. Its partitions start in the background."""

from typing import Any, Final

import attrs
import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import control_address
from trinamo.gateway.operations.tables.describe_table import describe
from trinamo.model.regions.replica_updates import MODE, check_settings_mode
from trinamo.model.requests.arns import aws_partition
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.create_table import CREATE_TABLE as SHAPE
from trinamo.model.tables.create_table import table_spec


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    spec = table_spec(request, aws_partition(caller.region))
    if spec.resource_policy is not None:
        from trinamo.permissions.resource_policies import check_resource_policy

        check_resource_policy(spec.resource_policy.document)
    address = await control_address(database, caller, request["TableName"])
    if MODE in request:
        spec = attrs.evolve(spec, settings_replication=check_settings_mode(request[MODE]))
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


CREATE_TABLE: Final = Operation("CreateTable", SHAPE, _perform)
