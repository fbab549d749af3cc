"""What chaos and advice cost: a suite of tests is timed with and without both flags, in turn."""

import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from trinamo.selfcheck.bench.harness.rounds import Progress
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed

_PLUGIN = """
import pathlib, time, pytest

@pytest.hookimpl(wrapper=True, tryfirst=True)  # outermost, so that it includes the second pass of chaos
def pytest_runtestloop():
    begin = time.perf_counter()
    try:
        return (yield)
    finally:
        pathlib.Path(__file__).with_name("seconds").write_text(str(time.perf_counter() - begin))
"""


class Timing(NamedTuple):
    """`tests_s` leaves out the start of pytest and the imports, which a large suite would not notice."""

    whole_s: float
    tests_s: float
    tests: int
    failed: int


def measure(folder: Path, arguments: Sequence[str], rounds: int, progress: Progress) -> tuple[Timing, Timing]:
    """Return the medians without and with the flags. Raises `BenchmarkFailed`."""
    runs: tuple[list[Timing], list[Timing]] = [], []
    for number in range(rounds):
        progress(f"round {number + 1} of {rounds}")
        runs[0].append(_time(folder, arguments))
        runs[1].append(_time(folder, [*arguments, "--dynamodb-chaos", "--dynamodb-advice"]))
    usual, disturbed = (Timing(*map(statistics.median_low, zip(*each, strict=True))) for each in runs)
    return usual, disturbed


def _time(folder: Path, arguments: Sequence[str]) -> Timing:
    with tempfile.TemporaryDirectory() as own:
        Path(own, "trinamo_timer.py").write_text(_PLUGIN, encoding="utf-8")
        start = f"import sys, pytest; sys.path[1:1] = [{own!r}]; sys.exit(pytest.main())"
        options = ["-q", "-p", "no:cacheprovider", "-p", "trinamo_timer", f"--junitxml={own}/junit.xml"]
        begin = time.perf_counter()
        ended = subprocess.run(
            [sys.executable, "-c", start, *options, *arguments],
            cwd=folder,
            capture_output=True,
            encoding="utf-8",
            check=False,
        )
        seconds = time.perf_counter() - begin
        if ended.returncode not in (0, 1) or not Path(own, "seconds").exists():
            raise BenchmarkFailed(
                f"pytest ran no tests in {folder}: {(ended.stdout + ended.stderr)[-500:].strip()}"
            )
        if refusal := re.search(r"^error: (--dynamodb-\w+ examined no test)", ended.stdout, re.MULTILINE):
            raise BenchmarkFailed(f"{refusal[1]} in {folder}, so there is nothing to time")
        suite = ElementTree.parse(f"{own}/junit.xml").getroot()[0].attrib
        return Timing(
            seconds,
            float(Path(own, "seconds").read_text(encoding="utf-8")),
            int(suite["tests"]),
            int(suite["failures"]),
        )
