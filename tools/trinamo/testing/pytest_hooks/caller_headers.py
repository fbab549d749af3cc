"""Tells a running server who sends each request, and how each test has ended (docs/testing/sandboxes.md#the-caller-header).

Chaos and the adviser need the test and the lines of code behind a request. A server in another process cannot read our stack,
so each request carries them in the *caller header*. The header also numbers the calls of a test, so that the server can tell
which requests belong together.
"""

import json
import os
from collections.abc import Callable
from pathlib import Path
from types import CodeType, FrameType
from typing import Final

import pytest

from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.senders import Sender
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
        """The lines that headers have named, by path and number. A header lacks their source text, which a report needs."""
        self.calls: dict[str, tuple[CodeType, tuple[Line, ...]]] = {}
        """The function and the lines of each call of the latest test, by its name in the header."""
        self.watches_effects = False
        """Whether the server will be told the side effects of each test. `effect_reports` sets it."""
        self.wrapper_errors = calls.sources.wrapper_errors
        """Collects the errors of the tests' own wrappers around a client, for `effect_reports`."""
        self._url = url
        self._shared: SharedCluster | None = None
        self._test = self._outcome = ""
        self._entry: FrameType | None = None
        """The frame in which the latest call has entered the code under test."""
        self._call_number = 0
        """The number of that call within its test. It is the call's name in the header."""
        self._has_sent = False
        self._exempt_kinds_of = exempt_kinds_of
        self._exempt_kinds: frozenset[str] = frozenset()
        """The behaviors of chaos under which the running test may fail."""
        calls.headers_for = self._headers_for

    def attach(self, shared: SharedCluster) -> None:
        """Make the tests use a sandbox. The request that resets the sandbox after a test also tells the server that test's outcome."""
        self._shared, shared.extensions.uses_sandbox = shared, True

    def _headers_for(self, call: SdkCall, endpoint: str) -> dict[str, str]:
        """Return the caller header of a request, or no header if the request goes to another server."""
        router = None if self._shared is None else self._shared.router
        if endpoint != self._url and (router is None or not router.takes(endpoint)):
            return {}
        self._has_sent, stack = True, call.stack
        # The server examines only the requests of the code under test. Those of a test or a fixture need no lines.
        if not stack.under_test:
            sender = Sender(test=self._test, is_test_code=True, watches_effects=self.watches_effects)
            return {HEADER: header_of(sender)}
        # `entry` is the frame in which the test has entered the code under test. Another frame means that a new call has begun.
        if stack.entry is not self._entry:
            self._entry, self._call_number = stack.entry, self._call_number + 1
            if stack.entry is not None and len(self.calls) < CALLS_MAX:
                self.calls[str(self._call_number)] = stack.entry.f_code, stack.lines
        lines = locations(stack.lines)
        self.lines.update({(line.path, line.line): line for line in lines})
        sender = Sender(
            lines,
            self._test,
            str(self._call_number),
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
        self._test, self._outcome, self._entry, self._call_number = nodeid[:TEXT_SIZE_MAX], "passed", None, 0
        self._has_sent = False
        self.calls.clear()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        self._exempt_kinds = self._exempt_kinds_of(item)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.passed and self._outcome != "failed":
            self._outcome = report.outcome

    def pytest_runtest_logfinish(self) -> None:
        # The next reset of the sandbox sends this dictionary to the server.
        ended_test = {} if self._shared is None else self._shared.extensions.ended_test
        # Tests that share their data have only one reset, which names one test. A failed test takes precedence.
        if self._has_sent and ended_test.get("outcome") != "failed":
            ended_test.update(test=self._test, outcome=self._outcome)
        self._test, self._entry = "", None

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionfinish(self) -> None:
        if self._shared is not None:
            self._shared.stop()  # the report of the last test comes with the end of the sandbox


def name_of(item: pytest.Item) -> str:
    """Return the name by which the server knows a test."""
    return as_field(item.nodeid)


def listed_tests(variable: str) -> set[str] | None:
    """Return the names of tests that `trinamo run` has listed in a file, whose path is in `variable`. Return None without it."""
    path = os.environ.get(variable)
    return set(json.loads(Path(path).read_bytes())) if path else None


def deselect(config: pytest.Config, items: list[pytest.Item], wanted: set[str] | None = None) -> None:
    """Keep only the `wanted` tests, and none that must not run again because of its side effects."""
    skipped = listed_tests("TRINAMO_SKIPPED_TESTS") or set()
    if wanted is not None or skipped:
        kept = {
            item: name_of(item) not in skipped and (wanted is None or name_of(item) in wanted)
            for item in items
        }
        config.hook.pytest_deselected(items=[item for item in items if not kept[item]])
        items[:] = [item for item in items if kept[item]]
