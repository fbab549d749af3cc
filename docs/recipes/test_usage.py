"""The complete example of docs/dynamodb/usage.md."""

import boto3
import pytest

ORDERS = {
    "TableName": "orders",
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.mark.dynamodb(tables=[ORDERS])
def test_an_order_is_cheap(dynamodb_cluster):
    orders = boto3.resource("dynamodb").Table("orders")
    with dynamodb_cluster.usage() as used:
        orders.put_item(Item={"id": "a", "note": "x" * 1500})
        orders.get_item(Key={"id": "a"})
    assert (used.write_units, used.read_units) == (2, 0.5)
    assert used.requests <= 2
    assert used.scans == 0
    assert used.cost * 1_000_000 < 1.50
