"""Counts the machine instructions that a server executes for a request, with Valgrind.

A time depends on what else the machine does. This count does not: two runs differ by less than a hundredth. It leaves out
the kernel and the garbage collector, includes a minimal client, and says nothing about waits.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import attrs

from trinamo.selfcheck.bench.harness import payload
from trinamo.selfcheck.bench.harness.rounds import Progress, Workload
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, source_of

SERVER: Final = Path(__file__).parents[1] / "harness" / "counted_server.py"
ITEMS: Final = 256
REQUESTS: Final = 2_048  # of each operation, in one second of the server's clock
LARGE_REQUESTS: Final = 256  # of the operations in `LARGE`
LARGE: Final = frozenset({"query", "batch", "transact", "transact-get", "transact-2", "transact-10"})
CONNECTIONS: Final = 16
SECONDS_MAX: Final = 1_800.0
_OPERATION: Final = re.compile(r"^desc: Trigger: dump (.+)$", re.MULTILINE)
_TOTAL: Final = re.compile(r"^(?:summary|totals): (\d+)", re.MULTILINE)


@attrs.frozen
class Instructions:
    """The instructions for one request of an operation."""

    system: str
    operation: str
    count: float
    ratio: float
    """This count, divided by that of the first system."""


def measure(
    operations: Sequence[str], checkouts: Sequence[Path | None], progress: Progress
) -> list[Instructions]:
    """Count the instructions of all operations with the source of each checkout, None for this one."""
    if shutil.which("valgrind") is None:
        raise BenchmarkFailed("this needs valgrind, which is not installed")
    requests = json.dumps(requests_of(operations))
    first: dict[str, float] = {}
    found: list[Instructions] = []
    for checkout in checkouts:
        name, environment = source_of(checkout)
        progress(f"counting the instructions of {name}")
        with tempfile.TemporaryDirectory() as directory:
            _run(name, Path(directory), requests, environment)
            counts = dict(
                read_count(path.read_text(errors="replace", encoding="utf-8"))
                for path in Path(directory).iterdir()
            )
        for operation in operations:
            count = counts[operation] / count_of(operation)
            ratio = count / first.setdefault(operation, count)
            found.append(Instructions(name, operation, count, ratio))
    return found


def requests_of(operations: Sequence[str]) -> tuple[list[str], dict[str, list[str]], int]:
    """Return the arguments of `trinamo.selfcheck.bench.harness.counted_server.perform`."""
    workloads = [Workload(operation, ITEMS) for operation in operations]
    setup: list[str] = []
    for preload in dict.fromkeys(workload.preload.operation for workload in workloads):
        setup += [_render("CreateTable", declaration) for declaration in payload.TABLES[preload]]
        setup += [_render("PutItem", body) for body in payload.bodies(preload, ITEMS)]
    counted = {
        operation: [
            _render(payload.TARGETS[operation], body).replace(payload.TOKEN, _token(operation, number))
            for number, body in zip(range(count_of(operation)), _repeated(operation), strict=False)
        ]
        for operation in operations
    }
    return setup, counted, CONNECTIONS


def count_of(operation: str) -> int:
    """Return the number of requests that are counted."""
    return LARGE_REQUESTS if operation in LARGE else REQUESTS


def _repeated(operation: str) -> Any:
    while True:  # a few batches have all items
        yield from payload.bodies(operation, ITEMS)


def _token(operation: str, number: int) -> str:
    """No two transactions of a run may have the same token."""
    return str(int(payload.TOKEN) + 1 + payload.OPERATIONS.index(operation) * REQUESTS + number)


def _render(target: str, body: Mapping[str, object]) -> str:
    return payload.render(target, body, "127.0.0.1").decode()


def _run(name: str, directory: Path, requests: str, environment: Mapping[str, str] | None) -> None:
    command = [
        "valgrind",
        "--tool=callgrind",
        "--instr-atstart=no",
        f"--callgrind-out-file={directory / 'counts'}",
        sys.executable,
        "-P",  # the modules of this directory are not for import
        str(SERVER),
    ]
    ended = subprocess.run(
        command,
        input=requests,
        capture_output=True,
        encoding="utf-8",
        timeout=SECONDS_MAX,
        env={**(environment or os.environ), "PYTHONHASHSEED": "0"},
        check=False,
    )
    if ended.returncode:
        reason = [line for line in ended.stderr.splitlines() if not line.startswith("==")][-1:]
        raise BenchmarkFailed(f"{name}: {' '.join(reason) or 'valgrind failed'}")


def read_count(text: str) -> tuple[str, int]:
    """Return the operation and the number of instructions of a file that Callgrind has written."""
    operation, total = _OPERATION.search(text), _TOTAL.search(text)
    return ("" if operation is None else operation[1]), (0 if total is None else int(total[1]))
