"""Running many seeds in several processes, and summing up their reports.

Processes are spawned, not forked, so each seed runs as it would alone. Reports are returned in the order of the seeds.
"""

import os
import shlex
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from itertools import zip_longest
from multiprocessing import get_context
from pathlib import Path
from typing import Final

import attrs

from trinamo.selfcheck.simulator.checks.rare_states import RARE_STATES
from trinamo.selfcheck.simulator.run import Report, RunSettings, run_seed
from trinamo.selfcheck.simulator.workloads.metrics import Metrics
from trinamo.sim.cluster import SimulatedCluster

SEEDS_A_TASK: Final = 2  # that a process gets at once


def run_one(settings: RunSettings) -> Report:
    """Run one seed of the whole cluster."""
    return run_seed(settings, SimulatedCluster)


def write_trace(settings: RunSettings, path: Path) -> Report:
    """Run one seed, and write all its events to a file."""
    with path.open("w", encoding="utf-8") as file:
        return run_seed(settings, SimulatedCluster, file)


def fails(settings: RunSettings) -> Report | None:
    """Run one seed, and return its report if it fails."""
    report = run_one(settings)
    return report if report.failures else None


def differing_event(report: Report) -> str | None:
    """Run a seed again, in a new process with another hash seed. Return the first event that differs."""
    with tempfile.TemporaryDirectory() as folder:
        again, here = Path(folder, "again"), Path(folder, "here")
        hash_seed = str(1 + report.seed % 4_000_000_000)
        command = [sys.executable, *shlex.split(report.reproducing)[1:], "--trace", str(again)]
        environment = {**os.environ, "PYTHONHASHSEED": hash_seed}
        done = subprocess.run(command, env=environment, capture_output=True, encoding="utf-8", check=False)
        if f"trace {report.digest}" in done.stdout:
            return None
        if not again.exists():
            return f"under PYTHONHASHSEED={hash_seed} it does not run: {done.stderr.strip()[-500:]}"
        write_trace(report.settings, here)
        with again.open(encoding="utf-8") as one, here.open(encoding="utf-8") as other:
            for number, (first, second) in enumerate(zip_longest(one, other, fillvalue="nothing"), 1):
                if first != second:
                    return f"event {number} is {second.strip()!r}, and under PYTHONHASHSEED={hash_seed} {first.strip()!r}"
        return f"two runs here have different traces, {report.digest} and another"


def run_many(every: Sequence[RunSettings], jobs: int) -> Iterator[Report]:
    """Run all seeds in this many processes."""
    if jobs == 1 or len(every) == 1:
        yield from map(run_one, every)
        return
    with ProcessPoolExecutor(jobs, mp_context=get_context("spawn")) as pool:
        yield from pool.map(run_one, every, chunksize=SEEDS_A_TASK)


@attrs.define
class Summary:
    """The sums over many seeds."""

    begin: float = attrs.field(factory=time.perf_counter)
    seeds: int = 0
    failed: int = 0
    compared: int = 0
    """How many seeds were run twice."""
    differing: int = 0
    """How many of those differed."""
    virtual_s: float = 0.0
    elections: int = 0
    faults: dict[str, int] = attrs.field(factory=dict)
    buggified: dict[str, int] = attrs.field(factory=dict)
    reached: dict[str, int] = attrs.field(factory=dict)
    workloads: dict[str, int] = attrs.field(factory=dict)
    metrics: Metrics = Metrics()

    def add(self, report: Report) -> None:
        self.seeds += 1
        self.failed += bool(report.failures)
        self.virtual_s += report.virtual_s
        self.elections += report.elections
        self.metrics += report.metrics
        for counts, more in (
            (self.workloads, dict.fromkeys(report.workload.split("+"), 1)),
            (self.faults, report.faults),
            (self.buggified, report.buggified),
            (self.reached, report.reached),
        ):
            for name, count in more.items():
                counts[name] = counts.get(name, 0) + count

    def lines(self) -> Iterable[str]:
        """Return the summary, line by line."""
        seconds = time.perf_counter() - self.begin
        metrics = self.metrics
        yield f"{self.seeds} seeds, {self.failed} failed: " + _counts(self.workloads)
        yield (
            f"operations: {metrics.operations:,}, {metrics.unknown:,} of unknown outcome, {metrics.refused:,} "
            "rejected"
        )
        yield "faults: " + _counts(self.faults)
        yield "rare branches: " + _counts(self.buggified)
        yield "rare states: " + _counts(dict.fromkeys(RARE_STATES, 0) | self.reached)
        yield f"elections: {self.elections:,}"
        if self.compared:
            yield f"run twice: {self.compared:,}, of which {self.differing:,} differ"
        for name, latencies in metrics.latencies.items():
            yield f"{name}: {latencies}"
        rate, hours = self.seeds / seconds * 60, self.virtual_s / 3600
        yield (
            f"{hours:.2f} virtual hours in {seconds:.0f} s: {rate:.0f} seeds per minute, "
            f"{hours * 3600 / seconds:.0f} times real time"
        )


def _counts(counts: dict[str, int]) -> str:
    return ", ".join(f"{name} {count:,}" for name, count in sorted(counts.items()))
