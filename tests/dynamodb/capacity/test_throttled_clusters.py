"""Throttling as users switch it on: with `mock_dynamodb`, and with the flags of a server whose nodes are processes."""

import json
from concurrent.futures import ThreadPoolExecutor

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

from dynamodb.facts import fact
from dynamodb.support.scaling import named, policy
from dynamodb.support.server import serving
from trinamo.testing import cluster_in_thread, mock_dynamodb
from trinamo.testing.clusters.running import RunningCluster

TABLE = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1},
}


def connect(url, attempts=1):
    retries = Config(retries={"mode": "legacy", "total_max_attempts": attempts})
    keys = {"aws_access_key_id": "key", "aws_secret_access_key": "secret"}
    return boto3.client("dynamodb", "us-east-1", endpoint_url=url, config=retries, **keys)


def put(client, id_, kb=100):
    """Return whether the write was admitted."""
    try:
        client.put_item(TableName="orders", Item={"id": {"S": id_}, "v": {"S": "x" * (kb * 1024 - 20)}})
    except client.exceptions.ProvisionedThroughputExceededException:
        return False
    return True


@fact("throttling.49")
def test_the_sdk_retries_until_the_clock_has_paid_the_debt():
    with cluster_in_thread(nodes=1, throttling=True) as cluster:
        client = connect(cluster.url, attempts=2)
        client.create_table(**TABLE)
        assert put(client, "a", kb=390)
        with pytest.raises(ClientError) as caught:
            client.delete_item(TableName="orders", Key={"id": {"S": "a"}})
        assert caught.value.response["ResponseMetadata"]["RetryAttempts"] == 1
        assert (
            caught.value.response["ThrottlingReasons"][0]["reason"]
            == "TableWriteProvisionedThroughputExceeded"
        )
        cluster.clock.advance("7m")
        assert put(client, "b")


def test_initial_items_are_free_also_in_a_server_that_runs_already(tmp_path):
    path = tmp_path / "initial.json"
    items = [{"id": {"S": str(n)}, "v": {"S": "x" * 9_000}} for n in range(30)]
    path.write_text(json.dumps({"tables": [TABLE], "items": {"orders": items}}))
    with cluster_in_thread(nodes=1, throttling=True) as cluster:
        RunningCluster(cluster.url, None, "us-east-1").load(path)
        assert cluster.request("DescribeTable", {"TableName": "orders"})["Table"]["ItemCount"] == 30
        assert cluster.usage().requests == 0
        assert put(connect(cluster.url), "first")


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"throttling": "yes"}, "throttling of mock_dynamodb must be True or False, not 'yes'"),
        ({"partition_limit": 5}, "partition_limit of mock_dynamodb needs throttling=True"),
        (
            {"throttling": True, "partition_limit": 0},
            "partition_limit of mock_dynamodb must be from 1 to 1000, not 0",
        ),
    ],
)
def test_wrong_options_are_named(options, text):
    with pytest.raises(ValueError, match=text):
        mock_dynamodb(**options)


@pytest.mark.slow
def test_all_processes_share_the_capacity_of_a_table_and_their_load_scales_it():
    with serving("--throttling", "--processes", "--partitions", "3") as server:
        clients = [connect(server.url) for _ in range(6)]  # their connections reach different processes
        clients[0].create_table(**TABLE)
        clients[0].describe_table(TableName="orders")
        server.change("clock", advance="10m")
        with ThreadPoolExecutor(6) as pool:
            admitted = sum(pool.map(lambda n: put(clients[n % 6], str(n)), range(24)))
        assert admitted in (3, 4)  # 300 units, and what the time of the requests adds
        server.change("clock", advance="2m")
        assert put(clients[5], "later")
        cluster = RunningCluster(server.url, "key", "us-east-1")
        limits = {"MinCapacity": 5, "MaxCapacity": 7}
        cluster.request("application-autoscaling:RegisterScalableTarget", named("orders") | limits)
        cluster.request("application-autoscaling:PutScalingPolicy", policy("orders"))
        server.change("clock", advance="5m")
        for _ in range(4):  # a real minute may end in between
            assert all(put(each, "load", kb=60) for each in clients)
            server.change("clock", advance="1m")
        described = clients[0].describe_table(TableName="orders")["Table"]
        assert described["ProvisionedThroughput"]["WriteCapacityUnits"] == 7


@pytest.mark.slow
def test_a_node_that_is_started_by_hand_throttles():
    node = "node", "--id", "n1", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"
    with serving("--throttling", "--partition-limit", "5", subcommand=node) as server:
        client = connect(server.url)
        client.create_table(
            **TABLE | {"ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 999}}
        )
        assert [put(client, "hot", kb=390) for _ in range(2)] == [True, False]
