"""UpdateTable with the members for global tables. Any other request goes to `trinamo.gateway.operations.tables`."""

from typing import Final

import attrs
import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Table
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import control_address
from trinamo.gateway.operations.tables import update_table
from trinamo.gateway.operations.tables.describe_table import describe
from trinamo.model.requests.errors import not_in_this_version
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.replica_updates import (
    MODE,
    PROTECTION,
    check_alone,
    check_settings_mode,
    concerns_replicas,
    replica_actions,
)
from trinamo.model.tables.specs import TableAddress
from trinamo.model.tables.update_table import check_update


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    if not concerns_replicas(request):
        return await update_table.UPDATE_TABLE.perform(database, caller, request)
    if request.get("MultiRegionConsistency") != "STRONG":  # the service has another text then
        check_update(request)
    check_alone(request)
    check_update(request)
    address = await control_address(database, caller, request["TableName"])
    address = address._replace(account=database.tables.resolve(address).account)  # tests have only one
    return orjson.dumps({"TableDescription": describe(await _change(database, address, request))})


async def _change(database: Database, address: TableAddress, request: Request) -> Table:
    if request.get("MultiRegionConsistency") == "STRONG" or "GlobalTableWitnessUpdates" in request:
        raise not_in_this_version("MultiRegionConsistency STRONG of UpdateTable")
    regions = database.regions
    if PROTECTION in request:
        return await regions.protect(address, protected=request[PROTECTION])
    if MODE in request:
        mode = check_settings_mode(request[MODE])
        return await database.tables.change_settings(
            address, lambda spec, _: attrs.evolve(spec, settings_replication=mode)
        )
    kind, (action, *more) = replica_actions(request, address.region)
    match kind:
        case "Create":
            return await regions.create_replica(address, action)
        case "Delete":
            return await regions.delete_replica(address, action["RegionName"])
        case "Update":
            return await regions.update_replicas(address, [action, *more])
        case _:
            return await regions.disassociate(address)


UPDATE_TABLE: Final = Operation("UpdateTable", update_table.SHAPE, _perform)
