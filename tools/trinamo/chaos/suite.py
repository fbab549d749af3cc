"""What the calls of a test suite share: what the code under test does elsewhere, what was tried, and what was found.

An adapter shows all ordinary calls to `Suite.observe` before it has any call examined.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Final

import attrs

from trinamo.access.accesses import Access, Action
from trinamo.access.operations import changes_tables
from trinamo.access.pages import start_of
from trinamo.chaos.coverage import Coverage, name_of
from trinamo.chaos.deployment.audit import Audit
from trinamo.chaos.deployment.model import Deployment
from trinamo.chaos.runs import Request, Site, path_of
from trinamo.findings.model import Finding

SAME_PATH_MAX: Final = 2
WRITES_MAX: Final = 20  # that are kept of one site
WRITERS_MAX: Final = 500
WRITERS_PER_PATH: Final = 3  # tests use different keys, and a race needs a shared one
WRITER_REQUESTS_MAX: Final = 50


class Suite:
    """Its size depends on the number of sites and paths, and not on the number of tests."""

    def __init__(self) -> None:
        self.coverage = Coverage()
        self.audit = Audit(Deployment(), self.coverage, (), {})
        self.tried: Counter[Hashable] = Counter()
        self.abandoned: defaultdict[str, set[Hashable]] = defaultdict(set)
        """The keys of the checks that each entry of `coverage.unfinished` stands for."""
        self.finding_items: set[Site] = set()
        """The reads that have returned an item in some test."""
        self.resumed: set[Site] = set()
        """The reads that have continued at a cursor in some test."""
        self.attentive: set[Site] = set()
        """The requests whose call has acted on a cursor or on unprocessed items."""
        self.is_out_of_time: Callable[[], bool] = bool
        """Says whether the time budget has ended. No further run begins then."""
        self._paths: Counter[Hashable] = Counter()
        self._writers: dict[Hashable, list[Sequence[Request]]] = {}
        self._writes: dict[Site, list[Access]] = {}
        self._findings: dict[tuple[str, Site], Finding] = {}

    def deploy(self, deployment: Deployment, kinds: Collection[str], environment: Mapping[str, str]) -> None:
        """Check all further requests against a deployment."""
        self.audit = Audit(deployment, self.coverage, kinds, environment)

    def check_deployment(
        self, requests: Sequence[Request], test: str = "", *, arranges: bool = False, can_confirm: bool = True
    ) -> None:
        for request in requests if self.audit.kinds else ():
            try:
                for finding in self.audit.findings(request, arranges=arranges, can_confirm=can_confirm):
                    self.add(request.site, attrs.evolve(finding, test=test))
            except Exception as error:  # noqa: BLE001  # a template must not stop a run
                self.coverage.errors.add(f"the deployment of {name_of(request.site)}: {error!r}")

    def observe(self, requests: Sequence[Request], *, arranges: bool = False, test: str = "") -> None:
        """Take the requests of an ordinary call. It `arranges` if a fixture has made it, so that it is not examined."""
        self.check_deployment(requests, test, arranges=arranges)
        for request in requests:
            site = request.site
            if request.found and not arranges:
                self.finding_items.add(site)
            if start_of(request.parameters):
                self.resumed.add(site)
            kept = self._writes.setdefault(site, [])
            new = (
                part for part in request.accesses if part.writes and not request.error and part not in kept
            )
            kept += list(new)[: min(WRITES_MAX - len(kept), WRITES_MAX // 4)]
        if not arranges:
            self.coverage.expect(each.site for each in requests if each.is_read or _writes(each))
            self._keep_writer(requests)

    def _keep_writer(self, requests: Sequence[Request]) -> None:
        can_be_undone = not any(changes_tables(each.operation) for each in requests)
        if can_be_undone and any(each.wrote for each in requests) and len(requests) <= WRITER_REQUESTS_MAX:
            path = path_of(requests)
            has_room = path in self._writers or len(self._writers) < WRITERS_MAX
            if has_room and len(self._writers.setdefault(path, [])) < WRITERS_PER_PATH:
                self._writers[path].append(requests)

    def writers(self, except_paths: Collection[Hashable]) -> Iterator[Sequence[Request]]:
        """Yield the requests of some ordinary calls that have written, from all tests."""
        for path, calls in self._writers.items():
            if path not in except_paths:
                yield from calls

    def is_new_path(self, requests: Sequence[Request], context: Hashable = None) -> bool:
        """Count a call, and return whether it is worth examining. Most calls take a path that another test has taken too.

        `context` tells apart calls with the same path, for example by the previous call that has written.
        """
        key = path_of(requests), frozenset((each.site, each.amount) for each in requests), context
        self._paths[key] += 1
        return self._paths[key] <= SAME_PATH_MAX

    def writes_to(self, table: str, *actions: Action) -> Iterator[Access]:
        """Yield examples of what the code under test writes to a table."""
        for parts in self._writes.values():
            yield from (
                each for each in parts if each.action in actions and each.table and each.table.name == table
            )

    def is_proven(self, kind: str, site: Site) -> bool:
        found = self._findings.get((kind, site))
        return found is not None and found.confirmed

    def add(self, site: Site, finding: Finding) -> None:
        key = finding.kind, site
        if key not in self._findings or (finding.confirmed and not self.is_proven(*key)):
            self._findings[key] = finding

    @contextmanager
    def provisionally(self) -> Iterator[Callable[[], None]]:
        """Yield a function that takes back, at any later time, what this block has examined and found."""
        coverage = self.coverage
        findings, examined, tried = dict(self._findings), set(coverage.examined), self.tried.copy()
        calls, unfinished = coverage.calls, set(coverage.unfinished)

        def retract() -> None:
            for key, finding in new_findings.items():
                if self._findings.get(key) is finding:
                    del self._findings[key]
            self._findings = findings | self._findings
            self.tried -= new_tries
            coverage.examined -= new_sites
            coverage.calls -= new_calls
            for name in new_unfinished:
                coverage.unfinished.pop(name, None)

        try:
            yield retract
        finally:
            new_findings = {
                key: each for key, each in self._findings.items() if findings.get(key) is not each
            }
            findings = {key: findings[key] for key in new_findings if key in findings}
            new_tries, new_sites = self.tried - tried, coverage.examined - examined
            new_calls, new_unfinished = coverage.calls - calls, coverage.unfinished.keys() - unfinished

    def findings(self, sites: Collection[Site] | None = None) -> list[Finding]:
        """Return all findings, or those at the sites that one test reaches."""
        found = ((site, each) for (_, site), each in self._findings.items() if sites is None or site in sites)
        return [attrs.evolve(each, helpers=self._helpers(site)) for site, each in found]

    def _helpers(self, site: Site) -> int:
        """Count the innermost lines that a site shares with an attentive one. They pass the cursor or the items on."""
        shared = (
            depth
            for other in self.attentive - {site}
            for depth in range(len(site.lines))
            if site.lines[:depth] == other.lines[:depth] and site not in self.attentive
        )
        return max(shared, default=0)


def _writes(request: Request) -> bool:
    return any(part.writes for part in request.accesses)
