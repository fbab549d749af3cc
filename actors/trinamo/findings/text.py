"""Findings as text for a terminal. Only the first line of a finding is not indented."""

import textwrap
from collections.abc import Iterator, Sequence
from typing import Final

from trinamo.base.text import printable
from trinamo.findings.model import Finding, Location, Step
from trinamo.findings.report import Group

WIDTH: Final = 100
LISTED_MAX: Final = 10  # tests or lines under a finding

_INDENT: Final = " " * 12
_COLUMN: Final = 45  # the width of one caller's steps


def headline(finding: Finding) -> str:
    """Return a line that begins with the place, in the form that editors and terminals turn into a link."""
    place = finding.lines[0] if finding.lines else f"table {finding.table}"
    level = "confirmed" if finding.confirmed else "advice"
    return printable(f"{place}: {level}: {finding.title} [{finding.kind}]")


def lines_of(group: Group) -> Iterator[str]:
    first = group.first
    yield headline(first)
    if first.lines:
        line, *callers = first.lines
        yield from _listed("code", [line.code] if line.code else [])
        chain = [line.function, *(f"called from {_named(each)}" for each in callers)]
        yield from _listed("in", list(filter(None, chain)))
    yield from _row("request", first.request)
    yield from _row("seen", first.evidence + (f" ({group.times:,} times)" if group.times > 1 else ""))
    yield from _side_by_side(first.steps)
    yield from _listed("expected", first.expected, wrap=True)
    yield from _listed("actual", first.actual, wrap=True)
    shown = {*first.lines, *(step.location for step in first.steps)}
    involved = [each for each in group.locations if each not in shown and not each.in_test]
    yield from _listed("involves", list(map(_named, involved)))
    yield from _row("cost", first.cost)
    yield from _row("why", first.why)
    yield from _row("fix", first.fix)
    for other in group.other_kinds:
        yield from _row("also", f"{other.title} [{other.kind}]. {other.fix}")
    yield from _listed("tests", group.tests)
    yield from _listed("repeat", [first.repeat] if first.repeat else [])
    yield from _listed("accept", [first.accept] if first.accept else [])


def totals(groups: Sequence[Group]) -> str:
    confirmed = sum(each.first.confirmed for each in groups)
    if not groups:
        return "no findings"
    return f"{counted(len(groups), 'finding')}: {confirmed} confirmed, {len(groups) - confirmed} advice"


def counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'s' * (count != 1)}"


def _named(location: Location) -> str:
    return f"{location} in {location.function}" if location.function else str(location)


def _label(label: str) -> str:
    return (f"  {label}:" if label else "").ljust(len(_INDENT))


def _row(label: str, text: str) -> list[str]:
    return textwrap.wrap(
        printable(text),
        WIDTH,
        initial_indent=_label(label),
        subsequent_indent=_INDENT,
        break_long_words=False,
        break_on_hyphens=False,
    )


def _listed(label: str, entries: Sequence[str], *, wrap: bool = False) -> Iterator[str]:
    """Yield a line for each entry. Code and commands are not wrapped, so that they can be copied."""
    for entry in entries[:LISTED_MAX]:
        yield from _row(label, entry) if wrap else [_label(label) + printable(entry)]
        label = ""
    if len(entries) > LISTED_MAX:
        yield f"{_INDENT}and {len(entries) - LISTED_MAX:,} more"


def _side_by_side(steps: Sequence[Step]) -> Iterator[str]:
    if not steps:
        return
    yield ""
    yield _columns("", "caller A", "caller B")
    yield _columns("", "-" * _COLUMN, "-" * _COLUMN)
    for number, step in enumerate(steps, 1):
        for index, part in enumerate(_cell(step)):
            cells = (part, "") if step.caller == "A" else ("", part)
            yield _columns("" if index else str(number), *cells)
    yield ""


def _cell(step: Step) -> Iterator[str]:
    operation, _, details = step.text.partition(" ")
    texts = [step.text] if step.location is None else [f"{operation} at {step.location}", f"  {details}"]
    for text in texts:
        yield from textwrap.wrap(printable(text), _COLUMN, subsequent_indent="  ")


def _columns(number: str, left: str, right: str) -> str:
    return f"{number:>4}  {left:<{_COLUMN}} | {right}".rstrip()
