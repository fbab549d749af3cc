"""Makes locks and `SimpleQueue` wait in the world. Python builds its events, semaphores, queues and futures on them.

A real wait for a lock would keep the turn, so the lock's holder could never run. Instead, a thread tries the lock without
blocking, and otherwise ends its turn until the lock is free.

The patches are in the types, so they reach every lock of the process. A lock keeps its real state.
"""

import functools
import queue
import threading
from types import BuiltinFunctionType
from typing import Any, Final

from trinamo.testing.patches.interpreter import Function, Patches
from trinamo.testing.patches.pools import CONDITION_REACQUIRE, is_owned, lock_of, reset_lock
from trinamo.testing.simulation.virtual.places import frames_from
from trinamo.testing.simulation.virtual.threads import Run, VirtualThread, current_thread

OUTSIDE_WAIT_S: Final = 1.0
"""The real time for which a thread outside the world may hold a lock, such as that of a logger."""

_LOCK: Final[Any] = type(threading.Lock())
_REENTRANT: Final[Any] = type(threading.RLock())
_ACQUIRE: Final = {each: each.acquire for each in (_LOCK, _REENTRANT)}
_RELEASE: Final = {each: each.release for each in (_LOCK, _REENTRANT)}
_WAITS: Final = {
    "Event.wait": "an event",
    "Semaphore.acquire": "a semaphore",
    "Barrier.wait": "a barrier",
    "Queue.get": "an item of a queue",
    "Queue.put": "room in a queue",
    "Queue.join": "the tasks of a queue",
    "Future.result": "a future",
    "Future.exception": "a future",
    "Condition.wait": "a condition",
}

_holders: dict[Any, VirtualThread] = {}
"""The locks that threads of the world hold. Reports name the holder, and a killed thread's locks are released."""


def install(patches: Patches) -> None:
    for kind in (_LOCK, _REENTRANT):
        acquire, release = _methods(kind)
        for name in ("acquire", "__enter__"):
            patches.set(kind, name, acquire)
        for name in ("release", "__exit__"):
            patches.set(kind, name, release)
    for name in ("acquire", "release"):
        patches.set(threading.Condition, name, _LockMethod(name))
    patches.set(
        threading.Condition, CONDITION_REACQUIRE, _Reacquire(vars(threading.Condition)[CONDITION_REACQUIRE])
    )
    patches.wrap(queue.SimpleQueue, "get", _get)


@functools.cache
def _methods(kind: Any) -> tuple[Function, Function]:
    real_acquire, real_release = _ACQUIRE[kind], _RELEASE[kind]

    def acquire(lock: Any, blocking: bool = True, timeout: float = -1) -> Any:
        __tracebackhide__ = True
        thread = current_thread()
        is_invalid = timeout != -1 and (timeout < 0 or not blocking)  # the real method raises the error
        if thread is None or is_invalid:
            return real_acquire(lock, blocking, timeout)
        if not real_acquire(lock, False):
            seconds = None if timeout == -1 else timeout
            if not _wait_for(lock, thread, seconds if blocking else 0):
                return False
        _holders[lock] = thread
        return True

    def release(lock: Any, *_: object) -> None:
        real_release(lock)
        # A reentrant lock is free only after its last release.
        if kind is _LOCK or not is_owned(lock):
            holder = _holders.get(lock)
            # Outside the world, the lock may already have its next holder.
            if holder is not None and (current_thread() is not None or not holder.has_turn):
                _holders.pop(lock, None)

    return acquire, release


def _kind(lock: Any) -> Any:
    return _LOCK if isinstance(lock, _LOCK) else _REENTRANT


def _is_free(lock: Any) -> bool:
    kind = _kind(lock)
    if is_free := bool(_ACQUIRE[kind](lock, False)):
        _RELEASE[kind](lock)
    return is_free


def _wait_for(lock: Any, thread: VirtualThread, timeout: float | None) -> bool:
    """Acquire a lock that is not free.

    If no thread of the world holds it, a thread outside does. So wait for that one in real time, once in each run.
    `borrowed` has the objects that the run restores at its end, and here remembers the lock.
    """
    __tracebackhide__ = True
    acquire, borrowed = _ACQUIRE[_kind(lock)], thread.run.borrowed
    if lock not in _holders and lock not in borrowed:
        # The order of the world's threads must not depend on a thread outside it.
        if acquire(lock, True, OUTSIDE_WAIT_S):
            return True
        borrowed[lock] = lambda: None  # nothing to restore; this only avoids a second real wait
    while thread.wait_until(lambda: _describe(lock, thread), lambda: _is_free(lock), timeout):
        if acquire(lock, False):
            return True
    return False


def _describe(lock: Any, thread: VirtualThread) -> str:
    names = [each.f_code.co_qualname for each in frames_from(thread.frame())]
    holder = _holders.get(lock)
    # `Condition.wait` blocks by acquiring a lock of its own twice. The stack shows what is built on that condition.
    if holder is thread and "Condition.wait" in names:
        return "waits for " + next(text for name, text in _WAITS.items() if name in names)
    if holder is None:
        return "waits for a lock that was acquired outside the simulation"
    if holder is thread:
        return "waits for a lock that it holds itself"
    return f"waits for a lock that {holder} {'did not release' if holder.is_done else 'holds'}"


def _get(original: Function, items: Any, block: bool = True, timeout: float | None = None) -> Any:
    __tracebackhide__ = True
    thread = current_thread()
    if thread is None or (timeout is not None and timeout < 0):
        return original(items, block, timeout)
    thread.wait_until("waits for an item of a queue", lambda: not items.empty(), timeout if block else 0)
    return original(items, False)


class _LockMethod:
    """A descriptor for a method of `Condition`, which returns the patched method of the condition's lock.

    A condition stores the methods of its lock when it is made. So one from before the world would bypass the patches.
    """

    def __init__(self, name: str) -> None:
        self._name = name

    def __get__(self, condition: Any, owner: type | None = None) -> Any:
        if condition is None:
            return self
        stored = vars(condition).get(self._name)
        # The stored method of a plain lock is a builtin. Any other was put there on purpose, and stays.
        is_replaced = stored is not None and not isinstance(stored, BuiltinFunctionType)
        return stored if is_replaced else getattr(lock_of(condition), self._name)

    def __set__(self, condition: Any, value: Any) -> None:
        vars(condition)[self._name] = value


class _Reacquire(_LockMethod):
    """The end of `Condition.wait`. Even a killed thread must get the lock, because its `with` will release it.

    `wait` calls the private method `_acquire_restore` to take its lock back. That would block in C, so this descriptor
    first waits in the world until the lock is free.
    """

    def __init__(self, default: Function) -> None:
        super().__init__(CONDITION_REACQUIRE)
        self._default = default

    def __get__(self, condition: Any, owner: type | None = None) -> Any:
        if condition is None:
            return self._default
        original = vars(condition).get(self._name) or functools.partial(self._default, condition)
        thread, lock = current_thread(), lock_of(condition)
        if thread is None or not isinstance(lock, _LOCK | _REENTRANT):
            return original

        def reacquire(state: object) -> None:
            while lock in _holders and not _is_free(lock):
                thread.wait(lambda: _describe(lock, thread), lambda: _is_free(lock), is_killable=False)
            original(state)
            _holders[lock] = thread

        return reacquire


def release_held(thread: VirtualThread) -> None:
    """Release the locks of the present thread, which was killed."""
    for lock in [lock for lock, holder in _holders.copy().items() if holder is thread]:
        del _holders[lock]
        if isinstance(lock, _LOCK):
            _release_plain(lock)
        else:
            while is_owned(lock):
                _RELEASE[_REENTRANT](lock)


def release_all(run: Run) -> None:
    """Release the locks that a run has left, so that the next run finds them free."""
    for lock in [lock for lock, holder in _holders.copy().items() if holder.run is run]:
        del _holders[lock]
        if isinstance(lock, _LOCK):
            _release_plain(lock)
        # Only its holder can release a reentrant lock, and that thread has ended.
        elif not _is_free(lock):
            reset_lock(lock)


def _release_plain(lock: Any) -> None:
    if lock.locked():
        _RELEASE[_LOCK](lock)
