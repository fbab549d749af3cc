"""Short seeds of the whole cluster, and of one partition alone. `tools/test --all` runs 60 whole seeds.

A failure prints the command that shows it again. A seed that once found a bug is kept in `FOUND`.
"""

import os
import pickle
import subprocess
import sys
from pathlib import Path

import attrs
import pytest

from sim.group import SimulatedGroup
from sim.planted.splits import STALE_ADMISSION
from trinamo.selfcheck.simulator.faults.cluster import (
    FOREIGN_STORE,
    RESTART_IN_MOVE,
    SMALL_DISK,
    STOPPED_IN_MOVE,
)
from trinamo.selfcheck.simulator.faults.machines import JOINS_AND_LEAVES
from trinamo.selfcheck.simulator.run import Build, RunSettings, run_seed
from trinamo.selfcheck.simulator.workloads.registry import WORKLOADS
from trinamo.sim.cluster import SimulatedCluster

ROOT = Path(__file__).resolve().parents[2]
SEEDS = 1  # for each workload
FIRST_SEEDS = {"stock": 112}
"""In its usual seed, the server restarts twice, and the only client sends too few requests."""

DISK_FAULTS = ("disk error", "disk error", "disk full", "crash", "restart all")

FOUND: list[tuple[Build, RunSettings]] = [
    # A duplicated frame ran its requests twice: a delete came again behind a later put.
    (SimulatedGroup, RunSettings(10, workload="register", chaos_s=10.0, clients=8, think_mean_s=0.05)),
    # After a disk error a replica started again, and acknowledged an entry that was never synced.
    (SimulatedCluster, RunSettings(57, workload="eventual")),
    # One partition had no space, and BatchWriteItem denied what another one had accepted.
    (
        SimulatedCluster,
        RunSettings(47, nodes=3, workload="batch", chaos_s=5.0, pause_mean_s=0.5, faults=DISK_FAULTS),
    ),
    # A replica that had lost its disk got a heartbeat from before, and failed because it lacked the entries.
    (SimulatedCluster, RunSettings(17, chaos_s=8.0)),
    # A restore whose node had crashed cleaned up without a time limit, so the run never ended.
    (SimulatedCluster, RunSettings(681, chaos_s=0.133333 * 60)),
    # On a busy node, a write shared its batch with the sync that ended its range, and the split lost the write.
    (SimulatedCluster, attrs.evolve(STALE_ADMISSION.scenario.settings, seed=7)),
    (SimulatedCluster, attrs.evolve(STALE_ADMISSION.scenario.settings, seed=8)),
]


def check(seeds: range, build: Build, workload: str) -> None:
    for seed in seeds:
        report = run_seed(RunSettings(seed, workload=workload), build)
        assert not report.failures, "\n".join([str(report), *report.failures, report.reproducing])
        assert report.metrics.operations > 30, "a seed in which nothing happens shows nothing"


@pytest.mark.slow
@pytest.mark.parametrize("workload", WORKLOADS)
def test_the_cluster_keeps_its_promises(workload: str) -> None:
    """Each workload has seeds of its own, because the seed also decides about nodes, settings and faults."""
    first = FIRST_SEEDS.get(workload, SEEDS * list(WORKLOADS).index(workload))
    check(range(first, first + SEEDS), SimulatedCluster, workload)


@pytest.mark.soak  # a recorded seed simulates one partition too
@pytest.mark.slow
def test_a_partition_keeps_its_promises() -> None:
    check(range(10), SimulatedGroup, "register")


def test_a_short_run_with_crashes_passes() -> None:
    settings = RunSettings(0, nodes=3, workload="register", chaos_s=1.0, pause_mean_s=0.3, faults=("crash",))
    report = run_seed(settings, SimulatedCluster)
    assert not report.failures, "\n".join([str(report), *report.failures])
    assert report.faults["crash"]
    assert report.metrics.operations > 30


@pytest.mark.slow
def test_damaged_stores_are_rebuilt_while_nodes_crash() -> None:
    """This fault is not among the usual ones."""
    faults = ("damaged block", "damaged block", "crash", "isolate", "restart all")
    report = run_seed(RunSettings(11, nodes=3, chaos_s=8.0, faults=faults), SimulatedCluster)
    assert not report.failures, "\n".join([str(report), *report.failures])


@pytest.mark.slow
def test_replicas_move_while_nodes_join_leave_and_crash() -> None:
    faults = (*JOINS_AND_LEAVES, "node leaves", "crash", "crash during catch-up", "isolate", "heal", "heal")
    report = run_seed(RunSettings(1, nodes=4, pause_mean_s=0.5, faults=faults), SimulatedCluster)
    assert not report.failures, "\n".join([str(report), *report.failures])
    assert report.faults["node joins"]
    assert report.faults["node leaves"]


@pytest.mark.slow
def test_the_server_starts_again_after_it_has_stopped_in_a_move() -> None:
    settings = RunSettings(
        0, nodes=4, workload="register", chaos_s=0.1, think_mean_s=0.5, faults=(RESTART_IN_MOVE,)
    )
    reports = [run_seed(attrs.evolve(settings, seed=seed), SimulatedCluster) for seed in range(4)]
    for report in reports:
        assert not report.failures, "\n".join([str(report), *report.failures])
        assert report.faults[RESTART_IN_MOVE]
    assert any(STOPPED_IN_MOVE in report.faults for report in reports)


@pytest.mark.slow
@pytest.mark.parametrize("fault", [FOREIGN_STORE, SMALL_DISK])
def test_a_cluster_survives_a_fault_of_its_data_directory(fault: str) -> None:
    settings = RunSettings(0, nodes=4, workload="register", chaos_s=2.0, think_mean_s=0.2, faults=(fault,))
    report = run_seed(settings, SimulatedCluster)
    assert not report.failures, "\n".join([str(report), *report.failures])
    assert report.faults[fault]


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(20))
def test_leaders_that_missed_a_move_do_not_undo_it(seed: int) -> None:
    """This fault is not among the usual ones."""
    settings = RunSettings(seed, nodes=3, workload="append", think_mean_s=0.2, faults=("stale assignments",))
    report = run_seed(settings, SimulatedCluster)
    assert not report.failures, "\n".join([str(report), *report.failures])


@pytest.mark.slow
def test_a_seed_is_the_same_run_in_a_worker_process() -> None:
    """A worker gets a copy of the settings. In this seed nodes stay dead, which depends on them."""
    settings = RunSettings(5, chaos_s=2.0, pause_mean_s=0.2)
    here = run_seed(settings, SimulatedCluster)
    there = run_seed(pickle.loads(pickle.dumps(settings)), SimulatedCluster)
    assert here.faults["nodes stay dead"]
    assert here.digest == there.digest


@pytest.mark.soak_cases(
    "SimulatedCluster-settings6", "SimulatedCluster-settings1", "SimulatedCluster-settings4"
)
@pytest.mark.slow
@pytest.mark.parametrize(("build", "settings"), FOUND)
def test_seeds_that_found_a_bug_pass(build: Build, settings: RunSettings) -> None:
    report = run_seed(settings, build)
    assert not report.failures, "\n".join(report.failures)


def printed(seed: int, hash_seed: str) -> str:
    """Return what `trinamo sim` prints in a process of its own."""
    command = [sys.executable, "-m", "trinamo.selfcheck.simulator", "--seed", str(seed), "--minutes", "0.1"]
    environment = {**os.environ, "PYTHONHASHSEED": hash_seed}
    done = subprocess.run(
        command, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=60, check=True
    )
    return done.stdout


@pytest.mark.soak  # test_command.py changes the hash seed too
@pytest.mark.slow
def test_a_seed_replays_whatever_the_hash_seed() -> None:
    first = printed(3, "1")
    assert "seed 3 passed: trace " in first
    assert printed(3, "77") == first
    assert printed(4, "1").split()[4] != first.split()[4]
