"""The complete example of docs/dynamodb/triggers.md."""

from decimal import Decimal

import boto3
import pytest
from boto3.dynamodb.types import TypeDeserializer

TRADES = {
    "TableName": "trades",
    "AttributeDefinitions": [
        {"AttributeName": "user", "AttributeType": "S"},
        {"AttributeName": "at", "AttributeType": "S"},
    ],
    "KeySchema": [
        {"AttributeName": "user", "KeyType": "HASH"},
        {"AttributeName": "at", "KeyType": "RANGE"},
    ],
    "BillingMode": "PAY_PER_REQUEST",
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
}
read = TypeDeserializer().deserialize
totals: dict[str, Decimal] = {}


def add_up(event, context):
    """A Lambda function as you would deploy it."""
    for record in event["Records"]:
        for image, sign in (("NewImage", 1), ("OldImage", -1)):
            if trade := record["dynamodb"].get(image):
                ticker = read(trade["ticker"])
                totals[ticker] = totals.get(ticker, Decimal()) + sign * read(trade["amount"])


@pytest.mark.dynamodb(tables=[TRADES])
def test_totals_follow_the_trades(dynamodb_cluster):
    trades = boto3.resource("dynamodb").Table("trades")
    trigger = dynamodb_cluster.trigger("trades", add_up)
    for number in range(20):
        trades.put_item(
            Item={"user": "ada", "at": f"{number:04}", "ticker": "AMZN", "amount": Decimal("1.25")}
        )
    dynamodb_cluster.faults.crash("n1")
    trades.delete_item(Key={"user": "ada", "at": "0000"})
    trigger.caught_up()
    assert totals == {"AMZN": Decimal("23.75")}


def fails_on_seven(event):
    if any(record["dynamodb"]["Keys"]["at"]["S"] == "7" for record in event["Records"]):
        raise ValueError("seven")


@pytest.mark.dynamodb(tables=[TRADES])
def test_a_record_that_always_fails_is_discarded(dynamodb_cluster):
    notes = []
    trigger = dynamodb_cluster.trigger(
        "trades", fails_on_seven, retries=2, bisect_on_error=True, on_failure=notes.append
    )
    trades = boto3.resource("dynamodb").Table("trades")
    for number in range(10):
        trades.put_item(Item={"user": "ada", "at": f"{number}"})
    trigger.caught_up()
    assert trigger.statistics.records == 9
    assert notes[0]["requestContext"]["condition"] == "RetryAttemptsExhausted"
