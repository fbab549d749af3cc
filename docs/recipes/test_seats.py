"""Two guests want one seat, and a lost response turns both away. `--runxfail` prints the timeline."""

import boto3
import pytest

from trinamo.testing import simulate

SEATS = {
    "TableName": "seats",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
seats = boto3.resource("dynamodb", region_name="us-east-1").Table("seats")


def book(name):
    try:
        seats.put_item(Item={"id": "12A", "guest": name}, ConditionExpression="attribute_not_exists(id)")
    except seats.meta.client.exceptions.ConditionalCheckFailedException:
        return "taken"
    return "booked"


@pytest.mark.xfail(raises=AssertionError, strict=True, reason="a retry fails on its own write")
@simulate(tables=[SEATS])
def test_somebody_gets_the_seat(sim):
    ann, bob = sim.together(lambda: book("Ann"), lambda: book("Bob"))
    assert (ann.result, bob.result) != ("taken", "taken")
