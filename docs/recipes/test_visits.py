"""The complete example of docs/bugs/faults.md."""

import boto3
import pytest

PAGES = {
    "TableName": "pages",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.mark.dynamodb(tables=[PAGES])
def test_a_lost_response_counts_twice(dynamodb_faults):
    pages = boto3.resource("dynamodb").Table("pages")
    fault = dynamodb_faults.lost_answer(operation="UpdateItem", count=1)
    pages.update_item(
        Key={"id": "home"}, UpdateExpression="ADD visits :n", ExpressionAttributeValues={":n": 1}
    )
    assert fault.fired == 1
    assert pages.get_item(Key={"id": "home"})["Item"]["visits"] == 2
