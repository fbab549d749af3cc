"""Guards the places where a `Converter` cannot run, such as an `EmailStr` or a model that pydantic has dumped.

Stored items have the plain form there, and nothing marks it. A converter would misread those items, and miss their keys.
So the form stays, and a write raises if the converter would have hidden the value. Reads still find such items.
"""

import contextlib
import contextvars
import enum
from collections.abc import Iterator
from typing import Any

from trinamo.client.codec.errors import ConverterFailed
from trinamo.client.codec.hiding import hides_text, is_digest, replaced_parts
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.shape import Shape


class Source(enum.Enum):
    """Where the value of a dump comes from."""

    PROGRAM = enum.auto()
    OPERAND = enum.auto()
    """An update computes with it, as with the amount of an `Add`. So `load` need not be able to read it."""
    SERIALIZER = enum.auto()
    """pydantic has made it, so `Model` checks its converters."""
    UNCONVERTED_FIELD = enum.auto()
    """Like SERIALIZER, for a field of `Model._unconverted_names`."""


GIVEN = (Source.PROGRAM, Source.OPERAND)
SOURCE = contextvars.ContextVar("source", default=Source.PROGRAM)
# Whether a dump only shows what the converters would store.
IS_TRIAL = contextvars.ContextVar("is_trial", default=False)


@contextlib.contextmanager
def as_operand() -> Iterator[None]:
    """Dump a value that an update computes with."""
    token = SOURCE.set(Source.OPERAND)
    try:
        yield
    finally:
        SOURCE.reset(token)


def check(shape: Shape, value: Any, stored: AttributeValue, converted: AttributeValue, problem: str) -> bool:
    """Return whether `stored` has a part of a value that `converted` replaces.

    Raises `ConverterFailed` if the converter hides that part, or is strict.
    """
    plain, replacement = replaced_parts(shape.codec, value, stored, converted)
    if not plain:
        return False
    if (
        shape.is_strict
        or is_digest(plain, replacement)
        or hides_text(shape.codec.shape(Any), plain, replacement)
    ):
        raise ConverterFailed(f"{problem} Nothing was sent. If the value is no secret, remove the converter.")
    return True
