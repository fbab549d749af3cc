"""Further examples for docs/testing/pytest.md."""

import time

import boto3
import pytest
from freezegun import freeze_time

from trinamo.testing import cluster_in_thread

ORDERS = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.mark.dynamodb(tables=[ORDERS])
def test_boto3_finds_the_cluster(dynamodb_url):
    """Requests are routed to the cluster, so the code under test needs no endpoint."""
    db = boto3.client("dynamodb")
    db.put_item(TableName="orders", Item={"id": {"S": "a"}})
    assert db.scan(TableName="orders")["Count"] == 1


@pytest.mark.dynamodb(tables=[ORDERS])
def test_the_sdk_retries_throttled_requests(dynamodb_url, dynamodb_faults):
    fault = dynamodb_faults.throttle(table="orders", count=2)
    boto3.client("dynamodb").put_item(TableName="orders", Item={"id": {"S": "a"}})
    assert fault.fired == 2


@pytest.mark.dynamodb(tables=[ORDERS])
def test_no_data_is_lost_in_a_failover(dynamodb_cluster):
    db = boto3.client("dynamodb")
    db.put_item(TableName="orders", Item={"id": {"S": "a"}})
    dynamodb_cluster.faults.crash("n1")
    assert "Item" in db.get_item(TableName="orders", Key={"id": {"S": "a"}}, ConsistentRead=True)


@pytest.mark.dynamodb(tables=[ORDERS])
def test_a_snapshot_can_be_restored(dynamodb_cluster):
    db = boto3.client("dynamodb")
    db.put_item(TableName="orders", Item={"id": {"S": "a"}})
    snapshot = dynamodb_cluster.snapshot()
    db.delete_item(TableName="orders", Key={"id": {"S": "a"}})
    dynamodb_cluster.restore(snapshot)
    assert db.scan(TableName="orders")["Count"] == 1


@pytest.mark.dynamodb(tables=[ORDERS])
def test_an_item_expires(dynamodb_cluster):
    db = boto3.client("dynamodb")
    ttl = {"Enabled": True, "AttributeName": "expires"}
    db.update_time_to_live(TableName="orders", TimeToLiveSpecification=ttl)
    with freeze_time("2030-01-01"):
        db.put_item(TableName="orders", Item={"id": {"S": "a"}, "expires": {"N": f"{time.time() + 60}"}})
        dynamodb_cluster.clock.advance(120)
        assert db.scan(TableName="orders")["Count"] == 0


def test_a_separate_cluster():
    with cluster_in_thread() as cluster:
        db = boto3.client("dynamodb", endpoint_url=cluster.url)
        assert db.list_tables()["TableNames"] == []
