"""The complete example of docs/testing/pytest.md."""

import boto3
import pytest

COUNTRIES = {
    "TableName": "countries",
    "AttributeDefinitions": [{"AttributeName": "code", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "code", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
pytestmark = pytest.mark.dynamodb(tables=[COUNTRIES])


@pytest.fixture(scope="module", autouse=True)
def countries(dynamodb_module):
    with boto3.resource("dynamodb").Table("countries").batch_writer() as batch:
        for code in ("DE", "FR", "JP"):
            batch.put_item(Item={"code": code})


@pytest.mark.parametrize("code", ["DE", "JP"])
def test_one_country_can_be_deleted(code):
    table = boto3.resource("dynamodb").Table("countries")
    table.delete_item(Key={"code": code})
    assert table.scan()["Count"] == 2
