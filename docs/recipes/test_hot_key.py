"""The complete example of docs/dynamodb/capacity.md."""

import boto3
import pytest
from botocore.config import Config

POLLS = {
    "TableName": "polls",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
pytestmark = pytest.mark.dynamodb(tables=[POLLS], throttling=True, partition_limit=10)


def vote_for_eight_seconds(cluster, shards):
    """Return the number of votes that were counted, of 200."""
    no_retries = Config(retries={"total_max_attempts": 1})  # they would hide the throttling
    polls = boto3.resource("dynamodb", config=no_retries).Table("polls")
    for _ in range(8):
        for voter in range(25):
            try:
                polls.update_item(
                    Key={"id": f"tea#{voter % shards}"},
                    UpdateExpression="ADD votes :one",
                    ExpressionAttributeValues={":one": 1},
                )
            except polls.meta.client.exceptions.ClientError as error:
                if error.response["Error"]["Code"] != "ThrottlingException":
                    raise
        cluster.clock.advance("1s")
    return sum(item["votes"] for item in polls.scan()["Items"])


def test_one_counter_is_a_hot_key(dynamodb_cluster):
    with dynamodb_cluster.usage() as used:
        assert vote_for_eight_seconds(dynamodb_cluster, shards=1) < 200
    assert used.hot_keys[0].key == {"id": {"S": "tea#0"}}
    assert used.hot_keys[0].throttles == used.throttles > 0


def test_a_sharded_counter_takes_all_votes(dynamodb_cluster):
    assert vote_for_eight_seconds(dynamodb_cluster, shards=25) == 200
