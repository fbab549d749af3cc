"""Reads DynamoDB's JSON without annotations: as str, bytes, bool, None, int, Decimal, list, dict and set."""

import base64
import collections
from collections.abc import Mapping
from decimal import Decimal
from typing import Any, Final

AttributeValue = dict[str, Any]
StoredItem = Mapping[str, Mapping[str, Any]]

LISTS: Final = (list, tuple, collections.deque)
"""The classes that are stored as lists."""

UNCONVERTED: Final = "PYTHON"
"""The type of a value that a read passes to its class as it is. It is never sent."""


def from_attribute(value: Mapping[str, Any]) -> Any:
    """Return the value of an attribute in DynamoDB's JSON."""
    if "S" in value and len(value) == 1:  # the most frequent type needs no iterator
        return value["S"]
    ((kind, held),) = value.items()
    match kind:
        case "BOOL":
            return held
        case "N":
            return number(held)
        case "B":
            return binary(held)
        case "NULL":
            return None
        case "L":
            return [from_attribute(each) for each in held]
        case "M":
            return {name: from_attribute(each) for name, each in held.items()}
        case "SS":
            return set(held)
        case "NS":
            return {number(each) for each in held}
        case "BS":
            return {binary(each) for each in held}
    if kind != UNCONVERTED:
        raise ValueError(f"{kind} is not a DynamoDB type")
    return held


def from_item(item: StoredItem) -> dict[str, Any]:
    """Return an item in DynamoDB's JSON as a dict of Python values."""
    return {name: from_attribute(value) for name, value in item.items()}


def number(text: str) -> int | Decimal:
    """Return a number, as int if it is whole."""
    try:
        return int(text)
    except ValueError:
        value = Decimal(text)
    return int(value) if value == value.to_integral_value() else value


def binary(held: str | bytes) -> bytes:
    """Return the bytes of a binary value."""
    return held if isinstance(held, bytes) else base64.b64decode(held)
