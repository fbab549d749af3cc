"""Finds the order in which writes have taken effect, so that the timeline shows them in that order.

The responses of one instant come in any order, so they do not tell. But all requests enter through one node, and a partition
evaluates that node's messages in the order of their sending. So each write gets a *rank* when the node sends its message.
This module only observes, because replay tokens depend on the schedule.
"""

import itertools
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from trinamo.partition.evaluation.registry import EVALUATORS
from trinamo.sim.world.delays import Sent
from trinamo.testing.simulation.records import Attempt, TimelineEvent

_performed: ContextVar[Attempt | None] = ContextVar("trinamo_attempt", default=None)
_ranks: Final = itertools.count(1)


def rank_write(sent: Sent) -> None:
    """Give the present request the next rank if a node's message is a write. Its last write before the response counts.

    The simulated network calls this for each message, as a rule for delays that never delays.
    """
    attempt = _performed.get()
    # An attempt has no `status` until it is answered. `EVALUATORS` has the types of the messages that write.
    if attempt is not None and not attempt.status and type(sent.message) in EVALUATORS:
        attempt.write_rank = next(_ranks)


@contextmanager
def ranking(attempt: Attempt) -> Iterator[None]:
    """Tell `rank_write` which request the block performs."""
    token = _performed.set(attempt)
    try:
        yield
    finally:
        _performed.reset(token)


def in_order_of_effect(events: Sequence[TimelineEvent]) -> Iterator[TimelineEvent]:
    """Yield the events with the writes of each instant sorted by rank.

    A write only moves up, in front of writes with a greater rank. So it stays before what its caller does next.
    """
    for _, instant in itertools.groupby(events, lambda each: each.time):
        ordered: list[TimelineEvent] = []
        for event in instant:
            later = (at for at, each in enumerate(ordered) if 0 < _rank_of(event) < _rank_of(each))
            ordered.insert(next(later, len(ordered)), event)
        yield from ordered


def _rank_of(event: TimelineEvent) -> int:
    return event.attempt.write_rank if event.attempt is not None and event.is_answer else 0
