"""Requests with one expression of each kind, and with the placeholders that it uses."""

import re
from typing import Any

from dynamodb.support.calls import Item, call, code_and_text, item, refusal

CONDITION = "ConditionExpression"
FILTER = "FilterExpression"
KEYS = "KeyConditionExpression"
PROJECTION = "ProjectionExpression"
UPDATE = "UpdateExpression"

_PLACEHOLDER = re.compile(r"[#:][A-Za-z0-9_]+")
_OPERATIONS = {
    CONDITION: "DeleteItem",
    FILTER: "Scan",
    KEYS: "Query",
    PROJECTION: "GetItem",
    UPDATE: "UpdateItem",
}


def used(text: str, given: dict[str, Any]) -> dict[str, Any]:
    """Return the placeholders that a text uses."""
    found = set(_PLACEHOLDER.findall(text))
    return {name: value for name, value in given.items() if name in found}


def placeholders(text: str, names: dict[str, str] | None, values: Item | None) -> dict[str, Any]:
    """Return the members of a request that define the placeholders of a text."""
    maps = {
        "ExpressionAttributeNames": used(text, names or {}),
        "ExpressionAttributeValues": used(text, values or {}),
    }
    return {member: given for member, given in maps.items() if given}


def request(
    table: str,
    kind: str,
    text: str,
    names: dict[str, str] | None = None,
    values: Item | None = None,
    *,
    key: Item | None = None,
) -> tuple[str, dict[str, Any]]:
    """Return an operation and its request with one expression and the placeholders that it uses."""
    made: dict[str, Any] = {"TableName": table, kind: text}
    if kind in (CONDITION, PROJECTION, UPDATE):
        made["Key"] = item(1) if key is None else key
    made |= placeholders(text, names, None if kind == PROJECTION else values)
    return _OPERATIONS[kind], made


def refused(
    client: Any,
    table: str,
    kind: str,
    text: str,
    names: dict[str, str] | None = None,
    values: Item | None = None,
) -> tuple[str, str]:
    """Return the code and text of the error of an expression."""
    return code_and_text(refusal(client, *request(table, kind, text, names, values)))


def holds(
    client: Any,
    table: str,
    text: str,
    names: dict[str, str] | None = None,
    values: Item | None = None,
    *,
    key: Item | None = None,
) -> bool:
    """Whether a condition is true for a stored item, or for a missing one. A stored item does not change."""
    _, made = request(table, CONDITION, text, names, values, key=key)
    try:
        call(client, "UpdateItem", made)
    except client.exceptions.ConditionalCheckFailedException:
        return False
    return True


def updated(
    client: Any,
    table: str,
    text: str,
    names: dict[str, str] | None = None,
    values: Item | None = None,
    **more: Any,
) -> dict[str, Any]:
    """Update the item with the sort key 1 and return the answer."""
    operation, made = request(table, UPDATE, text, names, values)
    return call(client, operation, {**made, **more})


def unordered(value: Any) -> Any:
    """Return an item or value with sorted sets, since their elements have no order."""
    if isinstance(value, list):
        return [unordered(element) for element in value]
    if not isinstance(value, dict):
        return value
    return {
        name: sorted(inner, key=repr)
        if name in ("SS", "NS", "BS") and isinstance(inner, list)
        else unordered(inner)
        for name, inner in value.items()
    }
