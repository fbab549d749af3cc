"""Chooses, from the ordinary run of a test, the calls that are worth repeating. A test without such a call does not run again."""

from collections.abc import Sequence
from types import CodeType
from typing import Any

import attrs

from trinamo.access.operations import changes_tables
from trinamo.chaos.runs import Request, Site
from trinamo.chaos.suite import Suite
from trinamo.testing.callers.senders import SdkCall
from trinamo.testing.chaos.hazards import Hazards
from trinamo.testing.chaos.invocations import can_be_invoked
from trinamo.testing.chaos.visits import Name, Visit, Visits, is_about_items


@attrs.define
class Choice:
    """What is to be examined in one test."""

    calls: dict[Name, list[Request]] = attrs.Factory(dict)
    """The chosen calls, with their requests."""
    functions: set[CodeType] = attrs.Factory(set)
    """All functions that can be called again. The calls that were not chosen can still be second callers."""
    modules: list[dict[str, Any]] = attrs.Factory(list)
    sites: set[Site] = attrs.Factory(set)
    """Those of all its calls. The test is listed with a bug that another test shows there."""
    needs_whole_runs: bool = False
    with_effects: set[Name] = attrs.Factory(set)
    """The chosen calls that can reach an allowed side effect."""
    has_skipped_effects: bool = False

    @property
    def chosen_sites(self) -> set[Site]:
        return {each.site for requests in self.calls.values() for each in requests if is_about_items(each)}

    def __bool__(self) -> bool:
        return bool(self.calls) or self.needs_whole_runs


def choose(
    suite: Suite, visits: Visits, kinds: Sequence[str], obstacle: str | None, test: str, hazards: Hazards
) -> Choice:
    """Show the calls of a test to the suite. `obstacle` is a key of `coverage.REASONS` if none of them can be repeated."""
    choice, last_writer = Choice(modules=list(visits.modules.values())), None
    for visit in list(visits.by_entry.values()):
        suite.observe(visit.requests, arranges=visit.stack.arranges, test=test)
        if visit.stack.arranges or not visit.sites:
            continue
        choice.sites |= visit.sites
        reason = obstacle or _obstacle(visit)
        if reason and hazards.forbidden:
            hazards.list_effect(hazards.forbidden[0], visit.sites, suite.coverage)
            choice.has_skipped_effects = True
        elif reason:
            suite.coverage.skip(visit.sites, reason)
            choice.needs_whole_runs |= suite.is_new_path(visit.requests, (reason, tuple(kinds)))
        elif hazards.skips(visit.first, visit.sites, suite.coverage):
            choice.has_skipped_effects = True
        else:
            choice.functions.add(visit.function)
            has_effects = hazards.has_allowed_effects(visit.first)
            # The last writer is the second caller of a race.
            if suite.is_new_path(
                visit.requests, (last_writer, tuple(kinds), has_effects, hazards.repeats_effects)
            ):
                choice.calls[visit.name] = visit.requests
                choice.with_effects.update([visit.name] * has_effects)
            if visit.wrote:
                last_writer = visit.function
    return choice


def repeatable(visits: Visits) -> list[SdkCall]:
    """Return the first request of each call that chaos could repeat, apart from side effects."""
    return [
        each.first
        for each in list(visits.by_entry.values())
        if each.sites and not (each.stack.arranges or _obstacle(each))
    ]


def _obstacle(visit: Visit) -> str | None:
    stack = visit.stack
    if stack.in_trigger or not (stack.in_test_client or any(line.in_test for line in stack.lines)):
        return "background"
    # No undo removes a table, so the test's own call would fail after a repeat.
    if any(changes_tables(each.operation) and not each.error for each in visit.requests):
        return "tables"
    return None if can_be_invoked(visit.function) else "entry"
