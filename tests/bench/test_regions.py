"""The benchmark of a table with a replica."""

import json

import pytest
from click.testing import CliRunner

from trinamo.selfcheck.bench.cli import bench


@pytest.mark.soak  # two servers, and five processes for the load
def test_the_replica_gets_the_writes_that_are_counted():
    result = CliRunner().invoke(bench, ["regions", "--seconds", "0.3", "--rounds", "1", "--json"])
    assert result.exit_code == 0, result.output
    found = json.loads(result.stdout)
    assert found["plain"]["arrived"] is None
    assert found["at_half"]["arrived"] == 1
    assert found["at_half"]["lag_ms"] > 0
    assert found["ratio"] == found["replicated"]["rate"] / found["plain"]["rate"]
