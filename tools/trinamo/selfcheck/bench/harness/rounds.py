"""Rounds of measurements, A B C A B C, and their medians, because other programs disturb single measurements.

1. All systems run all the time, but only one at a time is under load.
2. In each round all systems are measured with one load before the next load begins. So a slow minute affects all of them.
3. The CPU time that a server spends on a request depends less on other programs than rates and latencies do. It includes
   what the server does after its answers, for example to indexes. The next measurement waits for that.
4. `wrk` applies the load if it is installed, and otherwise the generator in Python. A row is marked if the generator needed
   so much CPU time that the server may be faster than it seems.
5. The generator in Python first warms the server up. It checks the answers, which `wrk` does not. Before the first
   measurement of a workload this takes longer, so that a just-in-time compiler has done its work.
6. A server without streams does less work for a table that should have one. Its row is marked, and has no ratio.
"""

import json
import math
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Sequence

import attrs

from trinamo.selfcheck.bench.harness import payload, wrk
from trinamo.selfcheck.bench.harness.calls import (
    calling,
    create_table,
    create_table_with_stream,
    find_stream,
    put_all,
)
from trinamo.selfcheck.bench.harness.generator import LAP_SECONDS_MAX, Answerless, Load, Sample
from trinamo.selfcheck.bench.harness.lifecycle import seconds_by_process
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System

Progress = Callable[[str], None]

# Both run on the same few cores, so a generator that takes more than this share of the server's CPU time limits the rate.
GENERATOR_SHARE_MAX = 0.3
# The length of a warm-up, as a multiple of that of the measurement.
WARMUP = 0.25
FIRST_WARMUP = 2.0
# A server is idle if each of its processes uses less than a tenth of a core for so long.
IDLE_SECONDS = 0.2
IDLE_SECONDS_MAX = 20.0
# The heartbeats of so many processes are negligible. Three nodes have six, with their parent and its helpers.
FEW_PROCESSES = 6
# The time that the generator may take in addition to the measurement, to start, render requests and connect.
GENERATOR_SECONDS_MAX = 60.0


@attrs.frozen
class Workload:
    """An operation on `items` items, where each partition key has `orders` of them."""

    operation: str
    items: int = payload.KEYS
    orders: int = payload.ORDERS

    @property
    def name(self) -> str:
        """The name in reports."""
        return self.operation if self.orders == payload.ORDERS else f"{self.operation} of {self.orders:,}"

    @property
    def preload(self) -> Workload:
        """The workload that puts the items that this one needs."""
        match self.operation:
            case "query" | "query-1":
                return attrs.evolve(self, operation="append")
            case "put-indexed" | "trade" | "put-new":
                return self
            case "put-flat" | "get-flat":
                return attrs.evolve(self, operation="put-flat")
            case "transact-2" | "transact-10":
                return attrs.evolve(self, operation="put-parts")
            case _:
                return attrs.evolve(self, operation="put")

    def load(self, system: System, connections: int, seconds: float, rate: float | None = None) -> Load:
        return Load(
            system.host, system.port, self.operation, connections, seconds, self.items, self.orders, rate=rate
        )


@attrs.frozen
class Plan:
    workloads: tuple[Workload, ...]
    connections: tuple[int, ...]
    seconds: float
    rounds: int

    @property
    def measurements(self) -> int:
        """The number of measurements of each system."""
        return len(self.workloads) * len(self.connections) * self.rounds


@attrs.frozen
class Measurement:
    """A sample, and the CPU time of the server, which is None if the server was not started here."""

    sample: Sample
    server_us: float | None
    generator_us: float
    lacks_stream: bool = False
    busiest_us: float | None = None
    """The part of `server_us` that the busiest process has used."""


@attrs.frozen
class Row:
    """One system under one load: medians over the rounds, and the sum of all errors."""

    system: str
    operation: str
    connections: int
    rate: float
    p50_ms: float
    p99_ms: float
    errors: int
    first_error: str
    server_us: float | None
    """The CPU time of the server for a request, with its child processes, in microseconds."""
    generator_us: float
    """The same of the load generator."""
    ratio: float | None
    """The rate of the first system under the same load, divided by the rate of this one."""
    lacks_stream: bool = False
    """Whether the table should have a stream, which this system does not support."""
    rates: tuple[float, ...] = ()
    """The rate in each round."""

    @property
    def label(self) -> str:
        """The name of the system in tables and plots."""
        return f"{self.system} (no stream)" if self.lacks_stream else self.system

    @property
    def generator_bound(self) -> bool:
        return self.server_us is not None and self.generator_us > GENERATOR_SHARE_MAX * self.server_us


def generate(load: Load, server: str) -> Sample:
    """Run the load generator in a process of its own. Errors name the `server`."""
    ended = subprocess.run(
        [sys.executable, "-m", "trinamo.selfcheck.bench.harness.generator"],
        input=json.dumps(attrs.asdict(load)),
        capture_output=True,
        encoding="utf-8",
        timeout=GENERATOR_SECONDS_MAX + (load.seconds or LAP_SECONDS_MAX),
        check=False,
    )
    if ended.returncode:
        reason = ended.stderr.strip().splitlines()[-1:]
        raise BenchmarkFailed(f"{server}: {' '.join(reason) or 'the generator failed'}")
    return Sample(**json.loads(ended.stdout))


def fill(system: System, preload: Workload) -> None:
    """Put every item once."""
    with calling(system) as call:
        put_all(call, payload.bodies(preload.operation, preload.items, preload.orders))


def prepare(system: System, plan: Plan, progress: Progress) -> list[str]:
    """Create the tables that a plan needs, and put the items that its requests read. Return what the system does not support."""
    unsupported: list[str] = []
    preloads = dict.fromkeys(workload.preload for workload in plan.workloads)
    with calling(system) as call:
        existing = call("ListTables", {})["TableNames"]  # an earlier run against this server has left them
        for operation in dict.fromkeys(preload.operation for preload in preloads):
            for declaration in payload.TABLES[operation]:
                if declaration["TableName"] in existing:
                    continue
                if "StreamSpecification" not in declaration:
                    create_table(call, declaration)
                elif create_table_with_stream(call, declaration) is None:
                    unsupported.append(
                        f"{system.name} has no streams, so its {operation} is measured without a stream"
                    )
    for preload in preloads:
        progress(f"filling {system.name}: {preload.items:,} items")
        fill(system, preload)
    return unsupported


def measure(systems: Sequence[System], plan: Plan, progress: Progress) -> list[Row]:
    """Measure every system under every load in each round."""
    taken: dict[tuple[str, int, str], list[Measurement]] = {}
    for round_number in range(plan.rounds):
        for workload in plan.workloads:
            for connections in plan.connections:
                is_first = round_number == 0 and connections == plan.connections[0]
                for system in systems:
                    progress(
                        f"round {round_number + 1}: {workload.name}, {connections} connections, {system.name}"
                    )
                    taken.setdefault((workload.name, connections, system.name), []).append(
                        take(
                            system, workload, connections, plan.seconds, FIRST_WARMUP if is_first else WARMUP
                        )
                    )
    return rows(taken)


def take(
    system: System,
    workload: Workload,
    connections: int,
    seconds: float,
    warmup: float = WARMUP,
    rate: float | None = None,
) -> Measurement:
    """Warm a system up, and measure it. If that fails, the measurement has no requests, and the reason as its error."""
    try:
        checked = generate(workload.load(system, connections, seconds * warmup, rate), system.name)
        if checked.errors and not checked.requests:  # the server does not support the operation
            return Measurement(checked, None, 0.0)
        taken = measure_load(system, workload.load(system, connections, seconds, rate))
        sample = attrs.evolve(
            taken.sample,
            errors=checked.errors + taken.sample.errors,
            first_error=checked.first_error or taken.sample.first_error,
        )
        return attrs.evolve(taken, sample=sample, lacks_stream=lacks_stream(system, workload))
    except BenchmarkFailed as error:
        wait_until_idle(system)
        return Measurement(Sample(0, seconds, 0.0, 0.0, 1, str(error), 0.0), None, 0.0)


def measure_load(system: System, load: Load) -> Measurement:
    """Apply a load, and wait until the server is idle. Raises `BenchmarkFailed`."""
    before = _seconds_of(system)
    sample = apply(load, system.name)
    after = wait_until_idle(system)
    requests = sample.requests + sample.errors
    if not requests:
        return Measurement(sample, None, 0.0)
    microseconds = 1e6 / requests
    return Measurement(
        sample,
        (sum(after.values()) - sum(before.values())) * microseconds if after else None,
        sample.generator_seconds * microseconds,
        busiest_us=_busiest(before, after) * microseconds if after else None,
    )


def _seconds_of(system: System) -> dict[int, float]:
    return {} if system.pid is None else seconds_by_process(system.pid)


def _busiest(before: dict[int, float], after: dict[int, float]) -> float:
    return max((seconds - before.get(pid, 0.0) for pid, seconds in after.items()), default=0.0)


def lacks_stream(system: System, workload: Workload) -> bool:
    tables = [each for each in payload.TABLES[workload.preload.operation] if "StreamSpecification" in each]
    with calling(system) as call:
        return any(find_stream(call, table["TableName"]) is None for table in tables)


def wait_until_idle(system: System) -> dict[int, float]:
    """Wait until a server has finished the work that is left from a load. Return each process's CPU time."""
    deadline = time.monotonic() + IDLE_SECONDS_MAX
    readings = [_seconds_of(system)]
    while readings[-1] and time.monotonic() < deadline:
        time.sleep(IDLE_SECONDS)
        readings.append(_seconds_of(system))
        if used := used_until_idle(readings):
            return used
    if readings[-1]:
        sys.stderr.write(
            f"Warning: {system.name} did not become idle within {IDLE_SECONDS_MAX:.0f} seconds, so the figures may be wrong.\n"
        )
    return readings[-1]


def used_until_idle(readings: Sequence[dict[int, float]]) -> dict[int, float] | None:
    """Return each process's CPU time, or None if the latest readings do not show an idle server.

    The heartbeats of many processes can fill a core, so those during the wait are subtracted. To measure them takes
    several intervals, because CPU time is counted in ticks of 10 ms.
    """
    waited, intervals = len(readings) - 1, math.ceil(len(readings[0]) / FEW_PROCESSES)
    if waited < intervals:
        return None
    before, after = readings[-1 - intervals], readings[-1]
    if _busiest(before, after) >= intervals * IDLE_SECONDS / 10:
        return None
    if intervals == 1:
        return after
    return {pid: used - (used - before.get(pid, used)) * waited / intervals for pid, used in after.items()}


def apply(load: Load, server: str) -> Sample:
    """Apply a load with the best generator that is installed. `wrk` has no open loop."""
    if load.rate is not None or not wrk.is_installed():
        return generate(load, server)
    try:
        return wrk.generate(load)
    except Answerless as error:
        raise BenchmarkFailed(f"{server}: {error}") from error


def rows(taken: dict[tuple[str, int, str], list[Measurement]]) -> list[Row]:
    first_rates: dict[tuple[str, int], float] = {}
    found: list[Row] = []
    for (operation, connections, system), measurements in taken.items():
        samples = [each.sample for each in measurements]
        server_us = [each.server_us for each in measurements if each.server_us is not None]
        rate = statistics.median(sample.rate for sample in samples)
        first_rate = first_rates.setdefault((operation, connections), rate)
        without_stream = any(each.lacks_stream for each in measurements)
        found.append(
            Row(
                system=system,
                operation=operation,
                connections=connections,
                rate=rate,
                p50_ms=statistics.median(sample.p50_ms for sample in samples),
                p99_ms=statistics.median(sample.p99_ms for sample in samples),
                errors=sum(sample.errors for sample in samples),
                first_error=next((sample.first_error for sample in samples if sample.first_error), ""),
                server_us=statistics.median(server_us) if server_us else None,
                generator_us=statistics.median(each.generator_us for each in measurements),
                ratio=first_rate / rate if rate and not without_stream else None,
                lacks_stream=without_stream,
                rates=tuple(sample.rate for sample in samples),
            )
        )
    return found
