"""Follows what fixtures ask of the cluster besides data, so that `ignored` can name what a test does not get.

    @pytest.fixture(scope="module")
    def tomorrow(dynamodb_module):
        dynamodb_module.clock.advance(86_400)

A reset restores a fixture's data, but it ends faults and sets the clock back. So only the first test with a block gets this
fixture's clock. The later tests get a notice.

A reset also drops the stream records that a fixture's trigger has not yet processed, which causes a notice too. And a test with
`simulate` runs on its own nodes, so it gets nothing that its fixtures have set up in the cluster (`in_force`).

This file learns what a fixture has done in two ways:

* It reads the cluster's faults and its clock, before and after the fixture's setup.
* Methods such as `split` add their names to the cluster's set `_called`. `take_calls` reads and empties that set.
"""

from collections.abc import Generator, Iterator
from contextlib import suppress
from typing import Any, Final

import attrs
import pytest

from trinamo.testing.patches.pytest import fixture_arguments, fixture_definitions
from trinamo.testing.pytest_hooks.detection import FIXTURES, WIDE_FIXTURES
from trinamo.testing.pytest_hooks.marks import BLOCK_FIXTURE, is_simulated
from trinamo.testing.pytest_hooks.modes import Setting
from trinamo.testing.shared.cluster import SharedCluster

_READERS: Final = frozenset({"usage", "least_policy"})
"""These methods report earlier requests. So they count if a fixture calls them after the test, and not in its setup."""


@attrs.define(eq=False)
class _WideFixture:
    """What the setup of a class, module or session fixture has done."""

    name: str
    calls: set[str]
    """The names of the cluster's methods that it has called."""
    faults_and_clock: set[Setting]
    has_met_reset: bool = False
    """Whether a test with a block has ended since, so that the faults and the clock were reset."""


class FixtureSettings:
    """Records the setup of each wide fixture. `IgnoredSettings` calls the other methods before and after each test."""

    def __init__(self, shared: SharedCluster) -> None:
        self._shared = shared
        self._wide: list[_WideFixture] = []
        self._added: dict[str, set[Setting]] = {}
        """What the latest setup of each fixture has added to `_state`."""

    @pytest.hookimpl(wrapper=True, trylast=True)  # after the reset that gives the fixture its data
    def pytest_fixture_setup(
        self, fixturedef: Any, request: pytest.FixtureRequest
    ) -> Generator[None, object, object]:
        __tracebackhide__ = True
        # Watch only the project's fixtures that may have the cluster. A wide one gets it through one of WIDE_FIXTURES.
        is_wide = fixturedef.scope != "function"
        matters = (
            not WIDE_FIXTURES.isdisjoint(request.fixturenames) if is_wide else _precedes_runs(request.node)
        )
        if not (matters and fixturedef.argnames) or fixturedef.argname in FIXTURES:
            return (yield)
        before = self._state()
        value = yield
        added = self._added[fixturedef.argname] = self._state() - before
        if not is_wide:
            return value
        faults_and_clock = added - self._calls_and_blocks()
        fixture = _WideFixture(fixturedef.argname, self.take_calls(), faults_and_clock)
        self._wide.append(fixture)
        request.addfinalizer(lambda: self._wide.remove(fixture))
        return value

    def end_test(self, item: pytest.Item) -> set[Setting]:
        """Note the reset after a test. Return the methods of `_READERS` that its teardown has called."""
        for fixture in self._wide:
            fixture.has_met_reset |= BLOCK_FIXTURE in getattr(item, "fixturenames", ())
        return _methods(self.take_calls() & _READERS)

    def in_force(self, item: pytest.Item) -> set[Setting]:
        """Return what the fixtures of a test have set up. Call this just before the test."""
        cluster = self._shared.cluster
        if cluster is None or not self._shared.router.is_routing:
            return set()
        found = self._state() | _methods(set().union(*(each.calls for each in self._of(item))) - _READERS)
        self.take_calls()
        return found

    def requested(self, item: pytest.Item) -> set[Setting]:
        """Return what was set up by the fixtures that a test requests itself, and by theirs."""
        definitions, found = fixture_definitions(item) or {}, set[str]()
        waiting = [*fixture_arguments(item)]
        waiting += (name for mark in item.own_markers if mark.name == "usefixtures" for name in mark.args)
        while waiting:
            if (name := waiting.pop()) not in found:
                found.add(name)
                waiting += (needed for each in definitions.get(name, ()) for needed in each.argnames)
        return set().union(*(self._added.get(name, ()) for name in found))

    def _state(self) -> set[Setting]:
        return self._calls_and_blocks() | self._faults_and_clock()

    def _calls_and_blocks(self) -> set[Setting]:
        if (cluster := self._shared.cluster) is None:
            return set()
        names = cluster._called - _READERS
        # `acting_as()` and `usage()` are context managers, which apply to a test if a fixture's `with` block is still open.
        # So these two count by the cluster's records of their open blocks, and not by their calls.
        if cluster._acting:
            names.add("acting_as")
        if cluster._usage_blocks:
            names.add("usage")
        return _methods(names)

    def ended(self, item: pytest.Item) -> Iterator[str]:
        """Yield a notice for each fault or clock of a wide fixture that this test has lost in an earlier test's reset."""
        for fixture in self._of(item):
            if fixture.has_met_reset and fixture.faults_and_clock:
                for lost in fixture.faults_and_clock - self._faults_and_clock():
                    yield f"{lost.words} of the fixture {fixture.name} ended with an earlier test, and is missing"

    def unfinished(self, item: pytest.Item) -> Iterator[str]:
        """After a test, yield a notice for each trigger of a wide fixture that has not yet processed all the test's writes."""
        names = getattr(item, "fixturenames", ())
        if BLOCK_FIXTURE in names:
            with suppress(RuntimeError):  # the test has stopped the cluster
                for name in self._shared.unfinished_triggers(names):
                    yield f"the trigger of the fixture {name} had records left, which a reset drops: call caught_up()"

    def take_calls(self) -> set[str]:
        """Return and forget the cluster's methods that were called."""
        called = set() if self._shared.cluster is None else self._shared.cluster._called
        taken = called.copy()
        called.clear()
        return taken

    def _of(self, item: pytest.Item) -> list[_WideFixture]:
        """Return the recorded fixtures that a test uses."""
        return [fixture for fixture in self._wide if fixture.name in getattr(item, "fixturenames", ())]

    def _faults_and_clock(self) -> set[Setting]:
        if self._shared.cluster is None:
            return set()
        from trinamo.testing.pytest_hooks.cluster_state import faults_and_clock

        return faults_and_clock(self._shared.cluster)


def _precedes_runs(item: pytest.Item) -> bool:
    """Whether a fixture is being set up for a simulated test, but not inside a run, where nothing may call the cluster."""
    if not is_simulated(item):
        return False
    from trinamo.testing.simulation.requests.routing import is_simulating

    return not is_simulating()


def _methods(names: set[str]) -> set[Setting]:
    """Return the `Setting` for each method of the cluster: its row in the table of `modes`, and its name in a notice."""
    return {Setting(f"cluster.{name}", f"{name}()") for name in names}
