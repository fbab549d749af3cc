"""Decides whether a class may keep a field's stored form, which its converter has not loaded.

A plain value from before the converter must open, but a ciphertext of another key must not: a put would encrypt it again.
So a value that looks like the converter's output is an error. A strict converter permits no stored form at all, and
a converter that does not work now cannot tell a plain value from its own output.
"""

from collections.abc import Callable, Mapping
from typing import Any

from trinamo.client.codec.errors import CannotLoad, NotAnAttribute
from trinamo.client.codec.records import Field
from trinamo.client.codec.rules import is_outage
from trinamo.client.codec.scalars import ConvertedConstraint
from trinamo.client.codec.shape import Shape
from trinamo.client.codec.unions import check_unconverted

Load = Callable[[Mapping[str, Any]], Any]


def check(field: Field, value: Any, stored: Mapping[str, Any], failure: CannotLoad, load: Load) -> None:
    """Raise the `failure` of `load`, unless a class may keep the `value` that it has made of the stored form."""
    if not field.shape.has_converter or "NULL" in stored:
        return
    if field.shape.is_strict or (is_outage(failure) and _is_down(field.shape, value, stored, failure, load)):
        raise failure.within(f".{field.name}")
    try:
        check_unconverted(field.shape, stored)
    except CannotLoad as error:
        raise error.within(f".{field.name}") from failure.__cause__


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
