"""What a report says about one bug. The terminal, the HTML report and the console show the same rows."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import attrs

from trinamo.bugs.findings.bugs import Group
from trinamo.bugs.findings.closing import closing_notes
from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.pointers import explain_command


class DetailRow(NamedTuple):
    """One labeled part of a bug's details."""

    label: str
    entries: Sequence[str]
    is_code: bool = False
    """Whether it must stay as it is, so that it can be copied."""


def rows_of(bug: Group) -> tuple[list[DetailRow], list[DetailRow]]:
    """Return the rows before and after the steps of a race."""
    return _filled(_cause(bug)), _filled(_effect(bug))


def short_rows_of(bug: Group) -> tuple[list[DetailRow], list[DetailRow]]:
    """Leave out each row for which another one does: `code` for the request, `more` for the cause, `repeat` for the tests.

    Advice has only `seen` as its evidence.
    """
    hidden = {"why", "alias", "involves"}
    hidden |= {"request"} if bug.line is not None else set()
    hidden |= {"tests"} if bug.first.repeat else set()
    hidden |= set() if bug.first.confirmed else {"in", "through", "expected", "actual"}
    before, after = ([row for row in rows if row.label not in hidden] for rows in rows_of(bug))
    seen = DetailRow("seen", [bug.first.evidence])  # without the count
    return [seen if row.label == "seen" else row for row in before], after


def tree_of(bug: Group) -> dict[str, Any]:
    before, after = rows_of(bug)
    if notes := list(closing_notes([bug])):
        after.append(DetailRow("note", notes))
    return {
        "kind": bug.first.kind,
        "confirmed": bug.first.confirmed,
        "title": bug.first.title,
        "place": bug.place,
        "cause": [row._asdict() for row in before],
        "steps": [attrs.asdict(step) for step in bug.first.steps],
        "effect": [row._asdict() for row in after],
    }


def named(location: Location) -> str:
    return f"{location} in {location.function}" if location.function else str(location)


def _cause(bug: Group) -> Iterator[DetailRow]:
    first = bug.first
    if bug.line is not None:
        yield DetailRow("code", [bug.line.statement or bug.line.code], is_code=True)
        callers = [f"called from {named(each)}" for each in bug.stack[1:]]
        yield DetailRow("in", [bug.line.function, *callers], is_code=True)
        yield DetailRow("through", [named(each) for each in reversed(bug.through)], is_code=True)
    yield DetailRow("request", [first.request])
    yield DetailRow("seen", [first.evidence + (f" ({bug.times:,} times)" if bug.times > 1 else "")])


def _effect(bug: Group) -> Iterator[DetailRow]:
    first = bug.first
    yield DetailRow("expected", first.expected)
    yield DetailRow("actual", first.actual)
    shown = set(map(str, (*first.lines, *first.catch, *(step.location for step in first.steps))))
    involved = [named(each) for each in bug.locations if str(each) not in shown and not each.in_test]
    yield DetailRow("involves", involved, is_code=True)
    yield DetailRow("cost", [first.cost])
    yield DetailRow("why", [first.why])
    yield DetailRow("fix", [first.fix])
    yield DetailRow("more", [explain_command(first, first.kind)], is_code=True)
    yield DetailRow("also", [f"{each.title} [{each.kind}]: {each.evidence}" for each in bug.other_kinds])
    aliases = {each.id for each in bug.findings if each.id != each.kind}
    yield DetailRow("alias", [", ".join(sorted(aliases))], is_code=True)
    yield DetailRow("tests", bug.tests, is_code=True)
    yield DetailRow("repeat", [first.repeat], is_code=True)
    others = [each.kind for each in bug.other_kinds if each.confirmed and first.accept]
    yield DetailRow("accept", [", ".join([first.accept, *others])], is_code=True)


def _filled(rows: Iterator[DetailRow]) -> list[DetailRow]:
    return [row._replace(entries=list(filter(None, row.entries))) for row in rows if any(row.entries)]
