"""The benchmark of a large table, with a small one."""

import json
from pathlib import Path

import pytest
from rich.console import Console

from trinamo.selfcheck.bench.benchmarks import large
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed

SHORT = large.Plan(connections=2, seconds=0.02, rounds=1, warm=True)


def test_a_table_is_measured_at_the_powers_of_ten_that_it_has_not_passed() -> None:
    assert large.sizes(0, 1_000) == [1_000]
    assert large.sizes(0, 200_000) == [10_000, 100_000, 200_000]
    assert large.sizes(150_000, 10**7) == [10**6, 10**7]
    assert large.sizes(10**7, 10**7) == [10**7]


@pytest.mark.soak
@pytest.mark.slow
def test_a_table_is_loaded_compared_and_scanned_after_a_restart(capsys: pytest.CaptureFixture[str]) -> None:
    found = large.measure(1_030, None, SHORT, lambda _: None)
    assert found.items == found.load.items == found.scan.items == 1_025
    assert [each.operation for each in found.comparisons] == ["get", "query", "put"]
    assert json.loads(large.as_json(found))["disk_bytes"] > 3 * 1_025 * 60
    large.show(found, Console())
    assert "1,025 small items" in capsys.readouterr().out


@pytest.mark.soak
def test_a_later_run_continues_with_the_table_in_its_directory(tmp_path: Path) -> None:
    assert large.measure(2_000, tmp_path, SHORT, print).load.items == 2_000
    assert large.measure(2_000, tmp_path, SHORT, print).load.items == 0
    with pytest.raises(BenchmarkFailed, match="already has 2,000 items"):
        large.measure(1_000, tmp_path, SHORT, print)
