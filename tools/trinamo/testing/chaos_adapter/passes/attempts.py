"""Runs the phases of a test, as often as necessary, and holds back their reports. pytest has no public way to do this.

pytest runs a phase, and reports it at once through the test's hooks. So each phase here gets `_Hooks` in their place, which
keeps the calls that report. `publish` makes these calls later. Those of a hidden run are never made.
"""

from collections.abc import Collection, Iterable
from contextlib import AbstractContextManager, suppress
from typing import Any, Final

import pytest

from trinamo.testing.patches import pytest as internals

_HELD: Final = ("pytest_runtest_logreport", "pytest_exception_interact")
"""The hooks that are held back. The first gets each report. The second gets each error, and starts the debugger for `--pdb`."""


class PhaseOutcome:
    """The hook calls that were held back during one phase of a test, including the reports of subtests."""

    def __init__(self) -> None:
        self.held: list[tuple[str, dict[str, Any]]] = []

    @property
    def reports(self) -> list[pytest.TestReport]:
        return [arguments["report"] for name, arguments in self.held if name == _HELD[0]]

    @property
    def failed(self) -> bool:
        return any(report.failed for report in self.reports)

    @property
    def seconds(self) -> float:
        return max((report.duration for report in self.reports), default=0.0)

    @property
    def message(self) -> str:
        """The first line of the first error."""
        errors = (each["call"].excinfo for name, each in self.held if name == _HELD[1])
        texts = [each.exconly() for each in errors if each is not None]
        texts += [each.longreprtext for each in self.reports if each.failed]
        return next((each.strip().partition("\n")[0] for each in texts if each.strip()), "no message")

    @property
    def passed(self) -> bool:
        """Whether the phase has really passed: it was not skipped, and its test is not expected to fail."""
        return not self.failed and self.reports[-1].passed and not hasattr(self.reports[-1], "wasxfail")


class _Hooks:
    """Stands in for the hooks of a test, and holds back its reports. One object serves all phases, since a fixture may keep it."""

    def __init__(self, hooks: Any) -> None:
        self._hooks = hooks
        self.outcome = PhaseOutcome()

    def __getattr__(self, name: str) -> Any:
        if name not in _HELD:
            return getattr(self._hooks, name)
        return lambda **arguments: self.outcome.held.append((name, arguments))


class ItemAttempts:
    """The attempts at a test. Each begins with `set_up`, and ends with `tear_down`, or with `end_run` if another follows."""

    def __init__(self, item: Any) -> None:
        self.diverted: list[pytest.TestReport] | None = None
        """If it is set, it gets the report of each published phase in place of pytest. pytest-rerunfailures then decides."""
        self._item = item
        self._hooks = _Hooks(item.ihook)
        self._function = getattr(item, "obj", None)
        self._properties = list(item.user_properties)
        self._count = 0
        self._is_set_up = False
        self._told: Collection[object] = ()
        """The functions that have had the held reports before all other hooks."""

    @property
    def repeats(self) -> int:
        """The number of attempts after the first."""
        return self._count - 1

    def set_up(self) -> PhaseOutcome:
        """Begin an attempt. pytest first forgets what an earlier attempt has left on the test."""
        item = self._item
        if self._count:
            internals.forget_run(item, self._function)
            item.user_properties[:] = self._properties
        internals.prepare_fixtures(item, is_rerun=self._count > 0)
        self._count += 1
        self._is_set_up = True
        return self._phase("setup")

    def call(self, context: AbstractContextManager[object], *, is_shown: bool = True) -> PhaseOutcome:
        """Run the test's function. Formatting a traceback takes longer than most tests, so that is skipped unless `is_shown`."""
        option = self._item.config.option
        style = getattr(option, "tbstyle", "auto")
        option.tbstyle = style if is_shown else "no"
        try:
            with context:
                return self._phase("call")
        finally:
            option.tbstyle = style

    def tear_down(self, nextitem: Any) -> PhaseOutcome:
        """Tear down the fixtures that `nextitem` does not need, or all of them if the session is stopping."""
        item = self._item
        stops = item.session.shouldfail or item.session.shouldstop
        try:
            if self._is_set_up:
                return self._phase("teardown", nextitem=None if stops else nextitem)
            # `end_run` has made the teardown phase already, so only the shared fixtures are left.
            with suppress(Exception):  # the errors of a hidden run are not reported
                internals.tear_down_fixtures(item, None if stops else nextitem)
            return PhaseOutcome()
        finally:
            internals.release_fixtures(item)

    def end_run(self) -> None:
        """Tear down only the test's own fixtures, before it is set up anew."""
        self._phase("teardown", nextitem=self._item.parent)
        self._is_set_up = False

    def _phase(self, when: Any, **arguments: Any) -> PhaseOutcome:
        self._hooks.outcome = outcome = PhaseOutcome()
        internals.run_phase(self._item, when, self._hooks, **arguments)
        return outcome

    def publish(self, outcome: PhaseOutcome) -> None:
        """Pass the held reports of a phase to pytest."""
        of_phase = outcome.reports[-1]  # the others are those of subtests
        # The subtests that have failed in a hidden run must not fail the report of the ordinary run.
        if not outcome.failed and self.repeats and of_phase.when == "call":
            internals.forget_subtests(self._item)
        for name, arguments in outcome.held:
            is_of_phase = name == _HELD[0] and arguments["report"] is of_phase
            if is_of_phase and self.diverted is not None:
                self.diverted.append(of_phase)
            elif name == _HELD[0] and self._told:
                self._publish_late(arguments["report"])
            else:
                getattr(self._item.ihook, name)(**arguments)

    def publish_early(self, outcomes: Iterable[PhaseOutcome], reporters: Collection[object]) -> None:
        """Pass held reports to some hooks now. These get a report again only if a finding fails it."""
        self._told = reporters
        for report in (each for outcome in outcomes for each in outcome.reports):
            self._log(report, to_told=True)

    def _publish_late(self, report: pytest.TestReport) -> None:
        outcome = report.outcome
        self._log(report, to_told=False)
        if report.outcome != outcome:
            self._log(report, to_told=True)

    def _log(self, report: pytest.TestReport, *, to_told: bool) -> None:
        manager, hooks = self._item.config.pluginmanager, self._item.ihook.pytest_runtest_logreport
        chosen = {each.plugin for each in hooks.get_hookimpls() if (each.function in self._told) == to_told}
        manager.subset_hook_caller(_HELD[0], manager.get_plugins() - chosen)(report=report)
