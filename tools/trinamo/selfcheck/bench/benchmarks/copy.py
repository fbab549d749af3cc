"""What `trinamo copy` takes, with its verification, between two servers of one node on disk."""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Final

import attrs
from rich.console import Console

from trinamo.selfcheck.bench.benchmarks import large
from trinamo.selfcheck.bench.harness import readings, systems
from trinamo.selfcheck.bench.harness.rounds import Progress
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System
from trinamo.selfcheck.bench.report import plain_table

CONNECTIONS: Final = 16  # for loading the source


@attrs.frozen
class Copied:
    """One run of the command. The CPU time and the memory are its own."""

    items: int
    seconds: float
    cpu_seconds: float
    peak_memory_bytes: int


def measure(items: int, progress: Progress) -> list[Copied]:
    """Raises `BenchmarkFailed`."""
    found: list[Copied] = []
    with (
        tempfile.TemporaryDirectory(prefix="trinamo-") as directory,
        systems.trinamo("--nodes", "1", "--data", str(Path(directory, "source"))) as source,
        systems.trinamo("--nodes", "1", "--data", str(Path(directory, "target"))) as target,
    ):
        readings.open_table(source)
        loaded = 0
        for size in items // 10, items:
            count = size - size % readings.PER_SENSOR
            large.load(source, loaded, count, CONNECTIONS, progress)
            loaded = count
            progress(f"copy of {count:,} items")
            found.append(_copy(source, target, count, Path(directory, "state.json")))
    return found


def _copy(source: System, target: System, items: int, state: Path) -> Copied:
    urls = [f"http://{each.host}:{each.port}" for each in (source, target)]
    options = "--table", f"{readings.TABLE}=copy-{items}", "--state", str(state)
    begin = time.perf_counter()
    command = [sys.executable, *systems.MAIN, "copy", *urls, *options]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8"
    ) as process:
        assert process.stdout is not None
        said = process.stdout.read()
        _, status, used = os.wait4(process.pid, 0)
    if status or json.loads(said.splitlines()[-1])["items"] != items:
        raise BenchmarkFailed(f"the copy of {items:,} items has failed: {said}")
    return Copied(items, time.perf_counter() - begin, used.ru_utime + used.ru_stime, used.ru_maxrss * 1024)


def as_json(found: list[Copied]) -> str:
    return json.dumps([attrs.asdict(each) for each in found], indent=2)


def show(found: list[Copied], console: Console) -> None:
    table = plain_table("trinamo copy, with its verification")
    for name in ("items", "seconds", "CPU µs/item", "peak memory"):
        table.add_column(name, justify="right")
    for each in found:
        cpu_us = each.cpu_seconds / each.items * 1e6
        table.add_row(
            f"{each.items:,}",
            f"{each.seconds:,.1f}",
            f"{cpu_us:,.0f}",
            large.megabytes(each.peak_memory_bytes),
        )
    console.print(table)
