"""The systematic part of the search: one fault at each request of an undisturbed run. Pure.

Each round tries one variant of a fault at all requests. So a sweep that is cut short has tried the most productive faults everywhere.
"""

from collections.abc import Callable, Collection, Hashable, Iterator
from itertools import groupby
from typing import Final, NamedTuple

from trinamo.access.operations import Trait
from trinamo.testing.simulation.plans import FaultKind, InjectedFault, LateStart, RunPlan
from trinamo.testing.simulation.polling import exchange_of
from trinamo.testing.simulation.records import Attempt, RunRecord

STAGGER_MS: Final = 1_000
RETRIES_MAX: Final = 10  # the attempts of boto3 and of our client; PynamoDB makes fewer


class _Round(NamedTuple):
    kind: FaultKind
    size: int = 0
    after: int | None = None
    """The round can differ from the one with this size only if the other callers made as many writes."""


_ROUNDS: Final = (
    _Round(FaultKind.HOLD, 1),
    _Round(FaultKind.LOST_ANSWER),
    _Round(FaultKind.STALE_READS, 1),
    _Round(FaultKind.KILL),
    _Round(FaultKind.DELAYED_RETRY, 1),
    _Round(FaultKind.HOLD, 2, after=1),
    _Round(FaultKind.CRASH),
    _Round(FaultKind.THROTTLE, 1),
    _Round(FaultKind.DELAYED_RETRY, 2, after=1),
    _Round(FaultKind.HOLD, 3, after=2),
    _Round(FaultKind.STALE_READS),
    _Round(FaultKind.THROTTLE, RETRIES_MAX),
    _Round(FaultKind.KILL, 1),
    _Round(FaultKind.PARTITION),
    _Round(FaultKind.HOLD, 0, after=3),
    _Round(FaultKind.DELAYED_RETRY, 0, after=2),
)


def sweep(undisturbed: RunRecord, kinds: Collection[FaultKind], run: Callable[[RunPlan], RunRecord]) -> None:
    """Call `run` for each plan, with callers that start together and a second apart. `run` ends the sweep by raising."""
    bases = [undisturbed]
    late = [LateStart(name, place * STAGGER_MS) for place, name in enumerate(undisturbed.callers) if place]
    if late:
        bases.append(run(RunPlan(starts=tuple(late))))
    places = [(base.plan, attempt) for base in bases for attempt in _worth_disturbing(base)]
    overtaken: set[tuple[Attempt, FaultKind, int]] = set()
    for kind, size, after in (each for each in _ROUNDS if each.kind in kinds):
        for plan, attempt in places:
            is_new = after is None or (attempt, kind, after) in overtaken
            if is_new and _matters(attempt, kind, size):
                fault = InjectedFault(attempt.caller, attempt.number, kind, size)
                if run(plan._replace(faults=(fault,))).was_overtaken:
                    overtaken.add((attempt, kind, size))


def _worth_disturbing(base: RunRecord) -> Iterator[Attempt]:
    """Yield the requests of the callers. Of equal polls between two writes of a caller, yield the first and the last."""
    for name in base.callers:
        own = [each for each in base.attempts if each.caller == name and each.may_be_disturbed]
        for _, group in groupby(own, lambda each: each if each.wrote else None):
            polls: dict[Hashable, list[Attempt]] = {}
            for attempt in group:
                polls.setdefault(exchange_of(attempt), []).append(attempt)
            ends = {each for alike in polls.values() for each in (alike[0], alike[-1])}
            yield from sorted(ends, key=lambda each: each.number)


def _matters(attempt: Attempt, kind: FaultKind, size: int) -> bool:
    if not attempt.fits(kind):
        return False
    match kind:
        case FaultKind.STALE_READS:
            return attempt.missable > (0 if size else 1)
        case FaultKind.HOLD:
            return Trait.ITEMS in attempt.traits or Trait.STREAM in attempt.traits or attempt.writes
        case FaultKind.THROTTLE:
            return True
        case FaultKind.KILL:
            return attempt.wrote or not size
        case _:
            return attempt.wrote
