"""What the first pass hands to the second about a test."""

from collections import defaultdict
from typing import NamedTuple

import attrs
import pytest

from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.model import Finding
from trinamo.testing.chaos_adapter.calls.hazards import Hazards
from trinamo.testing.chaos_adapter.calls.selection import Choice
from trinamo.testing.chaos_adapter.isolation.collected import CollectedValues
from trinamo.testing.chaos_adapter.mocks.mock_visits import MockedCall
from trinamo.testing.chaos_adapter.passes.attempts import ItemAttempts, PhaseOutcome
from trinamo.testing.chaos_adapter.reports.deployed import LocalTables
from trinamo.testing.chaos_adapter.reports.summary import Note
from trinamo.testing.patches.event_loops import can_get_event_loop
from trinamo.testing.side_effects.watch import Watch


class Start(NamedTuple):
    """The state of the shared cluster when a test's own fixtures began. It tells whether the test shares data."""

    in_block: bool
    """Whether a block of `shared/scopes.py`, such as `mock_dynamodb`, was already open. The test then shares its data."""
    fresh_starts: int
    """How often the cluster had begun with fresh data. If this does not grow, the test has the data of earlier tests."""


@attrs.define(eq=False)
class WatchedTest:
    """A test, as the first pass has seen it."""

    item: pytest.Function
    attempts: ItemAttempts
    kinds: list[str]
    """The behaviors to try: those of the run, without those that the test accepts."""
    watch: Watch
    """The side effects of its ordinary run."""
    hazards: Hazards
    held: list[PhaseOutcome] = attrs.Factory(list)
    """The reports of a test that has passed, and that a finding may still fail."""
    is_open: bool = False
    """Whether the second pass may add to its `note`."""
    note: Note = attrs.Factory(Note)
    choice: Choice = attrs.Factory(Choice)
    mocked: list[MockedCall] = attrs.Factory(list)
    """The mocked calls that are worth repeating."""
    start: Start | None = None
    """It is None while shared fixtures are being set up."""
    tables: LocalTables = attrs.Factory(LocalTables)
    """Describes its tables to the audit of the deployment."""
    leak_position: int = 0
    """How many changes of the environment earlier tests had left behind when it began (`Leaks.position`)."""
    collected: CollectedValues = attrs.Factory(CollectedValues)
    """The lists and dicts of its module that it has filled, and that are emptied before it runs again."""
    call_s: float = 0.0
    fixtures_s: float = 0.0
    """The durations of its call, and of its setup or its teardown, whichever is longer. They set the limits of hidden runs."""
    has_failed: bool = False
    shares_data: bool = False
    """Whether it begins with the data of earlier tests, and not with fresh tables."""
    tables_by_change: defaultdict[str, set[str]] = attrs.Factory(lambda: defaultdict(set))
    """The tables that the test and its own fixtures have changed, by "CreateTable", "DeleteTable" or "other"."""
    sends: bool = False
    """Whether any request has reached the cluster during the test."""
    writes: bool = False
    """Whether it or any of its fixtures has changed items or tables."""
    obstacle: Reason | None = None
    """Why its writes cannot be undone unnoticed, so that none of its calls can be repeated alone."""
    has_faults: bool = False
    """Whether the test itself injects faults, turns on throttling or stops a node."""
    has_trigger_under_test: bool = False
    """Whether a stream's trigger has called a function of the code under test."""
    has_event_loop: bool = attrs.field(factory=can_get_event_loop, init=False)
    """Whether it could get an event loop. An `asyncio.run` in a later test leaves the main thread without one."""
    counts_requests: bool = False
    """Whether it reads `usage()`. A disturbance adds requests, and so would fail such a test without any bug."""

    @property
    def has_calls(self) -> bool:
        """Whether it has a call that chaos could examine."""
        return bool(self.choice or self.mocked)

    @property
    def changes_shared_data(self) -> bool:
        """Whether it changes a table that outlives it, so that each rerun would begin with other data."""
        tables = self.tables_by_change
        temporary = tables["CreateTable"] & tables["DeleteTable"]
        changed = tables["CreateTable"] | tables["other"]
        return self.shares_data and not changed.issubset(temporary)

    def note_write(self, operation: str, tables: list[str]) -> None:
        self.writes = True
        if self.start is not None:  # earlier writes are those of shared fixtures
            change = operation if operation in ("CreateTable", "DeleteTable") else "other"
            self.tables_by_change[change].update(tables or ["an unknown table"])

    def release(self) -> None:
        """Publish the held reports."""
        while self.held:
            self.attempts.publish(self.held.pop(0))


def own_findings(suite: Suite, item: pytest.Item) -> list[Finding]:
    """Return the findings that were made in this test."""
    return [each for each in suite.findings() if each.test == item.nodeid]
