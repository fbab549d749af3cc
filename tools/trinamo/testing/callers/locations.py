"""Turns the lines of a live stack into the plain locations that findings have."""

import functools
import linecache
from collections.abc import Iterable
from types import CodeType

from trinamo.findings.model import Location
from trinamo.testing.callers.lines import Line


def location(line: Line) -> Location:
    return _location(line, line.code)


@functools.lru_cache(maxsize=4096)
def _location(line: Line, code: CodeType) -> Location:
    """`code` is part of the key, because a lambda and its caller can share a line."""
    # A baseline knows a line by its function and its text, since its number changes. `occurrence` tells equal lines apart.
    earlier = linecache.getlines(code.co_filename)[code.co_firstlineno - 1 : line.number - 1]
    occurrence = sum(each.strip() == line.text for each in earlier)
    function = code.co_qualname.replace(".<locals>", "")
    return Location(line.path, line.number, function, line.text, line.in_test, occurrence)


def locations(lines: Iterable[Line]) -> tuple[Location, ...]:
    return tuple(map(location, lines))
