"""Worker threads."""

import threading
from collections.abc import Awaitable, Callable

import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from trinamo.world.threads import run_in_bare_thread, run_in_thread

Run = Callable[[Callable[[], object]], Awaitable[object]]
pytestmark = pytest.mark.parametrize("run", [run_in_thread, run_in_bare_thread])


async def test_an_exception_of_the_work_reaches_the_caller(run: Run) -> None:
    with pytest.raises(ZeroDivisionError):
        await run(lambda: 1 / 0)


async def test_a_cancelled_task_waits_for_its_thread(run: Run) -> None:
    """Otherwise a node that stops would close its store during a sync."""
    may_end = threading.Event()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(run, may_end.wait)
        await wait_all_tasks_blocked()
        nursery.cancel_scope.cancel()
        with trio.CancelScope(shield=True):
            await wait_all_tasks_blocked()
        waiting = len(nursery.child_tasks)
        may_end.set()
    assert waiting == 1
