"""Links the work of threads, pools and asyncio tasks to the call of the code under test that started it.

If that code calls `pool.submit(table.put_item, ...)`, the stack of the pool's thread shows neither the test nor the entry. So
the functions that start such work are patched. They record the present stack as the work's *cause*. When `stacks` later reaches
the first frame of the work, it continues with that cause.

The patches stay for the life of the process. They pass on no context variable of the project.

In a *repeat*, the work also inherits `current_caller`, so that its requests and side effects count as those of the repeat.
"""

import sys
import threading
from collections.abc import Callable
from types import FrameType
from typing import Any, Final

from trinamo.bugs.chaos.records.runs import Abandoned
from trinamo.testing.callers.context import current_caller as current_caller
from trinamo.testing.callers.stacks import Stack
from trinamo.testing.patches.import_hooks import when_imported
from trinamo.testing.patches.support import replace
from trinamo.testing.patches.threads import running_task

_POOL_METHODS: Final = (
    "apply_async",
    "map",
    "map_async",
    "starmap",
    "starmap_async",
    "imap",
    "imap_unordered",
)
_SHARED_WORKERS: Final = ("concurrent.", "multiprocessing.", "anyio.", "trio.", "trinamo.")
"""These modules reuse their threads and tasks, so such a thread does not belong to the call that started it."""

before_thread_start: list[Callable[[threading.Thread], None]] = []
"""Other modules add functions here, which get each thread before it starts."""

_tasks: dict[Any, Stack] = {}
"""The cause of each running asyncio task that the code under test has created."""

ReadStack = Callable[[], Stack | None]


class ThreadWork:
    """A function that the code under test hands to another thread.

    With `is_thread`, it is the `run` method of a new thread. Otherwise it is a job for a pool.
    """

    def __init__(self, function: Callable[..., Any], cause: Stack, *, is_thread: bool = False) -> None:
        self.cause = cause
        self.is_thread = is_thread
        self.thread: threading.Thread | None = None
        self.done = threading.Event()
        self._function = function
        self._caller = current_caller.get()
        """The caller of the repeat that has started the work. It is None outside repeats."""

    def __call__(self, /, *arguments: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        self.thread = threading.current_thread()
        token = current_caller.set(self._caller)
        try:
            return self._function(*arguments, **named)
        except BaseException as error:
            if self._caller is not None and self.is_thread:
                return None  # pytest would warn of an error that only chaos has caused
            # `Abandoned` ends a repeat, and is no `Exception`. A pool that catches only those would lose its thread.
            if isinstance(error, Abandoned):
                raise RuntimeError("chaos abandoned this repeat") from None
            raise
        finally:
            current_caller.reset(token)
            # Undo the patch of `_patch_threads`. Through the cause, it would keep the variables of the call alive.
            if self.is_thread:
                vars(self.thread).pop("run", None)
            self.done.set()

    def on_started(self) -> None:
        """In a repeat, wait until the work ends or blocks, so that each repeat sends its requests in the same order."""
        if self._caller is not None:
            self._caller.follow(self)


def cause_at(frame: FrameType, module: str) -> Stack | None:
    """If a frame is the first of a thread or task, return the stack of the code that started it."""
    if frame.f_code is ThreadWork.__call__.__code__:
        work: ThreadWork = frame.f_locals["self"]
        # Once the entry of the cause has returned, its thread is a background worker, which belongs to no call.
        return None if work.is_thread and not _is_running(work.cause.entry) else work.cause
    # The event loop runs each step of a task from `Handle._run` in this module.
    if module == "asyncio.events" and _tasks:
        return _tasks.get(running_task())
    return None


def _is_running(wanted: FrameType | None) -> bool:
    """Whether a frame is still on the stack of any thread."""
    frame: FrameType | None
    for frame in sys._current_frames().values():
        while frame is not None:
            if frame is wanted:
                return True
            frame = frame.f_back  # it walks the stack
    return False


def follow_work(read_stack: ReadStack) -> None:
    """Install the patches. `read_stack` returns the present stack if the code under test is running."""

    def patch_thread_pool(module: Any) -> None:
        for name in _POOL_METHODS:
            _patch_pool(read_stack, module.ThreadPool, name)

    _patch_threads(read_stack)
    when_imported("multiprocessing.pool", patch_thread_pool)
    when_imported(
        "concurrent.futures.thread",
        lambda module: _patch_pool(read_stack, module.ThreadPoolExecutor, "submit"),
    )
    when_imported("asyncio.base_events", lambda module: _patch_tasks(read_stack, module.BaseEventLoop))


def _starts_shared_worker() -> bool:
    """Whether the patched function that asks was called by one of `_SHARED_WORKERS`, directly or through asyncio."""
    # Frame 1 is the patched function, and frame 2 is its caller.
    frame = sys._getframe(2)
    while frame.f_back is not None and str(frame.f_globals.get("__name__")).startswith("asyncio."):
        frame = frame.f_back
    return str(frame.f_globals.get("__name__")).startswith(_SHARED_WORKERS)


def _patch_threads(read_stack: ReadStack) -> None:
    """Patch `Thread.start` to hide the thread's `run` method behind an attribute of the instance, which is a `ThreadWork`."""
    original = threading.Thread.start

    @replace(threading.Thread, "start")
    def start(thread: threading.Thread) -> None:
        for prepare in before_thread_start:
            prepare(thread)
        is_replaced = "run" in vars(thread)  # perhaps by a mock, which the test will look for
        cause = None if is_replaced or _starts_shared_worker() else read_stack()
        if cause is None:
            return original(thread)
        work = vars(thread)["run"] = ThreadWork(thread.run, cause, is_thread=True)
        original(thread)
        return work.on_started()


def _patch_pool(read_stack: ReadStack, pool_class: type, name: str) -> None:
    """Patch a method of a pool whose first argument is the job, so that the pool gets a `ThreadWork` in its place."""
    original = getattr(pool_class, name)

    @replace(pool_class, name)
    def submit(pool: Any, /, *arguments: Any, **named: Any) -> Any:
        cause = read_stack() if arguments else None
        if cause is None:
            return original(pool, *arguments, **named)
        work = ThreadWork(arguments[0], cause)
        result = original(pool, work, *arguments[1:], **named)
        work.on_started()
        return result


def _patch_tasks(read_stack: ReadStack, loop_class: Any) -> None:
    original = loop_class.create_task

    @replace(loop_class, "create_task")
    def create_task(loop: Any, /, *arguments: Any, **named: Any) -> Any:
        task = original(loop, *arguments, **named)
        if not _starts_shared_worker() and (cause := read_stack()) is not None:
            _tasks[task] = cause
            task.add_done_callback(_tasks.pop)
        return task
