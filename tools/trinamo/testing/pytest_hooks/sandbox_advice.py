"""`pytest --dynamodb-advice` with a running server: collects the findings of the server's adviser.

The tests use a sandbox, which is reset after each test. The server's response to that reset has a report on the test.
"""

from collections.abc import Iterator
from typing import Any, Final

import pytest

from trinamo.bugs.advice.findings import merged
from trinamo.bugs.advice.text import findings_of, large_gaps, skipped_lines
from trinamo.bugs.findings.accounts import Account
from trinamo.bugs.findings.model import Finding
from trinamo.bugs.findings.text import counted
from trinamo.testing.pytest_hooks.caller_headers import CallerHeaders
from trinamo.testing.shared.cluster import SharedCluster

_OUTPUT: Final = "dynamodb_sandbox_advice"  # of a worker of xdist


class SandboxAdviceHooks:
    """The adviser as a finder. The server learns the test and the lines of each request from the header that `headers` adds."""

    name = "advice"

    def __init__(self, shared: SharedCluster, headers: CallerHeaders) -> None:
        self._lines = headers.lines
        self._findings: list[dict[str, Any]] = []
        self._tests: set[str] = set()
        self._large = 0
        """The number of requests that the adviser has skipped because of their size."""
        shared.extensions.on_report = self._add

    def _add(self, report: dict[str, Any]) -> None:
        """Take the report on one test. The header had no source text, so add that to the lines of each finding."""
        if report["requests"]:
            self._tests.add(report["name"])
        for source in (source for finding in report["findings"] for source in finding["sources"]):
            for line in (*source["lines"], *source["related"]):
                if (sent := self._lines.get((line["path"], line["line"]))) is not None:
                    line.update(sent.tree())
        self._findings += report["findings"]
        self._large += report.get("large", 0)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if (output := getattr(session.config, "workeroutput", None)) is not None:
            output[_OUTPUT] = self._findings, list(self._tests), self._large

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        findings, tests, large = getattr(node, "workeroutput", {}).get(_OUTPUT, ([], [], 0))
        self._large += large
        self._findings += findings
        self._tests.update(tests)

    def findings(self) -> Iterator[Finding]:
        return findings_of({"findings": merged(self._findings)})

    @property
    def tests(self) -> int:
        return len(self._tests)

    def account(self) -> Account:
        examined = f"the adviser of dynamodb_endpoint examined {counted(self.tests, 'test')}"
        return Account(examined, list(skipped_lines(self._large, "  ")), large_gaps(self._large))
