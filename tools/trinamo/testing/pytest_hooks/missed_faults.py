"""Names the faults and triggers that had no effect in pytest's summary, because their tests may have passed wrongly."""

import sys
from typing import TYPE_CHECKING

import pytest

from trinamo.testing.pytest_hooks.notices import notices_of

if TYPE_CHECKING:
    from trinamo.faults.misses import FindMiss


class MissedFaults:
    """Decides at the end of the run, because the fault of a module's fixture may match in a later test."""

    def __init__(self) -> None:
        self._added: list[tuple[str, str, FindMiss]] = []
        """For each fault: its test, the call that added it, and a function that says why it has had no effect, if so."""

    def pytest_runtest_logfinish(self, nodeid: str) -> None:
        misses = sys.modules.get("trinamo.faults.misses")  # other projects must not pay for its import
        # Clusters append each new fault to this queue. So those that are in it now belong to the test that has just ended.
        watched = getattr(misses, "watched", None)
        while watched:
            call, find_miss = watched.popleft()
            self._added.append((nodeid, call, find_miss))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        for test, call, find_miss in self._added:
            if miss := find_miss():
                notices_of(session.config).add_for_test(f"{call} {miss}", test)
