"""The benchmark of a backfill, with a small table."""

import json

import pytest
from rich.console import Console

from figures.tables import BENCHMARKS
from trinamo.selfcheck.bench.benchmarks import backfill


@pytest.mark.slow
def test_both_clients_change_every_item(capsys):
    found = backfill.measure(510, lambda _: None)
    assert [(each.client, each.items) for each in found] == [("boto3", 50), ("trinamo", 50), ("trinamo", 500)]
    assert all(each.cpu_seconds > 0 and each.peak_memory_bytes > 10**7 for each in found)
    assert "| boto3" in BENCHMARKS["backfill"].render(json.loads(backfill.as_json(found)))
    backfill.show(found, Console())
    assert "boto3 loop" in capsys.readouterr().out
