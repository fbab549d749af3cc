"""Executes the command as usual, and then has its calls and tests examined in hidden executions.

`Search` first has single calls repeated, by pytest (`Handover`) or by another adapter (`CallRepeats`). Repeats are faster
than reruns, and show what a call returns. Only the sites that they leave get reruns of whole tests (`TestReruns`).

The status of the ordinary execution is final: nothing that happens later turns a failure into a success.
"""

import difflib
import traceback
from collections.abc import Collection, Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path

import attrs

from trinamo.bugs.chaos.deployment.audit import NEEDS_DEPLOYMENT
from trinamo.bugs.chaos.deployment.model import Deployment
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.rules import KINDS
from trinamo.bugs.chaos.selection.budget import stages_of
from trinamo.bugs.chaos.site_names import name_of
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.sources.commands import run_command
from trinamo.bugs.sources.sources import Sources
from trinamo.cli.run.chaos_adapter import overlap
from trinamo.cli.run.chaos_adapter import summary as texts
from trinamo.cli.run.chaos_adapter.calls import CallRepeats
from trinamo.cli.run.chaos_adapter.handover import Handover, names_pytest
from trinamo.cli.run.chaos_adapter.hidden import HiddenExecutions
from trinamo.cli.run.chaos_adapter.recorder import Recorder
from trinamo.cli.run.chaos_adapter.report_formats import named_reports
from trinamo.cli.run.chaos_adapter.reports import Reports
from trinamo.cli.run.chaos_adapter.reruns import TestReruns, has_passed
from trinamo.cli.run.chaos_adapter.runner_flags import with_configured_flags
from trinamo.cli.run.chaos_adapter.safety import Safety, is_of_pytest
from trinamo.cli.run.chaos_adapter.scratch_files import removing_new_files, scratch_list
from trinamo.cli.run.chaos_adapter.serial_runners import has_parallel_tests, may_be_parallel
from trinamo.cli.run.execution import SIGNALED, CannotExecute, Command
from trinamo.cli.run.summary import Summary
from trinamo.cli.run.wishes import Wishes
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.layers.chain import Place
from trinamo.server.repeats.mocked.suite import MockedSuite
from trinamo.templates.deployment import read_deployment


async def run_with_chaos(command: Command, wishes: Wishes, summary: Summary) -> int:
    """Add the findings to the summary, and return the status of the first execution. Raises `CannotExecute`."""
    cluster, suite, sources = command.cluster, Suite(), Sources(Path.cwd(), wishes.test_files)
    _set_up(command, wishes, suite)
    snapshot = await cluster.snapshots.take()
    reports = Reports(Path.cwd(), named_reports(command.arguments, command.environment))
    # Without targets, the recorder records all tests and disturbs none.
    recorder = Recorder(cluster, sources, None, {})
    with scratch_list() as listing:
        command.environment["TRINAMO_SCRATCH_FILES"] = str(listing)
        async with recorder.recording():
            first = await command.execute()
        with _reporting_errors(summary), closing(reports), removing_new_files(listing):
            await summary.close(first)
            cluster.layers.set(Place.ADVISER, None)  # only the first execution gets advice
            if command.signal is None:
                reports.save()
                hidden = HiddenExecutions(command, wishes, first, snapshot, reports)
                await Search(hidden, wishes, summary, suite, sources, recorder).run()
    if first.status or command.signal is None:
        return first.status
    summary.signal = command.signal
    return SIGNALED + command.signal


def _kinds_of(wishes: Wishes) -> frozenset[str]:
    return frozenset(map(str, wishes.chaos_only or KINDS))


def _set_up(command: Command, wishes: Wishes, suite: Suite) -> None:
    """Set the variables that tell adapters about chaos, and read the templates of the deployment."""
    command.environment["TRINAMO_WATCH_EFFECTS"] = "1"
    preload = Path(__file__).with_name("jest_preload.cjs").as_posix()
    node_options = command.environment.get("NODE_OPTIONS", "")
    command.environment["NODE_OPTIONS"] = f'{node_options} --require "{preload}"'.lstrip()
    command.cluster.local_handlers.project_root = Path.cwd()
    if wishes.chaos_allow_effects:
        command.environment["TRINAMO_ALLOW_EFFECTS"] = "1"
    # Some kinds of bugs are found by comparing requests with the tables and roles of the *deployment*: the project's
    # templates.
    if (kinds := _kinds_of(wishes)) & NEEDS_DEPLOYMENT:
        deployment = read_deployment(Path.cwd(), wishes.deployment, wishes.template_parameters)
        suite.deploy(deployment, kinds, command.environment, "--deployment")
        command.environment["TRINAMO_TABLE_VARIABLES"] = " ".join(deployment.table_variables)


@contextmanager
def _reporting_errors(summary: Summary) -> Iterator[None]:
    """Turn an error of chaos into a problem of the summary."""
    try:
        yield
    except Exception as error:  # noqa: BLE001  # the ordinary status and the summary must still come out
        summary.problems.append(_text_of(error))
        # The summary must not also blame the command for sending no request. Its tests may all mock the SDK.
        summary.may_have_missed_mocks = True


def _text_of(error: BaseException) -> str:
    if grouped := getattr(error, "exceptions", None):  # from a nursery
        return _text_of(grouped[0])
    if isinstance(error, BadControlRequest):
        return f"chaos could not restore the tables: {error}"
    if isinstance(error, CannotExecute):
        return f"chaos could not execute the command again: {error.message}"
    frames = traceback.extract_tb(error.__traceback__)[::-1]
    places = ", ".join(f"{Path(each.filename).name}:{each.lineno}" for each in frames[:6])
    return f"chaos itself failed; please report this: {error!r:.500} at {places}"


def _unknown_test_text(name: str, tests: Collection[str]) -> str:
    """A part of a name, such as that of a parent test or a method, is nearer than a similar spelling."""
    nearest = sorted(each for each in tests if name in each)[:3] or difflib.get_close_matches(name, tests)
    hint = f"; did you mean {' or '.join(map(repr, nearest))}?" if nearest else ""
    return f"--chaos-test {name!r} matches no test that sends requests{hint}"


class Search:
    """What follows the ordinary execution, which `ordinary` has recorded."""

    def __init__(
        self,
        hidden: HiddenExecutions,
        wishes: Wishes,
        summary: Summary,
        suite: Suite,
        sources: Sources,
        ordinary: Recorder,
    ) -> None:
        self._hidden = hidden
        self._wishes = wishes
        self._summary = summary
        self._suite = suite
        self._ordinary = ordinary
        self._tests = {
            test: trace
            for test, trace in ordinary.traces.items()
            if trace.sites and self._is_wanted(trace.name)
        }
        """The traces of the wanted tests whose code under test has sent requests."""
        self._names = {each.name for each in self._tests.values()}
        reported = ordinary.mocked_sites
        self._mocking = set(filter(self._is_wanted, reported.tests))
        """The wanted tests that mock the SDK."""
        self._stages = stages_of(_kinds_of(wishes), has_budget=wishes.chaos_budget is not None)
        self._unrepeated: dict[str, str] = {}
        """The reason for each site that an adapter has left to reruns."""
        self._examined_by_pytest: set[str] = set()
        self._mocked = mocked = MockedSuite(suite)
        self._safety = safety = Safety(ordinary.effects, ordinary.traces.values(), hidden.first)
        self._handover = Handover(hidden, wishes, safety, suite.coverage, mocked.tests)
        self._repeats = CallRepeats(
            hidden, suite, mocked, safety, sources, self._tests.values(), {ordinary.warning}
        )
        self._reruns = TestReruns(hidden, suite, safety, sources, ordinary, self._stages)
        suite.is_out_of_time = hidden.is_out_of_time

    async def run(self) -> None:
        """The summary also gets what was found before an error."""
        try:
            self._observe()
            await self._examine()
        finally:
            self._summarize()
        if self._hidden.first.status == 0 and self._hidden.command.signal is None:
            self._check_coverage()

    def _is_wanted(self, test: str) -> bool:
        return not self._wishes.chaos_test or test in self._wishes.chaos_test

    @property
    def _can_undo(self) -> bool:
        """Whether single calls can be repeated. In other modes than `settled`, a read may miss the undoing of a repeat."""
        return self._hidden.command.cluster.config.mode == "settled"

    @property
    def _may_only_mock_in_pytest(self) -> bool:
        """Whether the command is pytest and has sent no request, so that its tests may all mock the SDK."""
        has_requests = any(each.sites for each in self._ordinary.traces.values())
        return names_pytest(self._hidden.command) and not has_requests

    def _observe(self) -> None:
        """Show the calls of the ordinary execution to the suite."""
        traces = self._ordinary.traces
        named = [each.name for each in traces.values() if each.name]
        if named and all(map(is_of_pytest, named)) and self._can_undo:
            # An empty deployment turns off those checks here. pytest makes them, with its own settings and markers.
            self._suite.deploy(Deployment(), (), {})
        for test, trace in traces.items():
            trace.passed = has_passed(trace, self._hidden.first)
            # The suite must not count on an examination of this test if its trace is unusable (`flaw`), if it excludes some
            # kinds, if it has failed, or if it must not run again.
            is_exempt = bool(trace.flaw or trace.exempt_kinds) or not (
                trace.passed and self._safety.may_rerun(trace.name)
            )
            if test in self._tests:
                # From the order of the writes, the suite learns which items serve as locks.
                self._suite.held_locks.observe(trace.writes)
            # With `arranges`, the calls of an unwanted test only inform the suite. Their sites are neither examined nor
            # listed.
            for call in trace.calls.values():
                self._suite.observe(
                    call.requests, arranges=test not in self._tests, test=trace.name, is_exempt=is_exempt
                )

    async def _examine(self) -> None:
        """Make the hidden executions: pytest's own, then for each stage the repeats of calls and the reruns."""
        coverage = self._suite.coverage
        if self._can_undo:
            await self._hand_over()
            self._examined_by_pytest = set(coverage.examined)
            if repeating := (self._ordinary.repeating_tests & self._names) | self._mocking:
                await self._repeats.begin(repeating, self._stages[0], _kinds_of(self._wishes))
                left = coverage.skipped.keys() - coverage.examined
                self._unrepeated = {site: coverage.skipped[site] for site in left}
                self._unrepeated |= dict.fromkeys(left & self._sites_beside_triggers(), Reason.TRIGGER)
        self._reruns.plan(self._tests)
        for number, stage in enumerate(self._stages):
            if number:  # `begin` has made the repeats of the first stage
                await self._repeats.go_on(stage)
            await self._reruns.finish_stage(number)

    def _sites_beside_triggers(self) -> set[str]:
        """Name the sites of the tests in which a trigger has delivered records."""
        traces = (each for each in self._tests.values() if each.delivery_calls)
        return {name_of(site) for trace in traces for site in trace.sites}

    async def _hand_over(self) -> None:
        """Let pytest examine its own tests, if the command has any."""
        tests = set(filter(is_of_pytest, self._names))
        if not (tests or self._may_only_mock_in_pytest):
            return
        if not (reason := self._hidden.why_stopped()):
            passed = {each.name for each in self._ordinary.traces.values() if each.passed}
            # These tests exclude every kind of bug.
            exempt = {
                each.name for each in self._ordinary.traces.values() if each.exempt_kinds >= KINDS.keys()
            }
            await self._handover.run(tests, passed, exempt)
        elif reason == Reason.BUDGET:
            self._suite.coverage.untried.update(_kinds_of(self._wishes))

    def _summarize(self) -> None:
        """Complete the coverage, and give the summary the findings, the notices, and the facts for its exit status."""
        summary, hidden, coverage = self._summary, self._hidden, self._suite.coverage
        self._ordinary.mocked_sites.list_missing(self._mocked, self._why_not_offered)
        self._mocked.close()
        self._suite.list_unchecked(self._examined_by_pytest)
        self._safety.list_calls(coverage, sorted(self._names | self._mocking | self._unseen_mocking_tests()))
        summary.problems += self._handover.problems
        passed_sites = (site for each in self._tests.values() if each.passed for site in each.sites)
        # "No findings" is a verdict only if a mocking or passing test was examined, and if not all checks were left
        # unfinished.
        summary.has_verdict = bool(self._mocked.tests) or any(map(coverage.has_examined, passed_sites))
        # If the whole command has passed, any examined site counts.
        summary.has_verdict |= bool(coverage.examined) and hidden.first.status == 0
        summary.has_verdict &= not coverage.has_finished_no_check
        self._report_overlap()
        summary.has_examined_mocks = bool(self._mocked.tests)
        # A run without requests is then no mistake of the user. `was_held_back` means that side effects, the budget or a
        # test's wrapper have left work undone.
        summary.may_have_missed_mocks = coverage.was_held_back or bool(
            hidden.failures.count or summary.problems or self._ordinary.mocked_sites.has_sites
        )
        for finding in self._handover.findings + self._suite.findings():
            if not finding.lines and not self._ordinary.marks_test_code:
                finding = attrs.evolve(finding, evidence=f"{finding.evidence}. {texts.MAY_BE_THE_TEST}")
            # The command that repeats a finding names only its test, unless the race needs a call of another test. The
            # variant for report files leaves out the values of parameters.
            tests = self._wishes.chaos_test if finding.may_need_other_test else [finding.test]
            repeat = run_command(hidden.command.arguments, finding.kind, tests)
            in_files = run_command(hidden.command.arguments, finding.kind, tests, for_file=True)
            summary.add(attrs.evolve(finding, repeat=repeat, repeat_in_files=in_files))
        summary.accounts.append(
            texts.account_of(
                coverage,
                self._tests,
                hidden.count,
                self._mocked.tests,
                self._unrepeated,
                has_all_kinds=not self._wishes.chaos_only,
            )
        )
        may_overlap = self._reruns.overlap.may_have_hidden_sites(coverage) or (
            self._reruns.overlap.has_moved_items and has_parallel_tests(self._runner_arguments(), Path.cwd())
        )
        if may_overlap and not summary.unexamined:
            summary.notices.append(
                f"  the requests came in another order when the tests ran again; if tests run in parallel, {overlap.REMEDY}"
            )
        summary.notices += hidden.failures.lines()
        summary.notices += hidden.reports.lines() if hidden.count else ()
        summary.notices += sorted(hidden.possible_leaks)

    def _report_overlap(self) -> None:
        """Take back the verdict if overlapping tests have left a site unexamined, or may have hidden a bug."""
        summary, coverage = self._summary, self._suite.coverage
        sites = self._reruns.overlap.unexamined_sites(coverage)
        command = self._runner_arguments(), Path.cwd()
        is_suspected = self._reruns.overlap.is_suspected(coverage)
        if (sites and may_be_parallel(*command)) or (is_suspected and has_parallel_tests(*command)):
            coverage.skip(sites, overlap.REASON)
            summary.has_verdict, summary.unexamined = False, "no verdict: tests overlap"
            summary.problems.append(f"chaos cannot tell overlapping tests apart; {overlap.REMEDY}")

    def _runner_arguments(self) -> Sequence[str]:
        command = self._hidden.command
        return with_configured_flags(command.arguments, command.environment, Path.cwd())

    def _why_not_offered(self, test: str) -> Reason | None:
        """Return why a test has offered no mocked call, or None if it is not wanted."""
        if not self._is_wanted(test):
            return None
        if not self._can_undo:
            return Reason.REALISTIC
        if self._safety.safe_sites(test) is not None:
            return Reason.EFFECTS
        return self._hidden.why_stopped() or Reason.UNREACHED

    def _unseen_mocking_tests(self) -> set[str]:
        """Return the tests of pytest that may mock the SDK, if nothing was examined.

        Only a hidden execution shows whether such a test mocks. If all were skipped for side effects, the summary must
        list those.
        """
        if self._suite.coverage.examined or not self._may_only_mock_in_pytest:
            return set()
        return set(filter(self._is_wanted, self._safety.known_tests))

    def _check_coverage(self) -> None:
        """Fail a run that has tested nothing, since it would look like a run without bugs.

        It does not fail if chaos has held back on purpose (`Coverage.was_held_back`).
        """
        coverage, problems = self._suite.coverage, self._summary.problems
        tests = self._names | self._mocked.tests
        if coverage.was_held_back:
            tests |= self._safety.known_tests
        if unknown := [name for name in self._wishes.chaos_test if name not in tests]:
            names = {each.name for each in self._ordinary.traces.values() if each.sites and each.name}
            problems += [_unknown_test_text(name, names) for name in unknown]
        elif coverage.was_held_back or self._summary.unexamined:  # overlap has its own error
            return
        # An `unchecked` site was repeated without a finished check. `kinds` are the kinds of bugs that were really tried.
        # If the user has chosen the kinds, it is no error that none of them fits.
        elif not (coverage.examined or coverage.unchecked):
            problems.append("chaos examined no test")
        elif not coverage.kinds and (coverage.unfinished or coverage.errors or not self._wishes.chaos_only):
            problems.append("chaos disturbed no request, or finished none of its checks")
        elif not coverage.kinds:
            self._summary.notices.append("  the behaviors of --chaos-only fit no request")
