"""Latency against throughput in an open loop, and the highest rate at which the 99th percentile stays under a limit.

A closed loop first finds out how many requests a system can answer. Then fixed shares of that rate are offered, and a
bisection narrows down where the limit is crossed. Each point is a median over rounds in which the systems take turns.

If rates are given, only these are offered. The closed loop is then one short round, which finds out who supports the operation.
"""

import math
from collections.abc import Iterator, Sequence
from typing import Final

import attrs

from trinamo.selfcheck.bench.harness import rounds
from trinamo.selfcheck.bench.harness.rounds import Measurement, Plan, Progress, Row
from trinamo.selfcheck.bench.harness.systems import System

SHARES: Final = (0.1, 0.3, 0.5, 0.7, 0.9)
BISECTIONS: Final = 3  # leaves less than 4 % of the closed loop's rate
ROUND_SECONDS: Final = 10.0
"""The 99th percentile of a shorter round depends on a few pauses, such as those of the garbage collector."""


@attrs.define
class Curve:
    """The results of one system with one workload."""

    closed: Row
    """The result of the closed loop."""
    limit_ms: float
    points: dict[int, Row] = attrs.Factory(dict)
    """The results of open loops, by their offered rates."""
    given_rates: Sequence[int] = ()

    @property
    def highest_rate(self) -> int:
        """The highest offered rate without errors and with a 99th percentile under the limit, or 0."""
        good = (rate for rate, row in self.points.items() if row.p99_ms < self.limit_ms and not row.errors)
        return max(good, default=0)

    def rates(self) -> Iterator[int]:
        """Yield the rates to offer. The result of each must be in `points` before the next one is taken."""
        if self.given_rates:
            yield from self.given_rates
            return
        for share in SHARES:
            yield math.ceil(self.closed.rate * share)
        for _ in range(BISECTIONS):
            low = self.highest_rate
            high = min((rate for rate in self.points if rate > low), default=self.closed.rate)
            yield math.ceil((low + high) / 2)


def measure(
    systems: Sequence[System],
    plan: Plan,
    limit_ms: float,
    progress: Progress,
    given_rates: Sequence[int] = (),
) -> list[Curve]:
    """Return a curve for each workload and system. That of a system that refuses the workload has no points."""
    found: list[Curve] = []
    for workload in plan.workloads:
        part = attrs.evolve(plan, workloads=(workload,))
        closed = attrs.evolve(part, rounds=1, seconds=min(plan.seconds, 1.0)) if given_rates else part
        curves = {
            row.system: Curve(row, limit_ms, given_rates=given_rates)
            for row in rounds.measure(systems, closed, progress)
        }
        able = [system for system in systems if curves[system.name].closed.rate]
        for rates in zip(*(curves[system.name].rates() for system in able), strict=True):
            rows = _offer(dict(zip(able, rates, strict=True)), part, progress)
            for rate, row in zip(rates, rows, strict=True):
                curves[row.system].points[rate] = attrs.evolve(row, ratio=None)  # their loads differ
        found += curves.values()
    return found


def _offer(rates: dict[System, int], plan: Plan, progress: Progress) -> list[Row]:
    """Measure each system at its rate."""
    (workload,), (connections,) = plan.workloads, plan.connections
    taken: dict[tuple[str, int, str], list[Measurement]] = {}
    for round_number in range(plan.rounds):
        for system, rate in rates.items():
            progress(f"round {round_number + 1}: {workload.name}, {rate:,} per second, {system.name}")
            measurement = rounds.take(system, workload, connections, plan.seconds, rate=rate)
            taken.setdefault((workload.name, connections, system.name), []).append(measurement)
    return rounds.rows(taken)
