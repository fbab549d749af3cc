"""Converts single values and items between Python and DynamoDB's JSON, with the default codec."""

from collections.abc import Mapping
from typing import Any

from trinamo.client.codec.codec import DEPTH_MAX, codec_for
from trinamo.client.codec.errors import NotAnAttribute
from trinamo.client.codec.places import storing
from trinamo.client.codec.plain import AttributeValue, from_attribute, from_item, number

__all__ = [
    "DEPTH_MAX",
    "AttributeValue",
    "NotAnAttribute",
    "from_attribute",
    "from_item",
    "number",
    "to_attribute",
    "to_item",
]


def to_attribute(value: Any, *, floats: bool = False) -> AttributeValue:
    """Return a value in DynamoDB's JSON. With `floats`, a float becomes its shortest decimal. Raises `NotAnAttribute`."""
    return storing(codec_for(floats).value, value)


def to_item(item: Mapping[str, Any], *, floats: bool = False) -> dict[str, AttributeValue]:
    """Return an item, or a key, in DynamoDB's JSON. Raises `NotAnAttribute`."""
    return storing(codec_for(floats).item, item)
