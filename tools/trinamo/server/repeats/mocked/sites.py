"""The mocked requests that adapters have seen in the ordinary execution (docs/design/adapters.md).

Such requests never reach the server, so an adapter reports them with `POST chaos/mocks` when a test ends. `trinamo run`
then runs these tests again, and the adapter offers their calls. A site that no offer covers is listed as not examined.
"""

from collections.abc import Callable
from typing import Any, Final

from trinamo.base import Tree
from trinamo.bugs.chaos.coverage import name_of
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Site
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_members import member
from trinamo.server.layers.callers import as_field, read_sender
from trinamo.server.repeats.mocked.suite import MockedSuite
from trinamo.server.repeats.mocked.validation import OPERATIONS

SITES_MAX: Final = 200  # of one test; as many as an adapter sends
TESTS_MAX: Final = 100_000

_OTHER_OPERATIONS: Final = (
    "BatchExecuteStatement",
    "ExecuteStatement",
    "ExecuteTransaction",
    "TransactGetItems",
)


class MockedSites:
    """Tells which tests to run again for their mocks, and which sites are missing afterwards."""

    def __init__(self, with_sources: Callable[[Sender], Sender]) -> None:
        self._with_sources = with_sources
        self._by_test: dict[str, dict[Site, Reason | None]] = {}
        """Each site has the reason why chaos cannot examine it, if there is one."""

    @property
    def has_sites(self) -> bool:
        return any(self._by_test.values())

    @property
    def tests(self) -> set[str]:
        """The tests with a mocked request that chaos can examine."""
        # A site without a reason can be examined.
        return {test for test, sites in self._by_test.items() if not all(sites.values())}

    def take_report(self, body: Tree) -> None:
        """Add the requests of `POST chaos/mocks`. Raises `BadControlRequest`."""
        test, given = as_field(member(body, "test", str)), member(body, "requests", list)
        if test not in self._by_test and len(self._by_test) >= TESTS_MAX:
            raise BadControlRequest(f"at most {TESTS_MAX:,} tests may report mocked requests")
        self._by_test[test] = dict(map(self._read, given[:SITES_MAX]))

    def list_missing(self, suite: MockedSuite, reason_of: Callable[[str], Reason | None]) -> None:
        """List the sites that no offer has accounted for. `reason_of` says why a test has offered nothing, or returns None."""
        for test, sites in self._by_test.items():
            if not (reason := reason_of(test)):
                continue
            for site in (each for each in sites if each.lines):
                if obstacle := sites[site]:
                    suite.coverage.skip([site], obstacle)
                # `suite.tests` has the tests that have offered a mocked call. Their sites are accounted for.
                elif test not in suite.tests:
                    suite.coverage.skipped.setdefault(name_of(site), reason)

    def _read(self, given: Any) -> tuple[Site, Reason | None]:
        match given:
            case {"operation": str(operation), "caller": str(header)}:
                if operation in OPERATIONS or operation in _OTHER_OPERATIONS:
                    sender = self._with_sources(read_sender(header.encode(errors="replace"), None))
                    lines = tuple(each for each in sender.lines if not each.in_test)
                    return Site(lines, operation), _obstacle(operation, bool(given.get("is_method")))
        raise BadControlRequest("each mocked request needs a caller and an operation on items")


def _obstacle(operation: str, is_method: bool) -> Reason | None:
    """Return why chaos cannot examine a request. A mocked method, such as `query`, may belong to the project's own
    wrapper."""
    if operation not in OPERATIONS:
        return Reason.MOCKED_OPERATION
    return Reason.MOCKED_METHOD if is_method else None
