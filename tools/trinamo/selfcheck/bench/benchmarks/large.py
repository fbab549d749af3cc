"""A large table on disk, with three replicas in one process: loading, requests, a restart, a scan, disk space and memory.

The speed of a machine changes during a long run. So requests to the growing table are not compared with earlier ones, but with
requests to a small table in a second server, which are measured in turn with them.
"""

import json
import random
import re
import tempfile
import time
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

import attrs
from rich.console import Console
from rich.table import Table

from trinamo.selfcheck.bench.harness import readings, systems
from trinamo.selfcheck.bench.harness.readings import Speed, Work, checked, open_table, scan
from trinamo.selfcheck.bench.harness.rounds import Measurement, Progress, wait_until_idle
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System
from trinamo.selfcheck.bench.report import plain_table

SMALL_ITEMS: Final = 1000
STEP_ITEMS: Final = 50_000
"""Items are loaded in steps, each after the one before is complete. An interrupted run is continued from its last step."""


@attrs.frozen
class Plan:
    """How requests are measured at each size."""

    connections: int
    seconds: float
    rounds: int
    warm: bool = False
    """Whether the files are read before each comparison, so that they are in the page cache."""


@attrs.frozen
class Comparison:
    """Requests with keys from all of the table, when it had so many items, and the same for the small table."""

    items: int
    operation: str
    connections: int
    large: Speed
    small: Speed
    ratio: float
    """The rate of the large table divided by that of the small one: the median over the rounds."""


@attrs.frozen
class LargeTable:
    """The results of a run."""

    items: int
    load: Work
    comparisons: list[Comparison]
    restart_seconds: float
    """From the start of the process to the answer of a GetItem."""
    scan: Work
    disk_bytes: int
    peak_memory_bytes: int
    """The peak resident set size until the restart."""
    peak_memory_after_restart_bytes: int


def measure(items: int, directory: Path | None, plan: Plan, progress: Progress) -> LargeTable:
    """Fill the table in a directory up to a number of items, and measure it. Raises `BenchmarkFailed`."""
    items -= items % readings.PER_SENSOR
    with tempfile.TemporaryDirectory(prefix="trinamo-") as temporary:
        directory = directory or Path(temporary, "large")
        with (
            systems.trinamo("--data", str(directory)) as large,
            systems.trinamo("--data", str(Path(temporary, "small"))) as small,
        ):
            loaded, comparisons = grow(large, small, directory, items, plan, progress)
            peak = peak_memory(large)
        disk = sum(path.stat().st_size for path in directory.rglob("*") if path.is_file())
        progress("restarting")
        begin = time.perf_counter()
        with systems.trinamo("--data", str(directory)) as large:
            checked(readings.send(large, "get", [items - 1], 1))
            restart = time.perf_counter() - begin
            scanned = scan(large, items, progress)
            return LargeTable(items, loaded, comparisons, restart, scanned, disk, peak, peak_memory(large))


def grow(
    large: System, small: System, directory: Path, items: int, plan: Plan, progress: Progress
) -> tuple[Work, list[Comparison]]:
    """Load the items that are missing, and compare both servers at each size that the table reaches."""
    present = open_table(large)
    if present > items:
        raise BenchmarkFailed(f"the table already has {present:,} items")
    readings.load(small, open_table(small), SMALL_ITEMS, plan.connections)
    loaded, comparisons = Work(), list[Comparison]()
    start = present if present == items else present - present % STEP_ITEMS
    for size in sizes(present, items):
        loaded += load(large, start, size, plan.connections, progress)
        start = size
        for operation, connections in (("get", plan.connections), ("query", 1), ("put", plan.connections)):
            progress(f"{operation} with {size:,} items")
            if plan.warm:
                read_files(directory)
            comparisons.append(
                compare(large, small, size, operation, attrs.evolve(plan, connections=connections))
            )
    return loaded, comparisons


def read_files(directory: Path) -> None:
    """Read the files of all stores. Those of the first node come last, because it answers the requests."""
    for path in sorted(directory.rglob("*.sst"), reverse=True):
        with suppress(FileNotFoundError):  # a compaction has deleted it
            path.read_bytes()


def sizes(present: int, items: int) -> list[int]:
    """Return the sizes at which a table is measured while it grows: powers of ten, and the final size."""
    powers = (10**exponent for exponent in range(len(str(items))))
    return [*(size for size in powers if max(present, SMALL_ITEMS + 1) <= size < items), items]


def load(system: System, start: int, end: int, connections: int, progress: Progress) -> Work:
    """Put the items with the numbers from `start` up to `end`, in steps."""
    begin, before = time.perf_counter(), readings.server_seconds(system)
    for step in range(start - start % STEP_ITEMS, end, STEP_ITEMS):
        reached = min(step + STEP_ITEMS, end)
        readings.load(system, max(step, start), reached, connections)
        progress(f"{reached:,} items loaded, with at most {megabytes(peak_memory(system))} of memory")
    seconds = time.perf_counter() - begin
    wait_until_idle(system)
    return Work(end - start, seconds, readings.server_seconds(system) - before)


def compare(large: System, small: System, items: int, operation: str, plan: Plan) -> Comparison:
    def take(system: System, size: int) -> Measurement:
        numbers = iter(partial(random.randrange, size), None)
        before = readings.server_seconds(system)
        taken = checked(readings.send(system, operation, numbers, plan.connections, plan.seconds))
        if operation == "put":
            wait_until_idle(system)  # a compaction must count for this server, and not slow the other one
        used = readings.server_seconds(system) - before
        return attrs.evolve(taken, server_us=used * 1e6 / taken.sample.requests)

    pairs = [(take(large, items), take(small, SMALL_ITEMS)) for _ in range(plan.rounds)]
    of_large, of_small = map(Speed.of, zip(*pairs, strict=True))
    return Comparison(items, operation, plan.connections, of_large, of_small, readings.ratio(pairs))


def peak_memory(system: System) -> int:
    """Return the peak resident set size of a server, in bytes."""
    [kilobytes] = re.findall(
        r"VmHWM:\s*(\d+) kB", Path(f"/proc/{system.pid}/status").read_text(encoding="utf-8")
    )
    return int(kilobytes) * 1024


def as_json(found: LargeTable) -> str:
    return json.dumps(attrs.asdict(found), indent=2)


def show(found: LargeTable, console: Console) -> None:
    table = plain_table(f"{found.items:,} small items, three replicas on disk")
    table.add_column("measured")
    table.add_column("result", justify="right")
    for name, work in (("load", found.load), ("scan", found.scan)):
        if work.items:
            rate, server_us = work.items / work.seconds, work.server_seconds / work.items * 1e6
            table.add_row(name, f"{work.seconds:,.1f} s, {rate:,.0f} items/s, {server_us:,.0f} CPU µs each")
    table.add_row("restart to first GetItem", f"{found.restart_seconds:.2f} s")
    table.add_row("disk space", megabytes(found.disk_bytes))
    table.add_row("peak memory", megabytes(found.peak_memory_bytes))
    table.add_row("peak memory after the restart", megabytes(found.peak_memory_after_restart_bytes))
    console.print(table, "", comparisons_table(found.comparisons))


def comparisons_table(comparisons: Sequence[Comparison]) -> Table:
    table = plain_table(f"Random keys; in brackets with {SMALL_ITEMS:,} items")
    table.add_column("load", no_wrap=True)
    for name in ("items", "requests/s", "ratio", "p50 ms", "p99 ms", "CPU µs"):
        table.add_column(name, justify="right", no_wrap=True)
    for each in sorted(comparisons, key=lambda each: each.operation):
        table.add_row(
            f"{each.operation} × {each.connections}",
            f"{each.items:,}",
            f"{each.large.rate:,.0f} ({each.small.rate:,.0f})",
            f"{each.ratio:.2f}",
            f"{each.large.p50_ms:.2f}",
            f"{each.large.p99_ms:.2f}",
            f"{each.large.server_us:,.0f} ({each.small.server_us:,.0f})",
        )
    return table


def megabytes(size: int) -> str:
    return f"{size / 1e6:,.0f} MB"
