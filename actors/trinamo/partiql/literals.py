"""Converts literals into attribute values, and inserts the parameters of a request.

The values may still break the rules of attribute values, as a parameter that is nested too deep does: `read_attributes` checks them.
"""

from collections.abc import Sequence
from typing import Final

from trinamo.model.values.items import AttributeValue, Item, type_of
from trinamo.model.values.validation import Attributes, read_attributes
from trinamo.partiql import errors
from trinamo.partiql.syntax import (
    ListLiteral,
    MapLiteral,
    Parameter,
    Scalar,
    SetLiteral,
    ValueLiteral,
)

SET_TYPES: Final = {"S": "SS", "N": "NS", "B": "BS"}
"""The type of a set by the type of its members."""


def read_item(item: MapLiteral, parameters: Sequence[AttributeValue]) -> Attributes:
    """Return the item of an INSERT. The error of an invalid value is in the result."""
    return read_attributes(_map_of(item.entries, parameters))


def value_of(literal: ValueLiteral, parameters: Sequence[AttributeValue]) -> AttributeValue:
    """Return the attribute value of a literal. Raises `ApiError` for an invalid set or map."""
    match literal:
        case Scalar(code, content):
            return {code: content}
        case Parameter(position):
            return parameters[position]
        case ListLiteral(elements):
            return {"L": [value_of(element, parameters) for element in elements]}
        case MapLiteral(entries):
            return {"M": _map_of(entries, parameters)}
        case SetLiteral(members):
            return _set_of([value_of(member, parameters) for member in members])


def _map_of(entries: Sequence[tuple[str, ValueLiteral]], parameters: Sequence[AttributeValue]) -> Item:
    found: Item = {}
    for name, entry in entries:
        if name in found:
            raise errors.repeated_name(name)
        found[name] = value_of(entry, parameters)
    return found


def _set_of(members: Sequence[AttributeValue]) -> AttributeValue:
    codes = {type_of(member) for member in members} or {"S"}
    if len(codes) > 1 or not codes <= SET_TYPES.keys():
        raise errors.mixed_set()
    [code] = codes
    return {SET_TYPES[code]: [member[code] for member in members]}
