"""Turns the lines of a live stack into the plain locations that findings have.

A `Line` holds live code and globals. A `Location` holds only text and numbers, so it can be sent to another process, or be
stored in a *baseline*, which is the project's file of known findings.
"""

import functools
import linecache
from collections.abc import Iterable
from types import CodeType

from trinamo.bugs.findings.model import Location
from trinamo.testing.callers.lines import Line


def location(line: Line) -> Location:
    return _location(line, line.code)


@functools.lru_cache(maxsize=4096)
def _location(line: Line, code: CodeType) -> Location:
    """`code` repeats `line.code`, which the equality of lines ignores. The cache needs it in its key, because a lambda and
    its caller can share a line."""
    # A baseline knows a line by its function and its text, since its number changes. `occurrence` counts the earlier lines of
    # the function that have the same text.
    earlier = linecache.getlines(code.co_filename)[code.co_firstlineno - 1 : line.number - 1]
    occurrence = sum(each.strip() == line.text for each in earlier)
    function = code.co_qualname.replace(".<locals>", "")
    return Location(line.path, line.number, function, line.text, line.in_test, occurrence)


def locations(lines: Iterable[Line]) -> tuple[Location, ...]:
    return tuple(map(location, lines))
