"""The hooks of `--dynamodb-chaos`, which runs the tests in two passes (docs/design/finding-bugs.md).

1. In the first pass each test runs as usual, and no request is changed or added. The reports of a test whose calls are worth
   examining are held back.
2. The second pass begins after the last ordinary test of the process, so nothing that it does can affect one. It runs the chosen
   tests again, examines their calls, and publishes the held reports with the findings.
"""

from collections.abc import Generator
from typing import Any

import pytest

from trinamo.chaos.suite import Suite
from trinamo.server.layers.chaos.mocked.suite import MockedSuite
from trinamo.testing.chaos.attempts import TIMEOUT, check_pytest
from trinamo.testing.chaos.deployed import deploy
from trinamo.testing.chaos.first_pass import FirstPass
from trinamo.testing.chaos.kinds import NOTE, accepted_kinds, read_only_option
from trinamo.testing.chaos.mock_patches import watch_mocks
from trinamo.testing.chaos.second_pass import SecondPass
from trinamo.testing.chaos.services import watch_services
from trinamo.testing.chaos.tap import Tap
from trinamo.testing.chaos.visits import Visits
from trinamo.testing.senders import Calls
from trinamo.testing.shared_cluster import SharedCluster


class ChaosHooks:
    """Raises `pytest.UsageError`."""

    def __init__(self, config: pytest.Config, shared: SharedCluster, calls: Calls) -> None:
        kinds, number = read_only_option(config.getoption("--dynamodb-chaos-only"))
        self._calls = calls
        self.suite = Suite()
        deploy(self.suite, config, kinds)
        self._mocked = MockedSuite(self.suite)
        self._tap = Tap(self.suite, shared, calls)
        self._first = FirstPass(self.suite, self._mocked, self._tap, calls, kinds, number)
        self._second = SecondPass(self.suite, self._mocked, self._tap, calls)
        watch_services()
        watch_mocks()

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        for item in items:
            accepted_kinds(item)
            if isinstance(item, pytest.Function):
                check_pytest(item)

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtestloop(self, session: pytest.Session) -> Generator[None, object, object]:
        try:
            result = yield
            self._second.run(session)
            return result
        finally:
            self._second.publish_stopped()
            self._mocked.close()
            self._first.skip_fixture_sites()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
        if self._calls.repeating:
            self._second.run_next_test(nextitem)
            return True
        if not isinstance(item, pytest.Function) or item.config.getoption("setuponly", False):
            return None
        self._tap.visits = Visits()
        if _repeats_itself(item):
            return None
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        test = self._first.run(item, nextitem)
        self._second.add(test)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        if test.held:  # older versions of pytest would show 100 % after each result that is released
            reporter = item.config.pluginmanager.get_plugin("terminalreporter")
            getattr(reporter, "_progress_nodeids_reported", set[str]()).discard(item.nodeid)
        return True

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, Any, Any]:
        report = yield
        if report.when == "call" and isinstance(item, pytest.Function) and _repeats_itself(item):
            setattr(report, NOTE, self._first.note_for_self_repeating(item))
        return report

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> Generator[None, object, object]:
        __tracebackhide__ = True
        if fixturedef.scope == "function":
            self._first.begin_test()
        return (yield)

    @pytest.hookimpl(optionalhook=True, tryfirst=True)
    def pytest_timeout_set_timer(self, item: pytest.Item, settings: Any) -> None:
        if not settings.func_only:
            item.stash[TIMEOUT] = settings


def _repeats_itself(item: pytest.Function) -> bool:
    return item.get_closest_marker("flaky") is not None or hasattr(item.obj, "hypothesis")
