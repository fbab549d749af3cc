"""Trades reach Kinesis despite a crash of the leader (docs/dynamodb/triggers.md)."""

import json
import time

import boto3
from moto import mock_aws


def read_changes(kinesis, stream):
    """Yield the changes in a stream with one shard, for up to 30 seconds."""
    iterator = kinesis.get_shard_iterator(
        StreamName=stream["StreamName"],
        ShardId=stream["Shards"][0]["ShardId"],
        ShardIteratorType="TRIM_HORIZON",
    )["ShardIterator"]
    for _ in range(600):
        page = kinesis.get_records(ShardIterator=iterator)
        yield from (json.loads(record["Data"]) for record in page["Records"])
        iterator = page["NextShardIterator"]
        time.sleep(0.05)


@mock_aws
def test_each_trade_counts_once(dynamodb_faults):
    kinesis = boto3.client("kinesis", region_name="us-east-1")
    kinesis.create_stream(StreamName="analytics", ShardCount=1)
    stream = kinesis.describe_stream(StreamName="analytics")["StreamDescription"]
    dynamodb = boto3.client("dynamodb", region_name="us-east-1")
    dynamodb.create_table(
        TableName="trades",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "N"}],
        BillingMode="PAY_PER_REQUEST",
    )
    dynamodb.enable_kinesis_streaming_destination(TableName="trades", StreamArn=stream["StreamARN"])

    for number in range(10):
        if number == 5:
            dynamodb_faults.crash("n1")  # the table's leader
        dynamodb.put_item(TableName="trades", Item={"id": {"N": str(number)}, "shares": {"N": "100"}})

    shares = {}  # by eventID, because the new leader may repeat records
    for change in read_changes(kinesis, stream):
        trade = change["dynamodb"]["NewImage"]
        shares[change["eventID"]] = int(trade["shares"]["N"])
        if trade["id"]["N"] == "9":
            break
    assert sum(shares.values()) == 1000
