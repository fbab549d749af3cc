"""Converts between Python values and DynamoDB's JSON.

    str S   bytes B   bool BOOL   None NULL   int, Decimal N   list, tuple L   dict M   set, frozenset SS, NS or BS

Reads return str, bytes, bool, None, int for whole numbers and Decimal for others, list, dict and set. DynamoDB's
numbers are decimals with 38 digits, and a float such as 0.1 is not exactly one of them, so floats are an error by
default. Digits and magnitudes are checked here, so that the traceback shows where the value comes from.
"""

import base64
from collections.abc import Iterable, Mapping, Set
from decimal import Decimal
from typing import Any, Final

from trinamo.model.values.numbers import NumberError, canonical

DEPTH_MAX: Final = 64  # DynamoDB checks its own limit of 32; this one stops at values that contain themselves
AttributeValue = dict[str, Any]


class NotAnAttribute(TypeError, ValueError):
    """A value cannot be stored in DynamoDB. The message says where it is and why."""


def to_attribute(value: Any, *, floats: bool = False) -> AttributeValue:
    """Return a value in DynamoDB's JSON. With `floats`, a float becomes its shortest decimal. Raises `NotAnAttribute`."""
    return _to(value, floats, ())


def to_item(item: Mapping[str, Any], *, floats: bool = False) -> dict[str, AttributeValue]:
    """Return an item, or a key, in DynamoDB's JSON. Raises `NotAnAttribute`."""
    return {_name(name, ()): _to(value, floats, (name,)) for name, value in item.items()}


def from_attribute(value: Mapping[str, Any]) -> Any:
    """Return the value of an attribute in DynamoDB's JSON."""
    ((kind, held),) = value.items()
    match kind:
        case "S" | "BOOL":
            return held
        case "N":
            return number(held)
        case "B":
            return _bytes(held)
        case "NULL":
            return None
        case "L":
            return [from_attribute(each) for each in held]
        case "M":
            return {name: from_attribute(each) for name, each in held.items()}
        case "SS":
            return set(held)
        case "NS":
            return {number(each) for each in held}
        case "BS":
            return {_bytes(each) for each in held}
        case _:
            raise ValueError(f"{kind} is not a DynamoDB type")


def from_item(item: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
    """Return an item in DynamoDB's JSON as a dict of Python values."""
    return {name: from_attribute(value) for name, value in item.items()}


def number(text: str) -> int | Decimal:
    """Return a number, as int if it is whole."""
    try:
        return int(text)
    except ValueError:
        value = Decimal(text)
    return int(value) if value == value.to_integral_value() else value


def _to(value: Any, floats: bool, path: tuple[str | int, ...]) -> AttributeValue:
    match value:
        case str():
            return {"S": str.__str__(value)}  # str() returns the name of an enum member
        case bool():  # before int, since a bool is an int
            return {"BOOL": value}
        case int() | Decimal() | float():
            return {"N": _digits(value, floats, path)}
        case None:
            return {"NULL": True}
        case bytes() | bytearray() | memoryview():
            return {"B": base64.b64encode(value).decode()}
        case Mapping() | list() | tuple() if len(path) > DEPTH_MAX:
            raise _error("it is nested too deeply", path[:3])
        case Mapping():
            return {
                "M": {_name(name, path): _to(each, floats, (*path, name)) for name, each in value.items()}
            }
        case list() | tuple():
            return {"L": [_to(each, floats, (*path, place)) for place, each in enumerate(value)]}
        case Set():
            return _to_set(value, floats, path)
    raise _error(f"DynamoDB has no {type(value).__name__}", path)


def _to_set(values: Iterable[Any], floats: bool, path: tuple[str | int, ...]) -> AttributeValue:
    found = [_to(value, floats, path) for value in values]
    kinds = {next(iter(value)) for value in found}
    if not found:
        raise _error("DynamoDB does not allow empty sets", path)
    if len(kinds) > 1 or not kinds <= {"S", "N", "B"}:
        raise _error("a set must contain only str, only numbers or only bytes", path)
    (kind,) = kinds
    return {
        f"{kind}S": sorted(value[kind] for value in found)
    }  # sorted, so that requests are the same in every run


def _digits(value: int | Decimal | float, floats: bool, path: tuple[str | int, ...]) -> str:
    if isinstance(value, float):
        if not floats:
            raise _error(
                f"{value!r} is a float, and DynamoDB's numbers are decimals: use Decimal(str(x)), or"
                " client.table(name, floats=True)",
                path,
            )
        text = repr(float(value))
    else:
        text = str(int(value) if isinstance(value, int) else value)
    try:
        return canonical(text)
    except NumberError as error:
        raise _error(f"{text[:50]}: {error}", path) from None


def _name(name: Any, path: tuple[str | int, ...]) -> str:
    if not isinstance(name, str):
        raise _error(f"attribute names must be str, not {type(name).__name__}", path)
    return name


def _bytes(held: str | bytes) -> bytes:
    return held if isinstance(held, bytes) else base64.b64decode(held)


def _error(text: str, path: tuple[str | int, ...]) -> NotAnAttribute:
    where = "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in path).lstrip(".")
    return NotAnAttribute(f"{where}: {text}" if where else text)
