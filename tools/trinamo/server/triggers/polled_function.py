"""A function that fetches its events, as with Lambda's runtime API. It needs no port that the server can reach."""

from typing import Any

import attrs
import trio

from trinamo.server.triggers.functions import REASON_MAX, TIMEOUT_S, FunctionFailed
from trinamo.world import Clock, move_on_at


@attrs.define(eq=False)
class _Invocation:
    event: dict[str, Any]
    is_taken: bool = False
    reply: Any = None
    error: str | None = None
    ended: trio.Event = attrs.Factory(trio.Event)


class PolledFunction:
    """`invoke` is a `Function`. There is at most one invocation for each shard."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._invocations: dict[str, _Invocation] = {}
        self._changed = trio.Event()
        self._is_closed = False
        self.offers_events = True

    @property
    def is_running(self) -> bool:
        """Whether an event was taken, and its invocation has not ended."""
        return any(each.is_taken for each in self._invocations.values())

    async def invoke(self, event: dict[str, Any], request_id: str) -> Any:
        invocation = self._invocations[request_id] = _Invocation(event)
        self._notify()
        try:
            if not await move_on_at(self._clock, self._clock.monotonic() + TIMEOUT_S, invocation.ended.wait):
                raise FunctionFailed(f"Task timed out after {TIMEOUT_S:.0f} seconds")
        finally:
            del self._invocations[request_id]
        if invocation.error is not None:
            raise FunctionFailed(invocation.error[:REASON_MAX])
        return invocation.reply

    async def take(self, deadline: float) -> dict[str, Any] | None:
        """Return the `request_id` and `event` of the next invocation. Returns None at the deadline, or when this is closed."""
        with self._clock.cancel_scope(deadline):
            while not self._is_closed:
                for request_id, invocation in self._invocations.items():
                    if self.offers_events and not invocation.is_taken:
                        invocation.is_taken = True
                        return {"request_id": request_id, "event": invocation.event}
                await self._changed.wait()
        return None

    def finish(self, request_id: str, reply: Any, error: str | None) -> None:
        """End an invocation. One that was cancelled meanwhile is ignored."""
        if (invocation := self._invocations.get(request_id)) is not None:
            invocation.reply, invocation.error = reply, error
            invocation.ended.set()

    def close(self) -> None:
        self._is_closed = True
        self._notify()

    def _notify(self) -> None:
        changed, self._changed = self._changed, trio.Event()
        changed.set()
