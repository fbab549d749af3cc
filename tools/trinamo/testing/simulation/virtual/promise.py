"""A value that a thread or task of the world waits for, and that the driver gives."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import trio

from trinamo.testing.simulation.virtual.threads import current_thread


class Promise:
    """Make it before its request is handed to the driver: in a killed caller, that raises `Killed`."""

    def __init__(self, what: str = "waits for a response") -> None:
        __tracebackhide__ = True
        if (thread := current_thread()) is not None:
            thread.raise_if_killed()
        self.is_killable = thread is None or thread.owner.is_killable
        """Whether a kill can end the work that waits for it."""
        self.is_resolved = False
        self._what = what
        self._value: Any = None
        self._wakers: list[Callable[[], object]] = []

    def resolve(self, value: Any) -> None:
        """Only the first value counts. Nobody may be waiting any more."""
        if not self.is_resolved:
            self._value, self.is_resolved = value, True
            for wake in self._wakers:
                with suppress(RuntimeError):  # the loop has ended
                    wake()

    def wait(self, timeout: float | None = None) -> Any:
        """Raises `TimeoutError` after `timeout` virtual seconds."""
        __tracebackhide__ = True
        thread = current_thread()
        assert thread is not None, "only a thread of the world can wait"
        if not thread.wait_until(self._what, lambda: self.is_resolved, timeout):
            raise TimeoutError
        return self._value

    async def wait_async(self) -> Any:
        __tracebackhide__ = True
        event: asyncio.Event | trio.Event
        call_soon: Callable[[Callable[[], None]], object]
        try:
            event, call_soon = asyncio.Event(), asyncio.get_running_loop().call_soon_threadsafe
        except RuntimeError:
            event, call_soon = trio.Event(), trio.lowlevel.current_trio_token().run_sync_soon
        if not self.is_resolved:
            self._wakers.append(lambda: call_soon(event.set))
            await event.wait()
        if (thread := current_thread()) is not None:
            thread.raise_if_killed()
        return self._value
