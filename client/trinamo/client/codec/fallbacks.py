"""Decides whether a class may keep a field's stored form, which its converter has not loaded.

A plain value from before the converter must open. A ciphertext of another key looks the same, so both are logged.
A strict converter permits neither, and a converter that does not work now cannot tell them from its own output.
"""

from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any

from trinamo.client.codec import losses
from trinamo.client.codec.errors import CannotLoad, NotAnAttribute
from trinamo.client.codec.records import Field
from trinamo.client.codec.rules import is_outage
from trinamo.client.codec.scalars import Converted, ConvertedConstraint
from trinamo.client.codec.shape import Shape
from trinamo.client.formats import EpochMilliseconds

Load = Callable[[Mapping[str, Any]], Any]


def check(field: Field, value: Any, stored: Mapping[str, Any], failure: CannotLoad, load: Load) -> None:
    """Log that a class has made `value` of the stored form, or raise the `failure` of `load`."""
    if not field.shape.has_converter or "NULL" in stored:
        return
    if field.shape.is_strict or (is_outage(failure) and _is_down(field.shape, value, stored, failure, load)):
        raise failure.within(f".{field.name}")
    report(field)


def report(field: Field) -> None:
    """Log that a field keeps its stored form."""
    losses.report(
        f"{field.owner}.{field.name} cannot be read with its converter, so the stored form is used. That is right"
        " for an item from before the converter. With a wrong key, a put encrypts the value twice."
        " Converter(..., strict=True) raises instead."
    )


def report_number(field: Field, value: Any, stored: Mapping[str, Any]) -> None:
    """Log that a class has read a number without its converter. The line has no value, which may be a secret."""
    if not _loads(field.shape.load, stored):
        report(field)
        return
    own = "seconds since 1970" if isinstance(value, datetime) else "the plain value"
    other, name = "its own output", "converter"
    if any(
        isinstance(each, Converted) and each.converter == EpochMilliseconds
        for each in field.shape.descendants()
    ):
        other, name = "milliseconds since 1970", "formats.EpochMilliseconds"
    losses.report(
        f"{field.owner}.{field.name} has a number with two readings: the class reads it as {own}, and the"
        f" converter as {other}. The class's reading is used, which is right for an item from before the"
        f" converter. If the converter wrote all items, replace it with attrs.evolve({name}, strict=True)."
    )


def _is_down(shape: Shape, value: Any, stored: Mapping[str, Any], failure: CannotLoad, load: Load) -> bool:
    """Return whether a converter has failed for another reason than the stored value."""
    if isinstance(_first_cause(failure), ConnectionError | TimeoutError):
        return True
    if not shape.holds(value) or any(isinstance(each, ConvertedConstraint) for each in shape.descendants()):
        return False  # `dump` would skip the converter, so a trial proves nothing
    try:
        output = shape.dump(value)
    except NotAnAttribute as error:  # a reader may have no right to encrypt
        return type(_first_cause(error)) is type(_first_cause(failure)) or _loads(load, stored)
    return not _loads(shape.load, output) or _loads(load, stored)


def _loads(load: Load, stored: Mapping[str, Any]) -> bool:
    try:
        load(stored)
    except ValueError:
        return False
    return True


def _first_cause(error: BaseException) -> BaseException:
    return error if error.__cause__ is None else _first_cause(error.__cause__)
