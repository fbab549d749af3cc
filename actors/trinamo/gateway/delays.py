"""The injected delays of one request, which a reset or a snapshot ends early."""

from contextvars import ContextVar

import attrs
import trio

from trinamo.world import Clock


@attrs.define(eq=False)
class Delays:
    """Several faults may delay a request, one after the other."""

    are_ended: bool = False
    scope: trio.CancelScope | None = None
    """That of the latest delay. None if the request has had no delay."""

    def end(self) -> None:
        """End the present delay, and skip later ones."""
        self.are_ended = True
        if self.scope is not None:
            self.scope.cancel()


delays_of_request: ContextVar[Delays | None] = ContextVar("delays_of_request", default=None)


async def delay_request(clock: Clock, seconds: float) -> None:
    """Delay the request of this task."""
    delays = delays_of_request.get() or Delays()
    if not delays.are_ended:
        with trio.CancelScope() as delays.scope:
            await clock.sleep_until(clock.monotonic() + seconds)
