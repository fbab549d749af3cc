"""The setting `dynamodb_functions`: each test gets the triggers that `trinamo dev --function` would start."""

import os
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Final

import attrs
import pytest

from trinamo.base.text import printable
from trinamo.model.requests.arns import DEFAULT_ACCOUNT
from trinamo.server.init.no_echo import hiding_no_echo, without_no_echo
from trinamo.server.triggers.triggers import TriggerSpec, with_unique_names
from trinamo.templates import Given
from trinamo.templates.callers import Caller
from trinamo.templates.handlers.functions import read_targets, triggers_of_functions
from trinamo.templates.initial_data import Initial, read_initial
from trinamo.testing.clusters.loading import resolved
from trinamo.testing.functions.importing import BadHandler, Importer
from trinamo.testing.functions.running import Function, TemplateFunctions
from trinamo.testing.pytest_hooks.marks import is_simulated, options_of
from trinamo.testing.pytest_hooks.notices import notices_of
from trinamo.testing.pytest_hooks.settings import ProjectSettings
from trinamo.testing.routing import environment
from trinamo.testing.simulation.sim import TriggerDeclaration
from trinamo.testing.threaded import ThreadCluster
from trinamo.triggers import StartingPosition

if TYPE_CHECKING:
    from trinamo.testing.shared.backends import BlockingCluster

_SETTING: Final = "dynamodb_functions:"
_ROUTING: Final = re.compile("AWS_(ENDPOINT_URL|ACCESS_KEY|SECRET|SESSION|PROFILE)")
"""The beginnings of the variables by which a template could lead an SDK away from the cluster."""


class FunctionHooks:
    """Reads the functions once for each set of parameters. Its methods raise `pytest.UsageError`."""

    def __init__(self, config: pytest.Config, settings: ProjectSettings) -> None:
        self._settings = settings
        self._notify = notices_of(config).add
        self._importer = Importer()
        self._functions: dict[str, list[Function]] = {}
        self._failing: set[str] = set()
        self.current: TemplateFunctions | None = None
        """Those of the running test. A simulated test has none."""

    def pytest_sessionstart(self) -> None:
        """Stop at a wrong name, before xdist starts its workers. Nothing is imported yet."""
        try:
            initial = self._read({}, environment.region(), shared=True)
        except pytest.UsageError:  # a later conftest.py may set what the template needs
            return
        self._specs(initial)

    @contextmanager
    def running(self, item: pytest.Item, cluster: "BlockingCluster") -> Iterator[None]:
        """Run the functions in a test's block."""
        __tracebackhide__ = True
        if is_simulated(item):
            yield
            return
        assert isinstance(cluster, ThreadCluster), "the settings reject a running server"
        options = options_of(item)
        parameters = ({"AWS::AccountId": options.account} if options.account else {}) | dict(
            options.parameters or {}
        )
        is_shared = cluster._thread.cluster._cluster.config.shared
        functions = self._load(parameters, cluster._home().region or environment.region(), shared=is_shared)
        running = self.current = TemplateFunctions(cluster)
        try:
            running._start(functions)
            yield
        finally:
            self.current = None
            with suppress(RuntimeError):  # the test has stopped the cluster
                running._stop()
            for name, error in running._unnoticed_errors():
                if name not in self._failing:
                    self._failing.add(name)
                    self._notify(
                        printable(f"the function of the trigger {name} failed in {item.nodeid}: {error}")
                    )

    def simulated(self, parameters: Mapping[str, str], region: str) -> dict[str, TriggerDeclaration]:
        """Return the triggers for `simulate`, by name."""
        __tracebackhide__ = True
        found = {}
        for spec, handler in self._load(parameters, region, shared=True):
            if handler is None:
                self._notify(
                    f"simulate runs only Python handlers, so it has no trigger {spec.effective_name}"
                )
            elif spec.mapping.enabled:
                mapping = attrs.evolve(spec.mapping, starting_position=StartingPosition.LATEST)
                declared = TriggerDeclaration(
                    spec.table, handler, mapping, None, spec.region, is_of_settings=True
                )
                found[spec.effective_name] = declared
        return found

    def _load(self, parameters: Mapping[str, str], region: str, *, shared: bool) -> list[Function]:
        __tracebackhide__ = True
        key = repr((sorted(self._with_defaults(parameters).items()), region, shared))
        if key not in self._functions:
            initial = self._read(parameters, region, shared=shared)
            of_tables = len(initial.notes)  # the load of the tables prints them
            specs = self._specs(initial)
            for note in initial.notes[of_tables:]:
                self._notify(printable(without_no_echo(note, initial.no_echo)))
            account = self._with_defaults(parameters).get("AWS::AccountId", DEFAULT_ACCOUNT)
            self._functions[key] = [self._imported(each, account, region) for each in specs]
        return self._functions[key]

    def _with_defaults(self, parameters: Mapping[str, str]) -> dict[str, str]:
        options = self._settings.defaults
        account = {"AWS::AccountId": options.account} if options.account else {}
        return {**account, **(options.parameters or {}), **parameters}

    def _read(self, parameters: Mapping[str, str], region: str, *, shared: bool) -> Initial:
        options = self._settings.defaults
        try:
            declared = [resolved(each, options.root) for each in options.tables]
            given = Given(
                self._with_defaults(parameters),
                {**os.environ, "AWS_REGION": region},
                wants_triggers=True,
                paths=[each.path.resolve() for each in declared if isinstance(each, tuple)],
                caller=Caller.PYTEST_SETTINGS,
            )
            return read_initial(
                [each for each in declared if not isinstance(each, tuple)], given, shared=shared
            )
        except ValueError as error:
            raise pytest.UsageError(f"{options.origin}: {error}") from None

    def _specs(self, initial: Initial) -> list[TriggerSpec]:
        root = self._settings.defaults.root
        assert root is not None
        try:
            with hiding_no_echo(initial.no_echo):
                targets = read_targets(self._settings.functions, _SETTING)
                return list(with_unique_names([*triggers_of_functions(initial, targets, _SETTING, root)]))
        except ValueError as error:
            raise pytest.UsageError(printable(str(error))) from None

    def _imported(self, spec: TriggerSpec, account: str, region: str) -> Function:
        __tracebackhide__ = True
        handler = spec.handler
        if handler is None or handler.node_module is not None:
            return spec, None
        declared = {name: value for name, value in handler.variables.items() if not _ROUTING.match(name)}
        if spec.region is not None:
            declared |= dict.fromkeys(("AWS_REGION", "AWS_DEFAULT_REGION"), spec.region)
        arn = handler.arn(spec.account or account, spec.region or region)
        try:
            return spec, self._importer.load(handler, handler.with_lambda_variables(declared), arn)
        except BadHandler as error:
            raise pytest.UsageError(f"{_SETTING} {handler.name}: {error}") from None
