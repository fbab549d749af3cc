"""The hooks of `--dynamodb-chaos`, which runs the tests in two passes (docs/design/finding-bugs.md).

1. In the first pass each test runs as usual, and no request is changed or added. If a test passes and its calls are worth
   examining, its reports are held back, so that a finding can fail it.
2. The second pass begins after the last ordinary test of the process, so nothing that it does can affect one. It runs the chosen
   tests again, examines their calls, and publishes the held reports with the findings.

If a worker of pytest-xdist dies, its controller publishes the held reports from a file, names the test, and fails the run.
"""

from collections.abc import Generator
from typing import Any

import pytest

from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.suite import Suite
from trinamo.server.repeats.mocked.suite import MockedSuite
from trinamo.testing.callers.senders import Calls
from trinamo.testing.chaos_adapter.calls.patches import watch_patches
from trinamo.testing.chaos_adapter.calls.remainders import watch_remainders
from trinamo.testing.chaos_adapter.calls.visits import Visits
from trinamo.testing.chaos_adapter.isolation.gate import Gate
from trinamo.testing.chaos_adapter.isolation.services import watch_services
from trinamo.testing.chaos_adapter.kinds import NOTE, accepted_kinds, read_budget, read_only_option
from trinamo.testing.chaos_adapter.mocks.mock_patches import watch_mocks
from trinamo.testing.chaos_adapter.passes.first_pass import FirstPass
from trinamo.testing.chaos_adapter.passes.hidden_runs import HiddenRuns
from trinamo.testing.chaos_adapter.passes.second_pass import SecondPass
from trinamo.testing.chaos_adapter.passes.tap import Tap
from trinamo.testing.chaos_adapter.repeating.examination import ChaosProcess
from trinamo.testing.chaos_adapter.reports.deployed import deploy
from trinamo.testing.chaos_adapter.reports.summary import Note, Summary
from trinamo.testing.chaos_adapter.reports.supervision import Supervision
from trinamo.testing.chaos_adapter.timing.watchdog import Watchdog
from trinamo.testing.patches.pytest import check_reruns, remove_from_progress
from trinamo.testing.patches.rerunfailures import without_reruns
from trinamo.testing.pytest_hooks.marks import is_simulated
from trinamo.testing.shared.cluster import SharedCluster
from trinamo.testing.side_effects.watch import SideEffects


class ChaosHooks:
    """The plugin. It builds the parts of chaos, and gives each test to the first pass.

    The constructor raises `pytest.UsageError` for an invalid option.
    """

    def __init__(
        self, config: pytest.Config, shared: SharedCluster, calls: Calls, effects: SideEffects, gate: Gate
    ) -> None:
        # `number` is set only for the form NAME:NUMBER, which disturbs one place of the ordinary run.
        only = config.getoption("--dynamodb-chaos-only")
        kinds, number = read_only_option(only)
        self._calls = calls
        suite = Suite()
        deploy(suite, config, kinds)
        self.summary = Summary(suite.coverage, has_all_kinds=only is None)
        self.supervision = Supervision(config, self.summary.problems)
        self._mocked = MockedSuite(suite)
        self._tap = Tap(suite, shared, calls)
        process = ChaosProcess(
            suite,
            calls,
            effects,
            gate,
            Watchdog(self.supervision.give_up),
            self._tap.wait,
            self._tap.without_kinesis,
        )
        self._first = FirstPass(process, self._mocked, self._tap, kinds, number)
        runs = HiddenRuns(process, self._mocked, self._tap)
        self._second = SecondPass(suite, runs, self.summary, self.supervision, read_budget(config))
        effects.exempt_cluster(shared.url, shared.router.tcp_url)
        # These install patches that stay for the life of the process.
        watch_services()
        watch_remainders()
        watch_mocks()
        watch_patches()

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Reject invalid markers before any test runs."""
        for item in items:
            accepted_kinds(item)
            if isinstance(item, pytest.Function):
                check_reruns(item)

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtestloop(self, session: pytest.Session) -> Generator[None, object, object]:
        """Make the second pass after pytest's loop over the tests. The held reports are published even if the run stops early."""
        is_complete = False
        try:
            result = yield
            is_complete = self._second.run(session)
            return result
        finally:
            self._second.publish(is_stopped=not is_complete)
            self._mocked.close()
            self._first.skip_fixture_sites()
            self._list_editing_wrappers()

    def _list_editing_wrappers(self) -> None:
        """List the checks that were left out because a test wraps its client, and edits the responses."""
        coverage = self.summary.coverage
        coverage.unfinished |= dict.fromkeys(self._calls.sources.omissions, Reason.WRAPPER)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
        """Run a test and return True, or return None to leave it to pytest.

        The second pass calls this hook too, so that other plugins wrap a hidden run as they wrap an ordinary one.
        """
        if self._calls.repeating:  # the second pass is running
            with without_reruns(item):
                self._second.run_next_test()
            return True
        if not isinstance(item, pytest.Function) or item.config.getoption("setuponly", False):
            return None
        if is_simulated(item):  # `simulate` injects its own faults
            return None
        if _repeats_itself(item):
            # This records the test's calls. `pytest_runtest_makereport` then lists them.
            self._tap.visits = Visits()
            return None
        test = self._first.run(item, nextitem)
        if test is not None:
            self._second.add(test)
            if test.held:
                # Its reports come only after the second pass, so pytest must not count it as finished yet.
                remove_from_progress(item)
        return True

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, Any, Any]:
        """Give a note to the tests that were left to pytest."""
        report = yield
        if report.when == "call" and is_simulated(item):
            setattr(report, NOTE, Note(reason="simulated"))
        elif report.when == "call" and isinstance(item, pytest.Function) and _repeats_itself(item):
            setattr(report, NOTE, self._first.note_for_self_repeating(item))
        return report

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> Generator[None, object, object]:
        """The test's own part begins with its first fixture of function scope. Earlier fixtures are shared with other tests."""
        __tracebackhide__ = True
        if fixturedef.scope == "function":
            self._first.begin_test()
        return (yield)

    @pytest.hookimpl(optionalhook=True, tryfirst=True)
    def pytest_timeout_set_timer(self) -> bool | None:
        """In the second pass, the watchdog replaces pytest-timeout. True tells that plugin that its timer has been set."""
        return self._calls.repeating or None


def _repeats_itself(item: pytest.Function) -> bool:
    """Whether Hypothesis or the marker `flaky` runs the test several times. Chaos only records the calls of such a test."""
    return item.get_closest_marker("flaky") is not None or hasattr(item.obj, "hypothesis")
