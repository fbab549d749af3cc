"""What more node processes gain: the real rate, the CPU time of each process, and a projection for a core per process.

The projection is the rate at which the busiest process would use a whole core. It assumes that batches stay as large as they are
here. Processes that wait for a core form larger batches, and have colder caches, so it can err in both directions.
"""

import json
import os
from collections.abc import Sequence
from statistics import median
from typing import Final

import attrs
from rich.console import Console

from trinamo.selfcheck.bench.harness import rounds, systems
from trinamo.selfcheck.bench.harness.rounds import Measurement, Plan, Progress, Row
from trinamo.selfcheck.bench.report import plain_table, show_remarks

PROCESSES: Final = (1, 3, 6, 16)


@attrs.frozen
class ScaledRow:
    """One load on a number of processes."""

    processes: int
    row: Row
    busiest_us: float | None
    """The CPU time of the busiest process, divided by the requests of all processes. None if no request was answered."""

    @property
    def projected_rate(self) -> float | None:
        return 1e6 / self.busiest_us if self.busiest_us else None


def measure(plan: Plan, progress: Progress) -> list[ScaledRow]:
    """Measure the clusters in turn. Only one runs at a time, because even idle processes would take much of a small machine."""
    taken: dict[tuple[str, int], list[Measurement]] = {}
    for round_number in range(plan.rounds):
        for count in PROCESSES:
            flags = f"--processes --nodes {count} --partitions {count}".split() if count > 1 else []
            with systems.trinamo(*flags) as system:
                rounds.prepare(system, plan, progress)
                for workload in plan.workloads:
                    progress(f"round {round_number + 1}: {workload.name}, processes: {count}")
                    one = rounds.take(system, workload, count * plan.connections[0], plan.seconds)
                    taken.setdefault((workload.name, count), []).append(one)
    found = []
    for (name, count), measurements in sorted(taken.items()):
        [row] = rounds.rows({(name, count * plan.connections[0], f"processes: {count}"): measurements})
        busiest = [each.busiest_us for each in measurements if each.busiest_us is not None]
        found.append(ScaledRow(count, attrs.evolve(row, ratio=None), median(busiest) if busiest else None))
    return found


def as_json(found: Sequence[ScaledRow]) -> str:
    rows = [
        attrs.asdict(each.row)
        | {"processes": each.processes, "busiest_us": each.busiest_us, "projected_rate": each.projected_rate}
        for each in found
    ]
    return json.dumps({"rows": rows}, indent=2)


def show(found: Sequence[ScaledRow], console: Console) -> None:
    table = plain_table(f"Node processes on {len(os.sched_getaffinity(0))} cores, with a partition for each")
    table.add_column("load", no_wrap=True)
    for name in ("processes", "requests/s", "CPU µs, all", "CPU µs, busiest", "projected/s"):
        table.add_column(name, justify="right", no_wrap=True)
    for each in found:
        figures = each.processes, each.row.rate, each.row.server_us, each.busiest_us, each.projected_rate
        load = each.row.operation + "*" * each.row.generator_bound
        table.add_row(load, *("—" if figure is None else f"{figure:,.0f}" for figure in figures))
    console.print(table)
    remark = "The last column is a projection, not a measurement: the rate if each process had its own core."
    show_remarks([each.row for each in found], [remark], console)
