"""Reads and edits the arguments of a call, also inside JSON strings such as the body of an HTTP request."""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import orjson

from trinamo.bugs.chaos.records.plans import Edits

Place = tuple[str | int, ...]
"""The keys and list indexes that lead to a value in the arguments. They may lead into a JSON string."""


def places(value: Any, place: Place = ()) -> Iterator[tuple[Place, Any]]:
    """Yield a value and everything in it, each with its place."""
    value = _parsed(value)
    yield place, value
    if isinstance(value, dict | list):
        for step, child in value.items() if isinstance(value, dict) else enumerate(value):
            yield from places(child, (*place, step))


def scalars(value: Any) -> set[str]:
    """Return the strings and numbers in a value, as text."""
    return {str(each) for _, each in places(value) if type(each) in (str, int, float) and each != ""}


def edit(arguments: Any, place: Place, new: Any) -> Edits:
    """Return the edit that puts a new value at a place. An adapter replaces a JSON string as a whole."""
    value = arguments
    for depth, step in enumerate(place):
        if isinstance(value, str):
            return ((place[:depth], orjson.dumps(_replaced(value, place[depth:], new))),)
        value = value[step]
    return ((place, orjson.dumps(_replaced(value, (), new))),)


def _replaced(value: Any, place: Place, new: Any) -> Any:
    """Return a copy of `value` with `new` at a place. A JSON string stays a string."""
    parsed = _parsed(value)
    if place:
        copy = parsed.copy()
        copy[place[0]] = _replaced(parsed[place[0]], place[1:], new)
        new = copy
    # `_parsed` returns another object only for a JSON string, which must then be encoded again.
    return new if parsed is value else orjson.dumps(new).decode()


def _parsed(value: Any) -> Any:
    """Parse a string that holds a JSON object or array. Return any other value as it is."""
    if isinstance(value, str) and value.startswith(("{", "[")):
        with suppress(orjson.JSONDecodeError):
            return orjson.loads(value)
    return value
