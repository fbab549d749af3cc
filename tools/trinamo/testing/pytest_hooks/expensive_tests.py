"""`pytest --dynamodb-usage`: records what each test consumes, and ends with the most expensive ones.

The numbers travel in the reports of the tests, so that they reach the main process of pytest-xdist.
"""

from collections.abc import Callable, Generator
from contextlib import ExitStack, suppress
from typing import TYPE_CHECKING, Any, Final

import pytest

from trinamo.testing.clusters.used import Usage, prices_of_environment
from trinamo.testing.pytest_hooks.notices import notices_of
from trinamo.usage.costs import money

if TYPE_CHECKING:
    from trinamo.testing.shared.backends import BlockingCluster

SHOWN: Final = 10
_USED: Final = pytest.StashKey[dict[str, Any]]()
_ATTRIBUTE: Final = "dynamodb_usage"
_COLUMNS: Final = {
    "read_units": "read units",
    "write_units": "write units",
    "requests": "requests",
    "scans": "scans",
}


def usage_sections(failure: pytest.ExceptionInfo[BaseException]) -> list[tuple[str, str]]:
    """Return the requests of each `Usage` in the variables of a test that has failed. pytest shortens their repr."""
    found = {
        id(value): (name, value)
        for entry in failure.traceback
        for name, value in entry.frame.f_locals.items()
        if type(value) is Usage
    }
    with suppress(
        RuntimeError, ConnectionError, ValueError
    ):  # the cluster has stopped, or the prices are wrong
        return [(f"dynamodb: the requests of {name}", str(used)) for name, used in found.values()]
    return []


class ExpensiveTests:
    """`cluster` returns that of the tests, if it runs. Only the body of a test counts, not its fixtures."""

    def __init__(self, cluster: Callable[[], "BlockingCluster | None"]) -> None:
        try:
            prices_of_environment()
        except ValueError as error:
            raise pytest.UsageError(str(error)) from None
        self._cluster = cluster
        self._tests: dict[str, dict[str, Any]] = {}

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None, object, object]:
        __tracebackhide__ = True
        before, block = self._cluster(), ExitStack()
        used = None if before is None else block.enter_context(before.usage())
        try:
            return (yield)
        finally:
            with suppress(RuntimeError, ConnectionError):  # the test has stopped the cluster
                block.close()
            after = self._cluster()
            if after is not before:  # the test has started one
                used = None if after is None else after.usage()
            try:
                if used is not None and (report := used.report)["totals"]["requests"]:
                    item.stash[_USED] = report["totals"] | {"cost": report["cost"]}
            except (RuntimeError, ConnectionError):
                notices_of(item.config).add_for_test(
                    "--dynamodb-usage could not count the requests", item.nodeid
                )

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item
    ) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.when == "call" and _USED in item.stash:
            setattr(report, _ATTRIBUTE, item.stash[_USED])
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if hasattr(report, _ATTRIBUTE):
            self._tests.setdefault(report.nodeid, getattr(report, _ATTRIBUTE))  # a repetition does not count

    def pytest_terminal_summary(self, terminalreporter: Any, config: pytest.Config) -> None:
        write = terminalreporter.write_line
        terminalreporter.section("DynamoDB: the most expensive tests")
        if not self._tests:
            write("No test read or wrote an item through Trinamo's fixtures or mock_dynamodb.")
            return
        ranked = sorted(self._tests.items(), key=lambda each: (-each[1]["cost"]["once"], each[0]))
        cost = ranked[0][1]["cost"]

        def line(name: str, tests: list[dict[str, Any]]) -> str:
            amount = money(sum(each["cost"]["runs"]["on_demand"] for each in tests), cost["currency"])
            numbers = "".join(f"{sum(each[measure] for each in tests):13,.10g}" for measure in _COLUMNS)
            return f"{amount:>14}{numbers}  {name}"

        write(f"{'a million runs':>14}{''.join(f'{title:>13}' for title in _COLUMNS.values())}  test")
        for name, used in ranked if config.getoption("verbose") > 0 else ranked[:SHOWN]:
            write(line(name, [used]))
        if len(ranked) > 1:
            write(line(f"all {len(ranked):,} tests", list(self._tests.values())))
        write(f"On demand, with the prices of {cost['prices_date']}. Fixtures are not counted.")
