"""Turns items into plain values, and long texts into short ones."""

from collections.abc import Mapping
from typing import Any, Final

TEXT_MAX: Final = 160


def untyped(item: Mapping[str, Any]) -> dict[str, Any]:
    """Return an item without DynamoDB's type descriptors."""
    return {name: _untyped(value) for name, value in item.items()}


def shortened(text: str) -> str:
    return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}..."


def _untyped(value: Mapping[str, Any]) -> Any:
    ((kind, content),) = value.items()
    if kind == "M":
        return untyped(content)
    if kind == "L":
        return list(map(_untyped, content))
    if kind == "N":
        return int(content) if content.lstrip("-").isdecimal() else float(content)
    return None if kind == "NULL" else content
