"""Explains to the user why a call in an older thread was not examined.

A fixture may start a server in a thread, and never stop it. That thread then also handles the calls of the second pass. Python
3.11 cannot trace a thread that is already running, so chaos cannot catch these calls. The message names the fixture to change.
"""

import threading
from contextlib import suppress
from weakref import WeakKeyDictionary

from trinamo.testing.callers.causes import before_thread_start
from trinamo.testing.side_effects.origins import present_fixture

_fixtures = WeakKeyDictionary[threading.Thread, str]()
"""The name of the fixture that has started each thread, or ""."""


def watch_thread_starts() -> None:
    if _note_fixture not in before_thread_start:
        before_thread_start.append(_note_fixture)


def _note_fixture(thread: threading.Thread) -> None:
    """Note which fixture starts a thread. A thread that a server starts belongs to the fixture that has started the server."""
    fixture, _ = present_fixture()
    with suppress(TypeError):  # a subclass of Thread may have no hash
        _fixtures[thread] = fixture.argname if fixture else _fixtures.get(threading.current_thread(), "")


def why_untraced(thread: threading.Thread) -> str:
    """Return why the calls in an older thread were not examined, with the remedy."""
    fixture = next((name for each, name in list(_fixtures.items()) if each is thread), "")
    remedy = f"stop it at the end of the fixture `{fixture}`" if fixture else "start and stop it in a fixture"
    return (
        f"the call runs in a server or thread that outlives the tests; {remedy}, or use Python 3.12 or later"
    )
