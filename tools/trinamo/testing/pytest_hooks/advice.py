"""`pytest --dynamodb-advice`: shows the requests of the code under test to the adviser, and ends the run with its findings."""

from types import FrameType
from typing import TYPE_CHECKING, Any, Final

import pytest

from trinamo.advice.adviser import conclude
from trinamo.advice.exchanges import Sender
from trinamo.advice.text import lines_of
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.server.layers.advice.watcher import Watcher
from trinamo.server.layers.chain import Place
from trinamo.testing.senders import Calls
from trinamo.usage.prices import PRICES

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster

_OUTPUT: Final = "dynamodb_advice"  # of a worker of xdist
_RULES: Final = {"lost_answer": "applied-twice"}  # who accepts a behaviour of chaos needs no advice on it


class AdviceHooks:
    """One adviser sees all tests of a process, also if their cluster is started again in another mode."""

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._watcher: Watcher | None = None
        self._of_workers: list[dict[str, Any]] = []
        self._test = ""
        self._entry: FrameType | None = None
        self._entries = 0

    def watch(self, cluster: "Cluster") -> None:
        watcher = Watcher(cluster.layers.engine, cluster.clock, PRICES, self._find_sender)
        if self._watcher is not None:
            watcher.adviser = self._watcher.adviser
        self._watcher = watcher
        cluster.layers.set(Place.ADVISER, watcher.layer)

    def _find_sender(self, request: ApiRequest) -> Sender | None:
        if self._calls.repeating:
            return None
        call = self._calls.find(request.operation, request.parameters)
        if call is None:  # from another process, or an SDK that is not patched
            return Sender(test=self._test)
        if not call.stack.under_test:
            return Sender(test=self._test, judged=False)
        if call.stack.entry is not self._entry:  # a number, since frames would keep the test's objects alive
            self._entry, self._entries = call.stack.entry, self._entries + 1
        accepted = {_RULES.get(name, name) for line in call.stack.lines for name in line.accepted}
        return Sender(str(call.stack.lines[0]), self._test, self._entries, accepted=frozenset(accepted))

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        self._test, self._entry = nodeid, None

    def _observations(self) -> list[dict[str, Any]]:
        return self._of_workers if self._watcher is None else [self._watcher.adviser.observations()]

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if (output := getattr(session.config, "workeroutput", None)) is not None:
            output[_OUTPUT] = self._observations()

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        self._of_workers += getattr(node, "workeroutput", {}).get(_OUTPUT, ())

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        terminalreporter.section("DynamoDB advice")
        for line in lines_of(conclude(self._observations(), PRICES)):
            terminalreporter.write_line(line, bold=not line.startswith(" "))
