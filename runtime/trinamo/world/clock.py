"""The clock contract for `monotonic` and `wall` (docs/design/time.md, rules 1 and 2)."""

from collections.abc import Awaitable, Callable
from typing import Protocol

import trio


class Clock(Protocol):
    """A node's two clocks, and its only way to wait."""

    def monotonic(self) -> float:
        """Return the seconds since some fixed moment. Never goes back; runs within `drift_max` of every other node's."""

    def wall(self) -> float:
        """Return the seconds since 1970-01-01 UTC, as far as this node knows."""

    async def sleep_until(self, deadline: float) -> None:
        """Return when `monotonic() >= deadline`, at once if it is."""

    def cancel_scope(self, deadline: float) -> trio.CancelScope:
        """Return a scope that is cancelled when `monotonic()` reaches `deadline`. Use `move_on_at` instead."""


async def move_on_at(clock: Clock, deadline: float, wait: Callable[[], Awaitable[object]]) -> bool:
    """Await `wait()`, cancel it at `deadline`, and return whether it completed.

    `if not await move_on_at(clock, deadline, event.wait): ...` waits for an event or a deadline, whichever comes first.
    """
    with clock.cancel_scope(deadline):
        await wait()
        return True
    await clock.sleep_until(deadline)  # a node that is paused or has crashed must not continue
    return False
