"""`trinamo bench client-cpu`."""

import io
import json
from pathlib import Path

import pytest
from click.testing import CliRunner
from rich.console import Console

from trinamo.selfcheck.bench.benchmarks import client_cpu
from trinamo.selfcheck.bench.cli import bench
from trinamo.selfcheck.bench.harness.client_worker import STEPS

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.soak
@pytest.mark.slow
def test_every_checkout_is_measured_and_missing_peers_are_named(tmp_path):
    arguments = ["client-cpu", "--turns", "1", "--also", str(ROOT), "--cache", str(tmp_path), "--json"]
    result = CliRunner().invoke(bench, arguments)
    assert result.exit_code == 0, result.output
    found = json.loads(result.stdout)
    assert {*found["cpu_us"], *found["skipped"]} == {"trinamo", f"trinamo@{ROOT.name}", *client_cpu.PEERS}
    assert list(found["cpu_us"]["trinamo"]) == list(STEPS)
    assert all(time > 0 for time in found["cpu_us"]["trinamo"].values())


def test_the_table_compares_dataclasses_with_dicts():
    times = {
        "trinamo": dict(zip(STEPS, (1, 2, 400, 500, 900, 950), strict=True)),
        "aiodynamo": dict.fromkeys(STEPS[:3], 7),
    }
    shown = io.StringIO()
    client_cpu.show(times, ["aioboto3"], Console(file=shown))
    *_, ratio, missing = shown.getvalue().splitlines()
    assert ratio.split()[-2:] == ["1.25", "-"]
    assert missing == "aioboto3 is not installed: use --install-peers"
