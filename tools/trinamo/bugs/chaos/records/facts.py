"""Turns items into plain values, and long texts into short ones."""

from collections.abc import Mapping
from decimal import Decimal
from typing import Any, Final

TEXT_MAX: Final = 160


def untyped(item: Mapping[str, Any]) -> dict[str, Any]:
    """Return an item without DynamoDB's type descriptors."""
    return {name: _untyped(value) for name, value in item.items()}


def shortened(text: str) -> str:
    return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}..."


def _number(text: str) -> int | float | Decimal:
    """Return a number as an int or a float, which read best in a report. Use a Decimal if a float would lose digits."""
    if text.lstrip("-").isdecimal():
        return int(text)
    return float(text) if Decimal(repr(float(text))) == Decimal(text) else Decimal(text)


def _untyped(value: Mapping[str, Any]) -> Any:
    ((kind, content),) = value.items()
    if kind == "M":
        return untyped(content)
    if kind == "L":
        return list(map(_untyped, content))
    if kind == "N":
        return _number(content)
    return None if kind == "NULL" else content
