"""Reads and replaces the parts of an attribute value. A string that holds a JSON object or array counts as a map or a list."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import orjson

from trinamo.base import Tree
from trinamo.bugs.chaos.records.facts import untyped


def opened(value: Tree) -> Tree:
    """Return a JSON string as a map or a list, and any other value as it is."""
    text = value.get("S", "")
    if text.startswith(("{", "[")):
        with suppress(orjson.JSONDecodeError):
            return _typed(orjson.loads(text))
    return value


def members(value: Tree) -> Tree:
    """Return the members of a map. Other values have none."""
    return dict(opened(value).get("M", {}))


def part_at(value: Tree, keys: Sequence[str]) -> Tree:
    """Return the opened part that some keys lead to. It is empty if there is none."""
    for key in keys:
        value = members(value).get(key, {})
    return opened(value)


def with_part(value: Tree, keys: Sequence[str], part: Tree) -> Tree:
    """Return a value with another part at some keys. A JSON string stays a string."""
    if keys:
        inner = members(value)
        part = {"M": inner | {keys[0]: with_part(inner.get(keys[0], {}), keys[1:], part)}}
    # `opened` returns another object only for a JSON string. The new content of such a string is encoded again below.
    if opened(value) is value:
        return part
    # `untyped` takes an item, so the value is wrapped in one. `float` encodes the numbers that it returns as Decimals.
    return {"S": orjson.dumps(untyped({"": part})[""], default=float).decode()}


def _typed(plain: Any) -> Tree:
    """Add DynamoDB's type descriptors to a plain JSON value."""
    match plain:
        case dict():
            return {"M": {name: _typed(each) for name, each in plain.items()}}
        case list():
            return {"L": list(map(_typed, plain))}
        case bool():
            return {"BOOL": plain}
        case int() | float():
            return {"N": str(plain)}
        case str():
            return {"S": plain}
    return {"NULL": True}
