"""`trinamo bench triggers` passes a backlog through a real handler of each language."""

import json

import pytest
from click.testing import CliRunner

from toolchains import needs
from trinamo.selfcheck.bench.cli import bench


@pytest.mark.soak
@pytest.mark.slow
@needs("node")
def test_both_handlers_are_measured():
    result = CliRunner().invoke(bench, ["triggers", "--records", "100", "--rounds", "1", "--json"])
    assert result.exit_code == 0, result.output
    rows = json.loads(result.stdout)
    assert [(row["handler"], row["records"]) for row in rows] == [("Python", 100), ("Node.js", 100)]
    assert all(row["small_s"] > 0 and row["large_s"] > 0 for row in rows)
