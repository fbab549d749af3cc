"""`trinamo split` chooses its table, and says what has happened if the split takes long."""

import socket

import boto3
import pytest

from cli.calls import error_of, output_of
from testing.test_triggers import table
from trinamo.testing import cluster_in_thread


def test_a_split_that_takes_long_is_not_called_a_missing_cluster(monkeypatch):
    monkeypatch.setattr("trinamo.cli.admin.split.WAIT_S", 0.01)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        assert "the split is not complete after" in error_of("split", "orders", "--endpoint", url, status=1)
    assert "no cluster responds" in error_of("split", "orders", "--endpoint", url, status=1)


@pytest.mark.slow
def test_the_account_and_the_region_choose_among_tables_of_one_name():
    places = [("1" * 12, "eu-west-1"), ("2" * 12, "us-east-1"), ("2" * 12, "eu-west-1")]
    with cluster_in_thread(nodes=1) as cluster:
        for account, region in places:
            session = boto3.Session(account, "any", region_name=region)
            session.client("dynamodb", endpoint_url=cluster.url).create_table(**table())
        chosen = "--account", account, "--region", region
        output_of("split", "orders", "--key", '{"id": {"S": "m"}}', *chosen, "--endpoint", cluster.url)
        found = [(each["account"], each["region"]) for each in cluster.describe()["partitions"][1:]]
    assert [found.count(each) for each in places] == [1, 1, 2]
