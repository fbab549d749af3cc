"""What the repeats of a call have shown, and why a call may not be repeated."""

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

import attrs

from trinamo.testing.stacks import Line

SKIPS: Final = {
    "background": "run in a trigger, or in a thread or task of their own",
    "environment": "run with a trigger, in realistic mode, or on an upstream",
    "entry": "enter through an import, an async generator or a Trio task",
    "different": "send different requests when they are repeated",
    "concurrent": "overlap with requests of other threads",
    "tables": "create, change or delete a table",
    "network": "connect to another host",
    "blocked": "wait for a lock, or do not end",
    "error": "caused an error in chaos itself; see the warning",
}
"""Why calls were not repeated. Each text ends the sentence "These calls …"."""


class Step(NamedTuple):
    """A request of one of two callers, or without a `line` the end of its call."""

    caller: str
    line: Line | None
    operation: str
    text: str


@attrs.frozen
class Discovery:
    """`kind` is a `Behaviour` or a key of `reports.EXPLANATIONS`. One that is not `confirmed` is advice, and fails no test."""

    kind: str
    confirmed: bool
    lines: tuple[Line, ...]
    """The line to blame, and its callers."""
    text: str
    request: tuple[str, Mapping[str, Any]] | None = None
    related: tuple[Line, ...] = ()
    """The other lines involved, such as the read of a race or the write that a read has missed."""
    steps: tuple[Step, ...] = ()
    expected: tuple[str, ...] = ()
    """The results and the changed items without the disturbance."""
    actual: tuple[str, ...] = ()
