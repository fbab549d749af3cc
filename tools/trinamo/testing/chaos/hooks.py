"""The hooks of `--dynamodb-chaos`, which runs the tests in two passes (docs/design/finding-bugs.md).

1. In the first pass each test runs as usual, and no request is changed or added. The reports of a test whose calls are worth
   examining are held back.
2. The second pass begins after the last ordinary test of the process, so nothing that it does can affect one. It runs the chosen
   tests again, examines their calls, and publishes the held reports with the findings.
"""

import warnings
from collections.abc import Awaitable, Callable, Generator, Iterable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from typing import Any, Final

import attrs
import pytest

from trinamo.access.accesses import writes_items
from trinamo.access.operations import changes_tables
from trinamo.chaos import evidence, rules
from trinamo.chaos.behaviours import Behaviour
from trinamo.chaos.experiments import Call, Subject
from trinamo.chaos.runs import DELIVERY, Site
from trinamo.chaos.suite import Suite
from trinamo.findings.model import Finding
from trinamo.findings.names import event_names
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chain import Place
from trinamo.server.layers.chaos import reruns
from trinamo.server.layers.chaos.journal import Journal
from trinamo.server.layers.chaos.mocked.suite import MockedSuite
from trinamo.server.layers.chaos.traces import Target, Trace
from trinamo.server.service.cluster import Cluster
from trinamo.testing.chaos.attempts import TIMEOUT, Attempts, Outcome, check_pytest
from trinamo.testing.chaos.deployed import LocalTables, deploy
from trinamo.testing.chaos.examination import Examination, Process
from trinamo.testing.chaos.invocations import Tracer
from trinamo.testing.chaos.mock_patches import watch_mocks
from trinamo.testing.chaos.mock_repeats import MockRepeats
from trinamo.testing.chaos.mock_visits import MockedCall, MockVisits, watched_by
from trinamo.testing.chaos.numbered import Numbered
from trinamo.testing.chaos.report import finding_of
from trinamo.testing.chaos.reruns import Rerun, definition_of
from trinamo.testing.chaos.selection import Choice, choose
from trinamo.testing.chaos.services import watch_services
from trinamo.testing.chaos.visits import Visits
from trinamo.testing.chaos.waiting import Waiting
from trinamo.testing.senders import Calls
from trinamo.testing.shared_cluster import SharedCluster
from trinamo.testing.threaded import ThreadCluster
from trinamo.testing.used import on_read

KINDS: Final = tuple(dict.fromkeys([*map(str, Behaviour), *rules.KINDS]))

HANG_FACTOR: Final = 3  # times the ordinary run
HANG_EXTRA_S: Final = 5.0

_NOTE: Final = "dynamodb_chaos"
"""The name of the mark, and the attribute of a report that says what chaos did to its test."""


@attrs.define(eq=False)
class _Test:
    """A test, as the first pass has seen it."""

    item: pytest.Function
    attempts: Attempts
    kinds: list[str]
    held: list[Outcome] = attrs.Factory(list)
    note: dict[str, Any] = attrs.Factory(dict)
    choice: Choice = attrs.Factory(Choice)
    mocked: list[MockedCall] = attrs.Factory(list)
    blocks: tuple[bool, int] | None = None
    """The blocks of the shared cluster when the test's own fixtures began."""
    tables: LocalTables = attrs.Factory(LocalTables)
    shares_data: bool = False
    sends: bool = False
    writes: bool = False
    can_repeat_calls: bool = True
    has_faults: bool = False
    has_trigger_under_test: bool = False
    counts_requests: bool = False


class ChaosHooks:
    """Raises `pytest.UsageError`."""

    def __init__(self, config: pytest.Config, shared: SharedCluster, calls: Calls) -> None:
        self._kinds, self._number = _read_only(config.getoption("--dynamodb-chaos-only"))
        self._shared = shared
        self._calls = calls
        self.suite = Suite()
        deploy(self.suite, config, self._kinds)
        self._process = Process(self.suite, calls, self._wait)
        self._mocked = MockedSuite(self.suite)
        self._tracer = Tracer()
        self._rerun_sites: set[Site] = set()
        self._arranged: set[Site] = set()
        self._tested: set[Site] = set()
        self._waiting: list[_Test] = []
        self._test: _Test | None = None
        self._whole: Rerun | Numbered | None = None
        self._visits: Visits | None = None
        self._examination: Examination | None = None
        self._cluster: Cluster | None = None
        watch_services()
        watch_mocks()
        shared.on_start.append(self._attach)

    # -- in the cluster's thread ------------------------------------------------------------------------------

    def _attach(self, cluster: Cluster) -> None:
        self._cluster = cluster
        cluster.layers.set(Place.CHAOS, partial(self._answer, cluster))
        cluster.triggers.around = self._deliver

    def _answer(self, cluster: Cluster, handle: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        config, test, examination = cluster.config, self._test, self._examination
        if test is not None:
            test.sends = True
            test.writes |= (
                request.large or changes_tables(request.operation) or writes_items(request.accesses)
            )
            # An undo would reach triggers and other engines, and a lagging replica could miss it.
            if cluster.triggers._all or config.mode != "settled" or config.upstream or config.compare:
                test.can_repeat_calls = False
            if config.throttling or cluster.faults.show() or len(cluster.nodes) < len(cluster.slots):
                test.has_faults = True
        if (recorder := self._whole or examination or self._visits) is None or request.background:
            return handle(request)
        if (
            test is not None
            and self.suite.audit.kinds
            and not (test.has_faults or config.upstream or config.compare)
        ):
            handle = partial(test.tables.answer, self.suite.audit, cluster.layers.engine, handle)
        if isinstance(recorder, Examination | Rerun):
            recorder.journal.engine = cluster.layers.engine
        call = self._calls.find(request.operation, request.parameters)
        if call is not None and call.caller is not None:
            call.caller.see_clock(cluster.wall_clock.now() - cluster.clock.monotonic())
        return recorder.answer(call, handle, request)

    def _deliver(self, handler: Any, deliver: Callable[[], Awaitable[Any]]) -> Awaitable[Any]:
        test, whole = self._test, self._whole
        if (defined := definition_of(handler, self._calls.sources)) is None:
            return deliver()
        if test is not None and not defined.in_test:
            test.has_trigger_under_test = True
        return deliver() if whole is None else whole.deliver(defined, deliver)

    # -- hooks ------------------------------------------------------------------------------------------------

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        for item in items:
            _accepted(item)
            if isinstance(item, pytest.Function):
                check_pytest(item)

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtestloop(self, session: pytest.Session) -> Generator[None, object, object]:
        try:
            result = yield
            self._second_pass(session)
            return result
        finally:
            for test in self._waiting:  # the run was stopped
                self.suite.coverage.skip(test.choice.sites, "stopped")
                self._publish(test, stopped=True)
            self._mocked.close()
            tested = {site.lines[0] for site in self._tested}
            self.suite.coverage.skip(
                (each for each in self._arranged if each.lines[0] not in tested), "fixture"
            )

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
        if self._calls.repeating:
            self._run_again(self._waiting[0], nextitem)
            return True
        if not isinstance(item, pytest.Function) or item.config.getoption("setuponly", False):
            return None
        self._visits = Visits()
        if _repeats_itself(item):
            return None
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        accepted = _accepted(item)
        test = self._test = _Test(
            item, Attempts(item), [each for each in self._kinds if each not in accepted]
        )
        try:
            self._run_first(test, nextitem)
        finally:
            self._test = self._visits = None
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return True

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, Any, Any]:
        report = yield
        if report.when == "call" and isinstance(item, pytest.Function) and _repeats_itself(item):
            self._choose(item, [], "repeats itself")
            found = [
                finding_of(each, item.nodeid).tree()
                for each in self._own(item)
                if each.kind not in _accepted(item)
            ]
            setattr(report, _NOTE, {"reason": "repeats itself", "findings": found})
        return report

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> Generator[None, object, object]:
        __tracebackhide__ = True
        if fixturedef.scope == "function":
            self._begin()
        return (yield)

    @pytest.hookimpl(optionalhook=True, tryfirst=True)
    def pytest_timeout_set_timer(self, item: pytest.Item, settings: Any) -> None:
        if not settings.func_only:
            item.stash[TIMEOUT] = settings

    # -- the first pass ---------------------------------------------------------------------------------------

    def _begin(self) -> None:
        if self._test is not None and self._test.blocks is None:
            self._test.blocks = self._shared.in_block, self._shared.fresh_blocks

    def _run_first(self, test: _Test, nextitem: pytest.Item | None) -> None:
        attempts = test.attempts
        test.held.append(attempts.set_up())
        if test.held[0].reports[-1].passed:
            self._begin()
            with watched_by(mocks := MockVisits(self._mocked, self._calls.sources)):
                test.held.append(self._call_first(test))
            if mocks and not _reason_to_skip(test, test.held[-1]):
                self._choose_mocked(test, mocks)
            setattr(test.held[-1].reports[-1], _NOTE, test.note)
        has_findings = self._own(test.item) and not _is_urgent(test.held[-1], test.item)
        if not (test.choice.sites or test.choice or test.mocked or has_findings):
            _release(test)  # while the fixtures are alive, as --pdb needs
        teardown = attempts.tear_down(nextitem)
        test.held.append(teardown)
        if _is_urgent(teardown, test.item) or len(test.held) == 1:
            test.choice, test.mocked = Choice(), []
            _release(test)
        if test.held or (test.shares_data and test.writes and test.kinds):
            self._waiting.append(test)

    def _call_first(self, test: _Test) -> Outcome:
        if self._number is not None and test.kinds:
            return self._run_once(test, self._number)
        test.has_faults = False  # those of a fixture may have ended
        outcome = test.attempts.call(self._watching_usage(test))
        assert test.blocks is not None
        in_block, fresh_blocks = test.blocks
        test.shares_data = in_block or fresh_blocks == self._shared.fresh_blocks
        if not test.sends:
            return outcome
        if reason := _reason_to_skip(test, outcome):
            test.note["reason"] = reason
            self._choose(test.item, [], reason)
            return outcome
        test.note["unknown"] = self._visits.unknown if self._visits else 0
        choice = test.choice = self._choose(
            test.item, test.kinds, None if test.can_repeat_calls else "environment"
        )
        choice.needs_whole_runs = outcome.passed and (choice.needs_whole_runs or test.has_trigger_under_test)
        if not choice.sites and not choice:
            reason = "no lines" if test.note["unknown"] else "no requests"
            test.note["reason"] = "failed" if outcome.failed else reason
        return outcome

    def _choose_mocked(self, test: _Test, mocks: MockVisits) -> None:
        test.mocked = mocks.check(Subject(test.item.nodeid, "", test.kinds), has_tables=bool(test.choice))
        if not test.choice.sites:
            test.note |= {"examined": True, "reason": None}

    def _own(self, item: pytest.Item) -> list[Finding]:
        return [each for each in self.suite.findings() if each.test == item.nodeid]

    def _choose(self, item: pytest.Item, kinds: list[str], obstacle: str | None) -> Choice:
        visits, self._visits = self._visits or Visits(), None
        for visit in list(visits.by_entry.values()):
            (self._arranged if visit.stack.arranges else self._tested).update(visit.sites)
        return choose(self.suite, visits, kinds, obstacle, item.nodeid)

    def _run_once(self, test: _Test, number: int) -> Outcome:
        kind, waiting = self._kinds[0], Waiting(self._calls.sources, skips_back_off=False)
        numbered = self._whole = Numbered(Behaviour(kind), number, partial(self._seconds, waiting))
        try:
            outcome = test.attempts.call(waiting.watching(()))
        finally:
            self._whole = None
        if numbered.verdict is not None:
            test.note["examined"] = True
            self.suite.coverage.kinds.add(kind)
            if outcome.failed:
                call = Call(self.suite, Subject(test.item.nodeid, "", [kind], "test"))
                found = evidence.finding_of(call, kind, rules.KINDS[kind], numbered.verdict)
                test.note["findings"] = [finding_of(found, test.item.nodeid).tree()]
        return outcome

    @contextmanager
    def _watching_usage(self, test: _Test) -> Iterator[None]:
        def note_usage() -> None:
            test.counts_requests |= bool(self._calls.sources.stack().lines)  # not for --dynamodb-usage

        on_read.append(note_usage)
        try:
            yield
        finally:
            on_read.remove(note_usage)

    # -- the second pass --------------------------------------------------------------------------------------

    def _second_pass(self, session: pytest.Session) -> None:
        runs = _to_run_again(self._waiting)
        following = dict(zip(runs, [*(test.item for test in runs[1:]), None], strict=False))
        self._calls.repeating, self._visits = True, None
        with_findings: list[_Test] = []

        try:
            with self._tracer.in_new_threads():
                while self._waiting and not (session.shouldfail or session.shouldstop):
                    test = self._waiting[0]
                    if test in following:
                        test.item.ihook.pytest_runtest_protocol(item=test.item, nextitem=following[test])
                    # A later test may show that the fix for a finding belongs above a shared helper.
                    waits = self.suite.findings(test.choice.sites) and not session.config.getoption("maxfail")
                    (with_findings.append if waits else self._publish)(self._waiting.pop(0))
        finally:
            self._calls.repeating = False
            for test in with_findings:
                self._publish(test)

    def _run_again(self, test: _Test, nextitem: pytest.Item | None) -> None:
        """Only findings leave this run. A test may well fail in it, for example if it counts the messages in a queue."""
        try:
            if test.mocked:
                MockRepeats(self._mocked, self._calls, test.mocked, test.attempts).run(self._tracer)
                return
            outcome = self._examine(test)
            if test.choice and (reason := self._search(test, outcome)) and not test.note["examined"]:
                test.note["reason"] = reason
        finally:
            test.attempts.tear_down(nextitem)

    def _examine(self, test: _Test) -> Outcome | None:
        """Run a test again, and repeat its chosen calls. There is no outcome if its fixtures fail."""
        waiting = Waiting(self._calls.sources, skips_back_off=False)
        choice, coverage = test.choice, self.suite.coverage
        calls = coverage.calls

        def on_pause() -> None:
            test.attempts.restart_timer()
            waiting.resume()

        subject, journal = Subject(test.item.nodeid, "", test.kinds), Journal(partial(self._seconds, waiting))
        examination = Examination(self._process, subject, choice, journal, on_pause)

        @contextmanager
        def examining() -> Iterator[None]:
            with (
                waiting.watching(choice.modules),
                self._tracer.watching(choice.functions, examination.on_entry)
                if choice.calls
                else nullcontext(),
            ):
                yield

        if self._cluster is not None:
            journal.engine = self._cluster.layers.engine
        self._examination = examination if choice.calls else None
        try:
            outcome = (
                test.attempts.call(examining(), is_shown=False) if test.attempts.set_up().passed else None
            )
        finally:
            self._examination = None
        examination.record_calls()
        test.note["examined"] = coverage.calls > calls
        return outcome

    def _seconds(self, waiting: Waiting) -> float:
        assert self._cluster is not None
        return waiting.seconds(self._cluster.wall_clock.now(), self._cluster.clock.monotonic())

    def _wait(self, work: Callable[..., Awaitable[Any]], *arguments: Any) -> Any:
        assert isinstance(self._shared.cluster, ThreadCluster)
        return self._shared.cluster._thread.wait(work, *arguments)

    def _search(self, test: _Test, outcome: Outcome | None) -> str | None:
        """Examine by whole runs the sites that no repeat of a call covers. Return the reason if that is impossible."""
        coverage = self.suite.coverage
        if outcome is None or not outcome.passed:
            return "not repeatable"
        sites = {
            each for each in test.choice.sites if each in self._rerun_sites or not coverage.has_examined(each)
        }
        for later in self._waiting[1:] if sites else ():
            sites -= {each.site for requests in later.choice.calls.values() for each in requests}
        if not sites and test.can_repeat_calls:
            return None
        if test.shares_data or test.counts_requests:
            return "shared data" if test.shares_data else "counts"
        limit_s = outcome.reports[-1].duration * HANG_FACTOR + HANG_EXTRA_S
        usual, calls = self._rerun(test, limit_s), coverage.calls
        if not usual.passed:
            return "not repeatable"
        for address, call in usual.calls.items():
            is_under_test = not all(each.sender.lines[0].in_test for each in call.requests)
            if address.site.operation == DELIVERY and is_under_test:
                sites.add(address.site)
        self._rerun_sites |= sites
        steps = reruns.examine(self.suite, usual, test.kinds, sites, "test")
        with suppress(StopIteration):
            target = next(steps)
            while sites:
                target = steps.send(self._rerun(test, limit_s, target, usual))
        test.note["examined"] |= coverage.calls > calls and not usual.flaw
        return "not repeatable" if usual.flaw == "flaky" else None

    def _rerun(
        self, test: _Test, limit_s: float, target: Target | None = None, usual: Trace | None = None
    ) -> Trace:
        attempts, waiting = test.attempts, Waiting(self._calls.sources, skips_back_off=True)
        trace = Trace(Journal(partial(self._seconds, waiting)), target, usual)
        trace.name = test.item.nodeid
        with warnings.catch_warnings(record=True):  # pytest warns of each thread that a disturbance ends
            attempts.end_run()
            rerun = self._whole = Rerun(trace)
            try:
                trace.passed = attempts.set_up().passed
                if trace.passed:
                    with rerun.limited(limit_s):
                        trace.passed = attempts.call(
                            waiting.watching(test.choice.modules), is_shown=False
                        ).passed
            finally:
                self._whole = None
        return trace

    def _publish(self, test: _Test, *, stopped: bool = False) -> None:
        """Publish the held reports of a test, with all that is known about its calls."""
        item, note = test.item, test.note
        if not test.held:
            return
        # A repeat can reach sites that the test itself does not.
        own = self._own(item)
        others = [each for each in self.suite.findings(test.choice.sites) if each not in own]
        note.setdefault("findings", []).extend(
            finding_of(each, item.nodeid).tree() for each in own + others if each.kind in test.kinds
        )
        if not note.get("examined"):
            is_covered = any(map(self.suite.coverage.has_examined, test.choice.sites))
            note.setdefault("reason", "stopped" if stopped else "covered" if is_covered else "calls skipped")
        for plugin in item.config.pluginmanager.get_plugins():
            if type(plugin).__name__ == "WorkerInteractor":  # xdist expects the reports of its current test
                vars(plugin)["item_index"] = item.session.items.index(item)
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        _release(test)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)


def _reason_to_skip(test: _Test, outcome: Outcome) -> str | None:
    if not test.kinds:
        return "exempt"
    if test.has_faults:
        return "faults"
    if outcome.reports[-1].skipped or hasattr(outcome.reports[-1], "wasxfail"):
        return "xfail"  # a finding could not fail it
    return "stopped" if _is_urgent(outcome, test.item) else None


def _is_urgent(outcome: Outcome, item: pytest.Item) -> bool:
    """Whether pytest must learn of a failure now, to stop the run or to start the debugger."""
    return outcome.failed and any(
        item.config.getoption(name, None) for name in ("maxfail", "usepdb", "stepwise")
    )


def _release(test: _Test) -> None:
    while test.held:
        test.attempts.publish(test.held.pop(0))


def _to_run_again(tests: list[_Test]) -> list[_Test]:
    """Return the tests with chosen calls, and those whose writes such a test may continue with."""
    last = max((index for index, test in enumerate(tests) if test.choice and test.shares_data), default=0)
    return [
        test
        for index, test in enumerate(tests)
        if test.choice or test.mocked or (index < last and test.shares_data and test.writes)
    ]


def _repeats_itself(item: pytest.Function) -> bool:
    return item.get_closest_marker("flaky") is not None or hasattr(item.obj, "hypothesis")


def _read_only(given: str | None) -> tuple[list[str], int | None]:
    """Return the behaviours of `--dynamodb-chaos-only`, and the number of a place."""
    if given is None:
        return list(KINDS), None
    names, colon, number = given.partition(":")
    behaviours = _behaviours(names.split(","), "--dynamodb-chaos-only")
    if colon and not (number.isdecimal() and len(behaviours) == 1 and behaviours[0] in list(Behaviour)):
        raise pytest.UsageError(f"--dynamodb-chaos-only takes names, or one NAME:NUMBER, not {given!r}")
    return behaviours, int(number) if colon else None


def _accepted(item: pytest.Item) -> set[str]:
    """Return the behaviours that a test is spared, by its marks and those of its class and module."""
    found: set[str] = set()
    for mark in item.iter_markers(_NOTE):
        accept = mark.kwargs.get("accept", ())
        if (
            mark.args
            or not mark.kwargs
            or mark.kwargs.keys() - {"accept", "exempt"}
            or not isinstance(accept, Iterable)
        ):
            raise pytest.UsageError(
                f'{item.nodeid}: the marker {_NOTE} takes accept=["short_pages"] or exempt=True'
            )
        names = KINDS if mark.kwargs.get("exempt") else [accept] if isinstance(accept, str) else accept
        found.update(_behaviours(names, f"{item.nodeid}: the marker {_NOTE}"))
    return found


def _behaviours(names: Iterable[Any], origin: str) -> list[str]:
    given = [each for name in names for each in event_names(str(name).strip())]
    for name in given:
        if name not in KINDS:
            raise pytest.UsageError(
                f"{origin}: {name!r} is not a behavior; the behaviors are {', '.join(KINDS)}"
            )
    return [each for each in KINDS if each in given]
