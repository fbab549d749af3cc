"""Holds back the calls of all functions during `reset --init`, because a function may use any of the tables."""

from collections.abc import Awaitable, Callable
from typing import Any, Final

import trio

from trinamo.base.log import Logger
from trinamo.world import Clock, move_on_at

RUNNING_WAIT_MAX_S: Final = 5.0  # a function may be in a debugger, or may itself wait for the reset
HOLD_MAX_S: Final = 600.0  # with `--processes`, the process that would end the hold may be killed

_log = Logger("trinamo.node")


class CallHold:
    """Every call of a trigger's function passes through `call`."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._released: trio.Event | None = None
        self._running: set[trio.Event] = set()  # each is set when its call ends

    def __repr__(self) -> str:
        return f"<CallHold held={self._released is not None} running={len(self._running)}>"

    async def begin(self) -> None:
        """Hold back new calls, and wait for the running ones, which would otherwise write to the new tables."""

        async def wait() -> None:
            for ended in list(self._running):
                await ended.wait()

        self._released = self._released or trio.Event()
        if not await self._wait(wait, RUNNING_WAIT_MAX_S):
            _log.warning(
                "stopped waiting for a function; it may write to the new tables", limit_s=RUNNING_WAIT_MAX_S
            )

    def end(self) -> None:
        """Let the calls proceed."""
        if self._released is not None:
            self._released.set()
            self._released = None

    async def call(self, function: Callable[[], Awaitable[Any]]) -> Any:
        """Call a function once there is no hold, and return its reply."""
        while self._released is not None:
            if not await self._wait(self._released.wait, HOLD_MAX_S):
                _log.warning("stopped waiting for a reset; functions are called again", limit_s=HOLD_MAX_S)
                self.end()
        ended = trio.Event()
        self._running.add(ended)
        try:
            return await function()
        finally:
            self._running.remove(ended)
            ended.set()

    async def _wait(self, wait: Callable[[], Awaitable[None]], seconds: float) -> bool:
        return await move_on_at(self._clock, self._clock.monotonic() + seconds, wait)
