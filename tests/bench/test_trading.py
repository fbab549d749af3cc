"""A short run of the trading benchmark."""

import json

import pytest
from click.testing import CliRunner

from trinamo.selfcheck.bench.cli import bench


@pytest.mark.slow
def test_totals_of_index_and_stream_are_exact() -> None:
    result = CliRunner().invoke(bench, ["trading", "--trades", "500", "--json"])
    assert result.exit_code == 0, result.output
    [row] = json.loads(result.stdout)["rows"]
    assert row["index_exact"]
    assert row["stream_exact"]
    assert row["rate"] > 0
