"""Recognizes the work of a world that goes on outside it, such as a task that a caller has given to an older event loop.

A context variable, `work_origin`, names the owner that has caused some work, and tasks inherit it. If a thread outside the
world has that variable, its work has escaped. `requests/routing.py` then keeps its requests from the real AWS.
"""

import asyncio
import functools
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

from trinamo.testing.patches.interpreter import Function, Patches
from trinamo.testing.patches.pools import context_of_runner
from trinamo.testing.simulation.virtual.threads import current_thread, work_origin


def escaped_owner() -> str | None:
    """Return the owner for which this thread works, if no world controls the thread."""
    thread = current_thread()
    if thread is None:
        return work_origin.get()
    return thread.owner.name if thread.is_lost else None


def install(patches: Patches) -> None:
    patches.wrap(asyncio.Runner, "run", _run_in_runner)


def _run_in_runner(original: Function, runner: asyncio.Runner, *arguments: Any, **named: Any) -> Any:
    """Clear `work_origin` in an `asyncio.Runner` when the run ends.

    A runner keeps the context of its first user. So the work of its later users would seem to have escaped.
    """
    __tracebackhide__ = True

    def forget_origin() -> None:
        if (context := context_of_runner(runner)) is not None:
            with suppress(RuntimeError):  # a lost thread is still in the context
                context.run(work_origin.set, None)

    # The world calls each function in `borrowed` when it ends.
    if (thread := current_thread()) is not None:
        thread.run.borrowed[runner] = forget_origin
    return original(runner, *arguments, **named)


def follow_into_pools() -> None:
    """Pass `work_origin` on to the jobs of thread pools, which get no context.

    This patch stays, because escaped work outlives its world.
    """
    original: Function = ThreadPoolExecutor.submit

    @functools.wraps(original)
    def submit(pool: Any, function: Function, /, *arguments: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        if (owner := escaped_owner()) is not None:
            function = functools.partial(_work_for, owner, function)
        return original(pool, function, *arguments, **named)

    ThreadPoolExecutor.submit = submit  # type: ignore[method-assign]  # it is a patch


def _work_for(owner: str, function: Function, /, *arguments: Any, **named: Any) -> Any:
    token = work_origin.set(owner)
    try:
        return function(*arguments, **named)
    finally:
        work_origin.reset(token)
