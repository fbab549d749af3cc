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
from contextlib import nullcontext, suppress
from functools import partial

import attrs

from trinamo.testing.patches.coverage import measured_lines
from trinamo.testing.patches.interpreter import Patches
from trinamo.testing.patches.moto import active_moto
from trinamo.testing.side_effects.moto_state import MotoState
from trinamo.testing.side_effects.sensors import install_sensors
from trinamo.testing.simulation.choices import Choices, PlannedChoices
from trinamo.testing.simulation.cluster import WrongTables
from trinamo.testing.simulation.driver import Scenario, run_once
from trinamo.testing.simulation.fixtures.forks import call_in_child, obstacle_to_fork
from trinamo.testing.simulation.fixtures.models import ModelRead, model_reads, read_model
from trinamo.testing.simulation.fixtures.need import additions, fits_fixtures, needs_fixtures, used_tables
from trinamo.testing.simulation.fixtures.soft_failures import PLAIN_SUBTESTS, failed_check
from trinamo.testing.simulation.fixtures.tables import FixtureTables, fixture_tables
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
        self._first: RunRecord | None = None  # an undisturbed run that `prepare` has already made
        self._models: set[ModelRead] = set()
        restores_moto = scenario.options.fixtures is not False and active_moto() is not None
        self._moto = MotoState() if restores_moto else None

    def close(self) -> None:
        if self._moto is not None:
            self._moto.close()

    def prepare(self) -> None:
        """Decide whether the runs start from the fixtures. Raises `WrongTables`."""
        __tracebackhide__ = True
        declared, wanted = self._scenario, self._scenario.options.fixtures
        if declared.is_lazy:
            declared.begins_at = _load_tables(declared)  # this also checks the tables that no run uses
        if wanted is False:
            return
        copied = fixture_tables(declared.region, everywhere=wanted or not declared.tables)
        added = additions(copied.tables, declared.tables)
        self.notices = copied.notices
        if not (added or wanted):
            return
        obstacle = obstacle_to_fork()
        self.forks = obstacle is None
        restored = _from_fixtures(declared, copied)
        if self.forks:
            install_sensors()
            with suppress(WrongTables):  # this only fills our own caches before the first fork
                _load_tables(
                    attrs.evolve(
                        restored,
                        tables=[attrs.evolve(each, items=each.items[:1]) for each in restored.tables[:1]],
                    )
                )
        if wanted or self._needs(restored, added):
            self._scenario, self._first = restored, None
            if obstacle is not None:
                self.notices.append(
                    f"mocks and module state are not restored between runs, because {obstacle}"
                )
        else:
            self._scenario, self.forks = declared, False

    def _needs(self, restored: Scenario, added: set[str]) -> bool:
        """Try the test without the fixtures' tables. If that is enough, a notice names those that it goes without."""
        __tracebackhide__ = True
        bare = self._try_undisturbed()
        is_needed = needs_fixtures(bare, added, declares_tables=bool(self._scenario.tables))
        if not self.forks:
            self._first = bare
        elif is_needed is None:
            self._scenario = restored
            is_needed = fits_fixtures(self._try_undisturbed(), added)
        if bare is not None and not is_needed:
            names = ", ".join(sorted(added if is_needed is None else added & used_tables(bare)))
            notice = f"the runs start without what the fixtures have stored in {names}; see fixtures=True"
            self.notices = [notice] if names else []
        return bool(is_needed)

    def _try_undisturbed(self) -> RunRecord | None:
        __tracebackhide__ = True
        choices = PlannedChoices(RunPlan())
        if not self.forks:
            return self.run_here(choices)
        with Patches(_ignore_breakpoints).applied():  # the user would see the wrong tables
            return self._run_forked(choices)

    def run(self, choices: Choices) -> RunRecord:
        __tracebackhide__ = True
        first, self._first = self._first, None
        if first is not None and isinstance(choices, PlannedChoices) and choices.plan == first.plan:
            return first
        record = self._run_forked(choices) if self.forks else None
        return record or self.run_here(choices)

    def _run_forked(self, choices: Choices) -> RunRecord | None:
        """Return None if an exception such as a skip has ended the run."""
        __tracebackhide__ = True
        self._drop_output()
        record, usual, modules, models, lines = pickle.loads(
            call_in_child(partial(self._run_as_child, choices))
        )
        self._scenario.usual = usual
        if (measured := measured_lines()) is not None:
            for file, numbers in lines.items():
                measured.setdefault(file, set()).update(numbers)
        for name in modules:  # so that the next child need not import them
            with suppress(Exception):
                importlib.import_module(name)
        for model in models - self._models:
            read_model(model)
        self._models |= models
        return record if isinstance(record, RunRecord) else None

    def run_here(self, choices: Choices) -> RunRecord:
        __tracebackhide__ = True
        self._drop_output()
        if self._moto is not None:
            self._moto.restore()
        with PLAIN_SUBTESTS.applied() if self.forks else nullcontext():
            return run_once(self._scenario, choices)

    def _run_as_child(self, choices: Choices) -> bytes:
        scenario, known, record = self._scenario, set(sys.modules), None
        # After an exception such as a skip, the parent repeats the run, and gets the real one.
        with model_reads() as models, PLAIN_SUBTESTS.applied(), suppress(BaseException):
            record = run_once(scenario, choices)
            if record.error is None:
                record.error = failed_check()
            record.error_place = record.find_error_place()
        libraries = [
            each for each in list(sys.modules) if each not in known and not scenario.files.is_own(each)
        ]
        return pickled((record, scenario.usual, libraries, models, measured_lines() or {}))


def _ignore_breakpoints(patches: Patches) -> None:
    patches.set(sys, "breakpointhook", lambda *_, **__: None)
    if (pdb := sys.modules.get("pdb")) is not None:
        patches.set(pdb, "set_trace", lambda *_, **__: None)


def _from_fixtures(declared: Scenario, copied: FixtureTables) -> Scenario:
    names = {each.name for each in copied.tables}
    return attrs.evolve(
        declared,
        tables=[*copied.tables, *(each for each in declared.tables if each.name not in names)],
        account=declared.account or copied.account,
        epoch=float(math.ceil(time.time())),
        is_lazy=True,
    )


def _load_tables(scenario: Scenario) -> float:
    """Create all tables in a run without the test, and return the virtual time that this takes. Raises `WrongTables`."""
    __tracebackhide__ = True
    empty = attrs.evolve(scenario, with_sim=lambda _: lambda: None, is_lazy=False)
    run_once(empty, PlannedChoices(RunPlan()))
    assert empty.usual is not None
    return empty.usual[0]
