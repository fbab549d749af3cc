"""Accounts for every request site of the code under test: it was examined, or it is listed with the reason.

"No findings" means little if chaos has left out half of the code. So each site of the ordinary run begins as skipped,
with the reason `UNREACHED`. Later steps mark it as examined, or give a more exact reason. `Coverage.lines` then prints
what is left:

    did not examine 1 request site: a marker exempts the test; remove the marker, or add another test
      PutItem at app.py:2

The sites are kept by their names (site_names.py). A *wrapper* is test code that stands between the code under test and
the SDK's client, and may change requests or responses.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

import attrs

from trinamo.base.text import printable
from trinamo.bugs.chaos.deployment.reach import Reach
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Site
from trinamo.bugs.chaos.site_names import ShortNames
from trinamo.bugs.chaos.site_names import name_of as name_of
from trinamo.bugs.findings.text import LISTED_MAX, counted

REASONS: Final[Mapping[str, str]] = {
    Reason.UNREACHED: "the test did not reach the call when it ran again; chaos could not restore some state, which a fixture can reset",
    Reason.DIFFERENT: "the call sends other requests when it is repeated; chaos could not restore some state, such as a cache or a stream",
    Reason.ENDING: "the call ends differently when it is repeated; it may need its own thread, as SQLite does",
    Reason.EFFECTS: "the call or its test has a side effect that chaos cannot undo",
    Reason.BESIDE_EFFECTS: "its test has side effects before and after the call; add a test without them",
    Reason.MADE_UP: "the check needs made-up input, which a call with side effects never gets",
    Reason.BOUND: "chaos did not try every other function against this call, or every call like it; test the case that matters in one test",
    Reason.NO_RETRY: "the SDK did not retry after a lost response; give the test's client the retries that it has in production",
    Reason.BUDGET: "the time budget ended; raise it",
    Reason.FLAKY: "the test passes only sometimes; make it independent of time and of earlier runs",
    Reason.FAILED: "the test fails without chaos; make it pass",
    Reason.SKIPPED: "the test was skipped; add a test that runs to its end",
    Reason.HANGS: "the test hangs under chaos; give its waits a limit, and pass on the errors of its threads",
    Reason.SIZE: "the tests send too many requests; add a smaller test, and give each test a sandbox",
    Reason.TIMEOUT: "the test timed out; raise --chaos-timeout",
    Reason.EXECUTIONS: "no executions were left; raise --chaos-runs",
    Reason.INTERRUPTED: "the run was interrupted",
    Reason.BACKGROUND: "the call runs in a trigger, a thread or a task; call the function directly in a test",
    Reason.TEST_FILE: "the file that defines the test counts as code under test; add it to dynamodb_test_code",
    Reason.HANDLER: "a stream's trigger makes the call",
    Reason.TRIGGER: "the test has a trigger, which would see each repeat; add a test without it",
    Reason.REALISTIC: "the test runs in realistic mode; add a test in settled mode",
    Reason.UPSTREAM: "the test runs against an upstream; run chaos without it",
    Reason.COMPARISON: "the test's requests are compared with another endpoint; run chaos without that comparison",
    Reason.ENTRY: "the call cannot be caught at its entry; call a plain function or method in a test",
    Reason.CONCURRENT: "other threads send requests during the call; add a test that makes the call alone",
    Reason.TABLES: "the call creates, changes or deletes a table; create the table in a fixture",
    Reason.SETUP: "the application sends the request only once, when it creates its table",
    Reason.BLOCKED: "the call waits for a lock or does not end; check that its loops have a limit",
    Reason.SHARED_LOOP: "two callers cannot share one event loop; await the coroutine in a test, or get the loop in each call",
    Reason.TEST_LOOP: "the call shares a nursery, channel, lock or other object with its test's event loop, and a repeat has its own loop; add a test that fakes the object",
    Reason.TEST_CLOCK: "the test gives Trio its own clock, which a repeat cannot share; add a test with the real clock",
    Reason.EXEMPT: "a marker exempts the test; remove the marker, or add another test",
    Reason.FAULTS: "the test injects faults itself; add a test without faults",
    Reason.REPEATS_ITSELF: "Hypothesis or the flaky marker repeats the test; add a plain test",
    Reason.XFAIL: "the test is skipped or expected to fail; add a test that passes",
    Reason.FIXTURE: "only fixtures make the call; make it in a test",
    Reason.STOPPED: "the run stopped at a failure or a timeout; run it again without that limit",
    Reason.SERVICES: "the call uses another AWS service in a way that cannot be replayed; add a test for that path",
    Reason.MOCK: "the request or the mock's response is not like DynamoDB's; mock Items or Responses with distinct keys",
    Reason.FAKE: "chaos cannot see the mock that gets the command; make its send a vi.fn or jest.fn",
    Reason.MOCKED_OPERATION: "chaos examines no mocked PartiQL or TransactGetItems; add a test with a real table",
    Reason.MOCKED_LOOP: "chaos examines no mocked paginator or batch_writer; add a test with a real table",
    Reason.MOCKED_METHOD: "chaos examines no mocked method, such as query; mock the client's send, or use a real table",
    Reason.MANY_MOCKED: "one call sends over 200 mocked requests; add a test in which it sends fewer",
    Reason.PARTLY_MOCKED: "the test uses both a mock and a real table; add a test that uses only one of them",
    Reason.WRAPPER: "a test's wrapper edits or replaces the response; add a test without the wrapper",
    Reason.WRAPPER_ERROR: "a test's wrapper fails on a request or response that chaos has caused; add a test without the wrapper",
    Reason.SILENT: "the test's process ended or hung during a repeat; check for an exit or an unhandled error",
    Reason.ERROR: "chaos itself failed; please report the error below",
}
"""Why a site was not examined, and what the user can do about it."""

ALLOW_COMMENT: Final = "chaos: allow effects"
_FIXTURE: Final = "the fixture at "


@attrs.define
class Coverage:
    """What chaos has and has not examined. It holds only text, so the coverage of several processes can be merged."""

    examined: set[str] = attrs.Factory(set)
    skipped: dict[str, Reason | str] = attrs.Factory(dict)
    """The reason for each site. It no longer counts once the site is examined."""
    unchecked: set[str] = attrs.Factory(set)
    """The skipped sites whose calls could be repeated, but none of whose checks was finished."""
    rerun_only: dict[str, Reason | str] = attrs.Factory(dict)
    """The reason for each site that only reruns of whole tests have examined. They do not see a call's result."""
    unfinished: dict[str, Reason | str] = attrs.Factory(dict)
    """The reason for each check that ended without a verdict."""
    effects: dict[str, str] = attrs.Factory(dict)
    """The first side effect of each call or test that was therefore not repeated, and of each line of a fixture to blame."""
    untried: set[str] = attrs.Factory(set)
    """The kinds of bugs that some calls were not tried for, because the time budget ended."""
    errors: set[str] = attrs.Factory(set)
    """The exceptions of chaos itself."""
    kinds: set[str] = attrs.Factory(set)
    """The kinds of bugs that were tried. If there is none, the run has disturbed nothing."""
    deployment: Reach = attrs.Factory(Reach)
    """Which sites were checked against the project's templates."""
    calls: int = 0
    """Counts the examined calls."""
    runs: int = 0
    """Counts the runs that the engine has asked for."""

    def expect(self, sites: Iterable[Site]) -> None:
        """Add sites of the ordinary run. They count as unreached until a repeat reaches them."""
        for site in sites:
            self.skipped.setdefault(name_of(site), Reason.UNREACHED)

    def skip(self, sites: Iterable[Site], reason: Reason | str) -> None:
        self.skipped |= dict.fromkeys(map(name_of, sites), reason)

    def note_examined(self, sites: Iterable[Site], unit: str) -> None:
        """Mark the sites of one call as examined.

        For the unit `test`, also note why they needed a rerun of the whole test. `trinamo run` does that itself for the
        unit `command`.
        """
        names = [name_of(each) for each in sites]
        # A site without a reason of its own gets that of another site of the call. If no site has one, the ordinary run
        # has not seen the call, which happens only for a trigger.
        reason = next((self.skipped[each] for each in names if each in self.skipped), Reason.BACKGROUND)
        for name in names:
            if unit == "call":
                self.rerun_only.pop(name, None)
            elif unit == "test" and name not in self.examined:
                self.rerun_only[name] = self.skipped.get(name, reason)
        self.examined.update(names)

    def note_unchecked(self, name: str, reason: Reason | str) -> None:
        """Take back that a site was examined, because none of its checks was finished."""
        if name in self.examined:
            self.examined.remove(name)
            self.rerun_only.pop(name, None)
            self.unchecked.add(name)
            self.skipped[name] = reason

    def skip_for_effect(self, subject: str, effect: str, sites: Iterable[Site] = ()) -> None:
        """Take a call such as `pay (test_shop.py:9)`, with an effect such as `connects to host:443 at shop.py:7`."""
        self.effects.setdefault(subject, effect)
        self.skip(sites, Reason.EFFECTS)

    def note_fixture_effect(self, line: str, effect: str) -> None:
        """Note a side effect of the fixture at `line`. The prefix of its key tells it from the effects of calls."""
        self.effects.setdefault(_FIXTURE + line, effect)

    @property
    def was_held_back(self) -> bool:
        """Whether safety, the budget or a test's wrapper has left work undone. Such a run does not fail for examining nothing."""
        # A wrapper counts only if it has stopped a check of a call that could be repeated.
        if not {Reason.WRAPPER, Reason.WRAPPER_ERROR}.isdisjoint(self.unfinished.values()) and self.calls:
            return True
        # `ENDING` means that a call ends differently when it is repeated, as one that needs its own thread does.
        return bool(self.effects or self.untried) or Reason.ENDING in self.skipped.values()

    @property
    def has_finished_no_check(self) -> bool:
        """Whether there were checks to make, and none was finished. Such a run has no verdict."""
        return not self.kinds and bool(self.untried or self.unfinished or self.unchecked)

    def is_skipped_for_safety(self, site: Site) -> bool:
        return self.skipped.get(name_of(site)) in (Reason.EFFECTS, Reason.BESIDE_EFFECTS)

    def has_examined(self, site: Site) -> bool:
        return name_of(site) in self.examined

    def short_names(self) -> ShortNames:
        return ShortNames(self.examined | self.skipped.keys())

    def tree(self) -> dict[str, Any]:
        """Return built-in types only: xdist cannot send a `Reason` to another process."""
        fields = attrs.asdict(self, recurse=False) | {"deployment": self.deployment.tree()}
        for name in ("skipped", "rerun_only", "unfinished"):
            fields[name] = {key: str(reason) for key, reason in fields[name].items()}
        return {name: sorted(each) if isinstance(each, set) else each for name, each in fields.items()}

    def merge(self, tree: Mapping[str, Any]) -> None:
        """Add the `tree` of another process."""
        # A site needs no note about reruns if either process has examined it by repeating its call.
        repeated = self.examined.difference(self.rerun_only)
        repeated |= set(tree.get("examined", ())).difference(tree.get("rerun_only", ()))
        for name, value in tree.items():
            if name == "deployment":
                self.deployment.merge(value)
            elif isinstance(value, int):
                setattr(self, name, getattr(self, name) + value)
            else:
                getattr(self, name).update(value)
        self.rerun_only = {site: why for site, why in self.rerun_only.items() if site not in repeated}

    def gaps(self) -> Iterator[str]:
        """Count what `lines` lists as left out."""
        if sites := len(self.skipped.keys() - self.examined):
            yield counted(sites, "request site")
        if calls := sum(not each.startswith(_FIXTURE) for each in self.effects):
            yield f"{counted(calls, 'call')} with side effects"

    def remarks(self, *, has_all_kinds: bool) -> Iterator[str]:
        """Say in few words what else makes "no findings" mean less."""
        if not has_all_kinds:
            tried = ", ".join(sorted(self.kinds))
            yield f"tried: {tried}, and no other behavior" if tried else "disturbed no request"
        if self.unfinished:
            yield f"left {counted(len(self.unfinished), 'check')} unfinished"
        if self.untried:
            yield "the time budget ended"
        yield from self.deployment.remarks(self.examined | self.skipped.keys())

    def lines(self, allow_flag: str = "--chaos-allow-effects") -> Iterator[str]:
        """Yield the part of a summary that says what was left out."""
        effects = [printable(f"{name} {effect}") for name, effect in sorted(self.effects.items())]
        of_fixtures = [each for each in effects if each.startswith(_FIXTURE)]
        of_calls = [each for each in effects if not each.startswith(_FIXTURE)]
        if of_calls:
            yield f"  did not repeat {counted(len(of_calls), 'call')} with side effects:"
            yield from (f"    {each}" for each in of_calls)
            yield f"    mock each effect, or allow it with the comment `{ALLOW_COMMENT}` or with {allow_flag}"
        if self.untried:
            yield f"  the time budget ended before all calls were tried for: {', '.join(sorted(self.untried))}"
        skipped = {site: reason for site, reason in self.skipped.items() if site not in self.examined}
        short = self.short_names()
        for verb, noun, entries in (
            ("reran whole tests for", "request site", self.rerun_only),
            ("did not examine", "request site", skipped),
            ("did not finish", "check", self.unfinished),
        ):
            for reason in sorted(set(entries.values())):
                names = sorted(short.shorten(name) for name in entries if entries[name] == reason)
                yield f"  {verb} {counted(len(names), noun)}: {REASONS.get(reason, reason)}"
                yield from (f"    {printable(name)}" for name in names)
        if of_fixtures and skipped:
            yield "  side effects of fixtures kept chaos from examining their tests:"
            yield from (f"    {each}" for each in of_fixtures)
            yield f"    if they may run many times, as emptying a test cache may, add `# {ALLOW_COMMENT}` to each of these lines"
        yield from self.deployment.lines(self.examined | self.skipped.keys())
        yield from (f"  error in chaos: {printable(each)}" for each in sorted(self.errors)[:LISTED_MAX])
