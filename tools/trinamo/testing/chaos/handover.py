"""Under `trinamo run --chaos`, pytest fails no test and prints no report. It writes its results into a folder of the run."""

import json
import os
from pathlib import Path
from typing import Any

import pytest

from trinamo.chaos.coverage import Coverage
from trinamo.server.layers.callers import TEXT_SIZE_MAX
from trinamo.testing.senders import Calls
from trinamo.testing.shared_cluster import SharedCluster


class Handover:
    def __init__(self, folder: Path, coverage: Coverage, shared: SharedCluster, calls: Calls) -> None:
        self._shared = shared
        self._calls = calls
        self._is_reset = False
        self._folder = folder
        self._coverage = coverage
        self._findings: list[Any] = []
        self._mocking_tests: list[str] = []

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """With --chaos-test, the other tests still run, because the wanted ones may need their data."""
        wanted = set(json.loads((self._folder / "tests").read_bytes()))
        for item in items:
            if wanted and item.nodeid[:TEXT_SIZE_MAX] not in wanted:
                item.add_marker(pytest.mark.dynamodb_chaos(exempt=True))

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        """Tests for `trinamo run` need not clean up, so the second pass begins with the initial tables."""
        cluster = self._shared.cluster
        if self._calls.repeating and not self._is_reset and cluster is not None:
            self._is_reset = True
            cluster.reset()
            self._shared.fill(cluster)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        note = getattr(report, "dynamodb_chaos", {})
        self._findings += note.get("findings", ())
        if note.get("only mocks"):
            self._mocking_tests.append(report.nodeid[:TEXT_SIZE_MAX])

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if not hasattr(session.config, "workerinput"):
            path = self._folder / str(os.getpid())
            result = {
                "findings": self._findings,
                "coverage": self._coverage.tree(),
                "mocking": self._mocking_tests,
            }
            path.write_text(json.dumps(result))
            path.replace(path.with_suffix(".json"))  # a timeout leaves no half file
