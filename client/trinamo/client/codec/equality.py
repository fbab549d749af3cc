"""Compares values of any class. Pure."""

import enum
from typing import Any


def is_equal(one: Any, other: Any) -> bool:
    """Return whether two values are equal, or have the same class and cannot be compared."""
    if one is other:
        return True
    cls: Any = type(one)
    compare: object = cls.__eq__
    if cls is type(other) and compare is object.__eq__ and not issubclass(cls, enum.Enum):
        return True
    try:
        return bool(one == other)
    except Exception:  # noqa: BLE001 - such as arrays, or objects that contain themselves
        return type(one) is type(other)
