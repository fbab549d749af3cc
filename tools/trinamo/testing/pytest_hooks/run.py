"""The hooks for a run of pytest in a project that uses Trinamo. Other projects never load them.

1. Requests are routed to the cluster for all of a test that uses it, also while its fixtures are set up.
2. Its block begins after the fixtures of a wider scope, and before all others. A test that uses the cluster only through
   `dynamodb_module` or `dynamodb_session` has no block: it continues with the data and the faults.
3. What a fixture of a wider scope writes is a baseline for as long as the fixture lives. `setUpClass` is such a fixture.
4. If such a fixture also serves other tests, moto and the project's endpoint keep its requests: those tests need its data.
5. It is torn down with the routing that it was set up with, whichever test comes last.
"""

import random
import sys
from collections.abc import Generator, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from typing import TYPE_CHECKING, Any, Final, Literal
from urllib.parse import urlsplit

import pytest

from trinamo.testing.pytest_hooks.detection import WIDE_FIXTURES, Project
from trinamo.testing.pytest_hooks.fixture_order import FixtureOrder
from trinamo.testing.pytest_hooks.marks import (
    BLOCK_FIXTURE,
    RUN_FIXTURE,
    asks_for_cluster,
    decorator_of,
    mark_of,
    uses_cluster,
    wants_reset,
)
from trinamo.testing.pytest_hooks.settings import ProjectSettings
from trinamo.testing.routing import environment
from trinamo.testing.shared.cluster import WrongOptions, end_faults, shared_cluster
from trinamo.testing.shared.options import Options

if TYPE_CHECKING:
    from trinamo.testing.shared.cluster import BlockingCluster

_ENDPOINT_VARIABLES: Final = frozenset({"AWS_ENDPOINT_URL", *environment.ENDPOINTS})
_CLASS_SET_UP: Final = ("_unittest_setUpClass_fixture", "_xunit_setup_class_fixture")
"""How the names of pytest's fixtures for `setUpClass` and `setup_class` begin."""

_Routing = Literal["always", "last", "never"]
"""Whether the requests of a fixture reach the cluster. "last": only if neither moto nor the project's endpoint takes them."""


class Run:
    """`project` is given if none of its modules has been imported yet.

    With `only_moto`, no test is known to use Trinamo. Such a project sets the credentials and the Region that it needs itself.
    """

    def __init__(
        self, settings: ProjectSettings, project: Project | None, *, only_moto: bool = False
    ) -> None:
        self._settings = settings
        self._resources = ExitStack()
        self.shared = shared_cluster(settings.defaults, settings.endpoint)
        self._resources.callback(self.shared.close)
        self.shared.router.kept = settings.other_endpoints
        if settings.copied is not None:
            self._copy_server(settings.copied)
        # The project sets these variables only if they are not set, so ours must not come first.
        self._defaults = {} if project is None else project.default_variables()
        self._dotenv = {} if project is None else project.dotenv_variables()
        # Tests that were written for the fixtures may rely on us-east-1.
        self.shared.project_root = project.root if project is not None and project.uses_mocks() else None
        if not only_moto:
            missing = environment.missing_credentials(self.shared.key)
            missing |= self.shared.missing_region(self._defaults | self._dotenv)
            self._resources.enter_context(environment.changed(missing))
        self._guard()
        self._routing = self._resources.enter_context(ExitStack())
        self._routes = False
        self._item: pytest.Item | None = None
        self._began = self._resets = False
        self._order = FixtureOrder()
        self._other_tests: dict[object, list[pytest.Item]] | None = None  # by class, module and session

    def close(self) -> None:
        self._resources.close()

    def _copy_server(self, url: str) -> None:
        """The cluster in this process stands in for the server, also for clients that name its URL."""
        from trinamo.testing.shared.server_copy import ServerCopy

        self.shared.fill = ServerCopy(url).load_into
        self.shared.router.takes_others = True
        self.shared.router.replaced_ports.add(urlsplit(url).port or 0)

    def _guard(self) -> None:
        self.shared.guard(variables=_ENDPOINT_VARIABLES.isdisjoint(self._defaults | self._dotenv))

    def pytest_collection_finish(self) -> None:
        if "dotenv" not in sys.modules:  # the file is for something else, such as Compose
            self._dotenv = {}
            self._guard()

    def pytest_configure(self, config: pytest.Config) -> None:
        given = config.getoption("--dynamodb-seed", default=None)
        self.shared.seed = random.SystemRandom().getrandbits(32) if given is None else given
        # Workers of pytest-xdist would otherwise reset each other's tables at `dynamodb_endpoint`.
        self.shared.uses_sandbox |= getattr(config, "workerinput", {}).get("workercount", 1) > 1
        self.shared.update_guard()

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_setupnodes(self) -> None:
        """Remove the guard's variables while workers may start. They would take this process's port for the project's."""
        self.shared.guard(variables=False)

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionfinish(self) -> None:
        self._guard()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        uses, self._resets = self._uses(item), bool(self._settings.defaults.tables) or wants_reset(item)
        if self._resets:
            _insert_block(item)
        self.shared.router.yields_to_moto = uses and not self._resets and not asks_for_cluster(item)
        self._item, self._began = item, False
        self._route(uses)
        try:
            return (yield)
        finally:
            self._item = None
            self._route(False, for_test=False)

    def _uses(self, item: pytest.Item) -> bool:
        return bool(self._settings.defaults.tables) or uses_cluster(item)

    def _route(self, to_cluster: bool, *, for_test: bool = True) -> None:
        if not to_cluster:
            self._routing.close()
            self.shared.update_guard(for_test=for_test)
        elif not self._routes:
            self._routing.enter_context(self.shared.in_use())
        self._routes = to_cluster

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(
        self, fixturedef: Any, request: pytest.FixtureRequest
    ) -> Generator[None, object, object]:
        __tracebackhide__ = True
        if fixturedef.scope == "function":
            return (yield)
        life, routing = ExitStack(), self._routing_of(fixturedef, request)
        request.addfinalizer(life.close)  # runs after the fixture's own finalizers

        def begin_baseline() -> None:
            life.enter_context(self._baseline(request.node))
            life.enter_context(self._order.kept(fixturedef.argname))

        def note_loss() -> None:
            if self._item is not None and self.shared.baseline_is_complete:
                life.enter_context(self._order.discarded(fixturedef.argname, self._item.nodeid))

        prepares = self._resets and routing == "always" and self._prepares_data(fixturedef, request)
        try:
            if prepares:
                begin_baseline()
        except Exception as error:
            # pytest finishes a fixture only if it has a result, and keeps that for later tests.
            fixturedef.cached_result = None, fixturedef.cache_key(request), (error, error.__traceback__)
            raise
        outer = self.shared.before_request
        on_request = begin_baseline if self._resets else note_loss
        self.shared.before_request = None if prepares else on_request
        try:
            with self._routed(routing):
                return (yield)
        finally:
            self.shared.before_request = outer
            request.addfinalizer(lambda: life.enter_context(self._routed(routing)))

    def _routing_of(
        self, fixturedef: "pytest.FixtureDef[object]", request: pytest.FixtureRequest
    ) -> _Routing:
        if not self._routes:
            return "never"
        if self._other_tests is None:
            self._other_tests = {}
            for item in request.session.items:
                for node in () if self._uses(item) else item.listchain():
                    self._other_tests.setdefault(node, []).append(item)
        others = self._other_tests.get(request.node, ())
        serves_others = any(fixturedef.argname in getattr(item, "fixturenames", ()) for item in others)
        return "last" if serves_others else "always"

    @contextmanager
    def _routed(self, routing: _Routing) -> Iterator[None]:
        router = self.shared.router
        with ExitStack() as stack:
            stack.callback(self._route, self._routes)
            stack.callback(setattr, router, "yields_to_moto", router.yields_to_moto)
            router.yields_to_moto = False
            self._route(routing == "always", for_test=False)
            if routing == "last" and not router.takes_others:
                stack.callback(setattr, router, "takes_others", False)
                router.takes_others = True
            yield

    def _prepares_data(self, fixturedef: "pytest.FixtureDef[object]", request: pytest.FixtureRequest) -> bool:
        """Whether a fixture is meant to write, perhaps without botocore. For others a baseline begins with a request."""
        if not fixturedef.argname.startswith(_CLASS_SET_UP):
            return not WIDE_FIXTURES.isdisjoint(fixturedef.argnames) and RUN_FIXTURE in request.fixturenames
        set_up = getattr(request.cls, "setUpClass", None) or getattr(request.cls, "setup_class", None)
        if set_up is None or set_up.__module__ == "unittest.case":
            return False
        tests = (item for item in request.session.items if item.parent is request.node)
        return all(mark_of(test) is mark_of(request.node) for test in tests)  # else they may differ in mode

    def prepared(self, node: Any) -> AbstractContextManager["BlockingCluster"]:
        """Begin the baseline of a fixture such as `dynamodb_module`."""
        self.shared.router.takes_others = True  # another fixture may have asked for it only as it ran
        return self._baseline(node)

    @contextmanager
    def _baseline(self, node: Any) -> Iterator["BlockingCluster"]:
        """Keep what is written before the next test, for the tests of a class, a module or the session."""
        options = _options_of(node)
        if self._item is not None:
            options = options.completed_by(_options_of(self._item))
        with ExitStack() as stack:
            with _usage_errors():
                cluster = stack.enter_context(self.shared.baseline(options))
            yield cluster

    @contextmanager
    def block(self, item: pytest.Item) -> Iterator["BlockingCluster"]:
        """Give a test the cluster. Its faults end with it, also inside a `mock_dynamodb` of a wider scope."""
        with ExitStack() as stack:
            with _usage_errors():
                cluster = stack.enter_context(self.shared.block(_options_of(item)))
            self._began = True
            if "dynamodb_cluster" in getattr(item, "fixturenames", ()) or mark_of(item) is not None:
                self.shared.router.takes_others = True  # earlier releases let later tests find its data
            yield cluster
            if self.shared.is_nested:
                end_faults(cluster)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item, call: pytest.CallInfo[None]
    ) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        """Add the seed, and the requests of each `usage()`, to the report when a test that uses the cluster fails."""
        report = yield
        if report.failed and call.excinfo is not None and "trinamo.testing.clusters.used" in sys.modules:
            from trinamo.testing.pytest_hooks.expensive_tests import usage_sections

            report.sections += usage_sections(call.excinfo)
        if report.failed and (self._began or self.shared.router.users) and self._settings.endpoint is None:
            report.sections.append(
                ("dynamodb", f"to get the same random numbers: --dynamodb-seed={self.shared.seed}")
            )
        if report.failed and self._began:
            notes = self._order.notes(getattr(item, "fixturenames", ()))
            report.sections += [("dynamodb", note) for note in notes]
        return report


def _insert_block(item: Any) -> None:
    """Let the block be the first of a test's fixtures with the scope of a function."""
    if not hasattr(item, "_fixtureinfo"):
        return
    definitions = item._fixtureinfo.name2fixturedefs
    names = [name for name in item.fixturenames if name != BLOCK_FIXTURE]
    wide = [name for name in names if definitions.get(name) and definitions[name][-1].scope != "function"]
    item.fixturenames = [*wide, BLOCK_FIXTURE, *(name for name in names if name not in wide)]


def _options_of(node: Any) -> Options:
    """Return the options of a test, a class or a module: those of its mark, or else of its `mock_dynamodb`."""
    mark = mark_of(node)
    if mark is None:
        return decorator_of(node) or Options("the test")
    try:
        return Options.of_mark(mark.args, mark.kwargs)
    except ValueError as error:
        raise pytest.UsageError(str(error)) from None


@contextmanager
def _usage_errors() -> Iterator[None]:
    try:
        yield
    except WrongOptions as error:
        raise pytest.UsageError(str(error)) from None
