"""Gives each run of a test the same start.

1. moto's other services are restored before each run in this process.
2. If the tables come from fixtures, each run is a forked child, which also restores mocks and modules.
3. The reported run is then repeated in this process: for its traceback, for `--pdb`, and for the teardown of fixtures.
"""

import importlib
import math
import pickle
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial

import attrs

from trinamo.testing.patches.coverage import measured_lines
from trinamo.testing.patches.moto import active_moto
from trinamo.testing.side_effects.moto_state import MotoState
from trinamo.testing.side_effects.sensors import install_sensors
from trinamo.testing.simulation.choices import Choices, PlannedChoices
from trinamo.testing.simulation.driver import Scenario, run_once
from trinamo.testing.simulation.fixtures.forks import call_in_child, obstacle_to_fork
from trinamo.testing.simulation.fixtures.tables import fixture_tables
from trinamo.testing.simulation.fixtures.transfer import pickled
from trinamo.testing.simulation.plans import RunPlan
from trinamo.testing.simulation.records import RunRecord


class TestRuns:
    """Performs the runs of one test. Call `prepare` first, and `close` at the end."""

    __test__ = False

    def __init__(self, scenario: Scenario, drop_output: Callable[[], None]) -> None:
        self.forks = False
        self.notices: list[str] = []
        """What the runs do not get from the fixtures."""
        self._scenario = scenario
        self._drop_output = drop_output
        restores_moto = scenario.options.fixtures is not False and active_moto() is not None
        self._moto = MotoState() if restores_moto else None

    def close(self) -> None:
        if self._moto is not None:
            self._moto.close()

    def prepare(self) -> None:
        """Decide whether the runs start from the fixtures. Raises `WrongTables`."""
        __tracebackhide__ = True
        declared, wanted = self._scenario, self._scenario.options.fixtures
        looks_at_fixtures = not declared.tables if wanted is None else wanted
        tables, notices = fixture_tables(declared.region) if looks_at_fixtures else ([], [])
        if tables or wanted or declared.is_lazy:
            # This checks the declared tables that no run may use, and fills our own caches before any fork.
            install_sensors()
            run_once(
                attrs.evolve(declared, with_sim=lambda _: lambda: None, is_lazy=False),
                PlannedChoices(RunPlan()),
            )
        if not (tables or wanted):
            return
        names = {each.name for each in tables}
        tables += [each for each in declared.tables if each.name not in names]
        self._scenario = attrs.evolve(
            declared, tables=tables, epoch=float(math.ceil(time.time())), is_lazy=True
        )
        self.notices, self.forks = notices, (obstacle := obstacle_to_fork()) is None
        if obstacle is not None:
            self.notices.append(f"mocks and module state are not restored between runs, because {obstacle}")
        if not wanted and _has_own_tables(self.run(PlannedChoices(RunPlan())), names):
            self._scenario, self.forks = declared, False
            self.notices = [
                "the test needs no table of its fixtures, so the runs start without them; see fixtures=True"
            ]

    def run(self, choices: Choices) -> RunRecord:
        __tracebackhide__ = True
        if not self.forks:
            return self.run_here(choices)
        self._drop_output()
        record, usual, modules, lines = pickle.loads(call_in_child(partial(self._run_as_child, choices)))
        self._scenario.usual = usual
        if (measured := measured_lines()) is not None:
            for file, numbers in lines.items():
                measured.setdefault(file, set()).update(numbers)
        for name in modules:  # so that the next child need not import them
            with suppress(Exception):
                importlib.import_module(name)
        return record if isinstance(record, RunRecord) else self.run_here(choices)

    def run_here(self, choices: Choices) -> RunRecord:
        __tracebackhide__ = True
        self._drop_output()
        if self._moto is not None:
            self._moto.restore()
        return run_once(self._scenario, choices)

    def _run_as_child(self, choices: Choices) -> bytes:
        scenario, known, record = self._scenario, set(sys.modules), None
        with suppress(
            BaseException
        ):  # such as a skip: the parent repeats the run, and gets the real exception
            record = run_once(scenario, choices)
            record.error_place = record.find_error_place()
        libraries = [
            each for each in list(sys.modules) if each not in known and not scenario.files.is_own(each)
        ]
        return pickled((record, scenario.usual, libraries, measured_lines() or {}))


def _has_own_tables(record: RunRecord, of_fixtures: set[str]) -> bool:
    """Whether a test creates each table of the fixtures that it uses. Such a test expects an empty cluster."""
    used = {table for each in record.attempts for table in each.tables}
    created = {table for each in record.attempts if each.operation == "CreateTable" for table in each.tables}
    return of_fixtures.isdisjoint(used - created)
