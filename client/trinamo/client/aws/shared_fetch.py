"""One fetch of credentials at a time, for all calls that need it.

1. The fetch has its own task. Otherwise, calls with a short deadline would each cancel it, and none would get credentials.
2. A fetch is *abandoned* if the call that began it is canceled. It then ends after `ABANDONED_S_MAX`, or with the client.
3. If an abandoned fetch fails, the calls that wait for it fetch once more. Its time limits may have passed while the
   event loop was paused, as between two calls of `asyncio.Runner.run`.
4. Calls in other event loops share the fetch too. Its loop may be paused, so they begin their own if it is abandoned,
   or after `OTHER_LOOP_S_MAX`. A forked child never waits for its parent's fetch.
"""

import copy
import os
import threading  # noqa: TID251 - the client has no World, and programs use it from several threads
from collections.abc import Awaitable, Callable
from typing import Final

import anyio

from trinamo.client.errors import NoCredentials
from trinamo.client.network.other_loops import EventLoop
from trinamo.client.network.scheduler import Scheduler

ABANDONED_S_MAX: Final = 60.0  # a `credential_process` that hangs must not block all later calls
OTHER_LOOP_S_MAX: Final = 10.0  # several times as long as a request to STS


class _Task:
    """A fetch that runs in the background."""

    def __init__(self, scheduler: Scheduler, fetch: Callable[[], Awaitable[None]]) -> None:
        self.is_abandoned = False
        self.failure: Exception | None = NoCredentials("the source of the AWS credentials did not respond")
        self.scope = anyio.CancelScope()
        self.ended = anyio.Event()
        self.loop = EventLoop()
        self.pid = os.getpid()
        self._visitors: dict[anyio.Event, EventLoop] = {}
        self._handle = scheduler.start_task(lambda: self._run(fetch), self._end)

    async def wait(self) -> None:
        """Wait for the end of the fetch. A call in another event loop may abandon the fetch instead."""
        if self.loop.is_current:
            await self.ended.wait()
            return
        ended = anyio.Event()
        self._visitors[ended] = EventLoop()
        try:
            with anyio.move_on_after(OTHER_LOOP_S_MAX) as limit:
                if not self.ended.is_set():
                    await ended.wait()
        finally:
            del self._visitors[ended]
        if limit.cancelled_caught:
            self.is_abandoned = True

    def _end(self) -> None:
        self.ended.set()
        for ended, loop in self._visitors.copy().items():
            loop.call_soon(ended.set)

    async def _run(self, fetch: Callable[[], Awaitable[None]]) -> None:
        with self.scope:
            try:
                await fetch()
            except Exception as error:  # noqa: BLE001 - the waiting calls raise it
                self.failure = error
            else:
                self.failure = None


class SharedFetch:
    """Runs `fetch`, which stores the credentials or raises `NoCredentials`."""

    def __init__(self, scheduler: Scheduler, fetch: Callable[[], Awaitable[None]]) -> None:
        self._scheduler = scheduler
        self._fetch = fetch
        self._task: _Task | None = None
        self._starting = threading.Lock()

    @property
    def is_running(self) -> bool:
        """Whether there is a fetch that the caller can wait for."""
        task = self._task
        if task is None or task.ended.is_set() or task.pid != os.getpid():
            return False
        return task.loop.is_current or not task.is_abandoned

    @property
    def is_abandoned(self) -> bool:
        return self._task is not None and self._task.is_abandoned

    async def run(self) -> None:
        """Wait for the running fetch, or for a new one. Raises its error."""
        if not self._scheduler.has_tasks:
            await self._fetch()
            return
        task = await self._ended_task()
        if task.failure is not None and task.is_abandoned:
            task = await self._ended_task()
        while not task.ended.is_set():  # a slow fetch of another event loop is no failure
            task = await self._ended_task()
        if isinstance(task.failure, NoCredentials):  # each call writes its tables into its error
            raise copy.copy(task.failure) from task.failure.__cause__
        if task.failure is not None:
            raise task.failure

    async def aclose(self) -> None:
        """End an abandoned fetch."""
        task = self._task
        if task is not None and self.is_running and task.is_abandoned and task.loop.is_current:
            task.scope.cancel()
            with anyio.CancelScope(shield=True):  # it only closes its connection, which has a time limit
                await task.ended.wait()

    async def _ended_task(self) -> _Task:
        with self._starting:
            running = self._task if self.is_running else None
            task = self._task = running or _Task(self._scheduler, self._fetch)
        if running is not None:
            await task.wait()
            return task
        try:
            await task.ended.wait()
        except anyio.get_cancelled_exc_class():
            task.is_abandoned = True
            task.scope.deadline = anyio.current_time() + ABANDONED_S_MAX
            raise
        return task
