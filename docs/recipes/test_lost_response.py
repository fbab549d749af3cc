"""A response is lost, so boto3 sends the write again, and it takes effect twice."""

from pathlib import Path

import boto3
import pytest

TRADES = Path(__file__).parent / "trades/template.yaml"


@pytest.mark.dynamodb(tables=[TRADES])
def test_a_lost_response_adds_twice(dynamodb_faults):
    trades = boto3.resource("dynamodb").Table("trades")
    dynamodb_faults.lost_answer(operation="UpdateItem", count=1)
    trades.update_item(
        Key={"id": "t1"}, UpdateExpression="ADD shares :n", ExpressionAttributeValues={":n": 1}
    )
    assert trades.get_item(Key={"id": "t1"})["Item"]["shares"] == 2
