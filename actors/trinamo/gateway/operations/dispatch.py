"""Performs an operation by its name.

Only the operations that nearly every client uses are imported at the start. The others, with PartiQL, would make it a tenth
slower, and are imported with the first request for one of them.
"""

from typing import Any, Final

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.large_requests import run_in_turn
from trinamo.gateway.operations.items.delete_item import DELETE_ITEM
from trinamo.gateway.operations.items.get_item import GET_ITEM
from trinamo.gateway.operations.items.put_item import PUT_ITEM
from trinamo.gateway.operations.items.update_item import UPDATE_ITEM
from trinamo.gateway.operations.queries.query import QUERY
from trinamo.gateway.operations.queries.scan import SCAN
from trinamo.gateway.operations.tables.create_table import CREATE_TABLE
from trinamo.gateway.operations.tables.delete_table import DELETE_TABLE
from trinamo.gateway.operations.tables.describe_table import DESCRIBE_TABLE
from trinamo.gateway.operations.tables.list_tables import LIST_TABLES
from trinamo.model.requests.errors import ApiError, not_in_this_version
from trinamo.model.requests.shapes import Request, Structure, read_request

_ON_TABLES: Final = CREATE_TABLE, DELETE_TABLE, DESCRIBE_TABLE, LIST_TABLES
_ON_ITEMS: Final = DELETE_ITEM, GET_ITEM, PUT_ITEM, UPDATE_ITEM, QUERY, SCAN
_imported = {operation.name: operation for operation in (*_ON_TABLES, *_ON_ITEMS)}


def import_all_operations() -> None:
    from trinamo.gateway.operations.registry import OPERATIONS
    from trinamo.gateway.operations.scaling.application_auto_scaling import SCALING_OPERATIONS

    _imported.update(OPERATIONS | SCALING_OPERATIONS)


def _read_large(shape: Structure, parameters: Any) -> Request:
    """Read a large request. An error does not keep what was read before it, which the garbage collector would visit."""
    try:
        return read_request(shape, parameters)
    except ApiError as error:
        error.__context__ = None
        raise error.with_traceback(None) from None


async def perform(
    database: Database,
    name: str,
    account: str,
    region: str,
    parameters: Any,
    *,
    large: bool = False,
    refusal: ApiError | None = None,
) -> bytes:
    """Perform an operation and return the JSON of its answer. Raises `ApiError`.

    `parameters` is the decoded JSON of the request. It is changed in place. If it is `large`, it is checked in a worker thread.
    A `refusal` is raised once the request has been found to have the right shape.
    """
    if name not in _imported:
        import_all_operations()
    operation = _imported.get(name)
    if operation is None:
        raise not_in_this_version(name)
    if large:
        request = await run_in_turn(lambda: _read_large(operation.shape, parameters))
    else:
        request = read_request(operation.shape, parameters)
    if refusal is not None:
        raise refusal
    return await operation.perform(database, Caller(account, region), request)
