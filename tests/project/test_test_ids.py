"""The ids of tests are the same in every process and at any time, because pytest-xdist refuses workers whose tests differ."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.soak  # pytest-xdist compares the IDs of its workers in each run
@pytest.mark.slow
def test_another_process_finds_the_same_test_ids(request: pytest.FixtureRequest) -> None:
    """The other process collects the tests later and with another hash seed."""
    here = {item.nodeid for item in request.session.items}
    files = sorted({nodeid.split("::")[0] for nodeid in here})
    collected = subprocess.run(
        [sys.executable, "-m", "pytest", "--collect-only", "-q", "-p", "no:cacheprovider", *files],
        cwd=ROOT,
        env={**os.environ, "PYTHONHASHSEED": "4711", "PYTEST_ADDOPTS": ""},
        capture_output=True,
        text=True,
        check=True,
    )
    assert here - set(collected.stdout.splitlines()) == set()
