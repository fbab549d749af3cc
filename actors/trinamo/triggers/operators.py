"""The alternatives in a leaf of a filter pattern. Each is a test of one value, which is neither an object nor a list.

    null, "text", 12, true                      this value; "" is an empty string
    {"prefix": "a"}  {"suffix": "a"}            a string that begins or ends with this; or with {"equals-ignore-case": "a"}
    {"equals-ignore-case": "a"}                 this string, in any case
    {"wildcard": "a*b"}                         * is any text; a backslash escapes * and itself
    {"anything-but": "a" | 1 | ["a", 1]}        another value; also {"prefix": "a" | ["a", "b"]}, and the three above
    {"numeric": [">", 1, "<=", 5]}              a number within bounds; or ["=", 1]
    {"cidr": "10.0.0.0/24"}                     an IP address in this range
    {"exists": true}                            any value

DynamoDB's numbers are strings in a record ({"N": "12"}), so `numeric` never matches them, as on AWS.

Source: Amazon EventBridge, "Comparison operators", whose syntax Lambda uses.
"""

import ipaddress
import re
from collections.abc import Callable
from decimal import Decimal
from functools import partial
from typing import Any, Final

Test = Callable[[Any], bool]


class BadPattern(ValueError):
    """The pattern is invalid; `str(error)` says why in one line."""


def read_alternative(wanted: Any, name: str) -> Test:
    """Return the test of an alternative of the member `name`. Raises `BadPattern`."""
    if isinstance(wanted, dict):
        if len(wanted) != 1:
            raise BadPattern(f'an alternative of "{name}" must have one operator')
        ((operator, operand),) = wanted.items()
        make = _OPERATORS.get(operator)
        if make is None:
            raise BadPattern(f'unknown operator "{operator}"; the operators are {", ".join(_OPERATORS)}')
        return make(operand)
    if isinstance(wanted, list):
        raise BadPattern(f'an alternative of "{name}" is a list')
    return lambda found: _equal(found, wanted)


def _equal(found: Any, wanted: Any) -> bool:
    if isinstance(found, bool) or isinstance(wanted, bool):
        return found is wanted
    return bool(found == wanted)


def _text(operand: Any, operator: str) -> str:
    if not isinstance(operand, str):
        raise BadPattern(f'"{operator}" takes a string')
    return operand


def _affix(operator: str, has: Callable[[str, str], bool], operand: Any) -> Test:
    if isinstance(operand, dict) and list(operand) == ["equals-ignore-case"]:
        folded = _text(operand["equals-ignore-case"], operator).casefold()
        return lambda found: isinstance(found, str) and has(found.casefold(), folded)
    wanted = _text(operand, operator)
    return lambda found: isinstance(found, str) and has(found, wanted)


def _ignore_case(operand: Any) -> Test:
    wanted = _text(operand, "equals-ignore-case").casefold()
    return lambda found: isinstance(found, str) and found.casefold() == wanted


def _wildcard(operand: Any) -> Test:
    parts = [""]  # the texts between stars
    for token in re.findall(r"\\?.", _text(operand, "wildcard"), re.DOTALL):
        if token == "*":
            if len(parts) > 1 and not parts[-1]:
                raise BadPattern('"wildcard" cannot have two * in a row')
            parts.append("")
        elif token[0] == "\\" and token[1:] not in ("*", "\\"):
            raise BadPattern('in "wildcard", a backslash must be followed by * or another backslash')
        else:
            parts[-1] += token[-1]
    return lambda found: isinstance(found, str) and _has_parts(found, parts)


def _has_parts(text: str, parts: list[str]) -> bool:
    """Take each part at its first place. A regular expression would backtrack, for hours in a long text."""
    if len(parts) == 1:
        return text == parts[0]
    first, *middle, last = parts
    at = len(first)
    for part in middle:
        place = text.find(part, at)
        if place < 0:
            return False
        at = place + len(part)
    return text.startswith(first) and text.endswith(last, at)


def _anything_but(operand: Any) -> Test:
    make: Callable[[Any], Test] = partial(read_alternative, name="anything-but")
    if isinstance(operand, dict):
        if len(operand) != 1 or not operand.keys() <= _OF_STRINGS.keys():
            raise BadPattern(f'"anything-but" takes values, or one of {", ".join(_OF_STRINGS)}')
        ((operator, operand),) = operand.items()
        make = _OF_STRINGS[operator]
    values = operand if isinstance(operand, list) else [operand]
    if not values or any(isinstance(each, list | dict | bool | None) for each in values):
        raise BadPattern('"anything-but" takes strings and numbers')
    excluded = [make(each) for each in values]
    return lambda found: not any(each(found) for each in excluded)


def _exists(operand: Any) -> Test:
    if not isinstance(operand, bool):
        raise BadPattern('"exists" takes true or false')
    return lambda _: operand


def _cidr(operand: Any) -> Test:
    try:
        network = ipaddress.ip_network(_text(operand, "cidr"), strict=False)
    except ValueError:
        raise BadPattern('"cidr" takes a range of addresses, such as "10.0.0.0/24"') from None

    def test(found: Any) -> bool:
        try:
            return isinstance(found, str) and ipaddress.ip_address(found) in network
        except ValueError:
            return False

    return test


_BOUNDS: Final[dict[str, Callable[[Decimal, Decimal], bool]]] = {
    "=": lambda a, b: a == b,
    "<": lambda a, b: a < b,
    "<=": lambda a, b: a <= b,
    ">": lambda a, b: a > b,
    ">=": lambda a, b: a >= b,
}


def _numeric(operand: Any) -> Test:
    if not isinstance(operand, list) or len(operand) not in (2, 4):
        raise BadPattern('"numeric" takes a comparison and a number, or two of each')
    bounds = list(zip(operand[::2], operand[1::2], strict=True))
    for comparison, bound in bounds:
        if not isinstance(comparison, str) or comparison not in _BOUNDS or not _is_number(bound):
            raise BadPattern(f'"numeric" compares by {" ".join(_BOUNDS)} with numbers')
    limits = [(_BOUNDS[comparison], Decimal(str(bound))) for comparison, bound in bounds]
    return lambda found: (
        _is_number(found) and all(compare(Decimal(str(found)), bound) for compare, bound in limits)
    )


def _is_number(value: Any) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


_OF_STRINGS: Final[dict[str, Callable[[Any], Test]]] = {
    "prefix": partial(_affix, "prefix", str.startswith),
    "suffix": partial(_affix, "suffix", str.endswith),
    "equals-ignore-case": _ignore_case,
    "wildcard": _wildcard,
}
_OPERATORS: Final[dict[str, Callable[[Any], Test]]] = {
    **_OF_STRINGS,
    "anything-but": _anything_but,
    "numeric": _numeric,
    "cidr": _cidr,
    "exists": _exists,
}
