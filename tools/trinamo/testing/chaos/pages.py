"""Gives a call its results in several pages, and lets its batches succeed only in part."""

from collections.abc import Iterator
from functools import partial

from trinamo.server.layers.chaos.behaviours import BATCHES, PAGES
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.excuses import is_excused
from trinamo.testing.chaos.repeats import Repeat, Repeater, Scenario


def examine(call: Repeater) -> Iterator[Discovery]:
    for plan, _ in call.plans(PAGES | BATCHES):
        if plan in call.usual.trial.candidates:
            found = call.verdict(partial(_judge, call), Scenario(plan), Scenario())
            yield from [found] if found else []


def _judge(call: Repeater, cut: Repeat, usual: Repeat) -> Discovery | None:
    if not cut.trial.disturbances or call.same(cut, usual):
        return None
    first = cut.trial.disturbances[0]
    if first.sent is None or is_excused(first, cut.trial, usual.trial, cut.ending.error):
        return None
    return call.discovery(first.plan.behaviour, cut, first.sent, first.text)
