"""Gives the repeat of a coroutine an event loop of its own, and keeps it from harming the loop of its test.

The test's loop stands still during the repeats, and its tasks must be able to go on afterward:

* Trio cannot wake a task of another run, and would lose it. So a repeat is abandoned just before it uses a nursery, channel,
  event or cancel scope that it has not created. That is noticed at the use, so it does not matter who holds the object.
* A free lock may be shared. If a repeat is abandoned while it waits for one, it is canceled, and so leaves the lock's queue.
  If a shield keeps it there, a second cancellation removes the repeat's shields.
* An object of asyncio binds itself to the first loop that waits for it. That is undone after the repeat, except for
  an event: its waiter may be half done with a stream of the test, as in Starlette's middleware, so later repeats must fail.
"""

import asyncio
import gc
import inspect
import sys
import threading
from collections.abc import Callable, Coroutine, Iterable, Iterator
from contextlib import contextmanager, nullcontext
from functools import partial
from traceback import walk_stack
from types import CoroutineType, FrameType, FunctionType, ModuleType
from typing import Any, Final

import trio
from anyio.streams.memory import MemoryObjectReceiveStream, MemoryObjectSendStream

from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.testing.callers.causes import current_caller
from trinamo.testing.chaos_adapter.calls.invocations import Invocation
from trinamo.testing.patches.interpreter import Function, Patches
from trinamo.testing.patches.loop_binding import is_bound, unbind, wrap_binding

SEARCHED_MAX: Final = 100_000

_BOUND_TO_RUN: Final[dict[type, tuple[str, ...]]] = {
    trio.Nursery: ("start_soon", "start"),
    trio.CancelScope: ("cancel",),
    trio.Event: ("set", "wait"),
    trio.MemorySendChannel: ("send_nowait", "clone", "close"),
    trio.MemoryReceiveChannel: ("receive_nowait", "clone", "close"),
    MemoryObjectSendStream: ("send_nowait", "clone", "close"),
    MemoryObjectReceiveStream: ("receive_nowait", "clone", "close"),
}
"""The methods whose effect no snapshot can undo. The other methods, such as `send`, begin with one of these."""
_LOCKS: Final[dict[type, tuple[str, ...]]] = {
    trio.Semaphore: ("release",),
    trio.CapacityLimiter: ("release_on_behalf_of",),
    trio.Condition: ("notify", "notify_all"),
}
"""The methods that do harm only if a task is waiting. A plain lock needs none, since only its owner can release it."""
_WAITERS: Final = ("tasks_waiting", "tasks_waiting_send", "tasks_waiting_receive")
_OPAQUE: Final = (type, ModuleType, FunctionType, FrameType, asyncio.Future, asyncio.AbstractEventLoop)
_OTHER_LOOP: Final = ("is bound to a different event loop", "attached to a different loop")


class RepeatLoop:
    """The event loop of one repeat, if it needs one."""

    def __init__(self, invocation: Invocation) -> None:
        self.thread: threading.Thread | None = None
        self.created: dict[int, object] = {}
        """The objects of Trio that the repeat has created, by their IDs."""
        self.cancel: Callable[[], object] | None = None
        """Cancels the call from any thread. It is set once the loop runs."""
        self._invocation = invocation
        self._awaited: dict[int, object] = {}
        """The objects of asyncio that the repeat has waited for, by their IDs."""
        self._newly_bound: list[object] = []

    @contextmanager
    def watching(self, thread: threading.Thread) -> Iterator[None]:
        """Run the repeat's thread in this block."""
        self.thread = thread
        try:
            with _CREATIONS.applied() if self._invocation.trio_clock else nullcontext():
                yield
        finally:
            for primitive in self._newly_bound:
                unbind(primitive)

    def run(self, call: Coroutine[Any, Any, Any]) -> Any:
        if self._invocation.needs_trio:
            # Each run would get another zero for its clock, but the call may compare it with a time of the test's run.
            return trio.run(self._on_trio, call, clock=self._invocation.trio_clock)
        return asyncio.run(self._on_asyncio(call))

    async def _on_trio(self, call: Coroutine[Any, Any, Any]) -> Any:
        with trio.CancelScope() as scope:
            self.cancel = partial(
                trio.lowlevel.current_trio_token().run_sync_soon, self._cancel_on_trio, scope
            )
            return await call

    def _cancel_on_trio(self, scope: trio.CancelScope) -> None:
        if scope.cancel_called:
            for each in self.created.values():
                if isinstance(each, trio.CancelScope):
                    each.shield = False
        scope.cancel()

    async def _on_asyncio(self, call: Coroutine[Any, Any, Any]) -> Any:
        task = asyncio.current_task()
        assert task is not None
        self.cancel = partial(task.get_loop().call_soon_threadsafe, task.cancel)
        return await call

    def would_harm_test(self, used: Any) -> bool:
        """Whether the repeat must not use this object of Trio."""
        if not self._invocation.trio_clock or id(used) in self.created:
            return False
        if isinstance(used, trio.Nursery | trio.CancelScope):
            return True
        if isinstance(used, trio.Event) and used.is_set():
            return False
        statistics = used.statistics()
        has_waiters = any(getattr(statistics, name, 0) for name in _WAITERS)
        # A plain function cannot wait, and loses no task if none is waiting.
        return has_waiters or (self._invocation.needs_trio and type(used) not in _LOCKS)

    def close_own_coroutines(self, values: Iterable[Any]) -> None:
        """Close those that will never start, since their warning could fail any later test. The test still awaits its own."""
        unstarted = {
            id(each): each
            for each in values
            if type(each) is CoroutineType and inspect.getcoroutinestate(each) == inspect.CORO_CREATED
        }
        of_test = set(map(id, _reachable(self._invocation.objects.reached))) if unstarted else set()
        for key in unstarted.keys() - of_test:
            unstarted[key].close()

    def note_wait(self, primitive: object) -> None:
        self._awaited[id(primitive)] = primitive
        if not (is_bound(primitive) or isinstance(primitive, asyncio.Event)):
            self._newly_bound.append(primitive)

    def has_waited_for_test(self) -> bool:
        """Whether it has waited for an object of asyncio that is older than the call. Restore the objects first."""
        reachable = _reachable(self._invocation.objects.reached)
        return bool(self._awaited) and any(id(each) in self._awaited for each in reachable)


def is_of_other_loop(error: BaseException) -> bool:
    """Whether asyncio has rejected an object because it belongs to another event loop."""
    return type(error) is RuntimeError and any(text in str(error) for text in _OTHER_LOOP)


def guard_test_loops(patches: Patches) -> None:
    """Install this before the test runs, because it may pass on a bound method, such as `nursery.start_soon`."""
    for kind, methods in (_BOUND_TO_RUN | _LOCKS).items():
        for method in methods:
            patches.wrap(kind, method, _use)
    wrap_binding(patches, _bind)


def _loop_here() -> RepeatLoop | None:
    """Return the loop of this thread's repeat. The cluster's thread may have the context of a repeat too."""
    loop: RepeatLoop | None = getattr(current_caller.get(), "loop", None)
    return loop if loop is not None and loop.thread is threading.current_thread() else None


def _use(original: Function, used: Any, /, *arguments: Any, **named: Any) -> Any:
    __tracebackhide__ = True
    if (loop := _loop_here()) is not None and loop.would_harm_test(used):
        caller = current_caller.get()
        caller.abandoned = caller.abandoned or Reason.TEST_LOOP
        loop.close_own_coroutines([*_with_members([*arguments, *named.values()]), *_locals_of_anyio()])
        caller.stop_if_abandoned()
    return original(used, *arguments, **named)


def _with_members(values: list[object]) -> list[object]:
    """Add the values' members and their members, as of a message. Deeper objects may belong to the test's tasks."""
    for _ in range(2):
        values = [
            *values,
            *gc.get_referents(*(each for each in values if not issubclass(type(each), _OPAQUE))),
        ]
    return values


def _locals_of_anyio() -> Iterator[object]:
    """anyio creates a task's coroutine before it asks the nursery."""
    for frame, _ in walk_stack(sys._getframe()):
        if str(frame.f_globals.get("__name__")).startswith("anyio."):
            yield from frame.f_locals.values()


def _bind(original: Function, primitive: object) -> Any:
    if (loop := _loop_here()) is not None:
        loop.note_wait(primitive)
    return original(primitive)


def _create(original: Function, created: object, /, *arguments: Any, **named: Any) -> None:
    if (loop := _loop_here()) is not None:
        loop.created[id(created)] = created
    original(created, *arguments, **named)


def _note_creations(patches: Patches) -> None:
    for kind in _BOUND_TO_RUN | _LOCKS:
        patches.wrap(kind, "__init__", _create)


_CREATIONS: Final = Patches(_note_creations)


def _reachable(roots: Iterable[object]) -> Iterator[object]:
    """Yield the nearest objects that the roots hold, also inside the objects of libraries."""
    found = {id(each): each for each in roots}
    waiting = list(found.values())
    for value in waiting:
        yield value
        # Code leads to the whole process, and a running task to the repeat's own objects.
        if len(found) < SEARCHED_MAX and not issubclass(type(value), _OPAQUE):
            new = {id(each): each for each in gc.get_referents(value) if id(each) not in found}
            found |= new
            waiting += new.values()
