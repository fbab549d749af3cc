"""Finds the exceptions in futures and tasks that no code has retrieved.

If a caller submits work to a pool and never asks for the result, an error in that work would go unnoticed. So the patches
note each error that the code reads from a future. At the end of the run, `take_unread` returns the others.

The lists are in the world's `Run`. `starts.py` puts the error of each pool job into `pool_errors`, and this module puts
those that were read into `read_errors`. A task of asyncio knows itself whether its exception was read, so only its
owner is noted, in `tasks`.
"""

import asyncio
import sys
from collections.abc import Iterator
from concurrent.futures import Future
from typing import Any

from trinamo.testing.patches.frames import package_of
from trinamo.testing.patches.interpreter import Function, Patches
from trinamo.testing.patches.pools import has_unread_exception
from trinamo.testing.simulation.virtual.threads import Owner, Run, ThreadError, current_thread


def install(patches: Patches) -> None:
    patches.wrap(Future, "result", _result)
    patches.wrap(Future, "exception", _exception)
    for name in ("create_task", "run_in_executor"):
        patches.wrap(asyncio.BaseEventLoop, name, _create)


def take_unread(run: Run) -> list[ThreadError]:
    """Leave out the futures of a killed caller, which had no chance to read them."""
    return [
        ThreadError(owner.name, f"a future of {owner.name}", error)
        for owner, error in _unread(run)
        if not owner.is_killed
    ]


def _unread(run: Run) -> Iterator[tuple[Owner, BaseException]]:
    # A loop over results ends at the first error, so that error stands for all from the same line.
    read = {_origin(each) for each in run.read_errors}
    yield from ((owner, error) for owner, error in run.pool_errors if _origin(error) not in read)
    # asyncio itself reports a task only when the task is freed.
    for task, owner in list(run.tasks.items()):
        if has_unread_exception(task) and isinstance(error := task.exception(), Exception):
            yield owner, error


def _origin(error: BaseException) -> tuple[object, ...]:
    """Return an error's class, with the function and the line that have raised it."""
    place = error.__traceback__
    while place is not None and place.tb_next is not None:
        place = place.tb_next
    return (type(error),) if place is None else (type(error), place.tb_frame.f_code, place.tb_lineno)


def _note_read(error: BaseException | None) -> None:
    thread = current_thread()
    if thread is not None and any(error is each for _, each in thread.run.pool_errors):
        assert error is not None
        thread.run.read_errors.append(error)


def _result(original: Function, future: Any, timeout: float | None = None) -> Any:
    __tracebackhide__ = True
    try:
        return original(future, timeout)
    except Exception as error:
        _note_read(error)
        raise


def _exception(original: Function, future: Any, timeout: float | None = None) -> Any:
    __tracebackhide__ = True
    error = original(future, timeout)
    # Frame 1 is the patch's wrapper, so frame 2 has called `exception`.
    if package_of(sys._getframe(2)) != "concurrent":  # `wait` only checks whether there is an error
        _note_read(error)
    return error


def _create(original: Function, *arguments: Any, **named: Any) -> Any:
    __tracebackhide__ = True
    task = original(*arguments, **named)
    if (thread := current_thread()) is not None:
        thread.run.tasks[task] = thread.owner
    return task
