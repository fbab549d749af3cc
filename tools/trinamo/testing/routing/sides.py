"""Makes threads take turns if they send requests for different sides.

With `--trinamo`, moto's clients and those of the project's endpoint have separate data. The cluster holds the data of one side at
a time, and changes it when a request for the other side comes. Without turns, an earlier request could arrive after that change.
aiobotocore's requests do not take turns, so a test must not send them to both sides at once.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

WAIT_MAX_S: Final = 10.0  # a request that is under way may itself wait for the other thread


class Sides:
    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._queue: list[tuple[int, object]] = []
        """The thread and the side of each request that is under way or waits, in the order of arrival."""

    @contextmanager
    def turn(self, side: object) -> Iterator[None]:
        """Wait for the earlier requests that other threads send for another side."""
        entry = thread, _ = threading.get_ident(), side

        def is_free() -> bool:
            """Whether all requests before this thread's first one are for the same side."""
            place = next(place for place, each in enumerate(self._queue) if each[0] == thread)
            return all(other == side for _, other in self._queue[:place])

        try:
            with self._changed:
                self._queue.append(entry)
                self._changed.wait_for(is_free, WAIT_MAX_S)
            yield
        finally:
            with self._changed:
                self._queue = [each for each in self._queue if each is not entry]
                self._changed.notify_all()
