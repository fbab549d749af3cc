"""Runs the phases of a test, as often as necessary, and holds back their reports. pytest has no public way to do this."""

import inspect
import sys
from contextlib import AbstractContextManager, suppress
from typing import Any, Final

import pytest
from _pytest import runner

from trinamo.testing.patches.support import changed

_HELD: Final = ("pytest_runtest_logreport", "pytest_exception_interact")


def check_pytest(item: pytest.Function) -> None:
    """Raises `pytest.UsageError` if pytest lacks a private name that this module uses."""
    needed = [(runner, "call_and_report"), (item.session, "gethookproxy"), (item.session, "_setupstate")]
    for owner, name in [*needed, (item, "_initrequest"), (item, "_request"), (item, "_report_sections")]:
        if not hasattr(owner, name):
            raise pytest.UsageError(changed("pytest", name, "chaos cannot run tests again"))


class PhaseOutcome:
    """What a phase of a test would have told pytest. Subtests have reports too."""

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
        return not self.failed and self.reports[-1].passed and not hasattr(self.reports[-1], "wasxfail")


class _Hooks:
    """The hooks of a test, of which some are held back. A fixture may keep them from one phase to the next."""

    def __init__(self, hooks: Any) -> None:
        self._hooks = hooks
        self.outcome = PhaseOutcome()

    def __getattr__(self, name: str) -> Any:
        if name not in _HELD:
            return getattr(self._hooks, name)
        return lambda **arguments: self.outcome.held.append((name, arguments))


class ItemAttempts:
    """The attempts at a test. Each has a `set_up` and a `tear_down`."""

    def __init__(self, item: Any) -> None:
        self._item = item
        self._hooks = _Hooks(item.ihook)
        self._function = getattr(item, "obj", None)
        self._properties = list(item.user_properties)
        self._count = 0
        self._is_set_up = False

    @property
    def repeats(self) -> int:
        return self._count - 1

    def set_up(self) -> PhaseOutcome:
        item = self._item
        if self._count:
            self._forget()
        if self._count or not item._request:
            item._initrequest()
        self._count += 1
        self._is_set_up = True
        return self._phase("setup")

    def call(self, context: AbstractContextManager[object], *, is_shown: bool = True) -> PhaseOutcome:
        """A traceback through an SDK takes longer than most tests, so it is only made if it may be shown."""
        option = self._item.config.option
        style = getattr(option, "tbstyle", "auto")
        option.tbstyle = style if is_shown else "no"
        try:
            with context:
                return self._phase("call")
        finally:
            option.tbstyle = style

    def tear_down(self, nextitem: Any) -> PhaseOutcome:
        item = self._item
        stops = item.session.shouldfail or item.session.shouldstop
        try:
            if self._is_set_up:
                return self._phase("teardown", nextitem=None if stops else nextitem)
            with suppress(Exception):  # as for a phase of a hidden run
                item.session._setupstate.teardown_exact(None if stops else nextitem)
            return PhaseOutcome()
        finally:
            item._request, item.funcargs = False, None

    def end_run(self) -> None:
        """Tear down only the test's own fixtures, before it is set up anew."""
        self._phase("teardown", nextitem=self._item.parent)
        self._is_set_up = False

    def _forget(self) -> None:
        item = self._item
        self._forget_subtests()
        item._report_sections.clear()
        item.user_properties[:] = self._properties
        vars(item).pop("_excinfo", None)  # of unittest
        if inspect.ismethod(self._function):  # it needs a new instance of its class
            vars(item).pop("_instance", None)
            item._obj = None
        else:
            item.obj = self._function  # plugins for async tests wrap it

    def _phase(self, when: Any, **arguments: Any) -> PhaseOutcome:
        self._hooks.outcome = outcome = PhaseOutcome()
        self._item.session.gethookproxy = lambda _: self._hooks
        try:
            runner.call_and_report(self._item, when, **arguments)
        finally:
            del self._item.session.gethookproxy
        return outcome

    def publish(self, outcome: PhaseOutcome) -> None:
        """Tell pytest of a phase."""
        if not outcome.failed and self.repeats and outcome.reports[-1].when == "call":
            self._forget_subtests()
        for name, arguments in outcome.held:
            getattr(self._item.ihook, name)(**arguments)

    def _forget_subtests(self) -> None:
        """pytest counts the subtests of a test that have failed, and fails it for them."""
        item, key = self._item, getattr(sys.modules.get("_pytest.subtests"), "failed_subtests_key", None)
        if key is not None:
            item.config.stash.get(key, {}).pop(getattr(item, "id", item.nodeid), None)
