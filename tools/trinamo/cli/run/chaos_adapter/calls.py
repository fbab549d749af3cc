"""The hidden executions in which an adapter, such as that for Vitest or Jest, repeats single calls.

There is one such execution for each stage. In it, the tests run as usual, but the adapter offers each call to the server
before the test goes on. `trinamo.server.repeats.subjects` examines the offered calls. This module chooses the tests, limits the
time of the execution, and decides whether a test that fails in it is worth a notice.
"""

import math
from collections.abc import Collection, Iterator, Mapping
from functools import partial
from typing import Final

import attrs
import click
import trio

from trinamo.base import Tree
from trinamo.base.text import printable
from trinamo.bugs.chaos.coverage import name_of
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.text import counted
from trinamo.bugs.sources.sources import Sources
from trinamo.cli.run.chaos_adapter.failures import have_passed, with_outcome
from trinamo.cli.run.chaos_adapter.hidden import HiddenExecutions, watching
from trinamo.cli.run.chaos_adapter.recorder import has_faults
from trinamo.cli.run.chaos_adapter.safety import Safety
from trinamo.cli.run.execution import Execution
from trinamo.server.repeats.effects import ReportedEffect
from trinamo.server.repeats.mocked.offers import MockedOffers
from trinamo.server.repeats.mocked.suite import MockedSuite
from trinamo.server.repeats.subjects import Subjects, with_sources
from trinamo.server.repeats.traces import Trace
from trinamo.testing.chaos_adapter.reports.progress import Status

TICK_S: Final = 0.25

# This is Vitest's message for a test that has exceeded its timeout.
_TOO_SLOW: Final = "Test timed out in"  # Vitest also says so after a test has ended


@attrs.define(eq=False)
class CallRepeats:
    """Adds the findings and the coverage of calls to the suite. `traces` are those of the ordinary execution."""

    _hidden: HiddenExecutions
    _suite: Suite
    _mocked: MockedSuite
    """Gets the findings and the coverage of mocked calls."""
    _safety: Safety
    _sources: Sources
    _traces: Collection[Trace]
    _shown_warnings: set[str]
    _staged: set[str] = attrs.field(factory=set, init=False)
    """The tests that still need the later stages."""

    async def begin(self, tests: Collection[str], stage: frozenset[str], kinds: frozenset[str]) -> None:
        """Try the first stage. Mocked calls, and tests that may run only once more, get all `kinds` now."""
        safety = self._safety
        wanted = {
            test: kinds if safety.runs_only_once(test) else stage
            for test in tests
            if safety.is_worth_a_run(test)
        }
        # If there are tests to run, `reason` says why no further execution may begin, or is None.
        if reason := wanted and self._hidden.why_stopped():
            self._leave(kinds, reason)
        elif wanted:
            await self._execute(wanted, kinds)
            has_examined = self._suite.coverage.has_examined
            examined = {each.name for each in self._traces if any(map(has_examined, each.sites))}
            self._staged = examined & wanted.keys()

    async def go_on(self, stage: frozenset[str]) -> None:
        """Try a later stage."""
        tests = [each for each in self._staged if not self._safety.runs_only_once(each)]
        if reason := tests and self._hidden.why_stopped():
            self._leave(stage, reason)
        elif tests:
            await self._execute(dict.fromkeys(tests, stage), frozenset())

    def _leave(self, kinds: Collection[str], reason: Reason) -> None:
        """Note in the coverage that `kinds` were not tried, because no further execution may begin."""
        coverage = self._suite.coverage
        if reason == Reason.BUDGET:
            coverage.untried.update(kinds)
        # Before the first stage, the sites are still listed as not examined. After it they count as examined, so the missing
        # checks must be named.
        elif self._staged:
            coverage.unfinished |= {f"{kind} for the repeated calls": reason for kind in kinds}
            self._suite.abandon_later_stages(reason)

    async def _execute(self, tests: Mapping[str, frozenset[str]], mocked_kinds: frozenset[str]) -> None:
        """Make one execution. `tests` has the kinds to try for each test, and `mocked_kinds` those for mocked calls."""
        hidden, cluster = self._hidden, self._hidden.command.cluster
        await hidden.prepare(f"repeating the calls of {counted(len(tests), 'test')}")
        skipped = self._safety.skipped_in_repeats(tests)
        # These variables tell the adapter which tests to run, and which it must never run (docs/design/adapters.md).
        lists = {
            "TRINAMO_TESTS": {*tests, *_earlier_tests(hidden.first, tests)} - skipped,
            "TRINAMO_SKIPPED_TESTS": skipped,
        }
        ended: set[str] = set()

        def on_report(report: Tree) -> None:
            layer.on_report(report)
            if report["outcome"] and report["test"] in tests:
                ended.add(report["test"])

        def read_status() -> Status:
            return Status(len(ended), len(tests), f"{counted(self._suite.coverage.runs, 'repeat')} so far")

        # The execution itself gets no timeout, because `_supervise` ends it.
        async with trio.open_nursery() as nursery:
            layer = self._layer(tests, mocked_kinds, nursery)
            nursery.start_soon(self._supervise, layer)
            with watching(cluster, layer, on_report):
                execution = await hidden.execute(lists, {"TRINAMO_REPEAT_CALLS": "1"}, read_status, math.inf)
            nursery.cancel_scope.cancel()
        self._safety.effects.merge(layer.effects)
        if layer.warning and layer.warning not in self._shown_warnings:
            self._shown_warnings.add(layer.warning)
            click.echo(f"trinamo: {printable(layer.warning)}", err=True)
        if hidden.command.signal is None:
            self._explain(execution, layer, tests.keys() - skipped, has_begun=bool(ended))

    def _layer(
        self, tests: Mapping[str, frozenset[str]], mocked_kinds: frozenset[str], nursery: trio.Nursery
    ) -> Subjects:
        """Return the layer that takes the adapter's offers of real and of mocked calls, and orders their repeats."""
        cluster, sources = self._hidden.command.cluster, self._sources
        # A test has an entry only if its side effects limit which of its calls may be repeated.
        safe_sites = {test: sites for test in tests if (sites := self._safety.safe_sites(test)) is not None}
        layer = Subjects(
            self._suite,
            tests,
            sources,
            cluster.layers.engine,
            cluster.clock,
            nursery,
            partial(has_faults, cluster),
            safe_sites,
            self._safety.before_allowed_effects,
        )
        layer.mocked = MockedOffers(
            self._mocked,
            tests.keys() - safe_sites.keys() if mocked_kinds else (),  # a mocked call may lie between effects
            mocked_kinds,
            layer.orders,
            layer.effects,
            layer.repeated,
            partial(with_sources, sources=sources),
            cluster.clock,
            nursery,
            self._safety.before_allowed_effects,
        )
        return layer

    async def _supervise(self, layer: Subjects) -> None:
        """End the execution at its timeout. The time of repeats does not count, because each of them has its own limit."""
        command, left_s = self._hidden.command, self._hidden.timeout_s
        clock = command.cluster.clock
        while left_s > 0:
            await clock.sleep_until(clock.monotonic() + TICK_S)
            layer.forget_ended(command.cluster.sandboxes)
            if not layer.orders:  # no call is being examined
                left_s -= TICK_S
        command.time_out()

    def _explain(self, execution: Execution, layer: Subjects, tests: set[str], *, has_begun: bool) -> None:
        """Note in the summary if the execution has failed, or if tests have failed only in it. Two kinds of tests are
        excused:

        * One that has made all its calls, and has then exceeded its runner's timeout because of their repeats. Chaos has
          lost nothing.
        * A test or hook that was stopped before a side effect. It is listed for that effect.
        """
        hidden = self._hidden
        failed = with_outcome(execution, "failed") - with_outcome(hidden.first, "failed")
        # `layer.repeated` has the tests that have waited for repeats.
        too_slow = (failed & layer.repeated) - self._cut_short() if _TOO_SLOW in execution.output else set()
        stopped = {
            name for name in failed | layer.effects.names if any(map(_has_cut, layer.effects.of(name)))
        }
        if (
            execution.status and not has_begun
        ):  # the command has failed before any chosen test reported an outcome
            hidden.failures.add(hidden.count, execution, failed)
        else:
            excused = too_slow | stopped
            is_harmless = bool(excused) or have_passed(execution, tests)
            hidden.failures.compare(hidden.count, execution, failed - excused, is_harmless=is_harmless)

    def _cut_short(self) -> set[str]:
        """Return the tests with a site that the execution has not reached."""
        coverage = self._suite.coverage
        once_unreached = {site for site, reason in coverage.skipped.items() if reason == Reason.UNREACHED}
        unreached = once_unreached - coverage.examined
        return {each.name for each in self._traces if not unreached.isdisjoint(map(name_of, each.sites))}


def _has_cut(effect: ReportedEffect) -> bool:
    """Whether the adapter has stopped the test itself at this effect.

    The adapter stops an effect of the test if it `may_flush`, that is, if it could send what a repeat has left in a buffer.
    An effect at which only a repeat was stopped lacks that flag, and its stop does not reach the test.
    """
    return effect.stopped and effect.may_flush


def _earlier_tests(first: Execution, tests: Collection[str]) -> Iterator[str]:
    """Yield the tests that ran before any of `tests` in the same sandbox. A test may need the items or variables that
    they have left."""
    sandboxes = set()
    for report in reversed(first.reports):
        if report["test"] in tests:
            sandboxes.add(report["id"])
        elif report["id"] in sandboxes and report["test"]:
            yield report["test"]
