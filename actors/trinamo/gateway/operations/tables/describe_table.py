"""DescribeTable: the settings, status and size of a table."""

from typing import Any, Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Table
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import DEFINED_TABLE_NAME, control_address
from trinamo.model.regions.replica_description import global_description
from trinamo.model.requests.shapes import Request, Structure
from trinamo.model.tables.specs import TableStatus
from trinamo.model.tables.table_description import table_description

SHAPE: Final = Structure("DescribeTableInput", DEFINED_TABLE_NAME)


def describe(table: Table) -> dict[str, Any]:
    """Return the TableDescription of a table."""
    description = table_description(
        table.spec,
        address=table.address,
        table_id=table.table_id,
        status=table.status,
        created_at=table.created_at,
        as_of=table.as_of,
        item_count=table.item_count,
        size_bytes=table.size_bytes,
        target=table.target,
    )
    if table.replicas is not None:
        description |= global_description(table.spec, table.replicas)
    elif table.spec.settings_replication is not None:
        description["GlobalTableSettingsReplicationMode"] = table.spec.settings_replication
    if table.restore is not None:
        description["RestoreSummary"] = table.restore.describe()
    partitioned = [*description.get("GlobalSecondaryIndexes", ()), *description.get("VectorIndexes", ())]
    for index in (*description.get("LocalSecondaryIndexes", ()), *partitioned):
        counted = table.index_counts.get(index["IndexName"])
        if counted is not None:
            index.update(ItemCount=counted.entries, IndexSizeBytes=counted.bytes)
    for index in partitioned:
        state = table.index_states.get(index["IndexName"])
        if state is not None:
            index["IndexStatus"] = state.status.value
            if state.status is TableStatus.CREATING is not table.status:
                index["Backfilling"] = state.backfilling
    return description


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    address = await control_address(database, caller, request["TableName"])
    table = await database.tables.describe(address)
    return orjson.dumps({"Table": describe(table)})


DESCRIBE_TABLE: Final = Operation("DescribeTable", SHAPE, _perform)
