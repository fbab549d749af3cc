"""The table name in requests of control operations on one existing table.

Its rules differ from those of operations on items: a missing name has a text of its own, in most operations an invalid
length too, and an ARN must be one of the request's Region.
"""

from typing import Any, Final

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.model.requests.arns import aws_partition
from trinamo.model.requests.errors import VALIDATION_PREFIX, ApiError, foreign_resource, validation
from trinamo.model.requests.limits import TABLE_NAME_LENGTH_MAX, TABLE_NAME_LENGTH_MIN
from trinamo.model.requests.scalar_shapes import NAME_PATTERN, TableName, is_like_arn
from trinamo.model.requests.shapes import Member
from trinamo.model.requests.violations import Violation, violations_error
from trinamo.model.tables.create_table import table_name_guard
from trinamo.model.tables.specs import TableAddress, table_address

_SHAPE: Final = TableName(TABLE_NAME_LENGTH_MIN)


def _error_of_definition(name: Any) -> ApiError | None:
    if name != "":
        return table_name_guard(name)
    pattern = Violation("", "tableName", f"Member must satisfy regular expression pattern: {NAME_PATTERN}")
    return violations_error([*_SHAPE.violations("", "tableName"), pattern])


def _error_of_setting(name: Any) -> ApiError | None:
    if name is None or is_like_arn(name) or TABLE_NAME_LENGTH_MIN <= len(name) <= TABLE_NAME_LENGTH_MAX:
        return table_name_guard(name)
    return validation(
        f"TableName must be at least {TABLE_NAME_LENGTH_MIN} characters long"
        f" and at most {TABLE_NAME_LENGTH_MAX} characters long"
    )


DEFINED_TABLE_NAME: Final = Member("TableName", _SHAPE, required=True, guard=_error_of_definition)
"""Of DescribeTable, UpdateTable and DeleteTable."""
EXISTING_TABLE_NAME: Final = Member("TableName", _SHAPE, required=True, guard=_error_of_setting)
"""Of the other operations."""


async def control_address(database: Database, caller: Caller, table: str) -> TableAddress:
    """Return the address of a TableName. Raises `ApiError` for an ARN that a control operation cannot use."""
    address = table_address(table, *caller)
    if table != address.name:
        part = foreign_part(database, caller, table)
        if part is not None:
            raise validation(f"{VALIDATION_PREFIX}Invalid AWS {part} in '{table}'")
        await check_not_hidden(database, caller, address)
    return address


def foreign_part(database: Database, caller: Caller, arn: str) -> str | None:
    """Return `partition` or `region` if this part of a valid ARN is not the caller's. With `--shared` all Regions are."""
    _, partition, _, region, *_ = arn.split(":")
    resolve = database.tables.resolve
    is_here = resolve(TableAddress(caller.account, region, "")) == resolve(TableAddress(*caller, ""))
    if partition != aws_partition(region if is_here else caller.region):
        return "partition"
    return None if is_here else "region"


def is_own(database: Database, caller: Caller, account: str) -> bool:
    """Whether the tables of an account are those of the caller."""
    return database.backups.namespace(account, caller.region) == database.backups.namespace(*caller)


async def check_not_hidden(database: Database, caller: Caller, address: TableAddress) -> None:
    """Check that a table of another account exists, since the service does not say that it is missing. Raises `ApiError`."""
    tables = database.tables
    if address.account == caller.account:
        return
    is_own = tables.resolve(address) == tables.resolve(address._replace(account=caller.account))
    if not is_own and await tables.find(address) is None:
        raise foreign_resource()
