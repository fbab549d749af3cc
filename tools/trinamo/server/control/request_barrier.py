"""A barrier for requests: a snapshot is taken while no request is in progress, so that it has all effects of each or none."""

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager

import trio

from trinamo.base import DeadlineExceeded
from trinamo.world import Clock


class RequestBarrier:
    """Counts the requests in progress, and can hold new ones back."""

    def __init__(self) -> None:
        self._in_progress = 0
        self.controls = 0
        """The controls in progress. They are never held back."""
        self.doubts = 0
        """How many requests have ended with a server error, or without a response. Their writes may still be on the way."""
        self._opened: trio.Event | None = None  # while requests are held back: set when they may proceed
        self._idle = trio.Event()
        self._holds: dict[str, trio.CancelScope] = {}

    def __repr__(self) -> str:
        state = "open" if self._opened is None else "closed"
        return f"<RequestBarrier {state} in_progress={self._in_progress}>"

    @property
    def is_idle(self) -> bool:
        """Whether no request is in progress or held back."""
        return not self._in_progress and self._opened is None

    @property
    def is_closed(self) -> bool:
        """Whether new requests are held back."""
        return self._opened is not None

    @contextmanager
    def control(self) -> Iterator[None]:
        """Count a control while it runs, so that a test's virtual clock does not take its waits for idle time."""
        self.controls += 1
        try:
            yield
        finally:
            self.controls -= 1

    async def enter(self) -> None:
        """Begin a request. Waits while requests are held back. Every request must `leave` at its end."""
        while self._opened is not None:
            await self._opened.wait()
        self._in_progress += 1

    def enter_nowait(self) -> bool:
        """Begin a request, or return False if requests are held back."""
        if self._opened is not None:
            return False
        self._in_progress += 1
        return True

    def leave(self) -> None:
        """End a request."""
        self._in_progress -= 1
        if self._opened is not None and not self._in_progress:
            self._idle.set()

    @asynccontextmanager
    async def closed(self) -> AsyncIterator[None]:
        """Hold back new requests during the `async with` block, which begins when those in progress have ended."""
        while self._opened is not None:
            await self._opened.wait()
        opened = self._opened = trio.Event()
        try:
            while self._in_progress:
                self._idle = trio.Event()
                await self._idle.wait()
            yield
        finally:
            self._opened = None
            opened.set()

    async def hold(
        self,
        id_: str,
        clock: Clock,
        seconds: float,
        *,
        task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED,
    ) -> None:
        """Hold back new requests until `release`, but at most for this time. Reports started when those in progress have ended.

        Raises `DeadlineExceeded` if the hold ends before they do.
        """
        lease = self._holds[id_] = clock.cancel_scope(clock.monotonic() + seconds)
        started = False
        try:
            with lease:
                async with self.closed():
                    started = True
                    task_status.started()
                    await trio.sleep_forever()
        finally:
            del self._holds[id_]
        if not started:
            raise DeadlineExceeded("requests in progress did not end")

    def extend(self, id_: str, seconds: float) -> bool:
        """Make a hold last longer. Returns False if it has ended."""
        lease = self._holds.get(id_)
        if lease is None or lease.cancel_called:
            return False
        lease.deadline += seconds
        return True

    def release(self, id_: str) -> None:
        """End a hold."""
        if id_ in self._holds:
            self._holds[id_].cancel()
