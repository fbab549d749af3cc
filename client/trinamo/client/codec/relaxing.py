"""Adapts an item that pydantic has rejected, although a put of its class can store it. Pure."""

from collections.abc import Mapping
from decimal import Decimal
from typing import Any

from trinamo.client.codec.plain import UNCONVERTED, StoredItem, number
from trinamo.client.codec.records import Field, Record
from trinamo.client.codec.shape import Shape
from trinamo.client.codec.unions import Nullable


def relaxed(record: Record, item: StoredItem) -> StoredItem:
    """Return an item without the NULL of a field such as `note: str = None`, and with floats in each `JsonValue`."""
    return {
        name: _with_floats(record.child(name), stored)
        for name, stored in item.items()
        if not ("NULL" in stored and _is_none_only_by_default(record.field(name)))
    }


def _is_none_only_by_default(field: Field | None) -> bool:
    if field is None or field.is_optional or field.default is None:
        return False
    return field.default() is None


def _with_floats(shape: Shape | None, stored: Mapping[str, Any]) -> Mapping[str, Any]:
    if isinstance(shape, Nullable):
        shape = shape.shape
    if shape is None:
        return stored
    child = (lambda _: shape) if shape.is_json else shape.child
    if "M" in stored:
        return {"M": {name: _with_floats(child(name), each) for name, each in stored["M"].items()}}
    if "L" in stored:
        return {"L": [_with_floats(child(at), each) for at, each in enumerate(stored["L"])]}
    if shape.is_json and "N" in stored and isinstance(number(stored["N"]), Decimal):
        return {UNCONVERTED: float(stored["N"])}
    return stored
