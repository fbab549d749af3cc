"""The full report as one HTML file, with the markup and the style of the console.

The page is built as a tree, so a user's text cannot become markup. It has no script and loads nothing.
"""

from collections.abc import Sequence
from typing import Final
from xml.etree.ElementTree import Element, tostring

from trinamo.base.text import printable
from trinamo.bugs.findings.bugs import Group
from trinamo.bugs.findings.closing import closing_notes
from trinamo.bugs.findings.details import DetailRow, rows_of
from trinamo.bugs.findings.model import Step
from trinamo.bugs.findings.text import totals

_HEAD: Final = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Trinamo findings</title>
"""


def html_of(
    bugs: Sequence[Group], notices: Sequence[str], problems: Sequence[str], style: str, unexamined: str = ""
) -> str:
    """`notices` say what was examined, and `problems` why the run cannot be trusted."""
    page = _element(
        "div.advice",
        _element("h1", f"Trinamo: {totals(bugs, unexamined)}"),
        *(_element("p.problem", f"Error: {each}") for each in problems),
        _element("ol.index", *(_entry(bug, number) for number, bug in enumerate(bugs, 1))),
        *(_finding(bug, number) for number, bug in enumerate(bugs, 1)),
        *(_element("p", each) for each in closing_notes(bugs)),
        _element("h2", "What was examined"),
        _element("div.notices", *(_element("div", each) for each in notices)),
    )
    body = tostring(_element("body.report", page), encoding="unicode", method="html")
    return f"{_HEAD}<style>{style}</style>\n{body}\n</html>\n"


def _entry(bug: Group, number: int) -> Element:
    link = _element("a", _element("code", bug.place), href=f"#finding-{number}")
    function = f" in {bug.line.function}" if bug.line and bug.line.function else ""
    return _element("li", *_tags(bug), " ", link, function, _element("div.faint", bug.first.title))


def _tags(bug: Group) -> list[Element | str]:
    level = _element("span.tag.bad" if bug.first.confirmed else "span.tag", bug.level)
    return [level, " ", _element("span.tag", bug.first.kind)]


def _finding(bug: Group, number: int) -> Element:
    before, after = rows_of(bug)
    return _element(
        "section.finding",
        _element("h3", bug.first.title, " ", *_tags(bug)),
        _pairs([DetailRow("at", [bug.place], is_code=True), *before]),
        _timelines(bug.first.steps) if bug.first.steps else "",
        _pairs(after),
        id=f"finding-{number}",
    )


def _pairs(rows: Sequence[DetailRow]) -> Element:
    pairs = _element("dl.pairs.rows")
    for row in rows:
        entries = (_element("code" if row.is_code else "div", each) for each in row.entries)
        pairs.extend([_element("dt", row.label), _element(f"dd.row-{row.label}", *entries)])
    return pairs


def _timelines(steps: Sequence[Step]) -> Element:
    return _element(
        "figure.race",
        _element("div.callers", _element("b.caller-A", "Caller A"), _element("b.caller-B", "Caller B")),
        _element("ol", *(_step(step, number) for number, step in enumerate(steps, 1))),
    )


def _step(step: Step, number: int) -> Element:
    operation, _, rest = step.text.partition(" ")
    line = _element("code", str(step.location)) if step.location else ""
    return _element(
        f"li.caller-{step.caller}",
        _element("span.step-number", str(number)),
        _element("div", _element("b", operation), f" {rest}", line),
        title=f"Caller {step.caller}",
    )


def _element(name: str, *children: Element | str, **attributes: str) -> Element:
    """`name` is a tag, followed by classes as in CSS."""
    tag, *classes = name.split(".")
    element = Element(tag, {"class": " ".join(classes)} if classes else {}, **attributes)
    for child in children:
        if not isinstance(child, str):
            element.append(child)
        elif len(element):
            element[-1].tail = (element[-1].tail or "") + printable(child)
        else:
            element.text = (element.text or "") + printable(child)
    return element
