"""Logs how to take back the changes of a suite, so that a provisional examination costs only as much as it changes."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

Retraction = Callable[[], object]


class Retractions:
    """The logs of the open blocks. Without such a block, nothing is kept."""

    def __init__(self) -> None:
        self._logs: dict[object, list[Retraction]] = {}

    def add(self, step: Callable[..., object], *arguments: object) -> None:
        """Take the call that reverses a change."""
        for log in self._logs.values():
            log.append(partial(step, *arguments))

    @contextmanager
    def logging(self) -> Iterator[Callable[[], None]]:
        """Yield a function that reverses the changes of this block, the latest first."""
        log: list[Retraction] = []

        def retract() -> None:
            while log:
                log.pop()()

        self._logs[retract] = log
        try:
            yield retract
        finally:
            del self._logs[retract]
