"""Terraform's values in Python. An element that is not known here is the `Unresolved` that says why, raised when it is used."""

import math
import re
from collections.abc import Iterable, Iterator, Mapping
from decimal import Context, Decimal
from fractions import Fraction
from typing import Any, Final

from trinamo.server.init.source import Unresolved

_INTEGER: Final = re.compile(
    r"[-+]?[0-9]{1,150}"
)  # a float has only 15 digits, and DynamoDB's numbers have 38
_BITS_MAX: Final = 512  # Terraform's precision
_LENGTH_MAX: Final = 200  # of a decimal whose digits are kept; Terraform keeps about 154


class _Rounded(float):
    """A number whose float has other digits. Arithmetic continues with `exact`, so that `1 / 3 * 3` is 1."""

    exact: Fraction


class MissingVariable(Unresolved):
    """A variable has neither a value nor a default, so Terraform would not deploy anything."""


class Set(list[Any]):
    """A set: a list without repetitions, in Terraform's order, whose elements are their own keys."""

    def __init__(self, elements: Iterable[Any]) -> None:
        found = list({repr(known(each)): each for each in elements}.values())
        kinds = {type(each) for each in found}
        super().__init__(sorted(found) if kinds <= {str} or kinds <= {int, float, _Rounded} else found)


def known(value: Any) -> Any:
    """Return a value. Raises `Unresolved` if it stands for one that is not known."""
    if isinstance(value, Unresolved):
        raise value
    return value


def text(value: Any) -> str:
    """Convert to a text. Raises `TypeError`."""
    if isinstance(known(value), bool):
        return "true" if value else "false"
    if not isinstance(value, str | int | float):
        raise TypeError("a string is needed")
    if isinstance(value, str):
        return value
    found = number(value)
    if isinstance(found, _Rounded):
        digits = Context(prec=38).divide(*found.exact.as_integer_ratio())  # as many as DynamoDB stores
        if digits == found.exact:
            return f"{digits:f}"
    return f"{Decimal(str(found)):f}"


def number(value: Any) -> int | float:
    """Convert to a number. Raises `TypeError`."""
    if isinstance(known(value), bool) or not isinstance(value, str | int | float | Fraction):
        raise TypeError("a number is needed")
    if isinstance(value, _Rounded):
        return value
    if isinstance(value, int) and value.bit_length() < _BITS_MAX:
        return value
    if isinstance(value, str) and _INTEGER.fullmatch(value):
        return int(value)
    try:
        found = float(value)
    except ValueError:
        raise TypeError("a number is needed") from None
    # The float's range bounds the exponent, which could otherwise make a huge fraction.
    if isinstance(value, str) and len(value) <= _LENGTH_MAX and 0 < abs(found) < math.inf:
        value = Fraction(Decimal(value))
    if isinstance(value, Fraction) and max(map(int.bit_length, value.as_integer_ratio())) < _BITS_MAX:
        if value.denominator == 1:
            return int(value)
        if value != Fraction(str(found)):
            rounded = _Rounded(found)
            rounded.exact = value
            return rounded
    return int(found) if found.is_integer() else found


def exact(value: Any) -> Fraction:
    """Return a number with the digits that it was written with. As a float, 19.99 * 100 is not 1999."""
    found = number(value)
    try:
        return found.exact if isinstance(found, _Rounded) else Fraction(str(found))
    except ValueError:
        raise TypeError("a finite number is needed") from None


def boolean(value: Any) -> bool:
    """Convert to a boolean. Raises `TypeError`."""
    if not isinstance(known(value), bool) and value not in ("true", "false"):
        raise TypeError("true or false is needed")
    return value in (True, "true")


def flatten(value: Any) -> Iterator[Any]:
    """Yield the elements of a list and of the lists in it. Any other value is its own only element."""
    if isinstance(known(value), list):
        for each in value:
            yield from flatten(each)
    else:
        yield value


def pairs(collection: Any) -> list[tuple[Any, Any]]:
    """Return the keys and values of a collection in the order in which Terraform visits them. Raises `TypeError`."""
    if isinstance(known(collection), Mapping):
        return [(key, collection[key]) for key in sorted(collection)]
    if not isinstance(collection, list):
        raise TypeError("a list, set or map is needed")
    return (
        [(each, each) for each in collection] if isinstance(collection, Set) else list(enumerate(collection))
    )
