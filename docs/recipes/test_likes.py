"""The complete example of docs/dynamodb/regions.md."""

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

EAST, OHIO, WEST = "us-east-1", "us-east-2", "us-west-2"
POST = {"id": {"S": "post"}}


def template(consistency):
    """In your project, this is the path of a file."""
    properties = {
        "TableName": "posts",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
        "MultiRegionConsistency": consistency,
        "Replicas": [{"Region": region} for region in (EAST, OHIO, WEST)],
    }
    return {"Resources": {"Posts": {"Type": "AWS::DynamoDB::GlobalTable", "Properties": properties}}}


def client(region):
    return boto3.client("dynamodb", region, config=Config(retries={"total_max_attempts": 1}))


def like(region):
    one = {":one": {"N": "1"}}
    client(region).update_item(
        TableName="posts", Key=POST, UpdateExpression="ADD likes :one", ExpressionAttributeValues=one
    )


def likes(region):
    item = client(region).get_item(TableName="posts", Key=POST, ConsistentRead=True).get("Item")
    return int(item["likes"]["N"]) if item else 0


@pytest.mark.dynamodb(tables=[template("EVENTUAL")], regions=True)
def test_one_of_two_likes_is_lost(dynamodb_cluster, dynamodb_faults):
    dynamodb_faults.partition_regions([EAST, OHIO], [WEST])
    like(EAST)
    like(WEST)
    dynamodb_faults.clear()

    assert likes(EAST) == likes(WEST) == 1
    [write] = dynamodb_cluster.lost_writes("posts")
    assert (write["key"], write["lost"]["region"], write["won"]["region"]) == (POST, EAST, WEST)


def like_anywhere():
    try:
        like(EAST)
    except ClientError as error:
        if error.response["ResponseMetadata"]["HTTPStatusCode"] < 500:
            raise
        like(WEST)


@pytest.mark.dynamodb(tables=[template("EVENTUAL")], regions=True)
def test_a_failover_loses_what_was_not_replicated(dynamodb_cluster, dynamodb_faults):
    like_anywhere()
    assert likes(WEST) == 1
    dynamodb_faults.replica_lag(from_=EAST, lag_ms=60_000)
    like_anywhere()

    dynamodb_faults.region_outage(EAST)
    like_anywhere()
    dynamodb_faults.clear()

    assert likes(EAST) == likes(WEST) == 2  # of three
    assert len(dynamodb_cluster.lost_writes("posts")) == 1


@pytest.mark.dynamodb(tables=[template("STRONG")], regions=True)
def test_a_strong_table_refuses_the_like_that_would_be_lost(dynamodb_cluster, dynamodb_faults):
    dynamodb_faults.partition_regions([EAST, OHIO], [WEST])
    like(EAST)
    with pytest.raises(ClientError, match="ServiceUnavailable"):
        like(WEST)
    dynamodb_faults.clear()

    like(WEST)
    assert likes(EAST) == likes(WEST) == 2
    assert dynamodb_cluster.lost_writes("posts") == []
