"""Chooses, from the ordinary run of each test, the calls that are worth repeating.

Most calls of a suite take a path that another test has taken too. Only the first `SAME_PATH_MAX` of them are examined, and a test
without any other call does not run again. That keeps the cost of a large suite low.
"""

from collections import Counter
from collections.abc import Hashable, Sequence
from types import CodeType
from typing import Any, Final

import attrs

from trinamo.access.operations import changes_tables
from trinamo.chaos.behaviours import Behaviour
from trinamo.testing.chaos.invocations import can_be_invoked
from trinamo.testing.chaos.trial import Sent, Trial, Visit, shape_of

SAME_PATH_MAX: Final = 2


@attrs.define
class Choice:
    """What is to be examined in one test. A call is named by the lines of the test and the function that they enter."""

    paths: dict[Hashable, set[tuple[Hashable, ...]]] = attrs.Factory(dict)
    """The shapes of the chosen calls, by their names."""
    functions: set[CodeType] = attrs.Factory(set)
    """All functions that the test enters. The calls that were not chosen can still be second callers."""
    modules: dict[int, dict[str, Any]] = attrs.Factory(dict)
    """The globals of the modules that lead to requests."""
    skipped: Counter[str] = attrs.Factory(Counter)
    keys: dict[Hashable, None] = attrs.Factory(dict)
    """The paths of all its calls, under which it is listed if another test shows a bug there."""
    sites: set[Hashable] = attrs.Factory(set)
    needs_whole_runs: bool = False

    def __bool__(self) -> bool:
        return bool(self.paths) or self.needs_whole_runs


class Selection:
    """Counts the paths of all tests of a process."""

    def __init__(self) -> None:
        self._seen: Counter[Hashable] = Counter()

    def choose(self, usual: Trial, kinds: Sequence[str], *, can_repeat_calls: bool) -> Choice:
        """`kinds` are those that the test does not accept."""
        choice, previous = Choice(), None
        choice.needs_whole_runs = any(
            plan.behaviour is Behaviour.DUPLICATE_RECORDS for plan in usual.candidates
        )
        choice.modules = {id(line.globals): line.globals for sent in usual.sent for line in sent.site}
        choice.sites = {sent.site for sent in usual.sent}
        for visit, requests in by_visit(usual).items():
            shape = shape_of(requests)
            reason = _obstacle(visit, requests) if can_repeat_calls else "environment"
            # The data decides which disturbances have an effect. The previous writer is the second caller of a race.
            key = (
                tuple(dict.fromkeys(zip(shape, map(_size, requests), strict=True))),
                previous,
                reason,
                tuple(kinds),
            )
            previous = visit.function if visit.written else previous
            self._seen[key] += 1
            is_new = self._seen[key] <= SAME_PATH_MAX
            choice.keys[shape] = None
            if reason is not None:
                choice.skipped[reason] += 1
                choice.needs_whole_runs |= visit.function in usual.candidates.values()
                continue
            choice.functions.add(visit.function)
            if is_new:
                choice.paths.setdefault(visit.name[0], set()).add(shape)
        return choice


def by_visit(trial: Trial) -> dict[Visit, list[Sent]]:
    found: dict[Visit, list[Sent]] = {}
    for sent in trial.sent:
        found.setdefault(sent.visit, []).append(sent)
    return found


def _obstacle(visit: Visit, requests: Sequence[Sent]) -> str | None:
    stack = requests[0].call.stack
    if stack.in_trigger or not (stack.in_test_client or any(line.in_test for line in stack.lines)):
        return "background"
    # No undo removes a table, so the test's own call would fail after a repeat.
    if any(changes_tables(sent.call.operation) and isinstance(sent.answer, bytes) for sent in requests):
        return "tables"
    return None if can_be_invoked(visit.function) else "entry"


def _size(sent: Sent) -> Hashable:
    """Return whether a request has had no item, one or several, and whether a filter has dropped any."""
    response = sent.response
    count = response.get("Count", len(response.get("Items", ())) + ("Item" in response))
    return min(count, 2), min(len(sent.accesses), 2), response.get("ScannedCount", count) > count
