"""Converts between objects and mappings of Python values, for programs that change an item before they put it.

Both directions go through the codec. A value that a table would convert or reject, such as a datetime or a float, stays
as it is in the mapping.
"""

import contextlib
import enum
from collections.abc import Mapping
from decimal import Decimal
from typing import Any, Final

from trinamo.client.codec.codec import Codec
from trinamo.client.codec.errors import CannotLoad, NotAnAttribute
from trinamo.client.codec.places import storing
from trinamo.client.codec.plain import UNCONVERTED, AttributeValue, from_attribute, from_item
from trinamo.client.codec.scalars import PARSED

__all__ = ["CannotLoad", "dump", "load"]


class _Keeping(Codec):
    """A codec that passes some classes, and all values that it cannot store, through as they are."""

    def __init__(self, *kept: type) -> None:
        super().__init__()
        self._kept = kept

    def value(self, value: Any, depth: int = 0) -> AttributeValue:
        if isinstance(value, enum.Enum):
            value = value.value
        if not isinstance(value, self._kept):
            with contextlib.suppress(NotAnAttribute):
                return super().value(value, depth)
        return {UNCONVERTED: value}

    def set_of(self, elements: list[AttributeValue]) -> AttributeValue | None:
        if any(UNCONVERTED in element for element in elements):
            return {UNCONVERTED: set(map(from_attribute, elements))}
        return super().set_of(elements)


_DUMPING: Final = _Keeping(*PARSED, Decimal)
_LOADING: Final = _Keeping(*PARSED)


def dump(obj: Any) -> dict[str, Any]:
    """Return the mapping to store for an object. Raises `TypeError` for a class of another kind."""
    return from_item(storing(_DUMPING.item, obj))


def load[T](cls: type[T], mapping: Mapping[str, Any]) -> T:
    """Return the object for a stored mapping. Raises `CannotLoad`."""
    loaded: T = _LOADING.loader(cls)(_LOADING.item(mapping))
    return loaded
