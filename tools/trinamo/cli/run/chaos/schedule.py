"""Chooses the cases that are examined, and which plan each test meets in the next execution.

1. Tests in sandboxes do not affect each other, so each gets a plan in every execution. Any other test is disturbed alone.
2. A site is examined in a few situations, and by the tests that have the least to do.
3. A finding that is confirmed, or for which a test has failed, must come out twice. In between, its test must pass undisturbed.
"""

from collections import Counter
from collections.abc import Collection, Generator, Hashable, Iterator, Mapping, Sequence
from typing import Final

import attrs

from trinamo.cli.run.chaos import batches, expiry, failures, pages, races, stale_data
from trinamo.cli.run.chaos.cases import Case, Family, Suite
from trinamo.cli.run.chaos.recorder import Plan
from trinamo.cli.run.chaos.traces import Site, TestId, Trace
from trinamo.findings.model import Finding
from trinamo.findings.names import event_names

FAMILIES: Final = (
    pages.FAMILY,
    batches.FAMILY,
    races.FAMILY,
    races.REFUSALS,
    stale_data.FAMILY,
    failures.LOST,
    failures.ERRORS,
    expiry.FAMILY,
)
KINDS: Final = frozenset(str(kind) for family in FAMILIES for kind in family.kinds)
SITUATIONS_MAX: Final = 3  # of one site and family
SITUATIONS_WITHOUT_LINES_MAX: Final = 10


class _Flaky(Exception):
    """A test has failed without a disturbance."""


@attrs.define(eq=False)
class Job:
    """One inquiry. `plan` is what it waits for, and None stands for an undisturbed run."""

    family: Family
    case: Case
    spares: Sequence[Case]
    """The same situation in other tests, in case this one proves flaky."""
    steps: Generator[Plan | None, Trace, Finding | None]
    plan: Plan | None
    is_alone: bool
    has_begun: bool = False
    misses: int = 0
    finding: Finding | None = None

    @property
    def test(self) -> TestId:
        return self.case.usual.test


class Schedule:
    """`pairs` are the two undisturbed traces of each test that may be examined."""

    def __init__(self, suite: Suite, pairs: Collection[tuple[Trace, Trace]], kinds: frozenset[str]) -> None:
        self.jobs: list[Job] = []
        self.finished: list[Job] = []
        self.abandoned: Counter[str] = Counter()
        """Counts jobs by the keys of `summary.SKIPS`."""
        self.flaky: set[TestId] = set()
        if unrepeated := _unrepeated_sites(pairs):
            self.abandoned["different"] = len(unrepeated)
        for family, cases in _chosen(suite, pairs, kinds):
            self._add(family, cases)

    def next_jobs(self) -> list[Job]:
        """Return the jobs of the next execution, at most one for each test."""
        waiting = sorted(self.jobs, key=lambda job: not job.has_begun)
        together = {job.test: job for job in reversed(waiting) if not job.is_alone}
        return list(together.values()) or waiting[:1]

    def advance(self, job: Job, trace: Trace) -> None:
        if job not in self.jobs:
            return
        job.has_begun, job.misses = True, 0
        try:
            job.plan = job.steps.send(trace)
        except StopIteration as end:
            self._finish(job, end.value)
        except _Flaky:
            self.flaky.add(job.test)
            for each in [each for each in (*self.finished, *self.jobs) if each.test == job.test]:
                (self.jobs if each in self.jobs else self.finished).remove(each)
                self._add(each.family, each.spares)

    def abandon(self, job: Job, reason: str) -> None:
        if job in self.jobs:
            self.jobs.remove(job)
            self.abandoned[reason] += 1

    def _add(self, family: Family, cases: Sequence[Case]) -> None:
        if steady := [each for each in cases if each.usual.test not in self.flaky]:
            case, *spares = steady
            steps = _proven(family, case)
            self.jobs.append(
                Job(family, case, spares, steps, next(steps), is_alone=not case.usual.is_isolated)
            )

    def _finish(self, job: Job, finding: Finding | None) -> None:
        self.jobs.remove(job)
        self.finished.append(job)
        job.finding = finding
        if finding is not None and finding.confirmed:
            settled = job.family, job.case.sent.site
            self.jobs = [each for each in self.jobs if (each.family, each.case.sent.site) != settled]


def _proven(family: Family, case: Case) -> Generator[Plan | None, Trace, Finding | None]:
    inquiry, has_failed = family.inquire(case), False
    try:
        plan = next(inquiry)
        while True:
            trace = yield plan
            has_failed |= trace.failed
            plan = inquiry.send(trace)
    except StopIteration as end:
        first: Finding | None = end.value
    if first is None or not (first.confirmed or has_failed):
        return first
    if has_failed and (yield None).failed:
        raise _Flaky
    second = yield from family.inquire(case)
    return second if second and (second.kind, second.confirmed) == (first.kind, first.confirmed) else None


def _unrepeated_sites(pairs: Collection[tuple[Trace, Trace]]) -> set[Site]:
    """Return the sites at which no plan can aim, because their requests have other addresses in each execution."""
    sites, repeated = set(), set()
    for usual, again in pairs:
        addresses = {each.address for each in usual.sent if not each.is_test_code}
        sites |= {each.site for each in addresses}
        repeated |= {each.site for each in again.sent if each.address in addresses}
    return sites - repeated


def _chosen(
    suite: Suite, pairs: Collection[tuple[Trace, Trace]], kinds: frozenset[str]
) -> Iterator[tuple[Family, list[Case]]]:
    """Yield the first situation of every site before any second one, since the executions are bounded."""
    cases = list(_cases(suite, pairs, kinds))
    sites: dict[tuple[Family, Site], dict[Hashable, list[Case]]] = {}
    for family in FAMILIES:
        for case in cases:
            if family.kinds & case.kinds and (situation := family.situation(case)) is not None:
                # Without lines, one site may stand for different code in each test.
                situation = situation if case.lines else (situation, case.usual.test)
                sites.setdefault((family, case.sent.site), {}).setdefault(situation, []).append(case)
    load: Counter[TestId] = Counter()
    for rank in range(SITUATIONS_WITHOUT_LINES_MAX):
        choices = [
            (family, list(found.values())[rank])
            for (family, site), found in sites.items()
            if rank < len(found) and (rank < SITUATIONS_MAX or not site.lines)
        ]
        # Sites that few tests reach choose first.
        chosen = {}
        for index in sorted(range(len(choices)), key=lambda index: len(choices[index][1])):
            chosen[index] = sorted(choices[index][1], key=lambda each: load[each.usual.test])
            load[chosen[index][0].usual.test] += 1
        yield from ((family, chosen[index]) for index, (family, _) in enumerate(choices))


def _cases(suite: Suite, pairs: Collection[tuple[Trace, Trace]], kinds: frozenset[str]) -> Iterator[Case]:
    accepted: Mapping[Site, set[str]] = {site: suite.sources.accepted(site.lines) for site in suite.by_site}
    for usual, again in pairs:
        repeated, counts = {each.address for each in again.sent}, Counter[Site]()
        for sent in usual.sent:
            counts[sent.site] += 1
            if sent.is_test_code or sent.address not in repeated or counts[sent.site] > 2 * SITUATIONS_MAX:
                continue
            names = accepted[sent.site].union(*map(event_names, sent.accepted))
            # Who accepts short pages says that the result is small.
            names |= {"empty_pages"} if "short_pages" in names else set()
            yield Case(suite, usual, again, sent, kinds - names)
