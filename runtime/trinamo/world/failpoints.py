"""Failpoints: named places in the code where a simulator can interfere.

1. `buggify` marks a branch that is always correct but rarely needed: a full buffer, an expired lease, a short page. A
   simulator takes such branches often. Elsewhere they are taken only when needed.
2. `crash_point` marks a place between two effects that are not atomic, such as a write and its sync. A simulator can
   crash the node there. Elsewhere it does nothing.
3. `page_size` marks a read that returns its rows in pages. A simulator can make them small, so that little data has many.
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

    def page_size(self, site: str, usual: int, /) -> int:
        """Return how many rows a read may return: `usual`, or fewer."""


class NoFailpoints:
    """Never interferes."""

    # A write passes a dozen failpoints, and a built-in function is cheaper to call than a method.
    buggify: Callable[[str], bool] = frozenset[str]().__contains__  # returns False
    crash_point: Callable[[str], None] = set[str]().discard  # does nothing

    def page_size(self, _site: str, usual: int, /) -> int:
        return usual


NO_FAILPOINTS = NoFailpoints()  # it has no state
