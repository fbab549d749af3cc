"""The common part of the operations on tags, which identify a table or stream by its ARN."""

from collections.abc import Callable
from typing import Final

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Table
from trinamo.gateway.operations.common.table_names import check_not_hidden
from trinamo.gateway.operations.settings.resource_arns import NamedResource, named_resource
from trinamo.model.requests.errors import ApiError, tagged_resource_not_found, validation
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import Member, Request
from trinamo.model.tables.specs import TableSpec, TableStatus

# It is checked by the operations and not with the shape, since its errors have texts of their own.
RESOURCE_ARN: Final = Member("ResourceArn", String())
NOTHING: Final = b""  # observed: these operations answer with an empty body


def tagged_resource(database: Database, caller: Caller, request: Request) -> NamedResource:
    """Return the resource that a request names. Raises `ApiError` for an invalid ARN."""
    arn: str = request.get("ResourceArn", "")
    if not arn:
        raise validation("Invalid TableArn")
    resource = named_resource(database, caller, arn)
    if resource is None:
        raise validation(f"Invalid TableArn: Invalid ResourceArn provided as input {arn}")
    return resource


async def find_tagged(database: Database, caller: Caller, resource: NamedResource) -> Table:
    """Return the table of a resource. Raises `ApiError` if the resource is missing, or still being created."""
    await check_not_hidden(database, caller, resource.table)
    table = await database.tables.find(resource.table)
    if (
        table is None
        or (table.status is TableStatus.CREATING and not database.tables.settled)
        or resource.stream not in (None, table.spec.stream_label)
    ):
        raise tagged_resource_not_found(resource.arn)
    return table


async def change_tags(
    database: Database, resource: NamedResource, change: Callable[[TableSpec, float | None], TableSpec]
) -> None:
    """Change the tags of a resource that was found. `change` gets the present time in realistic mode only."""

    def apply(spec: TableSpec, now: float) -> TableSpec:
        if resource.stream is not None and resource.stream < (spec.stream_label or ""):
            raise tagged_resource_not_found(resource.arn)  # a newer stream was enabled meanwhile
        return change(spec, None if database.tables.settled else now)

    try:
        await database.tables.change_settings(resource.table, apply)
    except ApiError as error:
        if error.code == "ResourceNotFoundException":
            raise tagged_resource_not_found(resource.arn) from None
        raise
