"""The client in a simulation: its counts are correct, and a seed repeats the run."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from client import simulated
from client.simulated import WRITERS, WRITES

TESTS = Path(__file__).resolve().parents[1]
SECONDS_MAX = 300  # it takes a few


def play(seed: str, hash_seed: str) -> Any:
    ended = subprocess.run(
        [sys.executable, simulated.__file__, seed],
        env={**os.environ, "PYTHONPATH": str(TESTS), "PYTHONHASHSEED": hash_seed},
        capture_output=True,
        text=True,
        timeout=SECONDS_MAX,
        check=False,
    )
    assert ended.returncode == 0, ended.stderr
    return json.loads(ended.stdout)


@pytest.mark.slow
def test_a_client_counts_correctly_through_a_crash_and_a_seed_repeats_the_run() -> None:
    results = play("client/1", "1")
    assert results["done"] + results["unknown"] == WRITERS * WRITES
    assert results["unknown"] > 0  # requests that were in the gateway when it crashed
    assert results["done"] <= results["count"] <= results["done"] + results["unknown"]
    assert float(results["lines"][-1].split()[0]) > 20
    assert play("client/1", "2") == results
    assert play("client/2", "1")["lines"] != results["lines"]
