"""The CPU time of a request by stage, from samples of the server's stack (`trinamo.selfcheck.bench.harness.sampled_server`).

1. A sample belongs to the innermost module on its stack that has a stage. So libraries, system calls and shared code, such
   as that for values, count for the stage that calls them.
2. Only main threads are sampled. What the processes have used beyond that is the time of other threads: syncs, and the
   flushes and compactions of RocksDB.
"""

import functools
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

import attrs

from trinamo.selfcheck.bench.harness import rounds
from trinamo.selfcheck.bench.harness.generator import Load
from trinamo.selfcheck.bench.harness.rounds import Plan, Progress
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System

SERVER: Final = Path(__file__).parents[1] / "harness" / "sampled_server.py"
OTHER: Final = "other"
THREADS: Final = "other threads"
STAGES: Final = {
    "event loop": "trio.*",
    "sockets": "world.stream world.listener world.tcp world.tls trio._socket",
    "HTTP": "gateway.http.* gateway.connections gateway.memory_budget",
    "validation and response": "gateway.*",
    "routing": "gateway.clustered.* cluster.* node.* server.*",
    "replica and mailbox": "partition.* actor.actor actor.mailbox actor.reply",
    "evaluation": "partition.evaluation.* partition.reads.*",
    "transactions": "cluster.transaction* partition.*.transactions partition.state.lock* supervisor.transaction*",
    "Raft": "raft.* partition.replica.replica_log partition.replica.read_index partition.host.ticker",
    "messages between nodes": "partition.host.raft_transport partition.messages.peers actor.* world.memory",
    "applying": "partition.state.*",
    "storage": "lsm.*",
    "indexes and change feed": "partition.state.feed partition.evaluation.feed* partition.reads.feed* partition.state.*_indexes partition.state.shards supervisor.feed.*",
    "control loops": "supervisor.* cluster.catalog*",
    "garbage collection": "gc",
}
"""The patterns of the modules of each stage, without `trinamo.`. The longest pattern that matches a module decides."""


@attrs.frozen
class Profile:
    """The CPU time of one system for a request, in microseconds."""

    system: str
    operation: str
    rate: float
    total_us: float
    stages: dict[str, dict[str, float]]
    """The time of each module, by stage."""


@attrs.define
class Recording:
    """The sums over the rounds of one system with one workload."""

    samples: list[str] = attrs.Factory(list)
    requests: int = 0
    seconds: float = 0.0
    server_us: float = 0.0

    def add_round(self, system: System, load: Load, directory: Path) -> None:
        file = directory / str(system.pid)
        file.write_text("", encoding="utf-8")
        taken = rounds.measure_load(system, load)
        if taken.sample.errors or taken.server_us is None:
            raise BenchmarkFailed(f"{system.name}: {taken.sample.first_error or 'no responses'}")
        self.samples += file.read_text(encoding="utf-8").splitlines()
        self.requests += taken.sample.requests
        self.seconds += taken.sample.seconds
        self.server_us += taken.server_us * taken.sample.requests

    def profile(self, system: str, operation: str) -> Profile:
        stages: dict[str, dict[str, float]] = {stage: {} for stage in (*STAGES, OTHER)}
        for seconds, *stack in map(str.split, self.samples):
            stage, module = _attribute(stack)
            stages[stage][module] = stages[stage].get(module, 0.0) + float(seconds) * 1e6 / self.requests
        sampled_us = sum(sum(modules.values()) for modules in stages.values())
        total_us = max(sampled_us, self.server_us / self.requests)  # which is rounded to ticks
        stages[THREADS] = {THREADS: total_us - sampled_us}
        return Profile(system, operation, self.requests / self.seconds, total_us, stages)


@contextmanager
def sampling() -> Iterator[tuple[tuple[str, ...], Path]]:
    """Yield the arguments with which Python runs a sampled `trinamo`, and the directory of the samples."""
    with tempfile.TemporaryDirectory() as directory:
        yield ("-P", str(SERVER), directory), Path(directory)


def measure(
    systems: Sequence[System], directory: Path, plan: Plan, rate: float | None, progress: Progress
) -> list[Profile]:
    """Apply each workload to sampled systems in turn. Raises `BenchmarkFailed`."""
    (connections,) = plan.connections
    recordings: dict[tuple[str, str], Recording] = {}
    for round_number in range(plan.rounds):
        for workload in plan.workloads:
            for system in systems:
                progress(f"round {round_number + 1}: {workload.name}, {system.name}")
                load = workload.load(system, connections, plan.seconds, rate)
                rounds.generate(attrs.evolve(load, seconds=plan.seconds * rounds.WARMUP), system.name)
                recording = recordings.setdefault((system.name, workload.name), Recording())
                recording.add_round(system, load, directory)
    return [recording.profile(*names) for names, recording in recordings.items()]


def _attribute(stack: Iterable[str]) -> tuple[str, str]:
    """Return the stage and the module that a sample belongs to."""
    for name in stack:
        module = name.removeprefix("trinamo.")
        if (stage := _stage_of(module)) is not None:
            return stage, module
    return OTHER, OTHER


@functools.cache
def _stage_of(module: str) -> str | None:
    matches = [
        (len(pattern), stage)
        for stage, patterns in STAGES.items()
        for pattern in patterns.split()
        if fnmatchcase(module, pattern)
    ]
    return max(matches)[1] if matches else None
