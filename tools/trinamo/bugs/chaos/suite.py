"""What the calls of a test suite share: what the code under test does elsewhere, what was tried, and what was found.

One call is too little to judge by. For example, a read that finds nothing in one test may find items in another, and a
call of another test may be the second caller of a race. So an adapter shows all ordinary calls to `Suite.observe` before
it has any call examined. The rules then ask the suite, and `schedule` adds their findings to it.

The suite also decides which calls are worth examining (selection/__init__.py has an example). The *options* of a request are
the members that it uses, and its *form* adds its operators. A call's *profile* is the sites and forms of its requests. A *need*
is something that some call must be examined for, such as a profile. A *variant* is a check on one form and path.

A *remainder* is what a
response leaves to be done: a cursor, or unprocessed items.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import Final

import attrs

from trinamo.access.accesses import Access, Action
from trinamo.access.pages import start_of
from trinamo.bugs.chaos.coverage import Coverage, name_of
from trinamo.bugs.chaos.deployment.audit import Audit
from trinamo.bugs.chaos.deployment.model import Deployment
from trinamo.bugs.chaos.deployment.reach import ANY_SETTING
from trinamo.bugs.chaos.records.held_locks import HeldLocks
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Request, Site, path_of
from trinamo.bugs.chaos.retractions import Retractions
from trinamo.bugs.chaos.selection.forms import form_of, options_of, profile_of
from trinamo.bugs.chaos.selection.turns import Demand, Need, Turns
from trinamo.bugs.chaos.selection.writers import Call, Writers
from trinamo.bugs.chaos.usage import Usage
from trinamo.bugs.findings.model import Finding

SAME_PROFILE_MAX: Final = 2  # the second call has other values, on which a verdict may depend
WRITES_MAX: Final = 10  # that one test adds for a site and a form


class Suite:
    """The requests, checks and findings of a whole run. Limits are per test, so that no test displaces another."""

    def __init__(self) -> None:
        self.coverage = Coverage()
        self.audit = Audit(Deployment(), self.coverage, (), {})
        """Checks requests against the project's templates. Until `deploy`, it has no `kinds`, and checks
        nothing."""
        self._retractions = Retractions()
        self.turns = Turns(self.coverage, self._retractions)
        self.writers = Writers()
        self.usage = Usage()
        self.held_locks = HeldLocks()
        self.tried: Counter[Hashable] = Counter()
        """Counts the checks that were begun, by `Check.key`."""
        self.variants: Counter[Hashable] = Counter()
        """Counts the checks by their variants."""
        self.ended: Counter[Hashable] = Counter()
        """Likewise, but without the checks that are still being made."""
        self.checked: set[Site] = set()
        """The sites with a finished check or a verdict."""
        self.abandoned: defaultdict[Reason | str, set[Site]] = defaultdict(set)
        """The sites with an unfinished check, by the reason."""
        self.in_progress: Counter[Site] = Counter()
        """The sites of the calls that are being examined. They stay if an adapter drops the examination."""
        self.finding_items: set[Site] = set()
        """The reads that have returned an item in some test."""
        self.resumed: set[Site] = set()
        """The reads that have continued at a cursor in some test."""
        self.reading_remainders: set[Site] = set()
        """The requests whose call has acted on a cursor or on unprocessed items."""
        self.options: defaultdict[Site, set[Hashable]] = defaultdict(set)
        """The options that the calls to be examined use at each site."""
        self.is_out_of_time: Callable[[], bool] = bool
        """Says whether the time budget has ended. No further run begins then. The default, `bool()`, is always False."""
        self._with_items: set[Hashable] = set()
        """The pairs of a site and its options with which a call to be examined has found items."""
        self._examined_options: defaultdict[Site, set[Hashable]] = defaultdict(set)
        """The options with which each site has been examined so far."""
        self._writes: defaultdict[str, dict[int, Access]] = defaultdict(dict)
        """Examples of writes by the name of their table. The inner key is a hash, which drops duplicates."""
        self._kept_writes: Counter[Hashable] = Counter()
        """Counts those examples by test, site and form."""
        self._findings: dict[tuple[str, Site], Finding] = {}

    def deploy(
        self,
        deployment: Deployment,
        kinds: Collection[str],
        environment: Mapping[str, str],
        setting: str = ANY_SETTING,
    ) -> None:
        """Check all further requests against a deployment. `setting` is how the user names its templates."""
        self.audit = Audit(deployment, self.coverage, kinds, environment, setting)

    def check_deployment(
        self, requests: Sequence[Request], test: str = "", *, arranges: bool = False, can_confirm: bool = True
    ) -> None:
        """Add a finding for each request that the deployed roles or tables would reject.

        `arranges` is as in `observe`. Without `can_confirm`, the findings are only advice.
        """
        for request in requests if self.audit.kinds else ():
            try:
                for finding in self.audit.findings(request, arranges=arranges, can_confirm=can_confirm):
                    self.add(request.site, attrs.evolve(finding, test=test))
            except Exception as error:  # noqa: BLE001  # a template must not stop a run
                self.coverage.errors.add(f"the deployment of {name_of(request.site)}: {error!r}")

    def observe(
        self, requests: Sequence[Request], *, arranges: bool = False, test: str = "", is_exempt: bool = False
    ) -> None:
        """Take the requests of a call of the ordinary run.

        The call `arranges` if it only sets up a test, as that of a fixture does. It is then not examined, and its sites
        are not listed. It `is_exempt` if it is not examined for another reason, such as a marker or a side effect.
        """
        self.check_deployment(requests, test, arranges=arranges)
        self.usage.observe(requests)
        for request in requests:
            if request.found and not arranges:
                self.finding_items.add(request.site)
            if not (arranges or is_exempt):
                self.options[request.site].add(options := options_of(request))
                if request.found:
                    self._with_items.add((request.site, options))
            if not request.error:
                self._keep_writes(request, test)
                if start_of(request.parameters):
                    self.resumed.add(request.site)
        if not arranges:
            self.coverage.expect(each.site for each in requests if each.is_read or _writes(each))
            self.writers.observe(requests, test)

    def _keep_writes(self, request: Request, test: str) -> None:
        """Keep the writes of a request as examples for `writes_to`."""
        if not _writes(request):
            return
        quota_key = test, request.site, form_of(request)
        for part in request.accesses:
            if part.writes and part.table and self._kept_writes[quota_key] < WRITES_MAX:
                self._kept_writes[quota_key] += 1
                self._writes[part.table.name].setdefault(hash((part.action, repr(part.members))), part)

    def finds_items_like(self, read: Request) -> bool:
        """Whether a call that is to be examined finds items with such a read. Its checks are better than those of an empty read."""
        return (read.site, options_of(read)) in self._with_items

    def demand_of(self, requests: Call, context: Hashable = None, partners: Iterable[Call] = ()) -> Demand:
        """Return what an examination of a call would add. `partners` are the earlier calls of its test that have written.

        `context` tells apart calls with the same requests, for example by their endings.
        """
        profile = profile_of(requests)
        # The first need is the call's own profile. The others are pairs with a second caller: one of the same test,
        # which is "called", or one of another test, which is "replayed".
        needs = {Need((profile, context), SAME_PROFILE_MAX)}
        # Tests use different keys, and a race needs a shared one. So only some calls of a profile meet a second caller.
        if any(each.wrote for each in requests):
            same_test_writers = (each for each in partners if self.writers.share_an_item(requests, each))
            needs.update(Need((profile, path_of(each), "called")) for each in same_test_writers)
            # A race begins at a read, and a rejected write counts as one.
            if any(each.is_read or each.error for each in requests):
                # A replayed caller must find here what it found in its own test. So callers that have found an item and
                # callers that have found none are separate needs: the profile tells them apart, and the path does not.
                other_writers = (
                    each for each in self.writers.of_items_in(requests) if path_of(each) != path_of(requests)
                )
                needs.update(Need((profile, profile_of(each), "replayed")) for each in other_writers)
        last_site = "".join(name_of(each.site) for each in requests[-1:])
        return Demand(f"a further call with {last_site}", frozenset(needs))

    def note_examined(self, requests: Sequence[Request], unit: str = "call") -> None:
        coverage, names = self.coverage, {name_of(each.site) for each in requests}
        rerun_only = {name: coverage.rerun_only[name] for name in names if name in coverage.rerun_only}
        self._retractions.add(self._take_back_examined, names - coverage.examined, rerun_only)
        coverage.calls += 1
        coverage.note_examined((each.site for each in requests), unit)
        for request in requests:
            self._examined_options[request.site].add(options_of(request))

    def _take_back_examined(self, new: set[str], rerun_only: Mapping[str, Reason | str]) -> None:
        self.coverage.calls -= 1
        self.coverage.examined -= new
        self.coverage.rerun_only |= rerun_only

    def abandon_later_stages(self, reason: Reason) -> None:
        """Note that the remaining stages will not run. Any examined site may have had checks in them."""
        self.abandoned[reason].update(self._examined_options)

    def list_unchecked(self, checked_elsewhere: Collection[str] = ()) -> None:
        """List a site as not examined if it has checks, but no finished one. Call this after the last check.

        `checked_elsewhere` names the sites that another process has examined.
        """
        if self.coverage.untried:
            self.abandon_later_stages(Reason.BUDGET)
        # The unary plus leaves out the sites whose count is back at zero.
        self.abandoned[Reason.STOPPED].update(+self.in_progress)
        checked = {*checked_elsewhere, *map(name_of, self.checked)}
        for reason, sites in self.abandoned.items():
            for name in set(map(name_of, sites)) - checked:
                self.coverage.note_unchecked(name, reason)

    def sites_with_new_options(self, requests: Iterable[Request]) -> set[Site]:
        """Return the sites that were examined, but only with other options than these, such as without their filter."""
        known = (each for each in requests if each.site in self._examined_options)
        return {each.site for each in known if options_of(each) not in self._examined_options[each.site]}

    def writes_to(self, table: str, *actions: Action) -> Iterator[Access]:
        """Yield examples of what the code under test writes to a table."""
        return (each for each in self._writes.get(table, {}).values() if each.action in actions)

    def is_proven(self, kind: str, site: Site) -> bool:
        found = self._findings.get((kind, site))
        return found is not None and found.confirmed

    def has_wrong_outcome(self, kind: str, site: Site) -> bool:
        """Whether a site has a finding that is confirmed, or is advice only because no test shows that its cause occurs."""
        found = self._findings.get((kind, site))
        return found is not None and any(found.strength)

    def add(self, site: Site, finding: Finding) -> None:
        """Keep the strongest finding of each kind and site."""
        key = finding.kind, site
        if key not in self._findings or finding.strength > self._findings[key].strength:
            self._retractions.add(self._take_back, key, finding, self._findings.get(key))
            self._findings[key] = finding

    def _take_back(self, key: tuple[str, Site], finding: Finding, replaced: Finding | None) -> None:
        if self._findings.get(key) is not finding:  # a later call has found a stronger one
            return
        if replaced is None:
            del self._findings[key]
        else:
            self._findings[key] = replaced

    def count_tries(self, key: Hashable, count: int) -> None:
        self.tried[key] += count
        self._retractions.add(self.tried.subtract, {key: count})

    def count_variant(self, variant: Hashable, count: int) -> None:
        self.variants[variant] += count
        self._retractions.add(self.variants.subtract, {variant: count})

    def note_checked(self, sites: Iterable[Site]) -> None:
        new = set(sites) - self.checked
        self.checked |= new
        self._retractions.add(self.checked.difference_update, new)

    def provisionally(self) -> AbstractContextManager[Callable[[], None]]:
        """Yield a function that takes back, at any later time, what this block has examined and found.

        The adapter needs that if the test's own call, which comes after its repeats, ends differently than they did.
        Other blocks may add to the suite in between, so each change logs how it is reversed.
        """
        return self._retractions.logging()

    def findings(self, sites: Collection[Site] | None = None) -> list[Finding]:
        """Return all findings, or those at the sites that one test reaches."""
        found = ((site, each) for (_, site), each in self._findings.items() if sites is None or site in sites)
        return [attrs.evolve(each, helpers=self._helpers(site)) for site, each in found]

    def _helpers(self, site: Site) -> int:
        """Count the innermost lines that a site shares with another site whose call acts on its remainder.

        Those lines are a helper that passes the remainder on. So a finding about a dropped remainder belongs to a line
        above them.
        """
        shared = (
            depth
            for other in self.reading_remainders - {site}
            for depth in range(len(site.lines))
            if site.lines[:depth] == other.lines[:depth] and site not in self.reading_remainders
        )
        return max(shared, default=0)


def _writes(request: Request) -> bool:
    return any(part.writes for part in request.accesses)
