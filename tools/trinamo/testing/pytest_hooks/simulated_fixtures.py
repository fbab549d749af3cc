"""Sets up the function-scoped fixtures of a simulated test again, while pytest calls that test.

pytest calls the test once, but `simulate` executes its body many times. Each of these *runs* should start from the same state.
So between runs, the fixtures are *renewed*: torn down and set up again. Most are set up *outside* the run, with real threads
and real time. Some are set up *inside* each run, so that the simulator controls their threads too.

These rules decide where a fixture is set up, and whether it is renewed:

1. A fixture that leaves a thread running is set up inside, and so are the fixtures that need it. The project's later fixtures
   follow it, because they may rely on its mocks or tables without naming it.
2. A fixture that listens on a socket stays outside, because a run has no network.
3. The fixtures outside are renewed only if nothing else has prepared the test since their setup: no other decorator, and no
   `setUp`. Their first setup must also be reversible, which it is not if they write to Trinamo's tables of a wider scope.
"""

import inspect
import socket
import socketserver
import unittest
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from typing import Any, Final, NamedTuple

import pytest

from trinamo.testing.patches import moto
from trinamo.testing.patches import pytest as internals
from trinamo.testing.patches.interpreter import Function, Patches
from trinamo.testing.pytest_hooks.detection import WIDE_FIXTURES
from trinamo.testing.pytest_hooks.marks import BLOCK_FIXTURE
from trinamo.testing.shared.options import SIMULATED
from trinamo.testing.side_effects.moto_state import MotoState
from trinamo.testing.simulation.older_threads import project_threads
from trinamo.testing.simulation.reports.progress import is_timeout
from trinamo.testing.simulation.runner import TestFixtures, current_runner
from trinamo.testing.simulation.virtual import SimulationStopped
from trinamo.testing.simulation.virtual.real_io import is_making_socket_pair

_ERRORS: Final = (Exception, pytest.fail.Exception, pytest.skip.Exception)
_SERVER_POLL_S: Final = 0.01


class _Active(NamedTuple):
    """A fixture that is set up, with the request that pytest needs to tear it down."""

    definition: Any
    request: pytest.FixtureRequest


class ItemFixtures(TestFixtures):
    """The fixtures of one test. `TestFixtures` describes the methods that `simulate` calls.

    Create it before the first function-scoped fixture, and call `close` at the end of the test.
    """

    def __init__(self, item: Any) -> None:
        self._item = item
        self._is_unittest = isinstance(item.instance, unittest.TestCase)
        # A decorator above `simulate` would have a simulated function as its `__wrapped__`.
        is_outermost = getattr(getattr(item.function, "__wrapped__", None), SIMULATED, None) is not True
        self.can_renew = is_outermost and not (self._is_unittest or _shares_cluster_data(item))
        self.inside: list[str] = []
        self._active: list[_Active] = []
        """The fixtures that are set up, in the order of their setup."""
        self._with_thread: set[Any] = set()
        """The definitions of the fixtures that have left a thread running (rule 1)."""
        self._listening: set[Any] = set()
        """The definitions of the fixtures that listen on a socket (rule 2)."""
        self._first_values: dict[str, Any] | None = None
        """The value of each fixture when pytest called the test."""
        self._listens = 0
        """The number of calls of `socket.listen` so far."""
        self._resources = ExitStack()
        self._resources.enter_context(Patches(self._install).applied())
        self._wider_mock = None
        """A snapshot of a mock of moto that outlives the test. That mock would keep the tables of the previous setup."""
        if self.can_renew and moto.keeps_tables():
            self._wider_mock = self._resources.enter_context(closing(MotoState(has_dynamodb=True)))

    def close(self) -> None:
        self._resources.close()

    def _install(self, patches: Patches) -> None:
        patches.wrap(socket.socket, "listen", self._listen)
        patches.wrap(socketserver.BaseServer, "serve_forever", _serve_with_quick_end)

    def _listen(self, original: Function, *arguments: Any) -> Any:
        # Event loops make a pair of connected sockets for themselves. That may call `listen`, but it starts no server.
        self._listens += not is_making_socket_pair()
        return original(*arguments)

    @contextmanager
    def watching(self, definition: Any, request: pytest.FixtureRequest) -> Iterator[None]:
        """Record the setup of a function-scoped fixture."""
        threads, listens = set(project_threads()), self._listens
        try:
            yield
        finally:
            self._active.append(_Active(definition, request))
        if self._listens != listens:
            self._listening.add(definition)
        elif not (self._is_unittest or threads.issuperset(project_threads())):
            self._with_thread.add(definition)

    def belongs_to(self, test: Any) -> bool:
        """Whether `test` is the function that pytest is calling. The first call also decides which fixtures go `inside`."""
        if self._first_values is None:
            self._first_values = dict(self._item.funcargs)
            for definition, _ in self._active:
                if definition in self._with_thread or self._follows_thread(definition):
                    self.inside.append(definition.argname)
        return inspect.unwrap(self._item.function) is inspect.unwrap(test)

    def _follows_thread(self, definition: Any) -> bool:
        """Whether a fixture goes inside because an earlier one does (rule 1)."""
        if not set(self.inside).isdisjoint(definition.argnames):
            return True
        is_of_project = current_runner().files().is_own(definition.func.__module__)
        return bool(self.inside) and is_of_project and definition not in self._listening

    def renew(self) -> None:
        __tracebackhide__ = True
        # Errors are ignored here. What a fixture asserts in its teardown is checked after the run that is reported.
        self._tear_down([fixture for fixture in self._active if self.can_renew or self._is_inside(fixture)])
        if self._wider_mock is not None:
            with moto.unfollowed():  # the cluster must not take this for a reset of moto
                self._wider_mock.restore()
        internals.prepare_fixtures(self._item, is_rerun=True)
        for name in self._item.fixturenames:
            try:
                if name not in self.inside:
                    internals.set_up_fixture(self._item, name)
            except _ERRORS as error:
                if is_timeout(error):
                    raise
                raise SimulationStopped(
                    f"the fixture {name} has failed when it was set up again for another run. "
                    "Let its teardown undo its work, or give it a wider scope."
                ) from error

    def keep_outside(self) -> None:
        self.inside = []
        self.renew()

    @contextmanager
    def in_run(self, *, checks_teardown: bool) -> Iterator[None]:
        __tracebackhide__ = True
        # The fixtures outside are set up already, and keep their values. So the loop adds only those inside to `_active`.
        outside_count = len(self._active)
        internals.prepare_fixtures(self._item, is_rerun=True)
        try:
            for name in self._item.fixturenames:
                internals.set_up_fixture(self._item, name)
            yield
        finally:
            errors = self._tear_down(self._active[outside_count:])
        if errors and checks_teardown:
            raise errors[0]

    def drop_logs(self) -> None:
        if isinstance(caplog := self._item.funcargs.get("caplog"), pytest.LogCaptureFixture):
            caplog.clear()

    def values(self) -> list[Any]:
        return [self._item.instance, *self._item.funcargs.values()]

    def updated(self, arguments: dict[str, Any]) -> dict[str, Any]:
        first, present = self._first_values or {}, self._item.funcargs
        # Replace only the arguments that still are the fixture's first value, and not those that came from elsewhere.
        names = (name for name in first.keys() & arguments.keys() if arguments[name] is first[name])
        return arguments | {name: present[name] for name in names if name in present}

    def _is_inside(self, fixture: _Active) -> bool:
        return fixture.definition.argname in self.inside

    def _tear_down(self, fixtures: list[_Active]) -> list[BaseException]:
        """Tear down fixtures, the last one first, and return their errors. An interruption or a timeout is raised at once."""
        __tracebackhide__ = True
        errors = []
        for fixture in reversed(fixtures):
            self._active.remove(fixture)
            try:
                internals.finish_fixture(*fixture)
            except KeyboardInterrupt, pytest.exit.Exception:
                raise
            except BaseException as error:
                if is_timeout(error):
                    raise
                errors.append(error)
        return errors


def _shares_cluster_data(item: Any) -> bool:
    """Whether the fixtures write to tables in Trinamo that outlive the test."""
    if BLOCK_FIXTURE in item.fixturenames:
        return False
    # With `--trinamo`, the cluster keeps the tables of a mock of moto. A mock that is active now outlives the test.
    has_switched_mock = moto.active_moto() is not None and item.config.pluginmanager.has_plugin(
        "trinamo-switch"
    )
    return has_switched_mock or not WIDE_FIXTURES.isdisjoint(item.fixturenames)


def _serve_with_quick_end(original: Function, server: Any, poll_interval: float = 0.5) -> Any:
    """Make a fixture's server poll more often. Its `shutdown` waits for the next poll, which would slow down each run."""
    return original(server, min(poll_interval, _SERVER_POLL_S))
