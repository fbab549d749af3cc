"""One fetch of credentials at a time, for all calls that need it.

1. The fetch has its own task. Otherwise, calls with a short deadline would each cancel it, and none would get credentials.
2. A fetch is *abandoned* if the call that began it is canceled. It then ends after `ABANDONED_S_MAX`, or with the client.
3. If an abandoned fetch fails, the calls that wait for it fetch once more. Its time limits may have passed while the
   event loop was paused, as between two calls of `asyncio.Runner.run`.
"""

import copy
from collections.abc import Awaitable, Callable
from typing import Final

import anyio

from trinamo.client.errors import NoCredentials
from trinamo.client.network.scheduler import Scheduler

ABANDONED_S_MAX: Final = 60.0  # a `credential_process` that hangs must not block all later calls


class _Task:
    """A fetch that runs in the background."""

    def __init__(self, scheduler: Scheduler, fetch: Callable[[], Awaitable[None]]) -> None:
        self.is_abandoned = False
        self.failure: Exception | None = NoCredentials("the source of the AWS credentials did not respond")
        self.scope = anyio.CancelScope()
        self.ended = anyio.Event()
        self._handle = scheduler.start_task(lambda: self._run(fetch), self.ended.set)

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

    @property
    def is_running(self) -> bool:
        return self._task is not None and not self._task.ended.is_set()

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
        if isinstance(task.failure, NoCredentials):  # each call writes its tables into its error
            raise copy.copy(task.failure) from task.failure.__cause__
        if task.failure is not None:
            raise task.failure

    async def aclose(self) -> None:
        """End an abandoned fetch."""
        if self._task is not None and self.is_running and self.is_abandoned:
            self._task.scope.cancel()
            with anyio.CancelScope(shield=True):  # it only closes its connection, which has a time limit
                await self._task.ended.wait()

    async def _ended_task(self) -> _Task:
        task = self._task
        if task is not None and self.is_running:
            await task.ended.wait()
            return task
        task = self._task = _Task(self._scheduler, self._fetch)
        try:
            await task.ended.wait()
        except anyio.get_cancelled_exc_class():
            task.is_abandoned = True
            task.scope.deadline = anyio.current_time() + ABANDONED_S_MAX
            raise
        return task
