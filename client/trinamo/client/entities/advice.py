"""Finds the setting with which an entity writes what a table already has, by trying the common ones. Pure."""

import contextlib
import itertools
from collections.abc import Iterator, Mapping
from datetime import date
from typing import Any, Final

from trinamo.client import formats
from trinamo.client.codec.plain import AttributeValue, from_attribute
from trinamo.client.codec.records import Field
from trinamo.client.entities.slots import Slot
from trinamo.client.entities.templates import Template

_TEXT_STYLES: Final = (
    "",
    "raw",
    "raw,lower",
    "raw,upper",
    "lower",
    "upper",
    "rest",
    "rest,lower",
    "rest,upper",
)
_TIME_STYLES: Final = (
    *(
        f"%Y-%m-%d{separator}%H:%M:%S{fraction}{zone}"
        for separator, fraction, zone in itertools.product(
            "Tt ", (".%3f", ".%f", ""), ("Z", "z", "+0000", "+00:00", "")
        )
    ),
    *("%Y-%m-%d", "%Y-%m", "%Y%m%d%H%M%S", "%Y%m%d"),
)
_NUMBER_STYLES: Final = ("", "raw", "sorted", *(f"0{width}d" for width in range(2, 39)))
_FORMATS: Final = ("PynamoDateTime", "JavaScriptDate", "PynamoTTL", "EpochMilliseconds", "JsonText")


def fitting_template(template: Template, values: Mapping[str, Any], key: AttributeValue) -> str | None:
    """Return a template with other formats that gives a stored key for these values, or None if none is found."""
    if "S" not in key:
        return f"{{{template.names[0]}:native}}" if len(template.slots) == 1 else None
    if not key["S"].startswith(template.head):
        return None
    text, rest = template.head, key["S"].removeprefix(template.head)
    for slot in template.slots:
        is_last = slot is template.slots[-1]
        for style, written in _texts(slot, values[slot.field.name]):
            if rest == written or (not is_last and rest.startswith(written)):
                text += "{" + f"{slot.field.name}:{style}".removesuffix(":") + "}" + slot.follower
                rest = rest.removeprefix(written)
                break
        else:
            return None
    return None if rest else text


def fitting_annotation(field: Field, stored: AttributeValue) -> str:
    """Return how to make a field read and write a stored attribute."""
    held = from_attribute(stored)
    converters = {name: getattr(formats, name) for name in _FORMATS}
    if isinstance(held, str) and held.isdigit():
        converters = {f"zero_padded({len(held)})": formats.zero_padded(len(held))}
    for name, converter in converters.items():
        with contextlib.suppress(TypeError, ValueError, OverflowError):
            value = converter.load(held)
            if field.shape.holds(value) and converter.dump(value) == held:
                return f"annotate {field.name} with formats.{name}"
    return f"annotate {field.name} with the stored type, or with a Converter that writes this form"


def _texts(slot: Slot, value: Any) -> Iterator[tuple[str, str]]:
    """Yield each format that can write a value, with the text and its follower."""
    styles = [slot.style, *_TEXT_STYLES]
    if isinstance(value, date):
        styles += _TIME_STYLES
    elif slot.stored_as != "S":
        styles += _NUMBER_STYLES
    for style in styles:
        with contextlib.suppress(TypeError, ValueError):
            other = Slot.of(slot.field, style, slot.follower, sorts=slot.in_sort_key)
            yield style, other.text(value) + slot.follower
