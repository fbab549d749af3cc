"""Connects event loops in different threads. Each may be asyncio's or Trio's, and none is ever blocked.

One thread starts a task in the `Loop` of another, and gets its *outcome*: a thread-safe `Future` for the result or the
exception. `wait_until_done` awaits such an outcome in either kind of loop. If the task is canceled, its outcome is
`Interrupted`.
"""

import contextlib
import contextvars
import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from typing import Any, Protocol

import trio


class Loop(Protocol):
    """An event loop, for other threads. Both methods raise `RuntimeError` if the loop has ended."""

    def call_soon(self, function: Callable[[], object]) -> None: ...

    def start[R](self, work: Callable[[], Awaitable[R]]) -> tuple[Future[R], Callable[[], None]]:
        """Start a task. Return its outcome, and the function that cancels it."""


class Interrupted(RuntimeError):
    """A task in another thread was canceled, or its event loop has ended."""


async def _report[R](
    work: Callable[[], Awaitable[R]], outcome: Future[R], canceled: type[BaseException]
) -> None:
    """Run `work`, and put its result or exception into `outcome`. The loop's own `canceled` exception must pass through."""
    try:
        result = await work()
    except BaseException as error:
        if isinstance(error, canceled | GeneratorExit):
            raise
        if isinstance(error, BaseExceptionGroup) and error.subgroup(canceled) is not None:
            raise error.subgroup(canceled) or error from None
        outcome.set_exception(error)  # also SystemExit, which would end the loop
    else:
        outcome.set_result(result)


def _ensure_ended(outcome: Future[Any], message: str) -> None:
    if not outcome.done():
        outcome.set_exception(Interrupted(message))


class TrioLoop:
    """The running Trio loop. Tasks get a copy of the context variables that are set now.

    `ended` is the message of `Interrupted`.
    """

    def __init__(self, ended: str = "the event loop has ended") -> None:
        self._token = trio.lowlevel.current_trio_token()
        self._context = contextvars.copy_context()
        self._ended = ended
        self._scopes: set[trio.CancelScope] = set()
        self._is_closed = False

    def call_soon(self, function: Callable[[], object]) -> None:
        try:
            self._token.run_sync_soon(function)
        except trio.RunFinishedError:
            raise Interrupted(self._ended) from None

    def start[R](self, work: Callable[[], Awaitable[R]]) -> tuple[Future[R], Callable[[], None]]:
        outcome: Future[R] = Future()
        scope = trio.CancelScope()

        async def run() -> None:
            try:
                if not self._is_closed:
                    self._scopes.add(scope)
                    with scope:
                        await _report(work, outcome, trio.Cancelled)
            finally:
                self._scopes.discard(scope)
                _ensure_ended(outcome, self._ended)

        def spawn() -> None:
            try:
                # A system task needs no nursery. An exception in it would crash the loop, so `_report` passes on none
                # but a cancellation.
                trio.lowlevel.spawn_system_task(run, context=self._context.copy())
            except RuntimeError:  # the loop is ending
                _ensure_ended(outcome, self._ended)

        self.call_soon(spawn)
        return outcome, lambda: _call_if_running(self, scope.cancel)

    def close(self) -> None:
        """Cancel all tasks, and start no more. Call it in the loop."""
        self._is_closed = True
        for scope in self._scopes:
            scope.cancel()


class AsyncioLoop:
    """The running asyncio loop. Tasks get a copy of the context variables that are set now."""

    def __init__(self) -> None:
        import asyncio

        self._loop = asyncio.get_running_loop()
        self._context = contextvars.copy_context()
        self._tasks: set[asyncio.Task[None]] = set()  # asyncio keeps only weak references

    def call_soon(self, function: Callable[[], object]) -> None:
        self._loop.call_soon_threadsafe(function, context=self._context.copy())

    def start[R](self, work: Callable[[], Awaitable[R]]) -> tuple[Future[R], Callable[[], None]]:
        import asyncio

        outcome: Future[R] = Future()
        task: asyncio.Task[None]

        def spawn() -> None:
            nonlocal task
            task = self._loop.create_task(_report(work, outcome, asyncio.CancelledError))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
            task.add_done_callback(lambda _: _ensure_ended(outcome, "the task was canceled"))

        self.call_soon(spawn)
        # The loop runs callbacks in order, so `spawn` has set `task` before the cancellation reads it.
        return outcome, lambda: _call_if_running(self, lambda: task.cancel())


def current_loop() -> Loop:
    """Return the loop of the calling task."""
    return TrioLoop() if trio.lowlevel.in_trio_task() else AsyncioLoop()


def _call_if_running(loop: Loop, function: Callable[[], object]) -> None:
    with contextlib.suppress(RuntimeError):
        loop.call_soon(function)


async def wait_until_done(outcome: Future[Any]) -> None:
    """Return when another thread has set an outcome."""
    loop = current_loop()
    if isinstance(loop, TrioLoop):
        done: Any = trio.Event()
    else:
        import asyncio

        done = asyncio.Event()
    outcome.add_done_callback(lambda _: _call_if_running(loop, done.set))
    await done.wait()


async def run_in[R](loop: Loop, work: Callable[[], Awaitable[R]], *, cancels: bool = True) -> R:
    """Run a task in another loop, and return its result. Without `cancels`, it continues if the caller is canceled."""
    outcome, cancel = loop.start(work)
    try:
        await wait_until_done(outcome)
    except BaseException:
        if cancels:
            cancel()
        raise
    return outcome.result()


async def wait_shielded[R](outcome: Future[R]) -> R:
    """Return the result of another thread. A cancellation of the caller is delayed until that thread is done."""
    if trio.lowlevel.in_trio_task():
        with trio.CancelScope(shield=True):
            await wait_until_done(outcome)
        return outcome.result()
    import asyncio

    import anyio

    cancellation: BaseException | None = None
    with anyio.CancelScope(shield=True):  # anyio would repeat its cancellation in every turn of the loop
        while True:  # at least once, so that it does not depend on the other thread whether this one yields
            try:
                await wait_until_done(outcome)
                break
            except asyncio.CancelledError as error:
                cancellation = error
                if outcome.done():
                    break
    if cancellation is not None:
        raise cancellation
    return outcome.result()


def start_thread[R](function: Callable[[], R]) -> Future[R]:
    """Call a blocking function in a new thread."""
    outcome: Future[R] = Future()

    def work() -> None:
        try:
            outcome.set_result(function())
        except BaseException as error:  # noqa: BLE001 - raised again by `result`
            outcome.set_exception(error)

    threading.Thread(target=work, name="trinamo-control", daemon=True).start()
    return outcome
