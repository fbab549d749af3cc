"""Makes the order of Trio's tasks follow a seed.

Trio has no public switch for its scheduler's order or seed, so this module touches its internals, as pytest-trio does
for Hypothesis. With the switch on, Trio sorts each batch of runnable tasks by age and shuffles it with its own random
generator. Trio has one generator for the process, and other threads may run clusters of their own meanwhile, so each
thread that runs a seed gets its own. The sorting changes nothing in other threads, since Trio shuffles afterwards.

One order remains undetermined: that in which tasks of one cancelled scope, or of scopes with equal deadlines, run their
abort functions. So no abort function may have an effect whose order can be observed.
"""

import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from random import Random
from typing import Any

import trio

from trinamo.base.libraries import UnsupportedLibrary, unsupported

_run: Any = sys.modules.get("trio._core._run")
_lock = threading.Lock()
_seeded: dict[int, list[Random]] = {}  # by thread; the last one counts


class _ThreadRandom(Random):
    """Trio's random generator: that of the seed in a thread that runs one, and the former one elsewhere."""

    def __init__(self) -> None:
        self.elsewhere: Random = _run._r
        self.was_sorting: bool = _run._ALLOW_DETERMINISTIC_SCHEDULING
        super().__init__(0)

    def random(self) -> float:
        return self._here().random()

    def getrandbits(self, k: int, /) -> int:
        return self._here().getrandbits(k)

    def _here(self) -> Random:
        here = _seeded.get(threading.get_ident())
        return here[-1] if here else self.elsewhere


@contextmanager
def _checked(effect: str) -> Iterator[None]:
    try:
        yield
    except AttributeError as error:
        raise UnsupportedLibrary(unsupported("trio", trio.__version__, error.name, effect)) from None


@contextmanager
def seeded_scheduler(seed: str) -> Iterator[None]:
    """Let `seed` decide the order of Trio's tasks in this thread. The event loop may already be running."""
    thread = threading.get_ident()
    generator = Random(seed)  # a string is seeded by its SHA-512, whatever PYTHONHASHSEED says
    with _lock, _checked("a seed cannot decide the order of tasks"):
        if not isinstance(_run._r, _ThreadRandom):
            _run._r, _run._ALLOW_DETERMINISTIC_SCHEDULING = _ThreadRandom(), True
        _seeded.setdefault(thread, []).append(generator)
    try:
        yield
    finally:
        with _lock:
            _seeded[thread].remove(generator)
            if not _seeded[thread]:
                del _seeded[thread]
            if not _seeded and isinstance(ours := _run._r, _ThreadRandom):
                _run._r, _run._ALLOW_DETERMINISTIC_SCHEDULING = ours.elsewhere, ours.was_sorting


@_checked("a simulation cannot cancel its tasks")
def remove_shields(scope: trio.CancelScope) -> None:
    """Let the cancellation of a scope reach all tasks within it, even those in shielded scopes."""
    statuses = [scope._cancel_status]
    while statuses:
        status = statuses.pop()
        assert status is not None, "the scope is entered"
        status._scope.shield = False
        statuses += status.children
