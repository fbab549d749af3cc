"""`trinamo bench simulate`."""

import json

import pytest
from click.testing import CliRunner

from trinamo.selfcheck.bench.cli import bench


@pytest.mark.soak
@pytest.mark.slow
def test_each_client_is_measured_on_one_and_three_nodes():
    result = CliRunner().invoke(bench, ["simulate", "--runs", "3", "--rounds", "1", "--json"])
    assert result.exit_code == 0, result.output
    rows = json.loads(result.stdout)
    assert [(each["client"], each["nodes"]) for each in rows] == [
        (client, nodes) for client in ("trinamo.client", "boto3") for nodes in (1, 3)
    ] + [("boto3, 20 tables from fixtures", 1)]
    assert all(each["runs_per_cpu_s"] > 0 for each in rows)
