"""The driver's own timers, in the time that the code under test sees. Pure."""

import math
from collections.abc import Callable, Hashable


class Timers:
    """At most one pending call for each key. Adding a key again replaces its timer."""

    def __init__(self) -> None:
        self._calls: dict[Hashable, tuple[float, Callable[[], None]]] = {}

    def add(self, key: Hashable, deadline: float, call: Callable[[], None]) -> None:
        self._calls[key] = deadline, call

    def remove(self, key: Hashable) -> None:
        self._calls.pop(key, None)

    @property
    def next_deadline(self) -> float:
        return min((deadline for deadline, _ in self._calls.values()), default=math.inf)

    def fire(self, now: float) -> None:
        for key, (deadline, call) in list(self._calls.items()):
            if deadline <= now:
                self.remove(key)
                call()
