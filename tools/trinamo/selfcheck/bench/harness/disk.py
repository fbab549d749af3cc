"""The latency of the disk itself. A write with `--data` waits for syncs, so no server can be faster."""

import os
import tempfile
import time
from pathlib import Path
from typing import Final

import attrs

from trinamo.selfcheck.bench.harness.generator import percentile_ms

RECORD: Final = bytes(512)  # about one trade in a write-ahead log


@attrs.frozen
class Syncs:
    """The latencies of appending to a file and syncing it."""

    p50_ms: float
    p99_ms: float


def measure_syncs(directory: Path, rate: float, seconds: float) -> Syncs:
    """Append and sync at a rate, or as fast as the disk allows. A latency begins with the append."""
    latencies: list[float] = []
    with tempfile.TemporaryFile(dir=directory, buffering=0) as file:
        start = time.perf_counter()
        while (began := time.perf_counter()) < start + seconds or not latencies:
            file.write(RECORD)
            os.fdatasync(file.fileno())
            latencies.append(time.perf_counter() - began)
            time.sleep(max(0.0, start + len(latencies) / rate - time.perf_counter()))
    latencies.sort()
    return Syncs(percentile_ms(latencies, 0.50), percentile_ms(latencies, 0.99))
