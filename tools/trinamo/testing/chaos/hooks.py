"""The hooks of `--dynamodb-chaos`. The first run of a test is the usual one, in which no request is changed or added."""

import os
from collections.abc import Awaitable, Callable, Collection, Generator, Iterable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from typing import Any, Final

import pytest

from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chain import Place
from trinamo.server.layers.chaos.behaviours import Behaviour
from trinamo.server.service.cluster import Cluster
from trinamo.testing.chaos.attempts import TIMEOUT, Attempts, NotRepeatable, Outcome
from trinamo.testing.chaos.report import Summary, explain
from trinamo.testing.chaos.search import Finding, Run, Search
from trinamo.testing.chaos.trial import Trial, TrialPlan
from trinamo.testing.senders import Calls
from trinamo.testing.shared_cluster import SharedCluster
from trinamo.testing.stacks import Line
from trinamo.testing.used import on_read

_NOTE: Final = "dynamodb_chaos"
"""The name of the mark, and the attribute of a report that says what chaos did to its test."""


class ChaosHooks:
    """Raises `pytest.UsageError`."""

    def __init__(self, config: pytest.Config, shared: SharedCluster, calls: Calls) -> None:
        if config.getini("dynamodb_endpoint"):
            raise pytest.UsageError(
                "--dynamodb-chaos needs the cluster in the process of the tests: add -o dynamodb_endpoint=,"
                " or start that server with --chaos"
            )
        self._behaviours, self._number = _read_only(config.getoption("--dynamodb-chaos-only"))
        self._shared = shared
        self._calls = calls
        self._summary = Summary()
        self._proven: set[tuple[Behaviour, Line]] = set()
        self._trial: Trial | None = None
        self._attempts: Attempts | None = None
        self._before: tuple[bool, int] | None = None  # the blocks when the test's own fixtures began
        self._saw_request = False
        shared.on_start.append(self._attach)

    # -- in the cluster's thread ------------------------------------------------------------------------------

    def _attach(self, cluster: Cluster) -> None:
        cluster.layers.set(Place.CHAOS, partial(self._answer, cluster))
        cluster.triggers.around = self._deliver

    def _answer(self, cluster: Cluster, handle: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        self._saw_request = True
        if (trial := self._trial) is None:
            return handle(request)
        if cluster.config.throttling or cluster.faults.show() or len(cluster.nodes) < len(cluster.slots):
            trial.has_faults = True
        return trial.answer(cluster, handle, request)

    def _deliver(self, handler: Any, deliver: Callable[[], Awaitable[Any]]) -> Awaitable[Any]:
        return deliver() if (trial := self._trial) is None else trial.deliver(handler, deliver)

    # -- a test -----------------------------------------------------------------------------------------------

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        for item in items:
            _accepted(item)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
        if not isinstance(item, pytest.Function) or item.config.getoption("setuponly", False):
            return None
        if item.get_closest_marker("flaky") or hasattr(item.obj, "hypothesis"):  # they repeat it themselves
            return None
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        attempts = self._attempts = Attempts(item)
        self._before, self._saw_request = None, False
        try:
            if attempts.set_up():
                self._begin()
                note: dict[str, Any] = {}
                outcome = self._run(item, attempts, note)
                setattr(outcome.reports[-1], _NOTE, note)
                attempts.publish(outcome)
            attempts.tear_down(nextitem)
        finally:
            self._attempts, self._calls.repeating = None, False
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return True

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

    def _begin(self) -> None:
        self._before = self._before or (self._shared.in_block, self._shared.fresh_blocks)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_teardown(self, item: Any) -> None:
        """A fixture may fail to clean up after a disturbed run. Only the first run's teardown counts."""
        if self._attempts is not None and self._attempts.repeats:
            with suppress(Exception, pytest.fail.Exception, BaseExceptionGroup):
                item.session._setupstate.teardown_exact(item.parent)

    def _run(self, item: pytest.Item, attempts: Attempts, note: dict[str, Any]) -> Outcome:
        """Run a test as often as necessary, and return the outcome to report."""
        behaviours = [each for each in self._behaviours if each not in _accepted(item)]
        if self._number is not None and behaviours:
            return self._run_once(item, attempts, self._number, note)
        usual = Trial(self._calls)
        outcome = attempts.call(self._running(usual))
        if not outcome.passed or not self._saw_request:
            return outcome
        if reason := self._reason_to_leave(usual, behaviours):
            note["reason"] = reason
            return outcome
        search = Search(usual, partial(self._repeat, attempts, usual), self._proven)
        finding = None
        try:
            finding = search.find(behaviours)
        except NotRepeatable:
            note["reason"] = "not repeatable"
        else:
            note |= {"shown": list(map(str, search.shown)), "runs": attempts.repeats}
            note |= {} if search.shown else {"reason": "nothing fits"}
        return outcome if finding is None else self._blame(item, finding, note)

    def _run_once(self, item: pytest.Item, attempts: Attempts, number: int, note: dict[str, Any]) -> Outcome:
        (behaviour,) = self._behaviours
        trial = Trial(self._calls, numbered=(behaviour, number))
        outcome = attempts.call(self._running(trial))
        if not trial.disturbances:
            return outcome
        note |= {"shown": [str(behaviour)], "runs": 1}
        finding = Finding(trial.disturbances[0], Run(trial, outcome))
        return self._blame(item, finding, note) if outcome.failed else outcome

    def _blame(self, item: pytest.Item, finding: Finding, note: dict[str, Any]) -> Outcome:
        path = os.path.relpath(item.path, item.config.invocation_params.dir)
        explain(finding, f"{path}::{item.nodeid.partition('::')[2]}", self._shared.seed)
        note["found"] = [str(finding.lines[0]), str(finding.behaviour)]
        return finding.run.outcome

    def _reason_to_leave(self, usual: Trial, behaviours: list[Behaviour]) -> str | None:
        assert self._before is not None
        in_block, fresh_blocks = self._before
        if not behaviours:
            return "exempt"
        if not usual.sent and not usual.candidates:
            return "no requests"
        if usual.has_faults:
            return "faults"
        if usual.counts_requests:
            return "counts"
        return "shared data" if in_block or fresh_blocks == self._shared.fresh_blocks else None

    def _repeat(self, attempts: Attempts, usual: Trial, plans: Collection[TrialPlan], is_last: bool) -> Run:
        self._calls.repeating = True
        attempts.begin_again()
        trial = Trial(self._calls, plans, skips_back_off=not is_last)
        modules = (line.globals for sent in usual.sent for line in sent.place.lines)
        return Run(trial, attempts.call(self._running(trial, modules), is_shown=is_last))

    @contextmanager
    def _running(self, trial: Trial, modules: Iterable[dict[str, Any]] = ()) -> Iterator[None]:
        def note_usage() -> None:
            trial.counts_requests |= bool(self._calls.sources.stack().lines)  # not for --dynamodb-usage

        self._trial = trial
        on_read.append(note_usage)
        try:
            with trial.waiting.watching(modules) if trial.behaviours else nullcontext():
                yield
        finally:
            self._trial = None
            on_read.remove(note_usage)

    # -- the summary ------------------------------------------------------------------------------------------

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._summary.add(report.nodeid, getattr(report, _NOTE, {}))

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if not terminalreporter.config.getoption("collectonly"):
            self._summary.write(terminalreporter)


def _read_only(given: str | None) -> tuple[list[Behaviour], int | None]:
    """Return the behaviours of `--dynamodb-chaos-only`, and the number of a place."""
    if given is None:
        return list(Behaviour), None
    names, colon, number = given.partition(":")
    behaviours = _behaviours(names.split(","), "--dynamodb-chaos-only")
    if colon and not (number.isdecimal() and len(behaviours) == 1):
        raise pytest.UsageError(f"--dynamodb-chaos-only takes names, or one NAME:NUMBER, not {given!r}")
    return behaviours, int(number) if colon else None


def _accepted(item: pytest.Item) -> set[Behaviour]:
    """Return the behaviours that a test is spared, by its marks and those of its class and module."""
    found: set[Behaviour] = set()
    for mark in item.iter_markers(_NOTE):
        accept = mark.kwargs.get("accept", ())
        if (
            mark.args
            or not mark.kwargs
            or mark.kwargs.keys() - {"accept", "exempt"}
            or not isinstance(accept, Iterable)
        ):
            raise pytest.UsageError(
                f'{item.nodeid}: the mark {_NOTE} takes accept=["short_pages"] or exempt=True'
            )
        names = Behaviour if mark.kwargs.get("exempt") else [accept] if isinstance(accept, str) else accept
        found.update(_behaviours(names, f"{item.nodeid}: the mark {_NOTE}"))
    return found


def _behaviours(names: Iterable[Any], origin: str) -> list[Behaviour]:
    given = [str(name).strip() for name in names]
    for name in given:
        if name not in list(Behaviour):
            raise pytest.UsageError(f"{origin}: {name!r} is no behaviour; these are {', '.join(Behaviour)}")
    return [each for each in Behaviour if each in given]
