"""Runs a second caller between two requests of a call, and looks for an outcome that no serial order of the two gives.

Calls with several writes are rarely atomic, and mostly need not be. So an outcome is a race only if it has this cause: the
second caller changes what the first has read, and the first then writes without noticing. A caller whose condition fails has
noticed, and may pass the conflict on.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import groupby
from typing import Final

import attrs

from trinamo.access.accesses import Action
from trinamo.chaos.facts import differing
from trinamo.chaos.reports import RACE, summary_of
from trinamo.server.layers.chaos.verdicts import (
    ACCEPTS_RACE,
    race_verdict,
    refused_sites,
    unguarded,
    unnoticed_writes,
    written,
)
from trinamo.server.layers.chaos.writes import compares_values
from trinamo.testing.chaos.callers import Abandoned
from trinamo.testing.chaos.discoveries import Discovery, Step
from trinamo.testing.chaos.invocations import Invocation
from trinamo.testing.chaos.outcomes import ending_of
from trinamo.testing.chaos.repeats import Repeat, Repeater, Scenario, items_of
from trinamo.testing.chaos.trial import Sent

BOUNDARIES_MAX: Final = 4
STEPS_MAX: Final = 24

_CRASHES: Final = (AttributeError, IndexError, KeyError, TypeError)
_REFUSAL: Final = re.compile(
    r" (False|None|4\d\d|)$|already|duplicate|exist|taken|used|error|fail|conflict|reject|refus|denied|invalid|\bnot?\b",
    re.IGNORECASE,
)
"""Matches the name and value of a fact in the result of a caller that is turned away."""


def boundaries(requests: Sequence[Sent]) -> list[int]:
    """Return the indexes of the requests that follow a read, and that are or precede a write. Each place counts once."""
    last_write = max((index for index, sent in enumerate(requests) if sent.wrote), default=0)
    found = {
        (requests[index - 1].place, requests[index].place): index
        for index in range(last_write, 0, -1)
        if any(map(_is_read, requests[:index]))
    }
    return sorted(found.values(), key=lambda index: (not requests[index].wrote, index))[:BOUNDARIES_MAX]


def examine(
    call: Repeater, first: Invocation, second: Invocation, position: int | None = None
) -> Iterator[Discovery]:
    """Interrupt one call by another, or by itself. `position` is an earlier one of the journal, from which both begin."""
    forward = Scenario(callers=(first, second), position=position)
    backward = Scenario(callers=(second, first), position=position)
    with suppress(Abandoned):
        alone = _of(
            "A", call.usual if first is call.invocation and position is None else call.repeat(forward)
        )
        if any((RACE, sent.site) in call.stage.proven for sent in alone):
            return
        for index in boundaries(alone):
            raced = forward._replace(pause_at=index)
            call.stage.shown.add(RACE)
            if not _has_late_write(call.repeat(raced), index):
                continue
            judge = partial(_judge, call, index, first.code is second.code)
            if found := call.verdict(judge, raced, forward, backward):
                yield found
                break


def _of(caller: str, repeat: Repeat) -> list[Sent]:
    return [sent for sent in repeat.sent if sent.caller == caller]


def _is_read(sent: Sent) -> bool:
    return any(part.action in (Action.GET, Action.SELECT) for part in sent.accesses)


def _has_late_write(raced: Repeat, index: int) -> bool:
    """Whether both callers have written, the first one after its pause, and without giving way to a conflict."""
    return bool(unnoticed_writes(_of("A", raced)[index:]) and written(_of("B", raced)))


def _judge(
    call: Repeater, index: int, is_same_function: bool, raced: Repeat, forward: Repeat, backward: Repeat
) -> Discovery | None:
    first, second, afterwards = _of("A", raced), _of("B", raced), _of("B", backward)
    outdated = [
        sent
        for sent, later in zip(first[:index], afterwards, strict=False)
        if _is_read(sent) and sent.place == later.place and _differ(sent, later)
    ]
    if not outdated or not _has_late_write(raced, index) or _met_unfinished_work(second, forward, backward):
        return None
    endings = (*forward.endings, *backward.endings)
    if not is_same_function and any(type(each.error) in _CRASHES for each in endings):
        return None  # the calls of two tests may expect different kinds of items under one key
    if not is_same_function and all(map(_is_blind_put, second)):
        return None  # it stands for the creation of the item, which would not happen while the item is in use
    journal, late = call.stage.journal, [sent for sent in first[index:] if sent.wrote]
    theirs = items_of(journal, [sent for sent in second if sent.wrote])
    overwrites = [sent for sent in late if items_of(journal, [sent]) & theirs]
    read, write = outdated[-1], (overwrites or unguarded(late, afterwards) or late)[0]
    if any(ACCEPTS_RACE & line.accepted for sent in (read, write) for line in sent.place.lines):
        return None
    serial = forward, backward
    verdict = race_verdict(
        read,
        late,
        afterwards,
        tables_differ=all(call.changed_paths(raced, each) for each in serial),
        results_differ=not any(call.same(raced, each) for each in serial),
        refuses=any(_refuses(each, raced) for each in serial),
        is_same_function=is_same_function,
    )
    if verdict is None:
        return None
    # If a condition compares values, the other function may be the one that breaks the protocol.
    is_at_fault = is_same_function or (bool(overwrites) and not compares_values(write.accesses))
    found = call.discovery(RACE, raced, write, verdict.text, confirmed=verdict.confirmed and is_at_fault)
    related = (line for sent in (read, *second) if sent is read or sent.wrote for line in sent.place.lines)
    expected, actual = call.described(forward, raced)
    return attrs.evolve(
        found,
        text=f"B ran after A's {read.call.operation} at {read.place.lines[0]}, and {verdict.text}",
        related=tuple(
            dict.fromkeys(each for each in related if not each.in_test and each not in found.lines)
        ),
        steps=_steps(raced),
        expected=expected,
        actual=actual,
    )


def _differ(one: Sent, other: Sent) -> bool:
    left, right = (ending_of(each.response, raised=False).facts for each in (one, other))
    return bool(differing(left, right))


def _met_unfinished_work(second: Sequence[Sent], *serial: Repeat) -> bool:
    """Whether a condition has stopped the second caller halfway, which happens in no serial order."""
    return bool(refused_sites(second) - refused_sites(sent for each in serial for sent in each.sent))


def _is_blind_put(sent: Sent) -> bool:
    return all(
        part.action is Action.PUT and not part.members.get("ConditionExpression") for part in sent.accesses
    )


def _refuses(serial: Repeat, raced: Repeat) -> bool:
    """Whether a caller is turned away in serial order. A count of 0 or a flag such as `cached` is no refusal."""
    if any(each.failed or (each.is_empty and not each.facts) for each in serial.endings):
        return True
    return any(_REFUSAL.search(f"{path[-1]} {value}") for path, value in serial.results - raced.results)


def _steps(raced: Repeat) -> tuple[Step, ...]:
    steps = []
    for caller, requests in groupby(raced.sent, lambda sent: sent.caller):
        shown = list(requests)[: STEPS_MAX // 3]
        steps += [
            Step(caller, each.place.lines[0], each.call.operation, summary_of(each.accesses, each.answer))
            for each in shown
        ]
        if caller == "B":
            steps.append(Step("B", None, "", raced.endings[1].text))
    return (*steps, Step("A", None, "", raced.ending.text))
