"""Executes the command twice undisturbed, and then under the plans of the engine.

Tests in sandboxes do not affect each other, so each meets a plan in every execution. Any other test is disturbed alone.
"""

import json
import os
import shlex
import sys
import tempfile
from collections.abc import Collection, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

import attrs
import click
import trio

from trinamo.chaos.deployment.audit import EXPLANATIONS
from trinamo.chaos.deployment.model import Deployment
from trinamo.chaos.rules import KINDS
from trinamo.chaos.suite import Suite
from trinamo.cli.run.chaos import summary as texts
from trinamo.cli.run.chaos.calls import mocking_tests, repeat_calls
from trinamo.cli.run.chaos.handover import hand_over, is_of_pytest, names_pytest
from trinamo.cli.run.chaos.recorder import Recorder, TestId
from trinamo.cli.run.execution import SIGNALED, Command, Execution
from trinamo.cli.run.summary import Summary
from trinamo.cli.run.wishes import Wishes
from trinamo.findings.model import Finding
from trinamo.findings.text import counted
from trinamo.gateway.control_routes import BadControlRequest
from trinamo.server.init.loader import InitialLoader
from trinamo.server.layers.chain import Place
from trinamo.server.layers.chaos import reruns
from trinamo.server.layers.chaos.mocked.suite import MockedSuite
from trinamo.server.layers.chaos.traces import Target, Trace
from trinamo.server.layers.sources import Sources
from trinamo.templates.deployment import read_deployment

TIMEOUT_FACTOR: Final = 3  # times the first execution
TIMEOUT_EXTRA_S: Final = 30.0  # for backoff, and for the timeouts of tests
TIMEOUTS_MAX: Final = 4
MISSES_MAX: Final = 2  # executions in which a test does not make the call of its plan

_OUTPUT_SHOWN_MAX: Final = 2_000


@attrs.define(eq=False)
class _Job:
    """A test that waits for a run under `target`."""

    usual: Trace
    steps: reruns.Reruns[None]
    target: Target | None
    is_alone: bool = False
    misses: int = 0


class Search:
    """One `trinamo run --chaos`."""

    def __init__(self, command: Command, wishes: Wishes, summary: Summary) -> None:
        self._command = command
        self._cluster = command.cluster
        self._wishes = wishes
        self._summary = summary
        self._snapshot = ""
        self._usual: Mapping[TestId, Trace] = {}
        self._chains: Mapping[TestId, object] = {}
        self._timeout_s = 0.0
        self._executions = self._timeouts = 0
        self._suite = Suite()
        self._mocked = MockedSuite(self._suite)
        self._sources = Sources(Path.cwd(), wishes.test_files)
        self._kinds = frozenset(wishes.chaos_only or KINDS)
        self._jobs: dict[TestId, _Job] = {}
        if self._kinds & EXPLANATIONS.keys():
            deployment = read_deployment(Path.cwd(), wishes.deployment, wishes.template_parameters)
            self._suite.deploy(deployment, self._kinds, command.environment)
            command.environment["TRINAMO_TABLE_VARIABLES"] = " ".join(deployment.table_variables)

    async def run(self) -> int:
        """Add the findings to the summary, and return the status of the first execution. Raises `CannotExecute`."""
        self._snapshot = await self._cluster.snapshots.take()
        first, recorder = await self._record(None)
        self._usual, self._chains = recorder.traces, recorder.chains
        await self._summary.close(first)
        self._cluster.layers.set(Place.ADVISER, None)  # only the first execution gets advice
        self._timeout_s = self._wishes.chaos_timeout or first.seconds * TIMEOUT_FACTOR + TIMEOUT_EXTRA_S
        if self._command.signal is None:
            try:
                await self._examine(first, recorder)
            except BadControlRequest as error:
                self._summary.problems.append(f"chaos could not restore the tables: {error}")
        if first.status or self._command.signal is None:
            return first.status
        self._summary.signal = self._command.signal
        return SIGNALED + self._command.signal

    async def _examine(self, first: Execution, recorder: Recorder) -> None:
        suite, names = self._suite, self._wishes.chaos_test
        tests = {}
        named = [each.name for each in recorder.traces.values() if each.name]
        if named and all(map(is_of_pytest, named)) and self._cluster.config.mode == "settled":
            suite.deploy(Deployment(), (), {})  # pytest checks it, with its own settings and markers
        for test, trace in recorder.traces.items():
            trace.passed = _has_passed(trace, first)
            if trace.sites and (not names or trace.name in names):
                tests[test] = trace
            for call in trace.calls.values():
                suite.observe(call.requests, arranges=test not in tests, test=trace.name)
        repeating = recorder.repeating_tests & {each.name for each in tests.values()}
        repeating |= {each for each in mocking_tests(first) if not names or each in names}
        of_pytest = await self._hand_over({each.name for each in tests.values() if is_of_pytest(each.name)})
        unrepeated = await self._repeat_calls(first, repeating)
        await self._rerun(tests)
        self._mocked.close()
        self._summary.has_examined_mocks = bool(self._mocked.tests)
        for finding in of_pytest + suite.findings():
            if not finding.lines and not recorder.marks_test_code:
                finding = attrs.evolve(finding, evidence=f"{finding.evidence}. {texts.MAY_BE_THE_TEST}")
            self._summary.add(attrs.evolve(finding, repeat=self._repeat_command(finding)))
        self._summary.notices += texts.lines_of(suite.coverage, tests, self._executions, self._mocked.tests)
        self._summary.notices += texts.fallback_lines(suite.coverage, unrepeated)
        if first.status == 0 and self._command.signal is None:
            self._check_coverage({each.name for each in tests.values()} | self._mocked.tests)

    def _check_coverage(self, tests: Collection[str]) -> None:
        coverage, problems = self._suite.coverage, self._summary.problems
        if unknown := [name for name in self._wishes.chaos_test if name not in tests]:
            problems += [f"--chaos-test {name!r} matches no test that sends requests" for name in unknown]
        elif not coverage.examined:
            problems.append("chaos examined no test")
        elif not coverage.kinds and (coverage.unfinished or coverage.errors or not self._wishes.chaos_only):
            problems.append("chaos disturbed no request, or finished none of its checks")
        elif not coverage.kinds:
            self._summary.notices.append("  the behaviors of --chaos-only fit no request")

    async def _prepare_repeats(self, tests: Collection[str]) -> bool:
        """Return whether an execution that repeats calls may begin."""
        can_undo = self._cluster.config.mode == "settled"  # otherwise a read may miss the undoing of a repeat
        if not can_undo or self._why_stopped():
            return False
        self._executions += 1
        progress = f"repeating the calls of {counted(len(tests), 'test') if tests else 'tests with mocks'}"
        click.echo(f"trinamo: chaos execution {self._executions}: {progress}", err=True)
        await self._restore()
        return True

    async def _hand_over(self, tests: Collection[str]) -> list[Finding]:
        may_only_mock = names_pytest(self._command) and not any(each.sites for each in self._usual.values())
        if not (tests or may_only_mock) or not await self._prepare_repeats(tests):
            return []
        timeout_s = self._wishes.chaos_timeout or self._timeout_s * TIMEOUT_FACTOR  # it makes all the checks
        return await hand_over(
            self._command, self._wishes, self._suite.coverage, self._mocked.tests, timeout_s
        )

    async def _repeat_calls(self, first: Execution, tests: Collection[str]) -> dict[str, str]:
        """Return the reason for each site that the adapter has left to reruns."""
        if not tests or not await self._prepare_repeats(tests):
            return {}
        await repeat_calls(
            self._command,
            self._suite,
            first,
            tests,
            kinds=self._kinds,
            sources=self._sources,
            mocked=self._mocked,
            timeout_s=self._timeout_s,
        )
        coverage = self._suite.coverage
        return {site: reason for site, reason in coverage.skipped.items() if site not in coverage.examined}

    async def _rerun(self, tests: Mapping[TestId, Trace]) -> None:
        """Examine the sites that no adapter has examined by repeating calls."""
        coverage = self._suite.coverage
        for test, trace in tests.items():
            if not (sites := {each for each in trace.sites if not coverage.has_examined(each)}):
                continue
            if trace.flaw or not trace.passed:
                trace.flaw = trace.flaw or "failed"
                coverage.skip(sites, trace.flaw)
            elif not (kinds := self._kinds - trace.spared):
                coverage.skip(sites, "exempt")
            else:
                steps = reruns.examine(self._suite, trace, kinds, sites, "command")
                self._jobs[test] = _Job(trace, steps, next(steps))
        while self._jobs:
            if reason := self._why_stopped():
                self._abandon(next(iter(self._jobs)), reason)
            else:
                await self._take_turn()

    def _why_stopped(self) -> str:
        """Return a key of `coverage.REASONS`, or "" if another execution may begin."""
        if self._command.signal is not None:
            return "interrupted"
        if self._timeouts >= TIMEOUTS_MAX:
            return "timeout"
        return "executions" if self._executions >= self._wishes.chaos_runs else ""

    async def _take_turn(self) -> None:
        jobs = self._jobs
        together = self._independent([test for test, job in jobs.items() if not job.is_alone])
        major = [test for test, job in jobs.items() if job.target and not job.target.is_minor]
        targets = {test: jobs[test].target for test in together or [*major, *jobs][:1]}
        execution, traces = await self._execute(targets)
        for test in targets if self._command.signal is None else ():
            self._deliver(test, traces.get(test), execution, is_alone=len(targets) == 1)
        is_control = not any(targets.values())
        if (
            is_control
            and execution.status
            and not self._suite.coverage.examined
            and self._command.signal is None
        ):
            click.echo(
                f"trinamo: the second execution failed:\n{execution.output[-_OUTPUT_SHOWN_MAX:]}", err=True
            )

    def _independent(self, tests: list[TestId]) -> list[TestId]:
        """Leave out the tests that build on a disturbed one, because they might fail through no fault of their own."""
        chosen, disturbed = [], set()
        for test in tests:
            chain = self._chains.get(test, test)
            if chain not in disturbed:
                chosen.append(test)
            if self._jobs[test].target:
                disturbed.add(chain)
        return chosen

    def _deliver(self, test: TestId, trace: Trace | None, execution: Execution, *, is_alone: bool) -> None:
        """Give a test its trace, or let it wait for another execution."""
        job, has_outcome = self._jobs[test], trace is not None and trace.passed is not None
        is_to_blame = is_alone or job.target is None
        if execution.timed_out and not has_outcome:
            job.is_alone |= (
                trace is not None
            )  # a test that has not begun was only waiting for the one that hangs
            if is_to_blame:
                self._abandon(test, "timeout")
        elif (
            trace is None
            or trace.name != job.usual.name
            or (job.target and job.target.call not in trace.calls)
        ):
            job.misses += 1
            if job.misses >= MISSES_MAX:
                self._abandon(test, "unreached")
        elif has_outcome or is_to_blame or execution.status == 0:
            trace.passed = _has_passed(trace, execution)
            self._advance(test, trace)
        else:
            job.is_alone = True  # the exit status does not say which test has failed

    def _advance(self, test: TestId, trace: Trace) -> None:
        job = self._jobs[test]
        job.is_alone, job.misses = not test.has_sandbox, 0
        try:
            job.target = job.steps.send(trace)
        except StopIteration:
            del self._jobs[test]

    def _abandon(self, test: TestId, reason: str) -> None:
        self._advance(test, Trace.of_flaw(reason))

    async def _execute(
        self, targets: Mapping[TestId, Target | None]
    ) -> tuple[Execution, dict[TestId, Trace]]:
        self._executions += 1
        progress = "repeating the tests undisturbed, to find flaky ones"
        if any(targets.values()):
            progress = f"running {counted(len(targets), 'test')}; {counted(self._suite.tried.total(), 'check')} begun"
        click.echo(f"trinamo: chaos execution {self._executions}: {progress}", err=True)
        await self._restore()
        with tempfile.TemporaryDirectory() as folder:
            environment = {}
            if all(each.has_sandbox and each.name for each in targets):  # others may need the earlier tests
                path = trio.Path(folder, "tests.json")
                await path.write_text(json.dumps(sorted({each.name for each in targets})))
                environment["TRINAMO_TESTS"] = str(path)
            execution, recorder = await self._record(targets, environment)
        self._timeouts += execution.timed_out
        return execution, recorder.traces

    async def _record(
        self, targets: Mapping[TestId, Target | None] | None, environment: Mapping[str, str] | None = None
    ) -> tuple[Execution, Recorder]:
        cluster, recorder = self._cluster, Recorder(self._cluster, self._sources, targets, self._usual)
        cluster.layers.set(Place.CHAOS, recorder)
        cluster.sandboxes.on_report.append(recorder.close)
        try:
            if targets is None:
                return await self._command.execute(), recorder
            execution = await self._command.execute(
                environment=environment, capture=True, timeout_s=self._timeout_s
            )
            return execution, recorder
        finally:
            cluster.sandboxes.on_report.remove(recorder.close)
            cluster.layers.set(Place.CHAOS, None)

    async def _restore(self) -> None:
        """Put the cluster back to its state before the first execution. Raises `BadControlRequest`."""
        cluster = self._cluster
        with suppress(BadControlRequest):
            await cluster.reset(snapshot=self._snapshot)
            return
        await cluster.reset()  # the command has reset the cluster, which removes snapshots
        loader = InitialLoader(
            cluster.handle,
            cluster.clock,
            cluster.config.region,
            account=cluster.account,
            in_stack_accounts=not cluster.config.is_remote,
        )
        await loader.load(cluster.sandboxes.initial_tables)
        self._snapshot = await cluster.snapshots.take()

    def _repeat_command(self, finding: Finding) -> str:
        arguments = sys.argv[1:]
        flags = (
            arguments[1 : len(arguments) - len(self._command.arguments)]
            if arguments[:1] == ["run"]
            else ["--chaos"]
        )
        kept, skips_value = [], False
        for each in flags:
            is_dropped = each.partition("=")[0] in _NOT_REPEATED
            if not (is_dropped or skips_value or each in _SWITCHES_NOT_REPEATED):
                kept.append(each)
            skips_value = is_dropped and "=" not in each
        own = ["--chaos-only", finding.kind, *(["--chaos-test", finding.test] if finding.test else [])]
        program = ["npx", "trinamo"] if "TRINAMO_LAUNCHED" in os.environ else ["trinamo"]
        return shlex.join([*program, "run", *kept, *own, "--", *self._command.arguments])


_SWITCHES_NOT_REPEATED: Final = ("--", "--update-baseline", "--advice", "--usage", "--policy")
_NOT_REPEATED: Final = (
    "--chaos-only",
    "--chaos-test",
    "--html",
    "--sarif",
    "--baseline",
    "--policy-file",
    "--control-token",
)


def _has_passed(trace: Trace, execution: Execution) -> bool:
    return execution.status == 0 if trace.passed is None else trace.passed
