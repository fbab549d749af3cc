"""An ARN of another Region is never served, unless all Regions share their tables."""

import json

import pytest

from permissions.requests import ARN, DOCS, get, key, put, query
from trinamo.access.operations import ROWS
from trinamo.model.requests.operations import SERVICES
from trinamo.testing import cluster_in_thread

TABLE = ARN + "docs"
T = {"TableName": TABLE}
KINESIS = {**T, "StreamArn": "arn:aws:kinesis:eu-west-1:000000000000:stream/changes"}
SELECT = {"Statement": f"""SELECT * FROM "{TABLE}" WHERE pk = 'ann' AND sk = '1'"""}
ON_ITEMS = {
    "GetItem": get("ann", TABLE),
    "PutItem": put("ann", TABLE),
    "UpdateItem": get("ann", TABLE),
    "DeleteItem": get("bob", TABLE),
    "Query": query("ann") | T,
    "Scan": T,
    "BatchGetItem": {"RequestItems": {TABLE: {"Keys": [key("ann")]}}, "TableName": "ignored"},
    "BatchWriteItem": {"RequestItems": {TABLE: [{"DeleteRequest": {"Key": key("bob")}}]}},
    "TransactGetItems": {"TransactItems": [{"Get": get("ann", TABLE)}]},
    "TransactWriteItems": {"TransactItems": [{"Put": put("bob")}, {"Delete": get("cay", TABLE)}]},
    "ExecuteStatement": SELECT,
    "BatchExecuteStatement": {"Statements": [SELECT]},
    "ExecuteTransaction": {"TransactStatements": [SELECT]},
}
REQUESTS = {name: T for name, row in ROWS.items() if row.member == "TableName"} | ON_ITEMS
REQUESTS |= {
    "CreateTable": DOCS | T,
    "CreateBackup": {**T, "BackupName": "weekly"},
    "DisableKinesisStreamingDestination": KINESIS,
    "EnableKinesisStreamingDestination": KINESIS,
    "UpdateKinesisStreamingDestination": KINESIS,
    "ImportTable": {
        "S3BucketSource": {"S3Bucket": "input"},
        "InputFormat": "CSV",
        "TableCreationParameters": DOCS | T,
    },
    "SearchVectors": {**T, "IndexName": "near", "SearchVector": [{"N": "1"}], "TopK": 1},
    "StartBulkPutItems": {
        **T,
        "InputS3Configuration": {"S3Bucket": "input", "InputFormat": "DYNAMODB_JSON"},
        "OutputS3Configuration": {"OutputType": []},
    },
    "UpdateContinuousBackups": {
        **T,
        "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True},
    },
    "UpdateContributorInsights": {**T, "ContributorInsightsAction": "ENABLE"},
    "UpdateTimeToLive": {**T, "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "until"}},
}
del REQUESTS["ListBulkOperations"]  # it has no TableName


def ask(cluster, operation, parameters, region="eu-west-1"):
    """Return the status and the JSON of a response."""
    headers = {
        "Content-Type": "application/x-amz-json-1.0",
        "X-Amz-Target": f"{SERVICES[operation]}.{operation}",
        "X-Amz-Date": "20260101T000000Z",
        "Authorization": f"AWS4-HMAC-SHA256 Credential=test/20260101/{region}/dynamodb/aws4_request,"
        f" SignedHeaders=host, Signature={'0' * 64}",
    }
    answer = cluster.send("POST", "/", headers, json.dumps(parameters).encode())
    return answer.status, json.loads(answer.body)


@pytest.fixture(scope="module")
def cluster():
    with cluster_in_thread(nodes=1) as running:
        for region in ("us-east-1", "eu-west-1"):
            running.request("CreateTable", DOCS, region=region)
        yield running


@pytest.mark.parametrize("operation", REQUESTS)
def test_no_operation_serves_a_table_of_another_region(cluster, operation):
    status, error = ask(cluster, operation, REQUESTS[operation])
    assert (status, error["__type"].rpartition("#")[2]) == (400, "ValidationException")
    assert "Invalid AWS region" in error["message"]


def test_the_error_names_the_member(cluster):
    for operation, path in (
        ("GetItem", "tableName"),
        ("TransactWriteItems", "transactItems.2.member.delete.tableName"),
    ):
        assert ask(cluster, operation, REQUESTS[operation])[1]["message"] == (
            f"1 validation error detected: Value '{TABLE}' at '{path}' failed to satisfy constraint: Invalid AWS region"
        )


def test_a_stream_is_read_only_in_its_own_region(cluster):
    stream = {"StreamArn": ask(cluster, "DescribeTable", T, "us-east-1")[1]["Table"]["LatestStreamArn"]}
    [shard] = ask(cluster, "DescribeStream", stream, "us-east-1")[1]["StreamDescription"]["Shards"]
    start = {**stream, "ShardId": shard["ShardId"], "ShardIteratorType": "LATEST"}
    iterator = ask(cluster, "GetShardIterator", start, "us-east-1")[1]
    assert ask(cluster, "DescribeStream", stream)[1]["message"] == "Invalid StreamArn"
    assert ask(cluster, "GetShardIterator", start)[1]["message"] == "Invalid StreamArn"
    assert ask(cluster, "GetRecords", iterator)[1]["message"] == "Invalid ShardIterator"


def test_an_arn_does_not_reach_a_region_during_its_outage(cluster):
    cluster.faults.region_outage("us-east-1")
    try:
        assert ask(cluster, "GetItem", get("ann"))[0] == 200
        assert {ask(cluster, *each)[0] for each in ON_ITEMS.items()} == {400}
    finally:
        cluster.faults.clear()


def test_where_regions_share_their_tables_every_arn_is_served():
    with cluster_in_thread(nodes=1, shared=True) as shared:
        shared.request("CreateTable", DOCS)
        assert {ask(shared, *each)[0] for each in ON_ITEMS.items()} == {200}
