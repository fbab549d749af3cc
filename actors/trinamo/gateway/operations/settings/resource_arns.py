"""The ResourceArn of the operations on tags and on resource policies."""

from typing import NamedTuple

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.table_names import foreign_part
from trinamo.model.requests.errors import invalid_parameters
from trinamo.model.requests.scalar_shapes import is_table_arn
from trinamo.model.streams.streams import read_stream_arn
from trinamo.model.tables.specs import TableAddress, table_address


class NamedResource(NamedTuple):
    """A table, or its stream with this label."""

    table: TableAddress
    stream: str | None
    arn: str


def named_resource(database: Database, caller: Caller, arn: str) -> NamedResource | None:
    """Return the table or stream of an ARN. Raises `ApiError` for a name, an index or a backup.

    Returns None for any other invalid ARN, including one of another Region. The operations have different texts for that.
    """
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
        return None
    return (
        NamedResource(table_address(arn, *caller), None, arn)
        if stream is None
        else NamedResource(*stream, arn)
    )
