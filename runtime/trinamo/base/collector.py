"""Pauses of Python's garbage collector.

It would visit a large tree again and again while that grows, which takes five times as long as to build it, and finds nothing: a
tree has no cycles. Pauses may overlap: the collector runs again after the last one. They may be those of several threads, since
tests can have a cluster in each.
"""

import gc
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

OBJECTS_MAX: Final = 2_000_000
"""The new objects after which the collector runs even in a pause. Otherwise garbage would grow without a bound during a long one.
The largest request has fewer."""
RARE_OBJECTS: Final = 50_000
FROZEN_MIN: Final = 10_000  # some versions of Python freeze a few hundred objects themselves

_pauses = 0
_thresholds = (0, 0, 0)


def pause_collector() -> None:
    """Begin a pause."""
    global _pauses, _thresholds
    _pauses += 1
    thresholds = gc.get_threshold()
    if thresholds[0] != OBJECTS_MAX:  # another thread may begin a pause here too
        _thresholds = thresholds
        gc.set_threshold(OBJECTS_MAX, *thresholds[1:])


def resume_collector() -> None:
    """End a pause."""
    global _pauses
    _pauses -= 1
    if not _pauses and gc.get_threshold()[0] == OBJECTS_MAX:  # otherwise the program has set its own
        gc.set_threshold(*_thresholds)


@contextmanager
def collecting_at_end() -> Iterator[None]:
    """Collect the new objects after the block, and within it only after `RARE_OBJECTS` of them.

    Most objects are then freed before a collection visits them, and never reach the oldest generation.
    """
    thresholds, counts = gc.get_threshold(), gc.get_count()
    if 0 < thresholds[0] < RARE_OBJECTS:
        gc.set_threshold(RARE_OBJECTS, *thresholds[1:])
    try:
        yield
    finally:
        gc.collect(0 if gc.get_count()[1:] == counts[1:] else 1)  # a collection has made some of them older
        if gc.get_threshold()[0] == RARE_OBJECTS:  # otherwise the program has set its own
            gc.set_threshold(*thresholds)


@contextmanager
def collector_paused() -> Iterator[None]:
    """Pause for a block that does not wait, so that no other task runs in the pause."""
    pause_collector()
    try:
        yield
    finally:
        resume_collector()


def collect_if_cheap() -> None:
    """Collect all generations if the program has frozen its modules, as a server has. In a test process, it could take a second."""
    if gc.get_freeze_count() > FROZEN_MIN:
        gc.collect()


@contextmanager
def importing() -> Iterator[None]:
    """Pause while many modules are imported. What they create is never freed, so it skips the young generations."""
    modules = len(sys.modules)
    pause_collector()
    try:
        yield
    finally:
        # Objects that the program has frozen must stay so. Counting them visits each one, which is slow in a large suite.
        if len(sys.modules) != modules and not gc.get_freeze_count():
            gc.freeze()
            gc.unfreeze()  # into the oldest generation
        resume_collector()
