"""Turns the adviser's JSON into the findings that reports show."""

from collections.abc import Iterator, Mapping
from pathlib import PurePath
from typing import Any, Final

import attrs

from trinamo.bugs.findings import text
from trinamo.bugs.findings.bugs import Group
from trinamo.bugs.findings.model import Finding, Location

_SLASH_COMMENTS: Final = frozenset(
    {
        ".js",
        ".jsx",
        ".cjs",
        ".mjs",
        ".ts",
        ".tsx",
        ".cts",
        ".mts",
        ".java",
        ".kt",
        ".scala",
        ".go",
        ".cs",
        ".rs",
    }
)


def findings_of(advice: Mapping[str, Any]) -> Iterator[Finding]:
    """Yield a finding for each test and chain of callers in the result of `conclude`."""
    for each in advice["findings"]:
        kind = each["kind"]
        for number, source in enumerate(each["sources"] or [{"test": "", "lines": (), "related": ()}]):
            yield Finding(
                kind,
                rule=each["rule"],
                confirmed=False,
                title=each["title"],
                evidence=each["evidence"],
                fix=each["fix"],
                lines=tuple(Location(**line) for line in source["lines"]),
                related=tuple(Location(**line) for line in source["related"]),
                table=each["table"],
                cost=each["cost"] or "",
                test=source["test"],
                accept=_comment(source["lines"][0]["path"], kind) if source["lines"] else "",
                times=0 if number else each["times"],
            )


def _comment(path: str, rule: str) -> str:
    mark = "//" if PurePath(path).suffix in _SLASH_COMMENTS else "#"
    return f"{mark} advice: accept {rule}"


def lines_of(advice: Mapping[str, Any]) -> Iterator[str]:
    """Yield the lines for the advice of a server. Those that are not indented begin a finding, or sum up."""
    bugs = []
    for stored in advice["findings"]:
        by_callers: dict[tuple[Location, ...], list[Finding]] = {}
        for finding in findings_of({"findings": [stored]}):
            callers = tuple(each for each in finding.lines if not each.in_test)
            # A server reads no comments.
            by_callers.setdefault(callers, []).append(attrs.evolve(finding, accept=""))
        for findings in by_callers.values():
            bugs.append(Group(tuple(findings)))
            yield from text.lines_of(bugs[-1])
            yield ""
    if closing := list(text.closing_lines(bugs)):
        yield from (*(f"  {line}" for line in closing), "")
    count = len(advice["findings"])
    found = text.counted(count, "finding") if count else "no findings"
    more = (
        f", and {advice['dropped']:,} occurrences of further findings that were not stored"
        if advice["dropped"]
        else ""
    )
    yield from skipped_lines(advice.get("large", 0))
    yield f"{found} in {advice['requests']:,} requests{more}"


def large_gaps(large: int) -> list[str]:
    """Return what a short summary says instead of `skipped_lines`."""
    return [text.counted(large, "large request")] if large else []


def skipped_lines(large: int, prefix: str = "") -> Iterator[str]:
    """Yield the line of a summary about large requests, if there were any."""
    if large:
        yield f"{prefix}skipped {text.counted(large, 'request')}: larger than 128 KB"
