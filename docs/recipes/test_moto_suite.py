"""A suite for moto. It passes on moto, and unchanged with `pytest --trinamo`."""

import boto3
import pytest
from moto import mock_aws

ORDERS = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.fixture
def orders():
    with mock_aws():
        yield boto3.resource("dynamodb", "us-east-1").create_table(**ORDERS)


def test_an_order_has_an_invoice(orders):
    orders.put_item(Item={"id": "a"})  # Trinamo
    boto3.client("s3", "us-east-1").create_bucket(Bucket="invoices")  # moto
    assert orders.scan()["Count"] == 1


@pytest.mark.skipif("not config.getoption('--trinamo')", reason="moto has the table")
def test_a_throttled_write_is_retried(orders, dynamodb_faults):
    fault = dynamodb_faults.throttle(table="orders", count=1)
    orders.put_item(Item={"id": "a"})
    assert fault.fired == 1
