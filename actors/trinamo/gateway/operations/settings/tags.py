"""The common part of the operations on tags, which identify a table or stream by its ARN."""

from collections.abc import Callable
from typing import Final, NamedTuple

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Table
from trinamo.gateway.operations.common.table_names import check_not_hidden, foreign_part
from trinamo.model.requests.errors import ApiError, invalid_parameters, tagged_resource_not_found, validation
from trinamo.model.requests.scalar_shapes import String, is_table_arn
from trinamo.model.requests.shapes import Member, Request
from trinamo.model.streams.streams import read_stream_arn
from trinamo.model.tables.specs import TableAddress, TableSpec, TableStatus, table_address

# It is checked by the operations and not with the shape, since its errors have texts of their own.
RESOURCE_ARN: Final = Member("ResourceArn", String())
NOTHING: Final = b""  # observed: these operations answer with an empty body


class Tagged(NamedTuple):
    """A table, or its stream with this label."""

    table: TableAddress
    stream: str | None
    arn: str


def tagged_resource(database: Database, caller: Caller, request: Request) -> Tagged:
    """Return the resource that a request names. Raises `ApiError` for an invalid ARN."""
    arn: str = request.get("ResourceArn", "")
    if not arn:
        raise validation("Invalid TableArn")
    if not arn.startswith("arn:"):
        raise invalid_parameters(f"ARNs must start with 'arn:': {arn}")
    if is_table_arn(arn.partition("/index/")[0]) and not is_table_arn(arn):
        raise invalid_parameters(
            f"Invalid resource arn provided, only table or stream is accepted. Provided resource arn: {arn}"
        )
    if is_table_arn(arn.partition("/backup/")[0]) and not is_table_arn(arn):
        raise invalid_parameters(f"Provided Arn is not a DynamoDB resource arn: {arn}")
    stream = read_stream_arn(arn)
    if (stream is None and not is_table_arn(arn)) or foreign_part(database, caller, arn):
        raise validation(f"Invalid TableArn: Invalid ResourceArn provided as input {arn}")
    return Tagged(table_address(arn, *caller), None, arn) if stream is None else Tagged(*stream, arn)


async def find_tagged(database: Database, caller: Caller, resource: Tagged) -> Table:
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
    database: Database, resource: Tagged, change: Callable[[TableSpec, float | None], TableSpec]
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
