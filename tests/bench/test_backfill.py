"""The benchmark of a backfill, with a small table."""

import json

import pytest
from rich.console import Console

from figures.tables import BENCHMARKS
from toolchains import needs
from trinamo.selfcheck.bench.benchmarks import backfill


@pytest.mark.soak
@pytest.mark.slow
@needs("node")
def test_each_way_changes_every_item(capsys):
    found = backfill.measure(510, lambda _: None)
    ways = "trinamo", "expression", "python", "node"
    expected = [("boto3", 50), *((way, items) for items in (50, 500) for way in ways)]
    assert [(each.client, each.items) for each in found] == expected
    assert all(each.cpu_seconds > 0 and each.peak_memory_bytes > 10**7 for each in found)
    assert "| boto3" in BENCHMARKS["backfill"].render(json.loads(backfill.as_json(found)))
    backfill.show(found, Console())
    assert "boto3 loop" in capsys.readouterr().out
