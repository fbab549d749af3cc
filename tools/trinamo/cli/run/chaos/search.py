"""Executes the command twice undisturbed, and then under the plans of the schedule."""

import json
import shlex
import sys
import tempfile
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

import attrs
import click
import trio

from trinamo.cli.run.chaos import summary as texts
from trinamo.cli.run.chaos.cases import Suite
from trinamo.cli.run.chaos.recorder import Plan, Recorder
from trinamo.cli.run.chaos.schedule import KINDS, Job, Schedule
from trinamo.cli.run.chaos.traces import TestId, Trace
from trinamo.cli.run.execution import SIGNALED, Command, Execution
from trinamo.cli.run.summary import Summary
from trinamo.cli.run.wishes import Wishes
from trinamo.findings.model import Finding
from trinamo.findings.text import counted
from trinamo.gateway.control_routes import BadControlRequest
from trinamo.server.init.loader import InitialLoader
from trinamo.server.layers.chain import Place
from trinamo.server.layers.sources import Sources

TIMEOUT_FACTOR: Final = 3  # times the first execution
TIMEOUT_EXTRA_S: Final = 30.0  # for backoff, and for the timeouts of tests
TIMEOUTS_MAX: Final = 4
MISSES_MAX: Final = 2  # executions in which a test does not send the request of its plan

_OUTPUT_SHOWN_MAX: Final = 2_000


class Search:
    """One `trinamo run --chaos`."""

    def __init__(self, command: Command, wishes: Wishes, summary: Summary) -> None:
        self._command = command
        self._cluster = command.cluster
        self._wishes = wishes
        self._summary = summary
        self._snapshot = ""
        self._timeout_s = 0.0
        self._executions = self._timeouts = 0
        self._skipped: dict[str, list[str]] = {}

    async def run(self) -> int:
        """Add the findings to the summary, and return the status of the first execution. Raises `CannotExecute`."""
        self._snapshot = await self._cluster.snapshots.take()
        first, traces = await self._record(None)
        await self._summary.close(first)
        self._timeout_s = self._wishes.chaos_timeout or first.seconds * TIMEOUT_FACTOR + TIMEOUT_EXTRA_S
        if self._command.signal is None:
            try:
                await self._examine(first, traces)
            except BadControlRequest as error:
                self._summary.problems.append(f"chaos could not restore the tables: {error}")
        return (
            first.status if self._command.signal is None else first.status or SIGNALED + self._command.signal
        )

    async def _examine(self, first: Execution, traces: Mapping[TestId, Trace]) -> None:
        for trace in traces.values():
            trace.passed = first.status == 0 if trace.passed is None else trace.passed
        names = self._wishes.chaos_test
        wanted = [each for each in traces.values() if not names or each.name in names]
        wanted = [each for each in wanted if each.flaw or not all(sent.is_test_code for sent in each.sent)]
        usable = [each for each in wanted if self._keeps(each, each.flaw or "failed" * each.failed)]
        pairs = await self._repeat(usable) if usable else []
        suite = Suite(list(traces.values()), Sources(Path.cwd()))
        schedule = Schedule(suite, pairs, frozenset(self._wishes.chaos_only) or KINDS)
        while schedule.jobs and not self._why_stopped():
            await self._take_turn(schedule)
        for test in schedule.flaky:
            self._keeps(traces[test], "flaky")
        for finding in texts.findings_of(schedule):
            self._summary.add(attrs.evolve(finding, repeat=self._repeat_command(finding)))
        examined = len(pairs) - len(schedule.flaky)
        self._summary.notices += texts.lines_of(
            schedule, examined, self._executions, self._skipped, self._why_stopped()
        )
        if first.status == 0 and self._command.signal is None:
            known = {each.name for each in wanted}
            problems = [
                f"--chaos-test {name!r} matches no test that sends requests"
                for name in names
                if name not in known
            ]
            self._summary.problems += problems or ([] if examined else ["chaos examined no test"])

    def _keeps(self, trace: Trace, reason: str) -> bool:
        """Return whether there is no reason to skip a test."""
        if reason:
            self._skipped.setdefault(reason, []).append(trace.name)
        return not reason

    def _why_stopped(self) -> str:
        """Empty if another execution may begin."""
        if self._command.signal is not None:
            return "the run was interrupted"
        if self._timeouts >= TIMEOUTS_MAX:
            return f"{TIMEOUTS_MAX} executions timed out; raise --chaos-timeout"
        return "no executions were left; raise --chaos-runs" * (self._executions >= self._wishes.chaos_runs)

    async def _repeat(self, usual: Sequence[Trace]) -> list[tuple[Trace, Trace]]:
        """Run the tests undisturbed again. That shows which of them are flaky, and which values are random."""
        execution, traces = await self._execute(
            dict.fromkeys(each.test for each in usual),
            usual,
            "repeating the tests undisturbed, to find flaky ones",
        )
        pairs = []
        for trace in usual:
            again = traces.get(trace.test)
            if again is None:
                self._keeps(trace, "timeout" if execution.timed_out else "different")
            elif self._keeps(trace, again.flaw or "flaky" * (not _has_passed(again, execution))):
                pairs.append((trace, again))
        if not pairs and execution.status and self._command.signal is None:
            click.echo(
                f"trinamo: the second execution failed:\n{execution.output[-_OUTPUT_SHOWN_MAX:]}", err=True
            )
        return pairs

    async def _take_turn(self, schedule: Schedule) -> None:
        jobs = schedule.next_jobs()
        total = len(schedule.jobs) + len(schedule.finished)
        progress = f"running {counted(len(jobs), 'test')}; {len(schedule.finished):,} of {counted(total, 'check')} done"
        plans = {job.test: job.plan for job in jobs}
        execution, traces = await self._execute(plans, [job.case.usual for job in jobs], progress)
        for job in jobs if self._command.signal is None else ():
            _deliver(schedule, job, traces.get(job.test), execution, is_alone=len(jobs) == 1)

    async def _execute(
        self, plans: Mapping[TestId, Plan | None], tests: Collection[Trace], progress: str
    ) -> tuple[Execution, dict[TestId, Trace]]:
        self._executions += 1
        click.echo(f"trinamo: chaos execution {self._executions}: {progress}", err=True)
        await self._restore()
        with tempfile.TemporaryDirectory() as folder:
            environment = {}
            if all(
                each.is_isolated and each.test.name for each in tests
            ):  # others may need the earlier tests
                path = trio.Path(folder, "tests.json")
                await path.write_text(json.dumps(sorted({each.name for each in tests})))
                environment["TRINAMO_TESTS"] = str(path)
            execution, traces = await self._record(plans, environment)
        self._timeouts += execution.timed_out
        return execution, traces

    async def _record(
        self, plans: Mapping[TestId, Plan | None] | None, environment: Mapping[str, str] | None = None
    ) -> tuple[Execution, dict[TestId, Trace]]:
        cluster = self._cluster
        recorder = Recorder(
            cluster.layers.engine,
            cluster.clock.monotonic,
            self._has_faults,
            cluster.sandboxes,
            plans,
            self._wishes.test_files,
        )
        cluster.layers.set(Place.CHAOS, recorder)
        cluster.sandboxes.on_report.append(recorder.close)
        try:
            if plans is None:
                return await self._command.execute(), recorder.traces
            execution = await self._command.execute(
                environment=environment, capture=True, timeout_s=self._timeout_s
            )
            return execution, recorder.traces
        finally:
            cluster.sandboxes.on_report.remove(recorder.close)
            cluster.layers.set(Place.CHAOS, None)

    def _has_faults(self, account: str) -> bool:
        owners = (each.fields.get("account") for each in self._cluster.faults.active)
        return any(each == account or (each or "") not in self._cluster.sandboxes for each in owners)

    async def _restore(self) -> None:
        """Put the cluster back to its state before the first execution. Raises `BadControlRequest`."""
        cluster = self._cluster
        with suppress(BadControlRequest):
            await cluster.reset(snapshot=self._snapshot)
            return
        await cluster.reset()  # the command has reset the cluster, which removes snapshots
        loader = InitialLoader(cluster.handle, cluster.clock, cluster.config.region, account=cluster.account)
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
        return shlex.join(["trinamo", "run", *kept, *own, "--", *self._command.arguments])


_SWITCHES_NOT_REPEATED: Final = ("--", "--update-baseline", "--advice", "--usage", "--policy")
_NOT_REPEATED: Final = (
    "--chaos-only",
    "--chaos-test",
    "--sarif",
    "--baseline",
    "--policy-file",
    "--control-token",
)


def _has_passed(trace: Trace, execution: Execution) -> bool:
    return execution.status == 0 if trace.passed is None else trace.passed


def _deliver(
    schedule: Schedule, job: Job, trace: Trace | None, execution: Execution, *, is_alone: bool
) -> None:
    """Give a job its trace, or let it wait for another execution."""
    has_outcome = trace is not None and trace.passed is not None
    if execution.timed_out and not has_outcome:
        if is_alone:
            schedule.abandon(job, "timeout")
        job.is_alone |= trace is not None  # a test that has not begun was only waiting for the one that hangs
    elif trace is None or trace.flaw or (job.plan is not None and trace.hit is None):
        job.misses += 1
        if job.misses >= MISSES_MAX:
            schedule.abandon(job, (trace and trace.flaw) or "different")
    elif has_outcome or is_alone or execution.status == 0:
        trace.passed = _has_passed(trace, execution)
        schedule.advance(job, trace)
    else:
        job.is_alone = True  # the exit status does not say which test has failed
