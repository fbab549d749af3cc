"""Findings as text for a terminal: an index of the confirmed bugs and the best advice, as many details as fit, and a line for each other kind."""

import textwrap
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Final, NamedTuple

from trinamo.base.text import printable
from trinamo.bugs.findings.bugs import Group
from trinamo.bugs.findings.closing import closing_notes
from trinamo.bugs.findings.details import DetailRow, named, rows_of, short_rows_of
from trinamo.bugs.findings.model import Step
from trinamo.bugs.findings.pointers import explain_command
from trinamo.bugs.findings.yields import is_of_a_rare_kind

WIDTH: Final = 100
LISTED_MAX: Final = 10  # tests or lines under a finding
ADVICE_MAX: Final = 5  # a reader skips a longer list, and the real bugs in it
SCREEN_LINES: Final = 60  # without the verbose flag, a longer report is grouped by kind
LINES_MAX: Final = 210  # a longer report gets shorter details

_SHORT_WIDTH: Final = 140
_CALLERS_MAX: Final = 2  # in a short heading
_PLACES_MAX: Final = 5  # after the first, in the one line of a kind
_INDENT: Final = " " * 12
_COLUMN: Final = 45  # the width of one caller's steps


class Printed(NamedTuple):
    """A line of the report. A heading is bold, and red if it names a confirmed bug."""

    text: str
    is_heading: bool = False
    is_red: bool = False


def headline(bug: Group) -> str:
    """Return a line that begins with the place, in the form that editors and terminals turn into a link."""
    return printable(f"{bug.place}: {bug.level}: {bug.first.title} [{bug.first.kind}]")


def label_of(bug: Group) -> str:
    return printable(f"{bug.first.kind} at {bug.place}")


def lines_of(bug: Group) -> Iterator[str]:
    """Yield one bug in full. Only the first line is not indented."""
    yield headline(bug)
    yield from _details(bug)


def closing_lines(bugs: Sequence[Group]) -> Iterator[str]:
    """Yield what a report on these bugs says once, at its end."""
    for note in closing_notes(bugs):
        yield from textwrap.wrap(
            printable(note), _SHORT_WIDTH, break_long_words=False, break_on_hyphens=False
        )


def report_lines(
    bugs: Sequence[Group], html_flag: str, *, all_advice: bool = False, verbose_flag: str = ""
) -> list[Printed]:
    """Return the report on sorted bugs.

    `html_flag` writes the full report, and is empty if it was given. `verbose_flag` shows every row and all advice,
    and is empty if it was given.
    """
    confirmed = sum(bug.first.confirmed for bug in bugs)
    advice = list(_in_turns(bugs[confirmed:]))
    likely = [bug for bug in advice if not all(map(is_of_a_rare_kind, bug.findings))][:ADVICE_MAX]
    shown = [*bugs[:confirmed], *(advice if all_advice else likely)]
    closing = list(map(Printed, closing_lines(shown)))
    closing = [Printed(""), *closing] if closing else []
    lines = [*_fitted(shown, html_flag, LINES_MAX - len(closing), is_short=bool(verbose_flag)), *closing]
    in_full = set(map(id, shown))
    if rest := [bug for bug in bugs if id(bug) not in in_full]:
        flags = " or ".join(filter(None, [verbose_flag, html_flag or "the HTML report"]))
        lines += [Printed("")] * bool(lines)
        lines += [Printed(f"Advice in short ({flags} shows more):"), *_one_line_each(rest)]
    return lines


def _in_turns(advice: Sequence[Group]) -> Iterator[Group]:
    """Yield each rule once before any repeats, so that a noisy rule cannot hide the others."""
    seen: Counter[str] = Counter()
    turns = []
    for at, bug in enumerate(advice):
        seen[bug.first.kind] += 1
        turns.append((seen[bug.first.kind], at))
    return (advice[at] for _, at in sorted(turns))


def _one_line_each(advice: Sequence[Group]) -> Iterator[Printed]:
    """Yield a line for each kind, with its places."""
    for kind in dict.fromkeys(bug.first.kind for bug in advice):
        first, *others = (bug for bug in advice if bug.first.kind == kind)
        places = ", ".join(bug.place for bug in others[:_PLACES_MAX])
        more = f" and {len(others) - _PLACES_MAX:,} more" if len(others) > _PLACES_MAX else ""
        yield Printed(headline(first) + (printable(f"; also at {places}{more}") if others else ""))
        yield from map(Printed, _request_without_line(first))


def _fitted(bugs: Sequence[Group], html_flag: str, room: int, *, is_short: bool) -> list[Printed]:
    index = [Printed(headline(bug), True, bug.first.confirmed) for bug in bugs]
    lines = [*index, *_in_full(bugs, is_short=is_short)]
    if len(lines) <= (SCREEN_LINES if is_short and len(bugs) > 1 else room):
        return lines
    for outcome_lines, with_advice in (1 if is_short else 2, True), (1, True), (1, False):
        lines = [*index, *_by_kind(bugs, outcome_lines, with_advice=with_advice, with_why=not is_short)]
        if len(lines) <= room:
            break
    hint = f"{html_flag} writes all details." if html_flag else "The HTML report has all details."
    if comment := next((bug.first.accept for bug in bugs if bug.first.accept), ""):
        hint += printable(f' To accept a finding, put a comment such as "{comment}" above its line.')
    return [*lines, Printed(""), Printed(hint)]


def _in_full(bugs: Sequence[Group], *, is_short: bool) -> Iterator[Printed]:
    explained: dict[tuple[str, str], Group] = {}
    for bug in bugs:
        if len(bugs) > 1:
            yield from (Printed(""), Printed(label_of(bug), True, bug.first.confirmed))
        yield from map(Printed, _details(bug, explained.get(_explanation(bug)), is_short=is_short))
        explained.setdefault(_explanation(bug), bug)


def _explanation(bug: Group) -> tuple[str, str]:
    return bug.first.why, bug.first.fix


def _details(bug: Group, explained_at: Group | None = None, *, is_short: bool = False) -> Iterator[str]:
    before, after = short_rows_of(bug) if is_short else rows_of(bug)
    if explained_at is not None:
        reference = DetailRow("fix", [f"as for {explained_at.place}"])
        after = [
            reference if row.label == "fix" else row for row in after if row.label not in ("why", "more")
        ]
    yield from (line for row in before for line in _listed(row))
    yield from _side_by_side(bug.first.steps)
    yield from (line for row in after for line in _listed(row))


def _by_kind(
    bugs: Sequence[Group], outcome_lines: int, *, with_advice: bool, with_why: bool
) -> Iterator[Printed]:
    for kind in dict.fromkeys(bug.first.kind for bug in bugs):
        of_kind = [bug for bug in bugs if bug.first.kind == kind]
        # The fixes of one kind can differ, as for a race on a number and a race on a set.
        fixed_at: dict[str, Group] = {}
        whys, fixes = {bug.first.why for bug in of_kind if with_why}, {bug.first.fix for bug in of_kind}
        shared = [text for texts in (whys, fixes) if len(texts) == 1 for text in texts if text]
        explanation = " ".join([f"{kind}:", *shared])
        yield Printed("")
        yield from (Printed(line, True) for line in textwrap.wrap(printable(explanation), _SHORT_WIDTH))
        yield Printed(printable(f"  more: {explain_command(of_kind[0].first, kind)}"))
        for bug in of_kind:
            if bug.first.confirmed:
                yield from map(Printed, _in_short(bug, outcome_lines))
            elif with_advice:
                lines = 3 if bug.callers else 2
                yield from map(Printed, _cut(f"{_short_heading(bug)}: ", bug.first.evidence, lines))
                yield from map(Printed, _request_without_line(bug))
            else:
                continue
            if len(fixes) > 1:
                earliest = fixed_at.setdefault(bug.first.fix, bug)
                fix = bug.first.fix if earliest is bug else f"as for {earliest.place}"
                yield from map(Printed, _cut("    fix:      ", fix, None))


def _in_short(bug: Group, outcome_lines: int) -> Iterator[str]:
    first = bug.first
    yield _short_heading(bug)
    yield from _request_without_line(bug)
    yield from _cut(
        "    seen:     ", first.evidence, 2 if bug.line else 4
    )  # it then also says how to get a line
    for label, text in _differences(first.expected, first.actual).items():
        yield from _cut(f"    {label}:".ljust(14), text, outcome_lines)
    if first.repeat or first.test:
        yield printable(f"    repeat:   {first.repeat}" if first.repeat else f"    test:     {first.test}")


def _request_without_line(bug: Group) -> list[str]:
    """Without a line of code, only its request leads to a bug."""
    return [] if bug.line else _cut("    request:  ", bug.first.request, 2)


def _short_heading(bug: Group) -> str:
    also = f" (also {', '.join(each.kind for each in bug.other_kinds)})" if bug.other_kinds else ""
    return printable(f"  {named(bug.line) if bug.line else bug.place}{_called_from(bug.callers)}{also}")


def _called_from(callers: Sequence[str]) -> str:
    """Name the first callers, since the line of a shared helper does not say which feature has the bug."""
    more = f" and {len(callers) - _CALLERS_MAX:,} more" if len(callers) > _CALLERS_MAX else ""
    return f", called from {', '.join(callers[:_CALLERS_MAX])}{more}" if callers else ""


def _differences(expected: Sequence[str], actual: Sequence[str]) -> dict[str, str]:
    """Return each side by its label, as one text that begins shortly before the first difference."""

    # Items, whose lines begin with "TABLE: ", come first. Long results would leave no room for them.
    # Among them, the first is the one that begins most like an item of the other side.
    def in_order(side: Sequence[str], others: Sequence[str]) -> list[str]:
        def rank(line: str) -> tuple[bool, int]:
            shared = (_equal_length(line, other) for other in others if other != line)
            return " " in line.partition(": ")[0], -max(shared, default=0)

        return sorted(side, key=rank)

    expected, actual = in_order(expected, actual), in_order(actual, expected)
    missing = "; ".join(each for each in expected if each not in actual)
    extra = "; ".join(each for each in actual if each not in expected)
    if expected and actual and bool(missing) != bool(extra):
        return {"missing": missing, "extra": extra}
    one, other = missing or "; ".join(expected), extra or "; ".join(actual)
    equal = _equal_length(one, other)
    if equal < _SHORT_WIDTH * 2 // 3:
        return {"expected": one, "actual": other}
    start = equal - _SHORT_WIDTH // 3
    return {"expected": f"...{one[start:]}", "actual": f"...{other[start:]}"}


def _equal_length(one: str, other: str) -> int:
    return len(list(takewhile(lambda pair: pair[0] == pair[1], zip(one, other, strict=False))))


def _cut(label: str, text: str, lines: int | None) -> list[str]:
    if not text:
        return []
    return textwrap.wrap(
        label + printable(text),
        _SHORT_WIDTH,
        subsequent_indent=f"  {_INDENT}",
        break_on_hyphens=False,
        max_lines=lines,
        placeholder=" ...",
    )


def totals(groups: Sequence[Group], unexamined: str = "") -> str:
    """`unexamined` says that nothing was examined. "No findings" would then read as if a bug were fixed."""
    confirmed = sum(each.first.confirmed for each in groups)
    if not groups:
        return unexamined or "no findings"
    return f"{counted(len(groups), 'finding')}: {confirmed} confirmed, {len(groups) - confirmed} advice"


def unexamined_text(finder: str, *, has_failed: bool) -> str:
    return (
        f"no verdict: tests failed, and {finder} examined no passing test"
        if has_failed
        else f"no verdict: {finder} examined nothing"
    )


def verdict_on_advice(
    groups: Sequence[Group], flag: str, *, is_set: bool, has_baseline: bool
) -> tuple[list[str], list[str]]:
    """Return the errors and the notices about `flag`, which makes advice fail a run.

    Write the SARIF file first, since the run itself is complete.
    """
    if all(each.first.confirmed for each in groups):
        return [], []
    if is_set:
        return [f"this run fails for its advice, because of {flag}"], []
    # The user of a baseline may expect every new finding to fail the run.
    return [], [f"new advice fails this run only with {flag}"] if has_baseline else []


def counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'s' * (count != 1)}"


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


def _listed(row: DetailRow) -> Iterator[str]:
    """Yield a line for each entry. Code and commands are not wrapped, so that they can be copied."""
    label, entries, is_code = row
    for entry in entries[:LISTED_MAX]:
        yield from [_label(label) + printable(entry)] if is_code else _row(label, entry)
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
    place = str(step.location)
    if len(f"  {place}") > _COLUMN:  # it would be split in the middle of a word
        place = place.rpartition("/")[2]
    texts = [step.text] if step.location is None else [f"{operation} at {place}", f"  {details}"]
    for text in texts:
        yield from textwrap.wrap(printable(text), _COLUMN, subsequent_indent="  ")


def _columns(number: str, left: str, right: str) -> str:
    return f"{number:>4}  {left:<{_COLUMN}} | {right}".rstrip()
