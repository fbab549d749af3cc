"""A seed waits for splits as long as they make progress. `planted/splits.py` has a stuck split and an endless one."""

import attrs
import pytest
import trio

from trinamo.selfcheck.simulator import run
from trinamo.sim.cluster import SimulatedCluster
from trinamo.supervisor.splits.split_by_size import SplitBySize
from trinamo.supervisor.splits.splitting import SplitWorker

LIMIT_S = 10.0


@pytest.mark.slow
def test_rounds_of_slow_splits_may_take_longer_than_the_limit(monkeypatch):
    end_range, delayed = SplitWorker._end_range, set()

    async def end_range_late(worker, led, split):
        if split.consumer not in delayed:  # a worker may repeat this step
            delayed.add(split.consumer)
            await trio.sleep(5 + split.partition.partition % 4)  # uneven, so that a split is always open
        await end_range(worker, led, split)

    def build(machines, knobs):
        return SimulatedCluster(machines, attrs.evolve(knobs, split_bytes=1, split_heat=0, partitions=2))

    monkeypatch.setattr(SplitWorker, "_end_range", end_range_late)
    monkeypatch.setattr(SplitBySize, "interval_s", 0.25)
    monkeypatch.setattr(run, "FINISH_S", LIMIT_S)
    settings = run.RunSettings(
        0, nodes=1, workload="append", keys=24, chaos_s=0.5, think_mean_s=0.02, faults=("heal",)
    )
    report = run.run_seed(settings, build)
    assert not report.failures, "\n".join(report.failures)
    assert report.virtual_s > 2 * LIMIT_S


@pytest.mark.soak
def test_a_whole_seed_with_dozens_of_tiny_partitions_passes():
    report = run.run_seed(run.RunSettings(1798929488017, chaos_s=run.WHOLE_S), SimulatedCluster)
    assert not report.failures, "\n".join(report.failures)
