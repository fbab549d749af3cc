"""The hooks that `--dynamodb-compare` adds to those of `remote`.

With that option, the cluster sends each request to another endpoint too, and records the responses that differ. These hooks
label each difference with the running test, and end the run with one report.
"""

from typing import TYPE_CHECKING, Any, Final

import orjson
import pytest

from trinamo.server.compare.compared import Compared
from trinamo.server.compare.differences import Differences, report
from trinamo.server.service.cluster import Cluster

if TYPE_CHECKING:
    from trinamo.testing.shared.cluster import SharedCluster

_FOUND: Final = "trinamo_differences"


class CompareRun:
    """Collects the differences of all clusters of a run, also those of the workers of pytest-xdist."""

    def __init__(self, config: pytest.Config, shared: "SharedCluster") -> None:
        self._config = config
        self._own: list[Differences] = []
        """The differences of each cluster that this process has started. Only the last cluster may still be running."""
        self._results: list[Any] = []
        """A pair for each cluster of the run: its differences as JSON, and the file of its first difference."""
        self._test: str | None = None
        shared.extensions.on_start.append(self._follow)

    def _follow(self, cluster: Cluster) -> None:
        """Collect the differences of a cluster that has just started, in place of its own report."""
        engine = cluster.engine
        assert isinstance(engine, Compared)
        engine.reports_at_end = False
        engine.differences.test = self._test
        self._own.append(engine.differences)

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        self._test = nodeid
        for differences in self._own[-1:]:  # the latest cluster, if there is one
            differences.test = nodeid

    @pytest.hookimpl(trylast=True)
    def pytest_sessionfinish(self) -> None:
        self._results += ((each.show(), each.file(1)) for each in self._own)
        if hasattr(self._config, "workeroutput"):
            self._config.workeroutput[_FOUND] = orjson.dumps(self._results)

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        self._results += orjson.loads(getattr(node, "workeroutput", {}).get(_FOUND, b"[]"))

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        if hasattr(self._config, "workeroutput"):
            return
        terminalreporter.section("dynamodb comparison")
        if not self._results:
            terminalreporter.write_line("no test used the cluster")
            return
        file = next((file for shown, file in self._results if shown["differences"]), None)
        for line in report([shown for shown, _ in self._results], file, self._config.invocation_params.dir):
            terminalreporter.write_line(line)
