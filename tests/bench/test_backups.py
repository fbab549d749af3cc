"""The benchmark of backups, with a small table."""

import json

import pytest
from rich.console import Console

from trinamo.selfcheck.bench.benchmarks import backups, large


@pytest.mark.soak
@pytest.mark.slow
def test_a_table_is_copied_in_every_way(capsys):
    found = backups.measure(510, large.Plan(connections=2, seconds=0.02, rounds=1), lambda _: None)
    assert [each.work.items for each in found.copies] == [500] * 5
    assert all(each.longest_get_ms > 0 and each.peak_memory_bytes > 10**7 for each in found.copies)
    assert json.loads(backups.as_json(found))["put_ratio"] > 0
    backups.show(found, Console())
    assert "restore to a time" in capsys.readouterr().out
