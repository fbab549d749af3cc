"""Hands the results of chaos to `trinamo run --chaos`, which has started this process (`cli/run/chaos_adapter/handover.py`).

In such a run, pytest fails no test for a finding, and prints no report. It writes one JSON file into a folder of the run.
Both programs must have the same version.
"""

import json
import os
from pathlib import Path
from typing import Any

import pytest

from trinamo.base.release import RELEASE
from trinamo.server.layers.callers import TEXT_SIZE_MAX
from trinamo.testing.callers.senders import Calls
from trinamo.testing.chaos_adapter.kinds import is_exempt
from trinamo.testing.chaos_adapter.reports.summary import Note, Summary
from trinamo.testing.pytest_hooks.caller_headers import deselect, name_of
from trinamo.testing.shared.cluster import SharedCluster


class HandoverPlugin:
    """A plugin of pytest that collects the findings from the notes of the tests, and writes the file at the end."""

    def __init__(self, folder: Path, summary: Summary, shared: SharedCluster, calls: Calls) -> None:
        self._shared = shared
        self._calls = calls
        self._is_reset = False
        self._folder = folder
        self._summary = summary
        self._findings: list[Any] = []
        self._mocking_tests: list[str] = []
        """The tests whose requests have all gone to mocks."""

    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        """Deselect the exempt tests, which must not run again.

        With --chaos-test, the tests that it does not name still run, because the named ones may need their data. They are only
        marked as exempt.
        """
        deselect(config, items, {name_of(each) for each in items if not is_exempt(each)})
        # This file has the values of --chaos-test. `trinamo run` knows each test only by the start of its ID.
        wanted = set(json.loads((self._folder / "tests").read_bytes()))
        for item in items:
            if wanted and item.nodeid[:TEXT_SIZE_MAX] not in wanted:
                item.add_marker(pytest.mark.dynamodb_chaos(exempt=True))

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        """Begin the second pass with the initial tables, because tests for `trinamo run` need not clean up."""
        if self._calls.repeating and not self._is_reset and self._shared.cluster is not None:
            self._is_reset = True
            self._shared.discard_data()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._take(report.nodeid, getattr(report, "dynamodb_chaos", Note()))

    def _take(self, test: str, note: Note) -> None:
        self._findings += note.get("findings", ())
        if note.get("only mocks"):
            self._mocking_tests.append(test[:TEXT_SIZE_MAX])

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """Write the file. A worker of xdist writes none, because its controller has its results."""
        if not hasattr(session.config, "workerinput"):
            for test, note in self._summary.late_notes.items():
                self._take(test, note)
            path = self._folder / str(os.getpid())
            result = {
                "version": RELEASE,
                "findings": [each | {"repeat_in_files": ""} for each in self._findings],
                "coverage": self._summary.coverage.tree(),
                "problems": self._summary.problems,
                "failures": self._summary.failures(),
                "mocking": self._mocking_tests,
            }
            path.write_text(json.dumps(result), encoding="utf-8")
            path.replace(path.with_suffix(".json"))  # a timeout leaves no half file
