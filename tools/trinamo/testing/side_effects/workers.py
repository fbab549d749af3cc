"""Senses work that a call leaves for a background thread of a library, such as an event for an analytics service.

That thread sends it later, with no line of the project on its stack. To stop it there would also lose the test's own work.
"""

import functools
import queue
import threading
from typing import Any, Final
from weakref import WeakKeyDictionary

from trinamo.testing.side_effects.contacts import Contact, before_call, before_library_call
from trinamo.testing.side_effects.origins import calling_library

_WITHOUT_EFFECTS: Final = frozenset(
    {"anyio", "trio", "starlette", "urllib3", "botocore", "s3transfer", "moto", "watchtower", "execnet", "xdist", "trinamo"}
)  # fmt: skip
"""Their queues hold connections, or work that is sensed or mocked where it runs."""

_consumers: WeakKeyDictionary[Any, str] = WeakKeyDictionary()


@functools.cache
def install() -> None:
    before_call(queue.Queue, "get", _on_get)
    before_call(queue.Queue, "put", _on_put)
    before_library_call("sentry_sdk.worker:BackgroundWorker.submit", lambda *_: _handoff("sentry_sdk"))


def _on_get(jobs: Any, *_: Any) -> None:
    is_new = threading.current_thread() is not threading.main_thread() and jobs not in _consumers
    if is_new and (library := calling_library()) and library not in _WITHOUT_EFFECTS:
        _consumers[jobs] = library


def _on_put(jobs: Any, *_: Any) -> Contact | None:
    return _handoff(_consumers[jobs]) if jobs in _consumers else None


def _handoff(library: str) -> Contact:
    return Contact(f"hands work to a thread of {library}")
