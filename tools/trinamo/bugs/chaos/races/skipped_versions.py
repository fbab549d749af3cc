"""Gives a lost update better evidence than a skipped version.

    item = load(key); save(item | patch | {"version": item["version"] + 1})

Two equal calls store the same data, so their race shows only "version 3, but actually 2". That looks harmless. The race stays
confirmed in any case, since a function may hand out version numbers.
"""

from collections.abc import Iterable
from contextlib import suppress

import attrs

from trinamo.bugs.chaos import hints
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Trial, Verdict
from trinamo.bugs.chaos.records.runs import Abandoned


def with_lost_data(call: ExaminedCall, verdict: Verdict, checks: Iterable[Check]) -> Trial[Verdict]:
    """Let a confirmed race show the data that one of `checks` loses at its write, if so far only a version differs.

    The verdict keeps its level, and its requests, by which a baseline knows it.
    """
    names = _differing(call, verdict) if verdict.confirmed else set()
    if not names or not all(map(_is_version, names)):
        return verdict
    best = None
    for check in (each for each in checks if each.request.site == verdict.request.site):
        with suppress(Abandoned):  # the race is a fact, even without the better example
            lost = yield from check.experiment()
            if lost and _shows_data(call, lost):
                if any(lost.strength):
                    best = lost
                    break
                best = best or lost  # its attribute may be constant, so a later check may do better
    if best is None:
        return verdict
    text = f"{best.text}. In another run, two callers stored the same {min(names)}"
    return attrs.evolve(verdict, text=text, compared=best.compared)


def _is_version(name: str) -> bool:
    return hints.mentions(name, hints.VERSION)


def _differing(call: ExaminedCall, verdict: Verdict) -> set[str]:
    """Return the attributes in which the tables differ, apart from times. None count if a message shows the harm."""
    if verdict.compared is None:
        return set()
    serial, raced = verdict.compared
    difference = call.noise.difference([serial], [raced])
    paths = difference.tables - difference.shifts.keys()
    return set() if raced.sent > serial.sent else {path[-1] for path in paths}


def _shows_data(call: ExaminedCall, lost: Verdict) -> bool:
    """A caller that fails has only rejected B's made-up value, as a schema does."""
    fails = any(result.failed for run in lost.compared or () for result in run.results.values())
    return not fails and not all(map(_is_version, _differing(call, lost)))
