"""Tells a running server who sends each request, and how each test has ended: pytest as an adapter (docs/sandboxes.md)."""

import json
import os
from collections.abc import Callable
from pathlib import Path
from types import FrameType

import pytest

from trinamo.findings.model import Location
from trinamo.server.layers.callers import HEADER, TEXT_SIZE_MAX, Caller
from trinamo.testing.locations import locations
from trinamo.testing.senders import Call, Calls
from trinamo.testing.shared_cluster import SharedCluster


class CallerHeaders:
    """Adds the caller header to the requests of botocore and aiobotocore for the server at `url`."""

    def __init__(self, calls: Calls, url: str, spared_by: Callable[[pytest.Item], frozenset[str]]) -> None:
        self.lines: dict[tuple[str, int], Location] = {}
        """Those that were sent, with their code, which the header lacks."""
        self._url = url
        self._shared: SharedCluster | None = None
        self._test = self._outcome = ""
        self._entry: FrameType | None = None
        self._entries = 0
        self._has_sent = False
        self._spared_by = spared_by
        self._spared: frozenset[str] = frozenset()
        calls.headers_for = self._headers_for

    def attach(self, shared: SharedCluster) -> None:
        """The server learns the outcome of a test with the reset of its sandbox."""
        self._shared, shared.uses_sandbox = shared, True

    def _headers_for(self, call: Call, endpoint: str) -> dict[str, str]:
        router = None if self._shared is None else self._shared.router
        if endpoint != self._url and (router is None or not router.takes(endpoint)):
            return {}
        self._has_sent, stack = True, call.stack
        if not stack.under_test:
            return {HEADER: Caller(self._test, test_code=True).header()}
        if stack.entry is not self._entry:
            self._entry, self._entries = stack.entry, self._entries + 1
        lines = locations(stack.lines)
        self.lines.update({(each.path, each.line): each for each in lines})
        accepted = frozenset(name for line in stack.lines for name in line.accepted)
        caller = Caller(self._test, str(self._entries), lines, accepted=accepted, spared=self._spared)
        return {HEADER: caller.header()}

    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        """In its further executions, `trinamo run --chaos` needs only some tests."""
        if path := os.environ.get("TRINAMO_TESTS"):
            wanted = set(json.loads(Path(path).read_bytes()))
            config.hook.pytest_deselected(items=[each for each in items if _name(each) not in wanted])
            items[:] = [each for each in items if _name(each) in wanted]

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        self._test, self._outcome, self._entry, self._entries = nodeid[:TEXT_SIZE_MAX], "passed", None, 0
        self._has_sent = False

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        self._spared = self._spared_by(item)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.passed and self._outcome != "failed":
            self._outcome = report.outcome

    def pytest_runtest_logfinish(self) -> None:
        ended = {} if self._shared is None else self._shared.ended_test
        if self._has_sent and ended.get("outcome") != "failed":  # tests that share data have one reset
            ended.update(test=self._test, outcome=self._outcome)
        self._test, self._entry = "", None

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionfinish(self) -> None:
        if self._shared is not None:
            self._shared.stop()  # the report of the last test comes with the end of the sandbox


def _name(item: pytest.Item) -> str:
    return item.nodeid[:TEXT_SIZE_MAX]
