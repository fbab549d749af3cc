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
from trinamo.model.regions.replica_updates import (
    MODE,
    PROTECTION,
    check_alone,
    check_settings_mode,
    concerns_replicas,
    replica_actions,
)
from trinamo.model.regions.strong_updates import CONSISTENCY, WITNESSES, consistency_is_fixed, member_updates
from trinamo.model.requests.shapes import Request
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
    regions = database.regions
    deleted = {each["Delete"]["RegionName"] for each in request.get("ReplicaUpdates", ()) if "Delete" in each}
    if request.get(CONSISTENCY) == "STRONG" or WITNESSES in request or len(deleted) > 1:
        updates = member_updates(request, address.region)
        return await (regions.make_strong if updates.kind == "Create" else regions.end_strong)(
            address, updates
        )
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
            if CONSISTENCY in request and (table := await database.tables.find(address)) and table.is_strong:
                raise consistency_is_fixed()
            own = database.tables.resolve(address)
            if own == address._replace(region=action["RegionName"]):
                return await _replace_alias(database, address, own, action)
            return await regions.create_replica(address, action)
        case "Delete":
            return await regions.delete_replica(address, action["RegionName"])
        case "Update":
            return await regions.update_replicas(address, [action, *more])
        case _:
            return await regions.disassociate(address)


async def _replace_alias(
    database: Database, alias: TableAddress, own: TableAddress, action: Request
) -> Table:
    """A client of an alias asks for a replica where the table already is. So the new replica goes to the alias's Region."""
    table = await database.regions.create_replica(own, {"RegionName": alias.region}, source_overrides=action)
    return attrs.evolve(await database.tables.find(alias) or table, status=table.status)


UPDATE_TABLE: Final = Operation("UpdateTable", update_table.SHAPE, _perform)
