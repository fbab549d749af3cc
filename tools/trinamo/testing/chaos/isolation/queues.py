"""Keeps a final flush from waiting for a library's worker that can no longer send."""

import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from queue import Empty, Queue
from typing import Any
from weakref import WeakSet

from trinamo.testing.chaos.isolation.exit_handlers import OBJECTS_MAX, may_have_buffers
from trinamo.testing.patches.support import replace
from trinamo.testing.side_effects.objects import Snapshot

_abandoned: WeakSet[Queue[Any]] = WeakSet()


@contextmanager
def emptied_afterward(queues: Iterable[Queue[Any]]) -> Iterator[None]:
    """Drop what the block puts into these queues. A queue that still has data of the ordinary run is left alone."""
    empty = [each for each in queues if each.empty()]
    try:
        yield
    finally:
        for each in empty:
            with suppress(Empty, ValueError):  # another thread also takes items
                for _ in range(each.qsize()):
                    each.get_nowait()
                    each.task_done()


def skip_joins_of_abandoned_queues() -> None:
    """Install the patch, which stays for the life of the process."""

    @replace(Queue, "join")
    def join(queue: Queue[Any]) -> None:
        with queue.all_tasks_done:
            queue.all_tasks_done.wait_for(lambda: not queue.unfinished_tasks or queue in _abandoned)


def abandon_queues_of(worker: threading.Thread) -> None:
    """End the waits for a stopped worker, which may retry for many minutes."""
    for each in Snapshot.of([vars(worker)], may_have_buffers, OBJECTS_MAX).reached:
        if type(each) is Queue:
            with each.all_tasks_done:
                _abandoned.add(each)
                each.all_tasks_done.notify_all()
