"""Claims about determinism, which fail if a new version of Trio schedules tasks in another way."""

import logging
import random
import threading

import pytest
import structlog
import trio
from trio.testing import MockClock

from sim.group import SimulatedGroup
from trinamo.selfcheck.simulator.run import RunSettings, run_seed
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.deterministic import run_deterministically


async def _race() -> str:
    """Run twelve tasks that wake at the same moment, three times, and return their order."""
    order: list[str] = []

    async def runner(name: str) -> None:
        for next_moment in (1, 2, 3):
            await trio.sleep_until(next_moment)
            order.append(name)

    async with trio.open_nursery() as nursery:
        for name in "abcdefghijkl":
            nursery.start_soon(runner, name)
    return "".join(order)


def test_the_schedule_follows_from_the_seed() -> None:
    orders = {seed: run_deterministically(seed, _race) for seed in ("1", "2", "3")}
    assert len(set(orders.values())) == 3
    for seed, order in orders.items():
        random.seed(order)  # other random numbers do not matter
        assert run_deterministically(seed, _race) == order


def test_hours_pass_in_no_time() -> None:
    async def day() -> float:
        await trio.sleep(86_400)
        return trio.current_time()

    assert run_deterministically("1", day) >= 86_400


@pytest.mark.slow
def test_a_trio_in_another_thread_changes_nothing() -> None:
    expected, stop = run_deterministically("1", _race), threading.Event()

    async def busy() -> None:
        while not stop.is_set():
            await trio.lowlevel.checkpoint()

    async def crowd() -> None:
        async with trio.open_nursery() as nursery:
            for _ in range(4):
                nursery.start_soon(busy)

    thread = threading.Thread(target=trio.run, args=(crowd,))
    thread.start()
    try:
        assert {run_deterministically("1", _race) for _ in range(30)} == {expected}
    finally:
        stop.set()
        thread.join()


@pytest.mark.slow
def test_what_other_threads_log_is_no_part_of_it() -> None:
    settings, log = RunSettings(3, chaos_s=1.0, workload="register"), structlog.get_logger("elsewhere")
    stop = threading.Event()
    expected, told = run_seed(settings, SimulatedGroup), []

    def take(_logger: object, _level: str, event: structlog.types.EventDict) -> str:
        told.append(event["event"])
        raise structlog.DropEvent

    def chatter() -> None:
        while not stop.is_set():
            log.error("something failed")

    before = structlog.get_config()["processors"]
    structlog.configure(processors=[take])
    thread = threading.Thread(target=chatter)
    thread.start()
    try:
        report = run_seed(settings, SimulatedGroup)
    finally:
        stop.set()
        thread.join()
        structlog.configure(processors=before)
    assert (report.digest, report.failures) == (expected.digest, ())
    assert told


@pytest.mark.slow
def test_how_logging_is_configured_makes_no_difference() -> None:
    settings = RunSettings(0, chaos_s=1.0)
    expected = run_seed(settings, SimulatedCluster)
    before = structlog.get_config()["wrapper_class"]
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
    try:
        assert run_seed(settings, SimulatedCluster).digest == expected.digest
    finally:
        structlog.configure(wrapper_class=before)


def test_other_runs_of_trio_are_not_determined() -> None:
    run_deterministically("1", _race)
    orders = {trio.run(_race, clock=MockClock(autojump_threshold=0)) for _ in range(5)}
    assert len(orders) > 1
