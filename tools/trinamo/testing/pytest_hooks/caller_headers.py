"""Tells a running server who sends each request, and how each test has ended: pytest as an adapter (docs/testing/sandboxes.md)."""

import json
import os
from collections.abc import Callable
from pathlib import Path
from types import CodeType, FrameType
from typing import Final

import pytest

from trinamo.findings.model import Location
from trinamo.findings.senders import Sender
from trinamo.server.layers.callers import HEADER, TEXT_SIZE_MAX, as_field, header_of
from trinamo.testing.callers.locations import locations
from trinamo.testing.callers.senders import Calls, SdkCall
from trinamo.testing.callers.stacks import Line
from trinamo.testing.shared.cluster import SharedCluster

CALLS_MAX: Final = 2_000  # of one test; reruns record no more requests


class CallerHeaders:
    """Adds the caller header to the requests of botocore, aiobotocore and `trinamo.client` for the server at `url`."""

    def __init__(
        self, calls: Calls, url: str, exempt_kinds_of: Callable[[pytest.Item], frozenset[str]]
    ) -> None:
        self.lines: dict[tuple[str, int], Location] = {}
        """Those that were sent, with their code, which the header lacks."""
        self.calls: dict[str, tuple[CodeType, tuple[Line, ...]]] = {}
        """The function and the lines of each call of the latest test, by its name in the header."""
        self.watches_effects = False
        self.wrapper_errors = calls.sources.wrapper_errors
        self._url = url
        self._shared: SharedCluster | None = None
        self._test = self._outcome = ""
        self._entry: FrameType | None = None
        self._entries = 0
        self._has_sent = False
        self._exempt_kinds_of = exempt_kinds_of
        self._exempt_kinds: frozenset[str] = frozenset()
        calls.headers_for = self._headers_for

    def attach(self, shared: SharedCluster) -> None:
        """The server learns the outcome of a test with the reset of its sandbox."""
        self._shared, shared.extensions.uses_sandbox = shared, True

    def _headers_for(self, call: SdkCall, endpoint: str) -> dict[str, str]:
        router = None if self._shared is None else self._shared.router
        if endpoint != self._url and (router is None or not router.takes(endpoint)):
            return {}
        self._has_sent, stack = True, call.stack
        if not stack.under_test:
            sender = Sender(test=self._test, is_test_code=True, watches_effects=self.watches_effects)
            return {HEADER: header_of(sender)}
        if stack.entry is not self._entry:
            self._entry, self._entries = stack.entry, self._entries + 1
            if stack.entry is not None and len(self.calls) < CALLS_MAX:
                self.calls[str(self._entries)] = stack.entry.f_code, stack.lines
        lines = locations(stack.lines)
        self.lines.update({(each.path, each.line): each for each in lines})
        sender = Sender(
            lines,
            self._test,
            str(self._entries),
            accepted=stack.accepted,
            exempt_kinds=self._exempt_kinds,
            watches_effects=self.watches_effects,
            may_hold_lock=call.may_hold_lock,
        )
        return {HEADER: header_of(sender)}

    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        """In its further executions, `trinamo run --chaos` needs only some tests."""
        deselect(config, items, listed_tests("TRINAMO_TESTS"))

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        self._test, self._outcome, self._entry, self._entries = nodeid[:TEXT_SIZE_MAX], "passed", None, 0
        self._has_sent = False
        self.calls.clear()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        self._exempt_kinds = self._exempt_kinds_of(item)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.passed and self._outcome != "failed":
            self._outcome = report.outcome

    def pytest_runtest_logfinish(self) -> None:
        ended = {} if self._shared is None else self._shared.extensions.ended_test
        if self._has_sent and ended.get("outcome") != "failed":  # tests that share data have one reset
            ended.update(test=self._test, outcome=self._outcome)
        self._test, self._entry = "", None

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionfinish(self) -> None:
        if self._shared is not None:
            self._shared.stop()  # the report of the last test comes with the end of the sandbox


def name_of(item: pytest.Item) -> str:
    return as_field(item.nodeid)


def listed_tests(variable: str) -> set[str] | None:
    """Return the names in the file that an environment variable of `trinamo run` names."""
    path = os.environ.get(variable)
    return set(json.loads(Path(path).read_bytes())) if path else None


def deselect(config: pytest.Config, items: list[pytest.Item], wanted: set[str] | None = None) -> None:
    """Keep only the `wanted` tests, and none that must not run again because of its side effects."""
    skipped = listed_tests("TRINAMO_SKIPPED_TESTS") or set()
    if wanted is not None or skipped:
        kept = {
            each: name_of(each) not in skipped and (wanted is None or name_of(each) in wanted)
            for each in items
        }
        config.hook.pytest_deselected(items=[each for each in items if not kept[each]])
        items[:] = [each for each in items if kept[each]]
