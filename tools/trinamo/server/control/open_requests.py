"""The requests in progress on the general path. Every request that meets an injected fault takes that path."""

from collections.abc import Callable
from typing import Final

import attrs
import trio

from trinamo.access.operations import OperationEffect, Trait, row_of
from trinamo.gateway.delays import Delays, delays_of_request
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError, validation
from trinamo.world import Clock

DRAIN_S: Final = 2.0  # longer than an election; only a fault makes a request take longer

Selects = Callable[[ApiRequest], bool]


def is_write(request: ApiRequest) -> bool:
    """Whether a request may change tables or items."""
    row = row_of(request.operation)
    if Trait.STATEMENTS in row.traits:
        return any(part.writes for part in request.accesses)
    return row.effect is not OperationEffect.NONE


def _interruption() -> ApiError:
    """SDKs do not retry this error. A retry would write into the new tables."""
    return validation("A reset or restore has ended this request, which may or may not have had an effect")


@attrs.define(eq=False)
class _Open:
    request: ApiRequest
    delays: Delays = attrs.Factory(Delays)
    ended: trio.Event | None = None  # only if somebody waits

    @property
    def must_finish(self) -> bool:
        """A delayed read must still find its table."""
        return self.delays.scope is not None or is_write(self.request)


class OpenRequests:
    """Tracks the requests that pass through `answer`. A canceled request gets the error of `interruption`."""

    def __init__(self, clock: Clock, interruption: Callable[[], ApiError] = _interruption) -> None:
        self._clock = clock
        self._interruption = interruption
        self._open: dict[trio.CancelScope, _Open] = {}  # ordered, so that the simulator can repeat a run

    def __repr__(self) -> str:
        return f"<OpenRequests {len(self._open)}>"

    def __len__(self) -> int:
        return len(self._open)

    async def answer(self, following: Handle, request: ApiRequest) -> bytes | ApiError:
        """Answer a request with `following`."""
        with trio.CancelScope() as scope:
            tracked = self._open[scope] = _Open(request)
            token = delays_of_request.set(tracked.delays)
            try:
                return await following(request)
            finally:
                del self._open[scope]
                if tracked.ended is not None:
                    tracked.ended.set()
                delays_of_request.reset(token)
        return self._interruption()

    def end_delays(self, selects: Selects) -> None:
        """Let the selected requests proceed at once."""
        for each in self._selected(selects).values():
            each.delays.end()

    def has_unfinished(self, selects: Selects) -> bool:
        """Whether `finish` would wait."""
        return any(each.must_finish for each in self._selected(selects).values())

    async def finish(self, selects: Selects) -> list[ApiRequest]:
        """Wait for the selected writes and delayed reads that are open now. Return the writes that take too long."""
        self.end_delays(selects)
        awaited = {scope: each for scope, each in self._selected(selects).items() if each.must_finish}
        await self._wait(awaited)
        left = (each.request for scope, each in awaited.items() if scope in self._open)
        return list(filter(is_write, left))

    async def cancel(self, selects: Selects) -> None:
        """End the selected requests with an error. A write that was proposed may still commit."""
        canceled = self._selected(selects)
        for scope in canceled:
            scope.cancel()
        await self._wait(canceled)

    def _selected(self, selects: Selects) -> dict[trio.CancelScope, _Open]:
        return {scope: each for scope, each in self._open.items() if selects(each.request)}

    async def _wait(self, awaited: dict[trio.CancelScope, _Open]) -> None:
        with self._clock.cancel_scope(self._clock.monotonic() + DRAIN_S):
            for scope, each in awaited.items():
                if scope in self._open:
                    if each.ended is None:
                        each.ended = trio.Event()
                    await each.ended.wait()
