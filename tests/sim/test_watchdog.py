"""A run that hangs fails, and says where."""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

import pytest
import trio

from sim.group import SimulatedGroup
from trinamo.selfcheck.simulator.run import RunSettings, run_seed
from trinamo.selfcheck.simulator.watchdog import Watchdog
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.supervisor.splits.split_by_size import SplitBySize


async def wait_shielded(*_: Any) -> None:
    with trio.CancelScope(shield=True):
        await trio.sleep_forever()


async def wait_again_when_cancelled() -> None:
    try:
        await trio.sleep_forever()
    finally:
        await wait_shielded()


async def poll() -> None:
    while True:
        await trio.lowlevel.checkpoint()
        await trio.sleep(0.1)


async def spin_shielded() -> None:
    await trio.sleep(3)
    with trio.CancelScope(shield=True):
        while True:
            await trio.lowlevel.checkpoint()


async def creep() -> None:
    while True:
        await trio.lowlevel.checkpoint()
        await trio.sleep(1e-12)


async def watch(work: Callable[[], Awaitable[None]]) -> str | None:
    watchdog = Watchdog(10, passes_max=50)
    with watchdog.watching():
        async with trio.open_nursery() as nursery:
            nursery.start_soon(work)
    assert trio.current_time() < 12
    for _ in range(100):  # nothing after the block counts
        await trio.lowlevel.checkpoint()
    await trio.sleep(20)
    return watchdog.failure


@pytest.mark.parametrize(
    ("work", "reason"),
    [
        (wait_shielded, "has not ended after 10 virtual seconds"),
        (wait_again_when_cancelled, "has not ended after 10 virtual seconds"),
        (poll, "has not ended after 10 virtual seconds"),
        (spin_shielded, "virtual time stands still at 3.000"),
        (creep, "virtual time stands still at 0.000"),
    ],
)
def test_a_block_that_hangs_is_cancelled(work: Callable[[], Awaitable[None]], reason: str) -> None:
    failure = run_deterministically("1", partial(watch, work))
    assert failure is not None
    assert reason in failure
    assert work.__name__ in failure


def test_a_block_that_ends_in_time_has_no_failure() -> None:
    assert run_deterministically("1", partial(watch, partial(trio.sleep, 9))) is None


@pytest.mark.slow
def test_the_time_of_the_faults_does_not_count(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("trinamo.selfcheck.simulator.run.HANG_S", 20.0)
    settings = RunSettings(0, chaos_s=25.0, clients=1, faults=("heal",), workload="register")
    assert run_seed(settings, SimulatedGroup).failures == ()


@pytest.mark.slow
def test_a_seed_fails_if_a_task_of_a_node_never_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(SplitBySize, "run", wait_shielded)
    report = run_seed(RunSettings(0, nodes=3, chaos_s=1.0), SimulatedCluster)
    assert "wait_shielded" in report.failures[-1]
