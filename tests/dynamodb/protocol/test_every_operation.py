"""Every operation of botocore's models answers a minimal valid request: with a result, or with an error that is true.

The requests are made from the models, so operations of later versions of botocore are tested too.
"""

from collections.abc import Iterator
from typing import Any

import pytest
from botocore.exceptions import ClientError
from botocore.session import Session

from dynamodb.support.calls import call, item
from dynamodb.support.clients import create_table
from trinamo.gateway.operations.registry import OPERATIONS

MODELS: dict[str, Any] = {
    service: Session().get_service_model(service) for service in ("dynamodb", "dynamodbstreams")
}
KEY = [{"AttributeName": "pk", "KeyType": "HASH"}]
DEFINITIONS = [{"AttributeName": "pk", "AttributeType": "S"}]
POLICY = '{"Statement": [{"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "dynamodb:*", "Resource": "*"}]}'

# Members that a valid request needs although the models do not say so.
MORE: dict[str, dict[str, Any]] = {
    "BatchWriteItem": {"RequestItems": {"TABLE": [{"DeleteRequest": {"Key": item(1)}}]}},
    "CreateTable": {
        "TableName": "NEW",
        "KeySchema": KEY,
        "AttributeDefinitions": DEFINITIONS,
        "BillingMode": "PAY_PER_REQUEST",
    },
    "DeleteTable": {"TableName": "OLD"},
    "ImportTable": {
        "InputFormat": "CSV",
        "TableCreationParameters": {
            "TableName": "NEW.imported",
            "KeySchema": KEY,
            "AttributeDefinitions": DEFINITIONS,
            "BillingMode": "PAY_PER_REQUEST",
        },
    },
    "Query": {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}},
    "SearchVectors": {"IndexName": "vec", "SearchVector": [{"N": "1"}]},
    "TransactWriteItems": {"TransactItems": [{"Delete": {"TableName": "TABLE", "Key": item(1)}}]},
    "RestoreTableToPointInTime": {"SourceTableName": "TABLE", "UseLatestRestorableTime": True},
    # These two change another table, because other cases expect no policy and no recovery.
    "PutResourcePolicy": {"ResourceArn": "TABLE_ARN.changed"},
    "UpdateContinuousBackups": {"TableName": "TABLE.changed"},
    "StartBulkPutItems": {"OutputS3Configuration": {"OutputType": []}},
    "UpdateTable": {"DeletionProtectionEnabled": False},
}
VALUES: dict[str, Any] = {
    "BackupArn": "TABLE_ARN/backup/01234567890123-a1b2c3d4",
    "ExportArn": "TABLE_ARN/export/01234567890123-a1b2c3d4",
    "ImportArn": "TABLE_ARN/import/01234567890123-a1b2c3d4",
    "Item": item(1),
    "Key": item(1),
    "Keys": [item(1)],
    "Policy": POLICY,
    "ResourceArn": "TABLE_ARN",
    "ShardId": "SHARD",
    "ShardIterator": "ITERATOR",
    "Statement": "SELECT * FROM \"TABLE\" WHERE pk = 'a' AND sk = 1",
    "StreamArn": "STREAM_ARN",
    "TableArn": "TABLE_ARN",
    "TableName": "TABLE",
    "TagKeys": ["k"],
    "Tags": [{"Key": "k", "Value": "v"}],
}
# The errors of operations on what does not exist here or in the test.
TRUE_ERRORS = {
    "CancelBulkOperation": "ResourceNotFoundException",
    "DescribeBulkOperation": "ResourceNotFoundException",
    "DeleteBackup": "BackupNotFoundException",
    "DescribeBackup": "BackupNotFoundException",
    "DescribeExport": "ExportNotFoundException",
    "CreateGlobalTable": "ValidationException",
    "DescribeGlobalTable": "GlobalTableNotFoundException",
    "DescribeGlobalTableSettings": "GlobalTableNotFoundException",
    "DescribeImport": "ImportNotFoundException",
    "DescribeTableReplicaAutoScaling": "ResourceNotFoundException",
    "UpdateTableReplicaAutoScaling": "ResourceNotFoundException",
    "DisableKinesisStreamingDestination": "ValidationException",
    "EnableKinesisStreamingDestination": "ValidationException",
    "ExportTableToPointInTime": "PointInTimeRecoveryUnavailableException",
    "GetResourcePolicy": "PolicyNotFoundException",
    "RestoreTableFromBackup": "BackupNotFoundException",
    "RestoreTableToPointInTime": "PointInTimeRecoveryUnavailableException",
    "UpdateGlobalTable": "GlobalTableNotFoundException",
    "UpdateGlobalTableSettings": "GlobalTableNotFoundException",
    "UpdateKinesisStreamingDestination": "ValidationException",
}


def minimal(shape: Any, name: str = "") -> Any:
    """Return a value with the required members only."""
    if name in VALUES:
        return VALUES[name]
    match shape.type_name:
        case "structure":
            return {each: minimal(shape.members[each], each) for each in shape.required_members}
        case "list":
            return [minimal(shape.member)]
        case "map":
            return {"TABLE": minimal(shape.value)}
        case "string":
            return shape.enum[0] if shape.enum else "x" * max(3, shape.metadata.get("min", 0))
        case "boolean":
            return True
        case "timestamp" | "integer" | "long" | "double" | "float":
            return shape.metadata.get("min", 1)
        case other:
            raise AssertionError(f"a type that is not known here: {other}")


def filled_in(tree: Any, names: dict[str, str]) -> Any:
    """Return a request with names in the place of their marks."""
    if isinstance(tree, dict):
        return {filled_in(name, names): filled_in(value, names) for name, value in tree.items()}
    if isinstance(tree, list):
        return [filled_in(each, names) for each in tree]
    if isinstance(tree, str):
        for mark, name in names.items():
            tree = tree.replace(mark, name)
    return tree


@pytest.fixture(scope="module")
def names(client: Any, streams: Any) -> Iterator[dict[str, str]]:
    """The marks in requests, and the names of existing things; longer marks come first."""
    vector_index = {
        "IndexName": "vec",
        "VectorAttribute": {"AttributeName": "v"},
        "Projection": {"ProjectionType": "ALL"},
        "Dimensions": 1,
        "DistanceFunction": "COSINE",
    }
    create_table(client, "every-operation", sort_type="N", VectorIndexes=[vector_index])
    create_table(client, "every-operation.old")
    create_table(client, "every-operation.changed")
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    client.update_table(TableName="every-operation", StreamSpecification=stream)
    table = client.describe_table(TableName="every-operation")["Table"]
    stream_arn = table["LatestStreamArn"]
    shard = streams.describe_stream(StreamArn=stream_arn)["StreamDescription"]["Shards"][0]["ShardId"]
    start = {"StreamArn": stream_arn, "ShardId": shard, "ShardIteratorType": "TRIM_HORIZON"}
    yield {
        "STREAM_ARN": stream_arn,
        "TABLE_ARN": table["TableArn"],
        "TABLE": "every-operation",
        "SHARD": shard,
        "ITERATOR": streams.get_shard_iterator(**start)["ShardIterator"],
        "NEW": "every-operation.new",
        "OLD": "every-operation.old",
    }
    for name in client.list_tables(ExclusiveStartTableName="every")["TableNames"]:
        if name.startswith("every-operation"):
            client.delete_table(TableName=name)


OF_MODELS = [(service, name) for service, model in MODELS.items() for name in model.operation_names]


@pytest.mark.parametrize(("service", "operation"), OF_MODELS)
def test_a_minimal_request_is_answered_truly(
    client: Any, streams: Any, names: dict[str, str], service: str, operation: str
) -> None:
    request = {**minimal(MODELS[service].operation_model(operation).input_shape), **MORE.get(operation, {})}
    api = client if service == "dynamodb" else streams
    code, text = "", ""
    try:
        call(api, operation, filled_in(request, names))
    except ClientError as error:
        code, text = error.response["Error"]["Code"], error.response["Error"]["Message"]
    if operation in OPERATIONS:
        assert code == TRUE_ERRORS.get(operation, ""), text
    else:
        assert (code, "is not supported in this version" in text) == ("UnknownOperationException", True)
