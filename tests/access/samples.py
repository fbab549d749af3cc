"""A request for every operation of botocore's models, and what it does. These expectations do not come from `trinamo.access`."""

from collections.abc import Callable
from enum import Enum, auto
from functools import cache
from typing import NamedTuple

from botocore.session import get_session

ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/"
KEY = {"id": {"S": "a"}}
LABEL = "2026-01-01T00:00:00.000"
JOB = "01767225600000-0a1b2c3d"


class Does(Enum):
    READ_ITEMS = auto()
    WRITE_ITEMS = auto()
    DESCRIBE = auto()
    CHANGE = auto()
    """It changes the table, or something that belongs to it."""
    CREATE = auto()
    LIST = auto()
    """The table is only a filter, and IAM does not see it."""
    NOTHING = auto()
    """It names no table."""


class Entry(NamedTuple):
    """`build` takes a name or an ARN. Only requests for items must succeed. Other required members are filled in."""

    does: Does
    build: Callable[[str], dict]


class Sample(NamedTuple):
    operation: str
    does: Does
    parameters: dict

    def __repr__(self):
        return f"{self.operation} {self.parameters}"

    @property
    def on_items(self):
        return self.does in (Does.READ_ITEMS, Does.WRITE_ITEMS)


def arn_of(table):
    return table if table.startswith("arn:") else ARN + table


def named(does, member="TableName", **more):
    return [Entry(does, lambda table: {member: table, **more})]


def by_arn(does, member, suffix="", **more):
    return [Entry(does, lambda table: {member: arn_of(table) + suffix, **more})]


def global_table(does):
    return [Entry(does, lambda table: {"GlobalTableName": table.removeprefix(ARN)})]


def batch(does, *parts):
    return [Entry(does, lambda table, part=part: {"RequestItems": {table: part}}) for part in parts]


def transaction(does, **actions):
    return [
        Entry(
            does,
            lambda table, action=action: {
                "TransactItems": [{action: {"TableName": table, **actions[action]}}]
            },
        )
        for action in actions
    ]


def statements(member=None):
    def build(text, table):
        statement = {"Statement": text.replace("TABLE", f'"{table}"')}
        return statement if member is None else {member: [statement]}

    return [Entry(does, lambda table, text=text: build(text, table)) for text, does in STATEMENTS.items()]


def restore(table):
    return {"TargetTableName": table.removeprefix(ARN)}


READ, WRITE, DESCRIBE, CHANGE, CREATE, LIST, NOTHING = Does
NO_TABLE = [Entry(NOTHING, lambda _: {})]
STATEMENTS = {
    "/* first */ SELECT * FROM TABLE WHERE id = 'a'": READ,
    "DELETE FROM TABLE WHERE id = 'a'": WRITE,
    "INSERT INTO TABLE VALUE {'id': 'a'}": WRITE,
    "-- select\nupdate TABLE set n = 1 where id = 'a'": WRITE,
}
UPDATE = {"Key": KEY, "UpdateExpression": "REMOVE n"}
QUERY = {"KeyConditionExpression": "id = :id", "ExpressionAttributeValues": {":id": KEY["id"]}}
SCALING = """
    DeleteScalingPolicy DeleteScheduledAction DeregisterScalableTarget DescribeScalableTargets DescribeScalingActivities
    DescribeScalingPolicies DescribeScheduledActions GetPredictiveScalingForecast ListTagsForResource PutScalingPolicy
    PutScheduledAction RegisterScalableTarget TagResource UntagResource
"""

ENTRIES = {
    "BatchExecuteStatement": statements("Statements"),
    "BatchGetItem": batch(READ, {"Keys": [KEY]}),
    "BatchWriteItem": batch(WRITE, [{"DeleteRequest": {"Key": KEY}}], [{"PutRequest": {"Item": KEY}}]),
    "CancelBulkOperation": by_arn(CHANGE, "BulkOperationArn", f"/bulk-operation/{JOB}"),
    "CreateBackup": named(CHANGE),
    "CreateGlobalTable": global_table(CHANGE),
    "CreateTable": [Entry(CREATE, lambda table: definition(table))],
    "DeleteBackup": by_arn(CHANGE, "BackupArn", f"/backup/{JOB}"),
    "DeleteItem": named(WRITE, Key=KEY),
    "DeleteResourcePolicy": by_arn(CHANGE, "ResourceArn"),
    "DeleteTable": named(CHANGE),
    "DescribeBackup": by_arn(DESCRIBE, "BackupArn", f"/backup/{JOB}"),
    "DescribeBulkOperation": by_arn(DESCRIBE, "BulkOperationArn", f"/bulk-operation/{JOB}"),
    "DescribeContinuousBackups": named(DESCRIBE),
    "DescribeContributorInsights": named(DESCRIBE),
    "DescribeEndpoints": NO_TABLE,
    "DescribeExport": by_arn(DESCRIBE, "ExportArn", f"/export/{JOB}"),
    "DescribeGlobalTable": global_table(DESCRIBE),
    "DescribeGlobalTableSettings": global_table(DESCRIBE),
    "DescribeImport": by_arn(DESCRIBE, "ImportArn", f"/import/{JOB}"),
    "DescribeKinesisStreamingDestination": named(DESCRIBE),
    "DescribeLimits": NO_TABLE,
    "DescribeStream": by_arn(DESCRIBE, "StreamArn", f"/stream/{LABEL}"),
    "DescribeTable": named(DESCRIBE),
    "DescribeTableReplicaAutoScaling": named(DESCRIBE),
    "DescribeTimeToLive": named(DESCRIBE),
    "DisableKinesisStreamingDestination": named(CHANGE),
    "EnableKinesisStreamingDestination": named(CHANGE),
    "ExecuteStatement": statements(),
    "ExecuteTransaction": statements("TransactStatements"),
    "ExportTableToPointInTime": by_arn(CHANGE, "TableArn"),
    "GetItem": named(READ, Key=KEY),
    "GetRecords": by_arn(DESCRIBE, "ShardIterator", f"/stream/{LABEL}|1|AAAA"),
    "GetResourcePolicy": by_arn(DESCRIBE, "ResourceArn"),
    "GetShardIterator": by_arn(DESCRIBE, "StreamArn", f"/stream/{LABEL}"),
    "ImportTable": [Entry(CREATE, lambda table: {"TableCreationParameters": {"TableName": table}})],
    "ListBackups": named(DESCRIBE),
    "ListBulkOperations": named(LIST),
    "ListContributorInsights": named(LIST),
    "ListExports": by_arn(DESCRIBE, "TableArn"),
    "ListGlobalTables": NO_TABLE,
    "ListImports": by_arn(DESCRIBE, "TableArn"),
    "ListStreams": named(DESCRIBE),
    "ListTables": NO_TABLE,
    "ListTagsOfResource": by_arn(DESCRIBE, "ResourceArn"),
    "PutItem": named(WRITE, Item=KEY),
    "PutResourcePolicy": by_arn(CHANGE, "ResourceArn"),
    "Query": named(READ, **QUERY),
    "RestoreTableFromBackup": [
        Entry(CREATE, lambda table: {**restore(table), "BackupArn": f"{arn_of(table)}/backup/{JOB}"})
    ],
    "RestoreTableToPointInTime": [
        Entry(
            CREATE,
            lambda table: {**restore(table), "SourceTableArn" if ARN in table else "SourceTableName": table},
        )
    ],
    "Scan": named(READ),
    "SearchVectors": named(READ, IndexName="near", SearchVector=[{"N": "1"}], TopK=1),
    "StartBulkPutItems": named(
        CHANGE,
        InputS3Configuration={"S3Bucket": "bucket", "InputFormat": "ION"},
        OutputS3Configuration={"OutputType": []},
    ),
    "TagResource": by_arn(CHANGE, "ResourceArn"),
    "TransactGetItems": transaction(READ, Get={"Key": KEY}),
    "TransactWriteItems": transaction(WRITE, Delete={"Key": KEY}, Put={"Item": KEY}, Update=UPDATE),
    "UntagResource": by_arn(CHANGE, "ResourceArn"),
    "UpdateContinuousBackups": named(CHANGE),
    "UpdateContributorInsights": named(CHANGE),
    "UpdateGlobalTable": global_table(CHANGE),
    "UpdateGlobalTableSettings": global_table(CHANGE),
    "UpdateItem": named(WRITE, **UPDATE),
    "UpdateKinesisStreamingDestination": named(CHANGE),
    "UpdateTable": named(CHANGE),
    "UpdateTableReplicaAutoScaling": named(CHANGE),
    "UpdateTimeToLive": named(CHANGE),
    **{f"application-autoscaling:{name}": NO_TABLE for name in SCALING.split()},
}


@cache
def models():
    """Return botocore's model of each operation, by the name that Trinamo gives it."""
    found, session = {}, get_session()
    for service in "dynamodb", "dynamodbstreams", "application-autoscaling":
        model, prefix = session.get_service_model(service), "" if "dynamodb" in service else f"{service}:"
        found |= {prefix + name: model.operation_model(name) for name in model.operation_names}
    return found


def completed(operation, parameters):
    """Add the members that an operation requires, since DynamoDB checks these before it checks policies."""
    model = models().get(operation)
    return parameters if model is None or model.input_shape is None else filled(model.input_shape, parameters)


def filled(shape, given=None):
    if shape.type_name == "structure":
        given = given or {}
        return given | {name: filled(shape.members[name], given.get(name)) for name in shape.required_members}
    if given is not None:
        return given
    if shape.type_name == "list":
        return [filled(shape.member)]
    if shape.type_name == "string":
        return shape.enum[0] if shape.enum else "x" * max(3, shape.metadata.get("min", 0))
    return False if shape.type_name == "boolean" else 1


def samples(table="orders"):
    """Return each entry by the name of a table and, if that is another request, by its ARN."""
    found = []
    for operation, entries in ENTRIES.items():
        by_name = [Sample(operation, does, completed(operation, build(table))) for does, build in entries]
        by_its_arn = [
            Sample(operation, does, completed(operation, build(ARN + table))) for does, build in entries
        ]
        found += by_name + [each for each in by_its_arn if each not in by_name]
    return found


def definition(name):
    """Return a table on which all samples for items succeed, and which DeleteTable leaves in place."""
    near = {
        "IndexName": "near",
        "VectorAttribute": {"AttributeName": "v"},
        "Dimensions": 1,
        "DistanceFunction": "EUCLIDEAN",
    }
    return {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": each, "AttributeType": "S"} for each in ("id", "state")],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "GlobalSecondaryIndexes": [
            {
                "IndexName": "by-state",
                "KeySchema": [{"AttributeName": "state", "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "ALL"},
            }
        ],
        "VectorIndexes": [{**near, "Projection": {"ProjectionType": "ALL"}}],
        "BillingMode": "PAY_PER_REQUEST",
        "DeletionProtectionEnabled": True,
    }
