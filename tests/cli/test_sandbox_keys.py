"""A test's subprocess has the keys of its sandbox. Its commands leave the rest of the server alone."""

import pytest

from cli.calls import error_of, output_of
from testing.test_every_client import NOTES
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.running import RunningCluster

pytestmark = pytest.mark.slow


def test_a_command_with_the_key_of_a_sandbox_does_not_change_the_whole_server(monkeypatch):
    with cluster_in_thread(nodes=1) as server:
        empty = server.snapshot()
        server.request("CreateTable", NOTES)
        sandbox = RunningCluster(server.url, None, "us-east-1").control("POST", "sandboxes")
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", sandbox["AccessKeyId"])
        monkeypatch.setenv("TRINAMO_URL", server.url)
        for command in "reset", "reset --region us-east-1", f"restore {empty}", "clock --advance 30d":
            assert "is the key of a sandbox" in error_of(*command.split(), status=1)
        output_of("reset", "--account", sandbox["id"])
        assert output_of("clock", "--json") == ['{"offset_s": 0.0}']
        assert server.request("ListTables", {})["TableNames"] == ["notes"]
