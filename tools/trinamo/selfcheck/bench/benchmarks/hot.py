"""A hot partition: Zipf-distributed puts to one table, with each node in a process of its own.

The load continues while partitions are split by heat. It is measured in short periods, and those with the same partitions are
shown together. At the end the table is measured in turn with one in a second cluster, which never splits, because the speed
of the machine may have changed since the first periods.
"""

import itertools
import json
import random
import time
from collections.abc import Iterator, Sequence
from typing import Final

import attrs
from rich.console import Console
from rich.table import Table

from trinamo.selfcheck.bench.harness import readings, systems
from trinamo.selfcheck.bench.harness.calls import calling
from trinamo.selfcheck.bench.harness.readings import Speed
from trinamo.selfcheck.bench.harness.rounds import Measurement, Progress
from trinamo.selfcheck.bench.harness.systems import System
from trinamo.selfcheck.bench.report import plain_table

EXPONENT: Final = 0.99  # as in YCSB
PERIOD_SECONDS: Final = 2.0


@attrs.frozen(kw_only=True)
class Plan:
    """The table and its load."""

    items: int
    split_heat: int
    connections: int
    seconds: float
    rounds: int


@attrs.frozen
class Period:
    """A measurement, and the number of partitions at its begin and its end."""

    partitions: tuple[int, int]
    taken: Measurement


@attrs.frozen
class Phase:
    """Periods in a row with the same numbers of partitions. If the two differ, a split was completed."""

    partitions: tuple[int, int]
    seconds: float
    speed: Speed


@attrs.frozen
class HotTable:
    """The results of a run."""

    phases: list[Phase]
    leaders: list[str | None]
    """The leader of each partition at the end."""
    unsplit: Speed
    split: Speed
    ratio: float
    """The rate of the split table divided by that of the other one: the median over the rounds."""


def measure(plan: Plan, progress: Progress) -> HotTable:
    """Apply the load, and check that the table still has all items. Raises `BenchmarkFailed`."""
    sensors = plan.items // readings.PER_SENSOR
    items, numbers = sensors * readings.PER_SENSOR, zipf(sensors, random.Random(0))

    def take(system: System) -> Measurement:
        return readings.send(system, "put", numbers, plan.connections, min(PERIOD_SECONDS, plan.seconds))

    with (
        systems.trinamo("--processes", "--split-heat", str(plan.split_heat)) as split,
        systems.trinamo("--processes") as unsplit,
    ):
        progress("loading")
        for system in (split, unsplit):
            readings.load(system, readings.open_table(system), items, plan.connections)
        periods: list[Period] = []
        partitions, end = len(leaders(split)), time.monotonic() + plan.seconds
        while time.monotonic() < end:
            progress(f"partitions: {partitions}")
            taken = take(split)
            before, partitions = partitions, len(leaders(split))
            periods.append(Period((before, partitions), taken))
        progress("comparing with a table that is not split")
        pairs = [(take(split), take(unsplit)) for _ in range(plan.rounds)]
        readings.scan(split, items, progress)
        of_split, of_unsplit = map(Speed.of, zip(*pairs, strict=True))
        return HotTable(phases(periods), leaders(split), of_unsplit, of_split, readings.ratio(pairs))


def zipf(sensors: int, rng: random.Random) -> Iterator[int]:
    """Return numbers of items without end. Their partition keys are Zipf-distributed, and their sort keys uniformly."""
    weights = list(itertools.accumulate(rank**-EXPONENT for rank in range(1, sensors + 1)))
    while True:
        [sensor] = rng.choices(range(sensors), cum_weights=weights)
        yield sensor * readings.PER_SENSOR + rng.randrange(readings.PER_SENSOR)


def leaders(system: System) -> list[str | None]:
    """Return the leader of each partition of the table."""
    with calling(system) as call:
        return [
            each["leader"] for each in call.view("cluster")["partitions"] if each["table"] == readings.TABLE
        ]


def phases(periods: Sequence[Period]) -> list[Phase]:
    found: list[Phase] = []
    for partitions, group in itertools.groupby(periods, lambda period: period.partitions):
        taken = [period.taken for period in group]
        found.append(Phase(partitions, sum(each.sample.seconds for each in taken), Speed.of(taken)))
    return found


def as_json(found: HotTable) -> str:
    return json.dumps(attrs.asdict(found), indent=2)


def show(found: HotTable, console: Console) -> None:
    during = [
        (f"{' → '.join(map(str, dict.fromkeys(phase.partitions)))}, for {phase.seconds:.0f} s", phase.speed)
        for phase in found.phases
    ]
    after = [("1", found.unsplit), (f"{len(found.leaders)}", found.split)]
    console.print(speed_table("Zipf-distributed PutItem, three processes in memory", during), "")
    console.print(speed_table("Afterward, alternating with a table that is not split", after), "")
    console.print(
        f"Ratio of the rates: {found.ratio:.2f}. Leaders: {' '.join(each or '—' for each in found.leaders)}."
    )
    for error in dict.fromkeys(speed.first_error for _, speed in (*during, *after) if speed.errors):
        console.print(error, markup=False)


def speed_table(title: str, rows: Sequence[tuple[str, Speed]]) -> Table:
    table = plain_table(title)
    table.add_column("partitions", no_wrap=True)
    for name in ("requests/s", "p50 ms", "p99 ms", "CPU µs", "errors"):
        table.add_column(name, justify="right", no_wrap=True)
    for name, speed in rows:
        latencies = f"{speed.p50_ms:.1f}", f"{speed.p99_ms:.1f}"
        table.add_row(name, f"{speed.rate:,.0f}", *latencies, f"{speed.server_us:,.0f}", f"{speed.errors:,}")
    return table
