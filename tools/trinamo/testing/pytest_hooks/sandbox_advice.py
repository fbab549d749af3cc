"""`pytest --dynamodb-advice` with `dynamodb_endpoint`: collects the findings that the server reports for each test's sandbox."""

from collections.abc import Iterator
from typing import Any, Final

import pytest

from trinamo.advice.findings import merged
from trinamo.advice.text import findings_of
from trinamo.findings.model import Finding
from trinamo.findings.text import counted
from trinamo.testing.shared_cluster import SharedCluster

_OUTPUT: Final = "dynamodb_sandbox_advice"  # of a worker of xdist


class SandboxAdviceHooks:
    """The server sees only requests, so its findings name tests but no lines of code."""

    name = "advice"

    def __init__(self, shared: SharedCluster) -> None:
        self._shared = shared
        self._findings: list[dict[str, Any]] = []
        self._tests: set[str] = set()
        shared.uses_sandbox, shared.on_report = True, self._add

    def _add(self, report: dict[str, Any]) -> None:
        if report["requests"]:
            self._tests.add(report["name"])
        source = {"test": report["name"], "lines": [], "related": []}
        self._findings += [each | {"account": "", "sources": [source]} for each in report["findings"]]

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        self._shared.stop()  # the report of the last test comes with the end of the sandbox
        if (output := getattr(session.config, "workeroutput", None)) is not None:
            output[_OUTPUT] = self._findings, list(self._tests)

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        findings, tests = getattr(node, "workeroutput", {}).get(_OUTPUT, ([], []))
        self._findings += findings
        self._tests.update(tests)

    def findings(self) -> Iterator[Finding]:
        return findings_of({"findings": merged(self._findings)})

    @property
    def tests(self) -> int:
        return len(self._tests)

    def summary(self) -> Iterator[str]:
        yield f"the adviser of dynamodb_endpoint examined {counted(self.tests, 'test')}"
        yield "  it sees no lines of code, and also examines the requests of test code and fixtures"
