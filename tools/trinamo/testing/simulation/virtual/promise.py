"""A value that a thread or task of the world waits for, and that the driver gives."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import trio

from trinamo.testing.simulation.virtual.threads import current_thread


class Promise:
    """For example, the sender of a request waits for the response, and the driver resolves the promise with it.

    Creating a promise raises `Killed` in a killed caller. So create it before the request is handed to the driver.
    """

    def __init__(self, what: str = "waits for a response") -> None:
        __tracebackhide__ = True
        if (thread := current_thread()) is not None:
            thread.raise_if_killed()
        self.is_killable = thread is None or thread.owner.is_killable
        """Whether a kill can end the work that waits for it.

        It cannot if that work is a task in another owner's Trio loop, because such a task cannot be canceled from outside.
        The driver then injects no kill at this request.
        """
        self.is_resolved = False
        self._owner = None if thread is None else thread.owner
        self._is_resolved_in_pause = False
        self._what = what
        self._value: Any = None
        self._wakers: list[Callable[[], object]] = []

    def resolve(self, value: Any) -> None:
        """Set the value, and wake the waiters. Only the first value counts. The waiters may have given up already."""
        if not self.is_resolved:
            self._value, self.is_resolved = value, True
            self._is_resolved_in_pause = self._owner is not None and self._owner.pauses > 0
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
        """Wait in a task of asyncio or Trio. `resolve` runs in the driver's thread, so it has the task's loop set the
        event.
        """
        __tracebackhide__ = True
        event: asyncio.Event | trio.Event
        call_soon: Callable[[Callable[[], None]], object]
        try:
            event, call_soon = asyncio.Event(), asyncio.get_running_loop().call_soon_threadsafe
        except RuntimeError:
            event, call_soon = trio.Event(), trio.lowlevel.current_trio_token().run_sync_soon
        if not self.is_resolved:
            self._wakers.append(lambda: call_soon(event.set))
            try:
                await event.wait()
            except trio.Cancelled:
                # A response that has arrived during a pause beats a timeout, as in a thread. If the cancellation has
                # another cause, Trio raises it again at the task's next checkpoint.
                if not self._is_resolved_in_pause:
                    raise
        if (thread := current_thread()) is not None:
            thread.raise_if_killed()
        return self._value
