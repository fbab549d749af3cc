"""The steps of planning that do not depend on a statement's parameters, kept for its next request.

A memo belongs to one parsed statement, and leaves the parser's cache with it. It has one result for each step, and no values of
parameters. So the limit of that cache also bounds the memos. Measured: a statement with its memo usually fits that cache's
estimate, and takes up to twice as much if it has 50 key ranges.
"""

from collections.abc import Callable
from typing import Any, Literal

Step = Literal["branches", "condition", "equalities", "fixed names", "fixes", "nodes", "update", "where"]
"""Each step has one caller. Unlike the member of an enum, a literal costs a request no lookup."""


class Memo:
    """The last result of each step. Errors are not kept, so each request meets them in the same order."""

    def __init__(self) -> None:
        self._steps: dict[Step, tuple[object, Any]] = {}

    def __reduce__(self) -> tuple[type[Memo], tuple[()]]:
        """A copy is empty. `simulate` pickles the statements of a run, and some results are functions."""
        return Memo, ()

    def get[*Arguments, T](self, step: Step, make: Callable[[*Arguments], T], *arguments: *Arguments) -> T:
        """Return `make(*arguments)`, which may depend only on the statement and the arguments. Do not change the result."""
        last: tuple[object, T] | None = self._steps.get(step)
        if last is None or last[0] != arguments:
            last = self._steps[step] = arguments, make(*arguments)
        return last[1]
