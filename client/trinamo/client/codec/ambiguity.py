"""Keeps a value in a dict from being converted twice. Pure.

A dict that stands for an object may have plain values, or the stored forms that a read without a class returns. Only the type
of a value can show which. So a converter must not make another value of the same type.
"""

from collections.abc import Set
from decimal import Decimal
from typing import Any, Final

from trinamo.client.codec.errors import NotAnAttribute
from trinamo.client.codec.parts import part_at, parts_of
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.records import Record, TypedMap
from trinamo.client.codec.scalars import Converted
from trinamo.client.codec.shape import Shape

_READ_TYPES: Final = (str, bytes, bool, int, Decimal, list, dict, set)  # of a read without a class


def check_dicts(shape: Shape, value: Any, stored: AttributeValue) -> None:
    """Check each dict in a value that stands for an object. A TypedDict is its own object."""
    for steps, member, part in parts_of(shape, value):
        is_class = isinstance(member, Record) and not isinstance(member, TypedMap)
        if is_class and isinstance(part, dict) and (held := part_at(stored, steps)):
            check_unambiguous(member, part, held)


def check_unambiguous(shape: Shape, value: Any, stored: AttributeValue) -> None:
    """Raise `NotAnAttribute` if a converter has changed a part of plain data into another value of the same type."""
    for steps, member, part in parts_of(shape, value):
        is_converted = isinstance(member, Converted) and member.takes(part)
        if (is_converted or (isinstance(part, Set) and member.has_converter)) and (
            held := part_at(stored, steps)
        ):
            check_type(member, part, held)


def check_type(shape: Shape, value: Any, stored: AttributeValue) -> None:
    """Raise `NotAnAttribute` if a value and its stored form differ, but have the same type."""
    if type(value) not in _READ_TYPES:
        return
    try:
        plain = shape.codec.plain_value(value)
    except NotAnAttribute:
        return
    if plain != stored and plain.keys() == stored.keys():
        raise NotAnAttribute(
            "a dict does not show whether this value is in its stored form already. Pass an object, or put a dict of"
            " plain values with of=. If the dict has stored forms, write it without the class"
        )
