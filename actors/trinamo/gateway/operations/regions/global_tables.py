"""The operations on global tables of version 2017.11.29. As on AWS today, none can be created, so each is missing.

Global tables of the current version belong to UpdateTable.
"""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.model.regions.regions import REGIONS
from trinamo.model.requests.errors import ApiError, internal_server_error, invalid_parameters
from trinamo.model.requests.limits import TABLE_NAME_LENGTH_MAX, TABLE_NAME_LENGTH_MIN
from trinamo.model.requests.scalar_shapes import NAME_PATTERN, Integer, String
from trinamo.model.requests.shapes import List, Member, Request, Structure

_NAME_SHAPE: Final = String(TABLE_NAME_LENGTH_MIN, TABLE_NAME_LENGTH_MAX, NAME_PATTERN)
_NAME: Final = Member("GlobalTableName", _NAME_SHAPE, required=True)
_REGION: Final = Member("RegionName", String(), required=True)
LIST_SHAPE: Final = Structure(
    "ListGlobalTablesInput",
    Member("ExclusiveStartGlobalTableName", _NAME_SHAPE),
    Member("Limit", Integer(1)),
    Member("RegionName", String()),
)
CREATE_SHAPE: Final = Structure(
    "CreateGlobalTableInput",
    _NAME,
    Member("ReplicationGroup", List(Structure("Replica", Member("RegionName", String()))), required=True),
)
UPDATE_SHAPE: Final = Structure(
    "UpdateGlobalTableInput",
    _NAME,
    Member(
        "ReplicaUpdates",
        List(
            Structure(
                "ReplicaUpdate",
                Member("Create", Structure("CreateReplicaAction", _REGION)),
                Member("Delete", Structure("DeleteReplicaAction", _REGION)),
            )
        ),
        required=True,
    ),
)


async def _create(_database: Database, _caller: Caller, _request: Request) -> bytes:
    raise invalid_parameters(
        "DynamoDB global tables version 2017.11.29 is not supported. We recommend using DynamoDB global tables version"
        " 2019.11.21, instead of version 2017.11.29 (Legacy)."
    )


async def _list(_database: Database, caller: Caller, request: Request) -> bytes:
    if request.get("RegionName", caller.region) not in (*REGIONS, caller.region):
        raise internal_server_error()  # observed
    return orjson.dumps({"GlobalTables": []})


async def _refuse(database: Database, caller: Caller, request: Request) -> bytes:
    name = request["GlobalTableName"]
    if request.get("ReplicaUpdates") == []:
        raise invalid_parameters("ReplicaUpdates must have at least one entry")
    if any("Create" in each for each in request.get("ReplicaUpdates", ())):
        return await _create(database, caller, request)
    text = f"Global table with name: '{name}' does not exist."
    newer = dict.fromkeys(("DescribeGlobalTable", "UpdateGlobalTable"), f"Global table not found: {text}")
    newer |= dict.fromkeys(("DescribeGlobalTableSettings", "UpdateGlobalTableSettings"), text)
    raise ApiError("GlobalTableNotFoundException", f"Global table not found: {name}", newer=newer)


CREATE_GLOBAL_TABLE: Final = Operation("CreateGlobalTable", CREATE_SHAPE, _create)
LIST_GLOBAL_TABLES: Final = Operation("ListGlobalTables", LIST_SHAPE, _list)
DESCRIBE_GLOBAL_TABLE: Final = Operation(
    "DescribeGlobalTable", Structure("DescribeGlobalTableInput", _NAME), _refuse
)
DESCRIBE_GLOBAL_TABLE_SETTINGS: Final = Operation(
    "DescribeGlobalTableSettings", Structure("DescribeGlobalTableSettingsInput", _NAME), _refuse
)
UPDATE_GLOBAL_TABLE: Final = Operation("UpdateGlobalTable", UPDATE_SHAPE, _refuse)
UPDATE_GLOBAL_TABLE_SETTINGS: Final = Operation(
    "UpdateGlobalTableSettings", Structure("UpdateGlobalTableSettingsInput", _NAME), _refuse
)
