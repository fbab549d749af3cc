"""Failpoints: named places in the code where a simulator can interfere.

1. `buggify` marks a branch that is always correct but rarely needed: a full buffer, an expired lease, a short page. A
   simulator takes such branches often. Elsewhere they are taken only when needed.
2. `crash_point` marks a place between two effects that are not atomic, such as a write and its sync. A simulator can
   crash the node there. Elsewhere it does nothing.
"""

from collections.abc import Callable
from typing import Protocol


class Crashed(BaseException):
    """The simulated process has ended. Only the code that started the process may catch this."""


class Failpoints(Protocol):
    """Decides what happens at the named places."""

    def buggify(self, site: str, /) -> bool:
        """Return whether to take the rare branch although it is not needed."""

    def crash_point(self, point: str, /) -> None:
        """Do nothing, or raise `Crashed` to simulate a crash of the node."""


class NoFailpoints:
    """Never interferes."""

    # A write passes a dozen failpoints, and a built-in function is cheaper to call than a method.
    buggify: Callable[[str], bool] = frozenset[str]().__contains__  # returns False
    crash_point: Callable[[str], None] = set[str]().discard  # does nothing


NO_FAILPOINTS = NoFailpoints()  # it has no state
