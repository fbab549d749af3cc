"""`pytest --dynamodb-usage`: records what each test consumes, and ends with the most expensive ones.

It also has the sections that show each `cluster.usage()` in the report of a failed test, which need no option.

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
    """Return a section of a failed test's report for each `Usage` among its variables, with all its requests.

    pytest would show only a shortened repr.
    """
    found = {
        id(value): (name, value)
        for entry in failure.traceback
        for name, value in entry.frame.f_locals.items()
        if type(value) is Usage
    }
    # The cluster may have stopped, or the prices may be wrong.
    with suppress(RuntimeError, ConnectionError, ValueError):
        return [(f"dynamodb: the requests of {name}", str(used)) for name, used in found.values()]
    return []


class ExpensiveTests:
    """Measures the body of each test, without its fixtures. `cluster` returns the tests' cluster, or None if none is running."""

    def __init__(self, cluster: Callable[[], "BlockingCluster | None"]) -> None:
        try:
            prices_of_environment()
        except ValueError as error:
            raise pytest.UsageError(str(error)) from None
        self._cluster = cluster
        self._tests: dict[str, dict[str, Any]] = {}
        """The totals and the cost of each test, by its ID."""

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None, object, object]:
        __tracebackhide__ = True
        cluster_before, measuring = self._cluster(), ExitStack()
        used = None if cluster_before is None else measuring.enter_context(cluster_before.usage())
        try:
            return (yield)
        finally:
            with suppress(RuntimeError, ConnectionError):  # the test has stopped the cluster
                measuring.close()
            cluster_after = self._cluster()
            if cluster_after is not cluster_before:  # the test has started one, so all its requests count
                used = None if cluster_after is None else cluster_after.usage()
            try:
                if used is not None and (report := used.report)["totals"]["requests"]:
                    item.stash[_USED] = report["totals"] | {"cost": report["cost"]}
            except RuntimeError, ConnectionError:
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
        # In the cost of a test, "once" is the price of one run, and "runs" has the price of a million runs.
        ranked = sorted(self._tests.items(), key=lambda each: (-each[1]["cost"]["once"], each[0]))
        cost = ranked[0][1]["cost"]  # for the currency and the date of the prices, which all tests share

        def line(name: str, tests: list[dict[str, Any]]) -> str:
            amount = money(sum(usage["cost"]["runs"]["on_demand"] for usage in tests), cost["currency"])
            numbers = "".join(f"{sum(usage[measure] for usage in tests):13,.10g}" for measure in _COLUMNS)
            return f"{amount:>14}{numbers}  {name}"

        write(f"{'a million runs':>14}{''.join(f'{title:>13}' for title in _COLUMNS.values())}  test")
        for name, used in ranked if config.getoption("verbose") > 0 else ranked[:SHOWN]:
            write(line(name, [used]))
        if len(ranked) > 1:
            write(line(f"all {len(ranked):,} tests", list(self._tests.values())))
        write(f"On demand, with the prices of {cost['prices_date']}. Fixtures are not counted.")
