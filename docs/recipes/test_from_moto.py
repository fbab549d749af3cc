"""The complete example of docs/testing/moto.md."""

import unittest

import boto3
from moto import mock_aws

from trinamo.testing import mock_dynamodb

ORDERS = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
dynamodb = boto3.resource("dynamodb", region_name="us-east-1")  # made at import, as in many applications
orders = dynamodb.Table("orders")


@mock_dynamodb
class TestOrders(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        dynamodb.create_table(**ORDERS)

    def test_an_order_is_stored(self):
        orders.put_item(Item={"id": "a"})
        assert orders.scan()["Count"] == 1


@mock_aws
@mock_dynamodb(tables=[ORDERS])
def test_s3_stays_on_moto():
    boto3.client("s3", region_name="us-east-1").create_bucket(Bucket="invoices")
    orders.put_item(Item={"id": "a"})


def test_a_throttled_write_is_retried():
    with mock_dynamodb(tables=[ORDERS]) as cluster:
        fault = cluster.faults.throttle(operation="PutItem", count=1)
        orders.put_item(Item={"id": "a"})
        assert fault.fired == 1
