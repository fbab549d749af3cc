"""Fails a test whose fault names a table or an index that has never existed. The test would pass without its fault."""

import sys
from collections import deque
from collections.abc import Generator, Iterable
from typing import TYPE_CHECKING, Any

import pytest

from trinamo.testing.pytest_hooks.marks import is_simulated

if TYPE_CHECKING:
    from trinamo.faults.misses import Target


class FaultTargets:
    def __init__(self) -> None:
        self._of_fixtures: set[Target] = set()
        """Any test of a wide fixture may create the table. So these fail the fixture's teardown."""

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(
        self, fixturedef: Any, request: pytest.FixtureRequest
    ) -> Generator[None, object, object]:
        __tracebackhide__ = True
        before = set(_targets())
        value = yield
        own = [each for each in _targets() if each not in before and each not in self._of_fixtures]
        if own and fixturedef.scope != "function":
            self._of_fixtures.update(own)
            request.addfinalizer(lambda: self._end(own))
        return value

    @pytest.hookimpl(trylast=True)  # only after a test that has raised nothing, and before its fixtures end
    def pytest_runtest_call(self, item: pytest.Item) -> None:
        __tracebackhide__ = True
        if not is_simulated(item):  # its nodes create a table only at its first use
            for each in list(_targets()):
                each.look()
            self._end(self._of_test())

    def pytest_runtest_logfinish(self) -> None:
        self._forget(self._of_test())

    def _of_test(self) -> list["Target"]:
        return [each for each in _targets() if each not in self._of_fixtures]

    def _end(self, ended: list["Target"]) -> None:
        __tracebackhide__ = True
        self._forget(ended)
        for each in ended:
            each.look()
            if each.lack is not None:
                reason = f"{each.call} had no effect, because {each.lack} never existed: correct the name, or create it"
                pytest.fail(reason, pytrace=False)

    def _forget(self, ended: Iterable["Target"]) -> None:
        for each in ended:
            self._of_fixtures.discard(each)
            if each in _targets():
                _targets().remove(each)


def _targets() -> deque["Target"]:
    """A run without faults must not pay for their import."""
    return getattr(sys.modules.get("trinamo.faults.misses"), "targets", deque())
