"""Keeps a final flush from waiting for a library's worker that can no longer send.

Many libraries put their data into a `Queue` for a worker thread, and call `Queue.join` at the end. That would hang in two cases:

* An early exit handler has ended the worker, and repeats have filled the queue since. `emptied_afterward` drops these items.
* In a hidden execution, the worker lives on, but the gate stops its contacts. Its queues are then *abandoned*, so that
  `join` returns at once.
"""

import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from queue import Empty, Queue
from typing import Any
from weakref import WeakSet

from trinamo.testing.chaos_adapter.isolation.exit_handlers import OBJECTS_MAX, may_have_buffers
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
        for queue in empty:
            with suppress(Empty, ValueError):  # another thread also takes items
                for _ in range(queue.qsize()):
                    queue.get_nowait()
                    queue.task_done()


def skip_joins_of_abandoned_queues() -> None:
    """Install the patch, which stays for the life of the process."""

    @replace(Queue, "join")
    def join(queue: Queue[Any]) -> None:
        # This is `Queue.join` with one more reason to return. `all_tasks_done` is the condition variable on which it waits.
        with queue.all_tasks_done:
            queue.all_tasks_done.wait_for(lambda: not queue.unfinished_tasks or queue in _abandoned)


def abandon_queues_of(worker: threading.Thread) -> None:
    """End the waits for a stopped worker, which may retry for many minutes.

    Its queues are those that the thread's attributes lead to, such as its target and its arguments.
    """
    for each in Snapshot.of([vars(worker)], may_have_buffers, OBJECTS_MAX).reached:
        if type(each) is Queue:
            with each.all_tasks_done:
                _abandoned.add(each)
                each.all_tasks_done.notify_all()
