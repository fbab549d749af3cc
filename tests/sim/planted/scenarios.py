"""The runs that find planted bugs. None of them depends on a recorded seed, so a change of the simulator keeps them valid."""

import importlib
import inspect
import random
import traceback
from collections.abc import Iterator
from functools import partial

import attrs
import pytest
import trio
from structlog.testing import capture_logs
from trio.testing import MockClock

from sim.group import SimulatedGroup
from sim.planted.bug import CRASH, DoesNotFit
from trinamo.partition.replica.bounds import Bounds
from trinamo.selfcheck.simulator.checks.invariants import InvariantChecker
from trinamo.selfcheck.simulator.run import Build, RunSettings, run_seed
from trinamo.selfcheck.simulator.workloads.registry import WORKLOADS
from trinamo.server.service import cluster
from trinamo.sim.cluster import SimulatedCluster

SEEDS = 12
"""Most seeds find a bug, and the search ends at the first that does. If each has a chance of 2/3, all miss in 2 of a million cases."""
LIMIT_S = 600.0
"""Virtual seconds for a directed test. With a bug, it may wait for something that never happens."""


@attrs.frozen
class Simulation:
    """Short runs of the simulator, with a workload and faults in which the bug is common."""

    build: Build
    settings: RunSettings
    seeds: int = SEEDS
    first: int = 0
    """A seed that once found the bug. Trying it first only saves time."""

    def check_fit(self) -> None:
        if self.settings.workload not in WORKLOADS:
            raise DoesNotFit(f"there is no workload {self.settings.workload}")

    def runs(self) -> Iterator[tuple[str, ...]]:
        for seed in (*range(self.first, self.seeds), *range(self.first)):
            yield run_seed(attrs.evolve(self.settings, seed=seed), self.build).failures


@attrs.frozen
class SeenByClients:
    """Runs without the check of leases, which would end them before a client reads stale data."""

    simulation: Simulation

    def check_fit(self) -> None:
        self.simulation.check_fit()

    def runs(self) -> Iterator[tuple[str, ...]]:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(InvariantChecker, "_compare_leases", lambda *_: None)
            yield from self.simulation.runs()


_SHORT = RunSettings(0, nodes=3, chaos_s=1.0, think_mean_s=0.03, pause_mean_s=0.3, faults=("heal",))


def whole_cluster(workload: str, seeds: int = SEEDS, first: int = 0, **settings) -> Simulation:
    """Three nodes for one second, without faults unless `settings` name some."""
    return Simulation(SimulatedCluster, attrs.evolve(_SHORT, workload=workload, **settings), seeds, first)


def with_bounds(simulation: Simulation, bounds: Bounds) -> Simulation:
    """The same runs, with these bounds instead of the seed's."""

    def build(machines, knobs):
        return simulation.build(machines, attrs.evolve(knobs, bounds=bounds))

    return attrs.evolve(simulation, build=build)


def one_partition(*faults: str, **settings) -> Simulation:
    """One Raft group under these faults. It costs a fraction of a whole cluster."""
    settings = {"keys": 1, "chaos_s": 4.0, **settings}
    return Simulation(SimulatedGroup, attrs.evolve(_SHORT, workload="register", faults=faults, **settings))


@attrs.frozen
class Directed:
    """A test of the project that builds a rare state step by step.

    Its failure reads `statement: exception`, with the statement of the test function that failed.
    """

    module: str
    name: str
    arguments: dict[str, object] = attrs.Factory(dict)
    """The case of a parametrized test."""

    def check_fit(self) -> None:
        test = getattr(importlib.import_module(self.module), self.name, None)
        if test is None:
            raise DoesNotFit(f"{self.module} has no {self.name}; update the planted bug")
        if (
            inspect.signature(test).parameters.keys() - {"autojump_clock", "monkeypatch"}
            != self.arguments.keys()
        ):
            raise DoesNotFit(f"{self.name} has other parameters than the planted bug gives it")

    def runs(self) -> Iterator[list[str]]:
        test = getattr(importlib.import_module(self.module), self.name)
        failures = []
        with pytest.MonkeyPatch.context() as patch, capture_logs() as events:
            try:
                _run_seeded(test, self.arguments, patch)
            except (Exception, pytest.fail.Exception, BaseExceptionGroup) as error:  # noqa: BLE001  # the result
                failures += _describe(error, test.__name__)
        # A worker logs its crash and starts again, so the test may fail later for a plausible reason.
        yield failures + [text for event in events if CRASH.search(text := repr(event))]


def _run_seeded(test, arguments: dict[str, object], patch: pytest.MonkeyPatch) -> None:
    """Run a test as pytest-trio does, but with the same schedule and random numbers each time."""
    patch.setattr(trio._core._run, "_ALLOW_DETERMINISTIC_SCHEDULING", True)
    patch.setattr(trio._core._run, "_r", random.Random(0))
    patch.setattr(cluster, "system_random", partial(random.Random, 0))
    clock = MockClock(autojump_threshold=0)
    values = {"autojump_clock": clock, "monkeypatch": patch, **arguments}
    call = partial(test, **{name: values[name] for name in inspect.signature(test).parameters})
    if inspect.iscoroutinefunction(test):
        trio.run(_within_limit, call, clock=clock)
    else:
        call()


async def _within_limit(call) -> None:
    with trio.fail_after(LIMIT_S):
        await call()


def _describe(error: BaseException, test: str, statement: str = "") -> list[str]:
    frames = traceback.extract_tb(error.__traceback__)
    statement = next((frame.line or "" for frame in reversed(frames) if frame.name == test), statement)
    if isinstance(error, BaseExceptionGroup):
        return [text for each in error.exceptions for text in _describe(each, test, statement)]
    return [f"{statement}: {type(error).__name__}: {error}"]
