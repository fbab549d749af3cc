"""Reads and edits the arguments of a call, also inside JSON strings such as the body of an HTTP request."""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import orjson

from trinamo.chaos.records.plans import Edits

Place = tuple[str | int, ...]


def places(value: Any, place: Place = ()) -> Iterator[tuple[Place, Any]]:
    """Yield a value and everything in it."""
    value = _parsed(value)
    yield place, value
    if isinstance(value, dict | list):
        for step, each in value.items() if isinstance(value, dict) else enumerate(value):
            yield from places(each, (*place, step))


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
    parsed = _parsed(value)
    if place:
        copy = parsed.copy()
        copy[place[0]] = _replaced(parsed[place[0]], place[1:], new)
        new = copy
    return new if parsed is value else orjson.dumps(new).decode()


def _parsed(value: Any) -> Any:
    if isinstance(value, str) and value.startswith(("{", "[")):
        with suppress(orjson.JSONDecodeError):
            return orjson.loads(value)
    return value
