"""What a backfill takes, beside a boto3 loop with 16 threads that makes the same conditional updates."""

import importlib.util
import json
import os
import shutil
import subprocess
import sys
import time
from typing import Final

import attrs
from rich.console import Console

from trinamo.selfcheck.bench.benchmarks import large
from trinamo.selfcheck.bench.harness import backfill_worker, readings, systems
from trinamo.selfcheck.bench.harness.rounds import Progress
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System
from trinamo.selfcheck.bench.report import plain_table

CONNECTIONS: Final = 16  # for loading the table
_VARIABLES: Final = {
    "AWS_ACCESS_KEY_ID": "bench",
    "AWS_SECRET_ACCESS_KEY": "bench",
    "AWS_DEFAULT_REGION": "us-east-1",
    "AWS_EC2_METADATA_DISABLED": "true",
}


@attrs.frozen
class Backfilled:
    """One run of a program, from its start to its end. The memory is its own, and the CPU time includes its function's process."""

    client: str
    items: int
    seconds: float
    cpu_seconds: float
    peak_memory_bytes: int


def measure(items: int, progress: Progress) -> list[Backfilled]:
    """The slow loop gets only the smaller table, and Node.js is left out if it is not installed. Raises `BenchmarkFailed`."""
    if importlib.util.find_spec("boto3") is None:
        raise BenchmarkFailed("this benchmark compares with boto3, so install it")
    ways = ("trinamo", "expression", "python", *(["node"] if shutil.which("node") else []))
    found: list[Backfilled] = []
    with systems.trinamo() as server:
        readings.open_table(server)
        loaded = 0
        for size, clients in (items // 10, ("boto3", *ways)), (items, ways):
            count = size - size % readings.PER_SENSOR
            large.load(server, loaded, count, CONNECTIONS, progress)
            loaded = count
            for client in clients:
                progress(f"{client} changes {count:,} items")
                found.append(_backfill(server, client, count, f"mark{len(found)}"))
    return found


def _backfill(server: System, client: str, items: int, mark: str) -> Backfilled:
    url = f"http://{server.host}:{server.port}"
    command = [sys.executable, "-P", backfill_worker.__file__, client, url, readings.TABLE, mark]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    begin = time.perf_counter()
    with subprocess.Popen(
        command,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        env=environment | _VARIABLES,
    ) as process:
        assert process.stdout is not None
        said = process.stdout.read()
        _, status, used = os.wait4(process.pid, 0)
    seconds = time.perf_counter() - begin
    if status or (result := json.loads(said.splitlines()[-1]))["items"] != items:
        raise BenchmarkFailed(f"{client} has not changed {items:,} items: {said}")
    return Backfilled(client, items, seconds, used.ru_utime + used.ru_stime, result["peak_memory_bytes"])


def as_json(found: list[Backfilled]) -> str:
    return json.dumps([attrs.asdict(each) for each in found], indent=2)


def show(found: list[Backfilled], console: Console) -> None:
    table = plain_table("A backfill, and a boto3 loop with 16 threads")
    table.add_column("client")
    for name in ("items", "seconds", "CPU µs/item", "peak memory"):
        table.add_column(name, justify="right")
    for each in found:
        table.add_row(
            each.client,
            f"{each.items:,}",
            f"{each.seconds:,.1f}",
            f"{each.cpu_seconds / each.items * 1e6:,.0f}",
            large.megabytes(each.peak_memory_bytes),
        )
    console.print(table)
