"""Checks a request for a mock with the gateway's own checks, as far as they need no table.

Each module in `OPERATIONS` has the `SHAPE` of its request, and a `check` of the parsed request. An error does not
count if the test's data has caused it, and not the code: see `_ABOUT_VALUES` and `is_made_up`.
"""

import re
from typing import Any, Final

from trinamo.base import Tree
from trinamo.bugs.chaos.records.runs import Request
from trinamo.gateway.operations.items import (
    batch_get_item,
    batch_write_item,
    delete_item,
    get_item,
    put_item,
    update_item,
)
from trinamo.gateway.operations.queries import query, scan
from trinamo.gateway.operations.transactions import transact_write_items
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.shapes import read_request
from trinamo.server.layers.behaviors.engine import copied
from trinamo.server.repeats.mocked.exchanges import PLACEHOLDER, WRAPPED, with_items

OPERATIONS: Final = {
    "BatchGetItem": batch_get_item,
    "BatchWriteItem": batch_write_item,
    "DeleteItem": delete_item,
    "GetItem": get_item,
    "PutItem": put_item,
    "Query": query,
    "Scan": scan,
    "TransactWriteItems": transact_write_items,
    "UpdateItem": update_item,
}

_ABOUT_VALUES: Final = re.compile(
    r"operand type|BETWEEN operator|AttributeValue type|type of value", re.IGNORECASE
)
"""Finds the errors about the type or the order of values. They are ignored, because the values come from the test's data."""
_UNSET: Final = re.compile(rf"{PLACEHOLDER}-|Mock |\bNone\b|\bundefined\b|AttributeValueList|'Value'")
"""Finds the traces of a value that the test has not set. Legacy parameters count too, because their values are not
translated."""


def error_of(operation: str, parameters: Tree) -> ApiError | None:
    """Return the error with which DynamoDB would reject a request, if there is one."""
    module, request = OPERATIONS[operation], copied(parameters)
    if isinstance(tables := request.get("RequestItems"), dict):
        # A test may not have set the names of the tables, so they get valid ones.
        request["RequestItems"] = {f"table{at}": each for at, each in enumerate(tables.values())}
    try:
        module.check(read_request(module.SHAPE, request))
    except ApiError as error:
        return None if _ABOUT_VALUES.search(error.message or "") else error
    return None


def is_made_up(request: Request, arguments: Any) -> bool:
    """Whether the form of a request comes from the test: from a placeholder, or from the arguments of the call.

    The code is then not to blame if the request is invalid.
    """
    members = (member for part in request.accesses for member in part.members.items())
    has_expression_from_arguments = any(
        name.endswith("Expression") and repr(text) in repr(arguments) for name, text in members
    )
    # A placeholder inside an item is only a value, and leaves the form of the request valid. `WRAPPED` marks a
    # whole item that is no map, such as another mock.
    without_items = with_items(request.parameters, lambda _: {})
    return (
        has_expression_from_arguments
        or bool(_UNSET.search(repr(without_items)))
        or WRAPPED in repr(request.parameters)
    )
