"""Latency against throughput in an open loop, and the highest rate at which the 99th percentile stays under a limit.

A closed loop first finds out how many requests a system can answer. Then fixed shares of that rate are offered, and a
bisection narrows down where the limit is crossed. Each point is a median over rounds in which the systems take turns.

If rates are given, only these are offered. The closed loop is then one short round, which finds out who supports the operation.

1. Writes that add items or stream records are measured in the steady state (`harness/steady_state.py`). So all rates meet the same
   state, and none meets the backlog of an earlier rate.
2. With a data directory, p99 is near the limit even at low rates, so a search would find a rate by chance. Such a system gets
   fixed rates, and the disk's own latency is measured after each.
"""

import math
from collections.abc import Iterator, Sequence
from itertools import zip_longest
from typing import Final

import attrs

from trinamo.selfcheck.bench.harness import rounds, steady_state
from trinamo.selfcheck.bench.harness.disk import Syncs, measure_syncs
from trinamo.selfcheck.bench.harness.rounds import Measurement, Plan, Progress, Row
from trinamo.selfcheck.bench.harness.steady_state import Growth
from trinamo.selfcheck.bench.harness.systems import System

SHARES: Final = (0.1, 0.3, 0.5, 0.7, 0.9)
BISECTIONS: Final = 3  # leaves less than 4 % of the closed loop's rate
DISK_RATES: Final = (250, 500, 1000, 2000)
DISK_SHARE: Final = 0.3  # of a round's length, for the disk alone
NEW_SECONDS: Final = 3.0  # in a longer closed loop, the table would no longer be new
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
    new: Row | None = None
    """The result of the closed loop before the table grew."""
    growth: Growth | None = None
    disk: dict[int, Syncs] = attrs.Factory(dict)
    """The disk's own latencies, by the offered rates."""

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
    writes: int = steady_state.WRITES,
) -> list[Curve]:
    """Return a curve for each workload and system. That of a system that refuses the workload has no points.

    A table that can grow first gets `writes` requests.
    """
    found: list[Curve] = []
    for workload in plan.workloads:
        part = attrs.evolve(plan, workloads=(workload,))
        grows = writes and workload.operation in steady_state.GROWING
        grown = _grow(systems, part, writes, progress) if grows else {}
        closed = attrs.evolve(part, rounds=1, seconds=min(plan.seconds, 1.0)) if given_rates else part
        curves: dict[System, Curve] = {}
        for system, row in zip(systems, rounds.measure(systems, closed, progress), strict=True):
            new, growth = grown.get(system, (None, None))
            fixed_rates = given_rates or (() if system.data is None else DISK_RATES)
            curves[system] = Curve(row, limit_ms, given_rates=fixed_rates, new=new, growth=growth)
        _add_points({system: curve for system, curve in curves.items() if curve.closed.rate}, part, progress)
        found += curves.values()
    return found


def _grow(
    systems: Sequence[System], plan: Plan, writes: int, progress: Progress
) -> dict[System, tuple[Row, Growth]]:
    """Measure the closed loop on each new table, and then let the table grow."""
    (workload,), (connections,) = plan.workloads, plan.connections
    short = attrs.evolve(plan, rounds=1, seconds=min(plan.seconds, NEW_SECONDS))
    return {
        system: (row, steady_state.grow(system, workload, connections, writes, row.rate, progress))
        for system, row in zip(systems, rounds.measure(systems, short, progress), strict=True)
        if row.rate
    }


def _add_points(curves: dict[System, Curve], plan: Plan, progress: Progress) -> None:
    for next_rates in zip_longest(*(curve.rates() for curve in curves.values())):
        rates = {system: rate for system, rate in zip(curves, next_rates, strict=True) if rate is not None}
        for (system, rate), row in zip(rates.items(), _offer(rates, plan, progress), strict=True):
            curves[system].points[rate] = attrs.evolve(row, ratio=None)  # their loads differ
            if system.data is not None:
                curves[system].disk[rate] = measure_syncs(system.data, rate, DISK_SHARE * plan.seconds)


def _offer(rates: dict[System, int], plan: Plan, progress: Progress) -> list[Row]:
    """Measure each system at its rate."""
    (workload,), (connections,) = plan.workloads, plan.connections
    taken: dict[tuple[str, int, str], list[Measurement]] = {}
    for round_number in range(plan.rounds):
        for system, rate in rates.items():
            progress(f"round {round_number + 1}: {workload.name}, {rate:,} per second, {system.name}")
            measurement = rounds.take(system, workload, connections, plan.seconds, rate=rate)
            taken.setdefault((workload.name, connections, system.name), []).append(measurement)
            if workload.operation in steady_state.GROWING:
                steady_state.drain(system)
    return rounds.rows(taken)
