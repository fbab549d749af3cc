"""The CPU time that async clients take for a call, under asyncio and over HTTP.

Each client runs in a process of its own. The clients take short turns, so that a busy machine affects all alike.
"""

import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final

from rich.console import Console

from trinamo.selfcheck.bench.harness import client_worker, systems
from trinamo.selfcheck.bench.harness.client_worker import STEPS
from trinamo.selfcheck.bench.harness.rounds import Progress
from trinamo.selfcheck.bench.harness.systems import TRINAMO, BenchmarkFailed
from trinamo.selfcheck.bench.report import plain_table

PEERS: Final = ("aiodynamo", "aioboto3")
CALLS_PER_TURN: Final = (50, 50, 10, 10, 10, 10)  # of each step: some tens of milliseconds
TURNS_PER_PROCESS: Final = 4  # two processes with the same code can differ by a tenth

_REQUIREMENTS: Final = ("aiodynamo[aiohttp]", "aioboto3")
_AWS: Final = {
    "AWS_ACCESS_KEY_ID": "bench",
    "AWS_SECRET_ACCESS_KEY": "bench",
    "AWS_DEFAULT_REGION": "us-east-1",
    "AWS_EC2_METADATA_DISABLED": "true",
}

Times = dict[str, dict[str, float]]
"""CPU microseconds of a call, by client and step."""


def install_peers(cache: Path) -> None:
    """Install the peers into an environment of their own. Raises `BenchmarkFailed`."""
    python = _peer_python(cache)
    for link in python.parent.glob("python*"):
        link.unlink()  # venv would keep the links to an earlier Python, whose build may be slower than this one
    for command in (
        [sys.executable, "-m", "venv", str(python.parents[1])],
        [str(python), "-m", "pip", "install", "--quiet", *_REQUIREMENTS],
    ):
        try:
            subprocess.run(
                command, stdout=subprocess.DEVNULL, timeout=systems.INSTALL_SECONDS_MAX, check=True
            )
        except (OSError, subprocess.SubprocessError) as error:
            raise BenchmarkFailed(f"the peers could not be installed: {error}") from None


def measure(
    turns: int, checkouts: Sequence[Path], cache: Path, progress: Progress
) -> tuple[Times, list[str]]:
    """Return the medians of all turns, and the peers that are not installed. Raises `BenchmarkFailed`."""
    python = str(_peer_python(cache)) if _peer_python(cache).exists() else sys.executable
    missing = [peer for peer in PEERS if not _has_package(python, peer)]
    clients = {
        name: (sys.executable, TRINAMO, environment)
        for name, environment in map(systems.source_of, (None, *checkouts))
    }
    clients |= {peer: (python, peer, None) for peer in PEERS if peer not in missing}
    samples: dict[str, dict[str, list[float]]] = {name: {} for name in clients}
    with systems.trinamo("--nodes", "1") as system:
        url = f"http://{system.host}:{system.port}"
        for done in range(0, turns, TURNS_PER_PROCESS):
            progress(f"clients, turn {done + 1} of {turns}")
            with ExitStack() as stack:
                workers = {name: stack.enter_context(_worker(*each, url)) for name, each in clients.items()}
                for name, step, time in _take_turns(workers, min(TURNS_PER_PROCESS, turns - done)):
                    samples[name].setdefault(step, []).append(time)
    medians = {
        name: {step: statistics.median(each) for step, each in steps.items()}
        for name, steps in samples.items()
    }
    return medians, missing


def _take_turns(workers: Mapping[str, subprocess.Popen[str]], turns: int) -> Iterator[tuple[str, str, float]]:
    """Yield the client, the step and the CPU microseconds of a call, for each turn."""
    for turn in range(-1, turns):  # the first one warms up
        for step, count in enumerate(CALLS_PER_TURN):
            for name in list(workers)[:: 1 if turn % 2 else -1]:
                seconds = _ask(name, workers[name], step, count)
                if seconds is not None and turn >= 0:
                    yield name, STEPS[step], seconds / count * 1e6


def show(times: Times, missing: Sequence[str], console: Console) -> None:
    table = plain_table("CPU microseconds of the client for one call")
    table.add_column("call")
    for name in times:
        table.add_column(name, justify="right", overflow="fold")
    for step in STEPS:
        table.add_row(step, *(f"{each[step]:,.0f}" if step in each else "-" for each in times.values()))
    dicts, objects = STEPS[2:4]
    ratios = (f"{each[objects] / each[dicts]:.2f}" if objects in each else "-" for each in times.values())
    table.add_row("dataclasses / dicts", *ratios)
    console.print(table)
    for peer in missing:
        console.print(f"{peer} is not installed: use --install-peers")


def _peer_python(cache: Path) -> Path:
    return cache / "clients" / "bin" / "python"


def _has_package(python: str, name: str) -> bool:
    program = f"import importlib.util, sys; sys.exit(importlib.util.find_spec({name!r}) is None)"
    return subprocess.run([python, "-P", "-c", program], check=False).returncode == 0


@contextmanager
def _worker(
    python: str, client: str, environment: Mapping[str, str] | None, url: str
) -> Iterator[subprocess.Popen[str]]:
    variables = {
        name: value for name, value in (environment or os.environ).items() if not name.startswith("AWS_")
    }
    with (
        tempfile.TemporaryFile("w+", encoding="utf-8") as errors,
        subprocess.Popen(
            [python, "-P", client_worker.__file__, client, url],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=errors,
            encoding="utf-8",
            env=variables | _AWS,
        ) as process,
    ):
        try:
            try:
                systems.first_line(process)
            except BenchmarkFailed as error:
                errors.seek(0)
                reason = errors.read().strip().rpartition("\n")[2] or error
                raise BenchmarkFailed(f"{client} did not start: {reason}") from None
            yield process
        finally:
            process.kill()


def _ask(name: str, worker: subprocess.Popen[str], step: int, count: int) -> float | None:
    assert worker.stdin is not None
    assert worker.stdout is not None
    print(step, count, file=worker.stdin, flush=True)
    answer = worker.stdout.readline().strip()
    if not answer:
        raise BenchmarkFailed(f"{name} failed at {STEPS[step]}")
    return None if answer == "-" else float(answer)
