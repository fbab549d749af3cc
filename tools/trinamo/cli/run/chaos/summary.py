"""Says what chaos has examined and what it has not, and prepares its findings for the report."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from pathlib import Path
from typing import Final

import attrs

from trinamo.chaos.behaviours import LAGS, Behaviour
from trinamo.chaos.reports import RACE
from trinamo.cli.run.chaos.schedule import Job, Schedule
from trinamo.findings.model import Finding
from trinamo.findings.text import LISTED_MAX, counted

SKIPS: Final = {
    "failed": "failed without chaos",
    "flaky": "passed once and failed once without chaos",
    "skipped": "reported the outcome skipped",
    "faults": "ran with injected faults",
    "size": "sent too many requests",
    "different": "sent different requests in another execution",
    "timeout": "timed out",
}
"""Why a test or a request was not examined."""


def lines_of(
    schedule: Schedule, tests: int, executions: int, skipped: Mapping[str, Sequence[str]], why_left: str
) -> Iterator[str]:
    """`skipped` has the names of tests, by the keys of `SKIPS`. `why_left` says why the schedule still has jobs."""
    sites = {job.case.sent.site for job in schedule.finished}
    yield f"chaos examined {counted(tests, 'test')}, and disturbed {counted(len(sites), 'request site')} in {counted(executions, 'extra execution')}"
    for reason, names in skipped.items():
        yield f"  skipped {counted(len(names), 'test')} that {SKIPS[reason]}"
        yield from (f"    {name}" for name in names[:LISTED_MAX] if name)
    for reason, count in schedule.abandoned.items():
        yield f"  did not examine {counted(count, 'request')}, because the test {SKIPS[reason]}"
    if schedule.jobs:
        yield f"  did not examine {counted(len(schedule.jobs), 'request')}, because {why_left}"
    traits = Counter(
        trait
        for job in (*schedule.finished, *schedule.jobs)
        for trait in ("shared" * (not job.case.usual.is_isolated), "unknown" * (not job.case.knows_calls))
    )
    if traits["shared"]:
        yield "  without sandboxes, an execution disturbs only one request (docs/sandboxes.md)"
    if traits["unknown"]:
        yield "  without the header Trinamo-Caller, chaos cannot tell test code from other code, and finds fewer bugs"
        if Path("package.json").is_file():
            yield "  for Vitest and Jest, the npm package trinamo adds sandboxes and the header (docs/javascript.md)"


def findings_of(schedule: Schedule) -> list[Finding]:
    """A race and a stale read are one bug if they are about the same read. They get one line, or else only one is kept."""
    found = {job: job.finding for job in schedule.finished if job.finding}
    races, stales = ([job for job in found if found[job].kind in kinds] for kinds in ({RACE}, LAGS))
    for race, stale in product(races, stales):
        if race in found and stale in found and _is_same_read(race, stale):
            # Only a check in a GSI cannot be fixed at the write.
            is_index = found[stale].kind == Behaviour.INDEX_LAG
            leads = found[stale].confirmed and (is_index or not found[race].confirmed)
            main, other = (stale, race) if leads else (race, stale)
            moved = found.pop(other)
            if lines := found[main].lines:
                found[other] = attrs.evolve(moved, lines=lines, related=(*moved.lines, *moved.related))
    return list(found.values())


def _is_same_read(race: Job, stale: Job) -> bool:
    assert race.finding is not None
    involved, lines = map(str, (*race.finding.lines, *race.finding.related)), set(map(str, stale.case.lines))
    return race.case.sent.site == stale.case.sent.site or (bool(lines) and lines <= set(involved))
