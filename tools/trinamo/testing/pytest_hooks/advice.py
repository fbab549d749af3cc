"""`pytest --dynamodb-advice`: shows the requests of the code under test to the adviser, which looks for mistakes and waste.

This file serves the cluster in pytest's process, and `sandbox_advice` serves a running server. It adds a layer to the cluster,
through which each request passes. The adviser also learns the request's `Sender`: its test, its call and its lines of code.
"""

from collections import Counter
from collections.abc import Iterator
from types import FrameType
from typing import TYPE_CHECKING, Any, Final

import pytest

from trinamo.bugs.advice.adviser import Adviser, conclude
from trinamo.bugs.advice.findings import FINDINGS_MAX, accepted_rules
from trinamo.bugs.advice.text import findings_of, large_gaps, skipped_lines
from trinamo.bugs.findings.accounts import Account
from trinamo.bugs.findings.model import Finding
from trinamo.bugs.findings.senders import Sender
from trinamo.bugs.findings.text import counted
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.server.layers.advice.watcher import Watcher
from trinamo.server.layers.chain import Place
from trinamo.testing.callers.locations import locations
from trinamo.testing.callers.senders import Calls
from trinamo.usage.prices import PRICES

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster

_OUTPUT: Final = "dynamodb_advice"  # of a worker of xdist


class AdviceHooks:
    """One adviser sees all tests of a process, also if their cluster is started again in another mode."""

    name = "advice"

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._watcher: Watcher | None = None
        self._of_workers: list[dict[str, Any]] = []
        """The observations of the advisers in the workers of pytest-xdist."""
        self._test = ""
        self._entry: FrameType | None = None
        """The frame in which the latest call has entered the code under test."""
        self._call_number = 0
        """The number of that call. The adviser gets this number, because frames would keep the tests' objects alive."""
        self._counts: Counter[str] = Counter()
        self._tests: set[str] = set()
        self._sites: set[str] = set()
        """The lines that have sent requests. These last three fields are only for the summary."""

    def watch(self, cluster: "Cluster") -> None:
        """Add the adviser's layer to a cluster that has just started."""
        watcher = Watcher(cluster.layers.engine, cluster.clock, PRICES, self._find_sender)
        watcher.wall = cluster.wall_clock.now
        # Tests run one at a time here. With `tests_max=1`, the adviser takes a new test's first request as the end of the
        # last test.
        watcher.adviser = Adviser(PRICES, tests_max=1) if self._watcher is None else self._watcher.adviser
        self._watcher = watcher
        cluster.layers.set(Place.ADVISER, watcher.layer)

    def _find_sender(self, request: ApiRequest) -> Sender | None:
        """Return who has sent a request, and count it. Return None for a request of chaos's repeats, which is not examined."""
        if self._calls.repeating:
            return None
        call = self._calls.find(request.operation, request.parameters)
        if call is None:  # from another process, or an SDK that is not patched
            self._counts["unknown"] += 1
            self._tests.add(self._test)
            return Sender(test=self._test)
        if not call.stack.under_test:  # a test or a fixture has sent it
            self._counts["of tests"] += 1
            return Sender(test=self._test, is_test_code=True)
        if call.stack.entry is not self._entry:  # a new call has begun
            self._entry, self._call_number = call.stack.entry, self._call_number + 1
            self._counts["calls"] += 1
        self._tests.add(self._test)
        self._sites.add(str(call.stack.lines[0]))
        accepted = accepted_rules(call.stack.accepted)
        return Sender(locations(call.stack.lines), self._test, str(self._call_number), accepted=accepted)

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        self._test, self._entry = nodeid, None

    def _observations(self) -> list[dict[str, Any]]:
        """Return what each adviser has seen. The controller of pytest-xdist has no adviser, only the results of its workers."""
        return self._of_workers if self._watcher is None else [self._watcher.adviser.observations()]

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if (output := getattr(session.config, "workeroutput", None)) is not None:
            output[_OUTPUT] = self._observations(), dict(self._counts), list(self._tests), list(self._sites)

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        if (output := getattr(node, "workeroutput", {}).get(_OUTPUT)) is not None:
            observations, counts, tests, sites = output
            self._of_workers += observations
            self._counts.update(counts)
            self._tests.update(tests)
            self._sites.update(sites)

    def findings(self) -> Iterator[Finding]:
        return findings_of(conclude(self._observations(), PRICES))

    @property
    def tests(self) -> int:
        return len(self._tests)

    def account(self) -> Account:
        counts, details = self._counts, []
        examined = (
            f"the adviser examined {counted(self.tests, 'test')}, {counted(counts['calls'], 'call')} and"
            f" requests from {counted(len(self._sites), 'line')}"  # not "request sites", which include the callers of a line
        )
        if counts["of tests"]:
            details.append(
                f"  skipped {counted(counts['of tests'], 'request')}: sent by test code or fixtures"
            )
        large = sum(observed["large"] for observed in self._observations())
        details += skipped_lines(large, "  ")
        remarks = []
        if counts["unknown"]:
            remarks.append(f"found no line of code for {counted(counts['unknown'], 'request')}")
            details.append(f"  {remarks[-1]}: sent by another process or SDK")
        if dropped := sum(observed["dropped"] for observed in self._observations()):
            remarks.append(f"dropped {counted(dropped, 'occurrence')}")
            details.append(f"  {remarks[-1]}: the limit of {FINDINGS_MAX} findings was reached")
        return Account(examined, details, large_gaps(large), remarks)
