"""An endpoint never serves a table of another Region, although an ARN can name one.

The check is made here for every operation, so that a new one cannot forget it. Where all Regions share their tables, no ARN is of
another Region. A batch or a transaction also cannot mix the tables of several accounts.

Only a restore may name a source in another Region.
"""

from typing import Final

from trinamo.access.accesses import Access
from trinamo.access.namespaces import Namespace
from trinamo.access.operations import ROWS, Trait, row_of
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.model.requests.arns import aws_partition
from trinamo.model.requests.errors import VALIDATION_PREFIX, ApiError, validation
from trinamo.model.requests.scalar_shapes import INVALID_REGION
from trinamo.model.requests.violations import Violation, violations_error

_BY_NAME: Final = frozenset(name for name, row in ROWS.items() if row.member == "TableName")
_ON_SEVERAL_TABLES: Final = ("BatchGetItem", "BatchWriteItem", "TransactGetItems", "TransactWriteItems")
_RESTORES: Final = ("RestoreTableFromBackup", "RestoreTableToPointInTime")
"""Only these read from another Region."""
_CHECKED_BY_OPERATIONS: Final = ("ResourceArn", "TableArn", "ExportArn", "ImportArn")
"""For an ARN in these members, each operation has an error of its own."""


def other_region_error(request: ApiRequest, namespace: Namespace) -> ApiError | None:
    """Return the error for a request that names a table or stream of another Region."""
    operation, name = request.operation, request.parameters.get("TableName")
    if namespace.region is not None or (operation in _BY_NAME and type(name) is str and ":" not in name):
        return None
    if operation in _RESTORES or row_of(operation).member in _CHECKED_BY_OPERATIONS:
        return None
    for part in request.accesses:
        if part.table is not None and part.table.region != request.region:
            return _error(request, part)
    return None


def mixed_accounts_error(request: ApiRequest, namespace: Namespace) -> ApiError | None:
    """Return the error for a batch or a transaction with tables of several accounts. A plain name is the caller's."""
    if request.operation not in _ON_SEVERAL_TABLES or namespace.of(request.account).account is not None:
        return None
    if len({part.table.account for part in request.accesses if part.table is not None}) > 1:
        return validation("Invalid request! All tables in the request must be from a single account.")
    return None


def _error(request: ApiRequest, part: Access) -> ApiError:
    traits = row_of(request.operation).traits
    if Trait.STREAM in traits:
        return validation(
            "Invalid ShardIterator" if request.operation == "GetRecords" else "Invalid StreamArn"
        )
    if Trait.ITEMS not in traits or Trait.STATEMENTS in traits:
        wrong = "region" if part.name.split(":")[1] == aws_partition(request.region) else "partition"
        return validation(f"{VALIDATION_PREFIX}Invalid AWS {wrong} in '{part.name}'")
    path = "requestItems" if Trait.BATCH in traits else "tableName"
    if Trait.TRANSACTION in traits:
        path = f"transactItems.{part.position + 1}.member.{part.action[0].lower()}{part.action[1:]}.tableName"
    return violations_error([Violation(part.name, path, INVALID_REGION)])
