"""Checks that several operations share. They come after the check of the request's shape and before the table is looked up.

The order is DynamoDB's: values of items and keys, then expressions and legacy parameters, then the checks of the
operation itself. All functions are pure, and raise the `ApiError` that DynamoDB returns.
"""

from collections.abc import Sequence
from typing import Final

import orjson

from trinamo.expressions import CheckedExpression, Condition, Expressions, Update, check_key_paths
from trinamo.expressions.request import check_mixing, check_placeholders
from trinamo.gateway.database import Table
from trinamo.model.requests.errors import VALIDATION_PREFIX, ApiError, request_error, validation
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.keys import KeySchema
from trinamo.model.values.items import Item, decode_item
from trinamo.model.values.validation import Attributes, InvalidValue

# In the order in which DynamoDB lists them in the error of mixing.
LEGACY: Final = (
    "AttributesToGet",
    "AttributeUpdates",
    "Expected",
    "ConditionalOperator",
    "KeyConditions",
    "QueryFilter",
    "ScanFilter",
)
_LEGACY: Final = frozenset(LEGACY)
NO_EXPRESSIONS: Final = Expressions()
PLAIN_MEMBERS: Final = frozenset({"TableName", "Key", "Item", "ConsistentRead", "ReturnConsumedCapacity"})
"""Most requests of GetItem and PutItem have no other members, and then only their values need to be checked."""


def check_values(attributes: Attributes) -> None:
    """Check the values of an item or key. Raises `ApiError`."""
    if attributes.error is not None:
        raise value_error(attributes.error)


def value_error(error: InvalidValue) -> ApiError:
    """Return the error of an invalid value in an item or key."""
    if error.not_one_type:  # observed: no prefix in either wording
        return validation(error.text)
    return request_error(error.text, error.newer)


def check_no_mixing(request: Request, parameters: Sequence[str]) -> None:
    """Check that a request does not have both expressions and legacy parameters. Raises `ApiError`.

    KeyConditions is refused only with a KeyConditionExpression. DynamoDB introduced other expressions earlier, and
    allows them with KeyConditions.
    """
    if _LEGACY.isdisjoint(request):
        return
    legacy = [name for name in LEGACY if name in request]
    if "KeyConditions" in legacy and "KeyConditionExpression" not in request:
        legacy.remove("KeyConditions")
    check_mixing({name: request.get(name) for name in parameters}, legacy)


def read_expressions(request: Request, parameters: Sequence[str]) -> Expressions:
    """Return the expressions of a request, checked all at once.

    `parameters` names the expression parameters of the operation in the order in which it reads them.
    """
    check_expressions_given(request, parameters)
    return read_given_expressions(request, parameters)


def check_expressions_given(request: Request, parameters: Sequence[str]) -> None:
    """Check that expressions are not mixed with legacy parameters, and check their names and values. Raises `ApiError`."""
    check_no_mixing(request, parameters)
    check_names_and_values(request, parameters)


def check_names_and_values(request: Request, parameters: Sequence[str]) -> None:
    """Check that names and values are valid, and that an expression can use them. Raises `ApiError`."""
    names, values = request.get("ExpressionAttributeNames"), request.get("ExpressionAttributeValues")
    if names is not None or values is not None:
        check_placeholders({name: request.get(name) for name in parameters}, names, values)


def read_given_expressions(request: Request, parameters: Sequence[str]) -> Expressions:
    """Return the expressions of a request whose names and values are checked."""
    texts = {}
    for name in parameters:
        if request.get(name) is not None:
            texts[name] = request[name]
    if not texts:
        return NO_EXPRESSIONS
    values = request.get("ExpressionAttributeValues")
    return Expressions.read(
        texts, request.get("ExpressionAttributeNames"), None if values is None else values.tree
    )


def check_limit(request: Request) -> None:
    """Check the Limit of a Query or Scan. Raises `ApiError`."""
    if request.get("Limit", 1) < 1:
        raise validation(
            f"{VALIDATION_PREFIX}Value at 'Limit' failed to satisfy constraint:"
            " Member must have value greater than or equal to 1"
        )


def check_paths(expressions: Expressions, table: Table, *, filters_table: bool = False) -> None:
    """Check that no document path leads into a key attribute of the table or of an index. Raises `ApiError`.

    For a filter on the table itself, index keys are ordinary attributes.
    """
    for expression in (expressions.update, expressions.condition, expressions.filter, expressions.projection):
        if expression is not None:
            is_exempt = filters_table and expression is expressions.filter
            index_names = () if table.indexes is None or is_exempt else table.indexes.key_names
            check_key_paths(expression.plan.paths, key_names(table.spec.keys), index_names)


def key_names(keys: KeySchema) -> tuple[str, ...]:
    """Return the names of key attributes, partition key first."""
    return (keys.partition.name,) if keys.sort is None else (keys.partition.name, keys.sort.name)


def checked_expression(expression: Condition | Update | None) -> CheckedExpression | None:
    """Return an expression of the request as it is sent to the leader, None if the request has none."""
    if expression is None:
        return None
    plan, values = expression.plan, expression.values
    if len(values) > len(plan.values):  # the others belong to another expression of the request
        values = {placeholder: value for placeholder, value in values.items() if placeholder in plan.values}
    return CheckedExpression(plan.text, plan.given_names or None, values or None)


def check_returns_old_or_nothing(request: Request) -> None:
    """Check that ReturnValues is ALL_OLD or NONE. Raises `ApiError`."""
    if request.get("ReturnValues", "NONE") not in ("ALL_OLD", "NONE"):
        raise request_error("ReturnValues can only be ALL_OLD or NONE")


def project_stored(item: bytes, expressions: Expressions) -> Item | orjson.Fragment:
    """Return the attributes of an encoded item that the request asks for, for `orjson.dumps`."""
    if expressions.projection is None:
        return orjson.Fragment(item)
    return expressions.projection.apply(decode_item(item))
