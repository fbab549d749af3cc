"""Gives each random fault a seed, so that `--dynamodb-seed` repeats a failure even if the test runs alone.

The seed depends only on the run's seed, the fault's *owner*, and the number of seeds that this owner has drawn before. The owner
is the test or the wide fixture that adds the fault. So other tests and their order have no influence.
"""

import random
from collections.abc import Generator
from itertools import count
from typing import TYPE_CHECKING, Any

import pytest

from trinamo.testing.shared.backends import Extensions

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster


class FaultSeeds:
    """Chooses the run's seed at once, because a request in conftest.py starts the cluster."""

    def __init__(self, extensions: Extensions, config: pytest.Config) -> None:
        given = getattr(config.known_args_namespace, "dynamodb_seed", None)
        extensions.seed = random.SystemRandom().getrandbits(32) if given is None else given
        extensions.on_start.append(self._attach)
        self._extensions = extensions
        self._owner, self._numbers = "", count()
        self.has_drawn = False

    def pytest_configure(self, config: pytest.Config) -> None:
        """conftest.py may have set the option meanwhile."""
        if (given := config.getoption("--dynamodb-seed", default=None)) is not None:
            self._extensions.seed = given

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        # pytest-xdist adds a test's group to its ID, but not to its name.
        parent = "" if item.parent is None else item.parent.nodeid
        return (yield from self._owned_by(f"{parent}::{item.name}"))

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(
        self, fixturedef: Any, request: pytest.FixtureRequest
    ) -> Generator[None, object, object]:
        """A wide fixture is set up for whichever test comes first, so it is an owner itself."""
        __tracebackhide__ = True
        if fixturedef.scope == "function":
            return (yield)
        case = getattr(request, "param_index", 0)
        return (yield from self._owned_by(f"{request.node.nodeid} {fixturedef.argname} {case}"))

    def _owned_by(self, owner: str) -> Generator[None, object, object]:
        """The body of a hook wrapper, during which `owner` draws the seeds."""
        __tracebackhide__ = True
        outer = self._owner, self._numbers
        self._owner, self._numbers = owner, count()
        try:
            return (yield)
        finally:
            self._owner, self._numbers = outer

    def _attach(self, cluster: "Cluster") -> None:
        cluster.injector.faults.draw_seed = self._draw

    def _draw(self) -> int:
        self.has_drawn = True
        return random.Random(f"{self._extensions.seed} {self._owner!a} {next(self._numbers)}").getrandbits(32)
