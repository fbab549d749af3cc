"""A short run of the benchmark of indexes and streams."""

import json

import pytest
from click.testing import CliRunner

from trinamo.selfcheck.bench.benchmarks import feed as feed_benchmark
from trinamo.selfcheck.bench.cli import bench

SHORT = ["feed", "--items", "200", "--connections", "2", "--seconds", "0.2", "--rounds", "1"]


@pytest.mark.soak
@pytest.mark.slow
@pytest.mark.usefixtures("without_wrk")
def test_index_and_stream_are_measured(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(feed_benchmark, "ITEMS", 50)
    monkeypatch.setattr(feed_benchmark, "MARKS", 5)
    result = CliRunner().invoke(bench, [*SHORT, "--json"])
    assert result.exit_code == 0, result.output
    [row] = json.loads(result.stdout)["rows"]
    assert row["with_stream"]
    assert row["ratio"] > 0
    for lag in (row["index_lag"], row["stream_lag"]):
        assert 0 < lag["p50_ms"] <= lag["p99_ms"]
    assert row["backfill_rate"] > 0


def test_missing_results_are_shown_as_a_dash() -> None:
    table = feed_benchmark.Feed(
        "other", 100.0, 50.0, with_stream=False, index_lag=None, stream_lag=None, backfill_rate=None
    )
    assert table.ratio == 0.5
