"""Cancels a call at each of its checkpoints in turn."""

from collections.abc import Awaitable, Callable
from typing import Any

import trio


class _Canceler(trio.abc.Instrument):
    def __init__(self, scope: trio.CancelScope, steps: int) -> None:
        self._scope, self._steps = scope, steps
        self._task = trio.lowlevel.current_task()

    def after_task_step(self, task: trio.lowlevel.Task | None) -> None:
        while task is not None and task is not self._task:
            task = task.parent_nursery and task.parent_nursery.parent_task
        if task is not None:
            self._steps -= 1
            if self._steps < 0:
                self._scope.cancel()


CANCELED = object()


async def cancel_after(steps: int, call: Callable[[], Awaitable[Any]]) -> Any:
    """Cancel a call when it and its child tasks have passed `steps` checkpoints. Return its result, or `CANCELED`."""
    with trio.CancelScope() as scope:
        canceler = _Canceler(scope, steps)
        trio.lowlevel.add_instrument(canceler)
        try:
            return await call()
        finally:
            trio.lowlevel.remove_instrument(canceler)
    return CANCELED
