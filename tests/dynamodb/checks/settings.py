"""The order of checks of operations on settings and copies of a table.

They have the general order: JSON types, constraints, other rules of the request, the table, and then its state.
"""

from typing import Any

from dynamodb.checks import Check, Order, Request
from dynamodb.checks.common import wrong_type
from dynamodb.support.calls import RNF, TABLE, E, P

ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/"
KINESIS = "arn:aws:kinesis:us-east-1:000000000000:stream/orders"
NOT_FOUND = "Requested resource not found: {}"
GENERAL_ORDER = ("protocol.33", "protocol.34", "protocol.35", "protocol.36")


def constraint(member: str, value: Any, path: str, rule: str) -> Check:
    text = f"{E}Value '{value}' at '{path}' failed to satisfy constraint: Member must {rule}"
    return Check(f"constraints of {member}", {member: value}, text)


def precision(configuration: str) -> Check:
    return constraint(
        f"{configuration}.ApproximateCreationDateTimePrecision",
        "DAY",
        f"{configuration[0].lower()}{configuration[1:]}.approximateCreationDateTimePrecision",
        "satisfy enum value set: [MILLISECOND, MICROSECOND]",
    )


def missing(member: str = "TableName", text: str = "Table: no.such not found") -> Check:
    """Return the check of a table that is given by its name or ARN."""
    name = "no.such" if member == "TableName" else f"{ARN}no.such"
    return Check("table", {member: name}, NOT_FOUND.format(text), code=RNF)


def order(operation: str, request: Request, *checks: Check) -> Order:
    return Order(operation, request, checks, GENERAL_ORDER)


def not_active(change: str) -> Check:
    return Check(
        "state",
        {},
        f"Table is not in a valid state to {change.replace('disable', 'enable')} Kinesis Streaming Destination:"
        f" KinesisStreamingDestination must be ACTIVE to perform {change.upper()} operation.",
    )


TIME_TO_LIVE = {"Enabled": True, "AttributeName": "at"}
RECOVERY = {"PointInTimeRecoveryEnabled": True}
NEW_TABLE = {
    "TableName": "refused",
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "BillingMode": "PAY_PER_REQUEST",
}
POLICY = '{"Statement": [{"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "dynamodb:*", "Resource": "*"}]}'
ORDERS = (
    order(
        "UpdateTimeToLive",
        {"TableName": TABLE, "TimeToLiveSpecification": TIME_TO_LIVE},
        wrong_type("TimeToLiveSpecification.Enabled", "Boolean"),
        constraint(
            "TimeToLiveSpecification.AttributeName",
            "",
            "timeToLiveSpecification.attributeName",
            "have length greater than or equal to 1",
        ),
        missing(),
        Check("state", {"TimeToLiveSpecification.Enabled": False}, "TimeToLive is already disabled"),
    ),
    order(
        "UpdateContinuousBackups",
        {"TableName": TABLE, "PointInTimeRecoverySpecification": RECOVERY},
        wrong_type("PointInTimeRecoverySpecification.PointInTimeRecoveryEnabled", "Boolean"),
        constraint(
            "PointInTimeRecoverySpecification.RecoveryPeriodInDays",
            36,
            "pointInTimeRecoverySpecification.recoveryPeriodInDays",
            "have value less than or equal to 35",
        ),
        Check("table", {"TableName": "no.such"}, "Table not found: no.such", code="TableNotFoundException"),
    ),
    order(
        "UpdateContributorInsights",
        {"TableName": TABLE, "ContributorInsightsAction": "ENABLE"},
        wrong_type("ContributorInsightsMode"),
        constraint(
            "ContributorInsightsAction",
            "X",
            "contributorInsightsAction",
            "satisfy enum value set: [ENABLE, DISABLE]",
        ),
        missing(),
    ),
    order(
        "TagResource",
        {"ResourceArn": ARN + TABLE, "Tags": [{"Key": "k", "Value": "v"}]},
        wrong_type("Tags.0.Value"),
        Check("key", {"Tags.0.Key": ""}, "The Tag Key provided is invalid, Key: "),
        Check("tags", {"Tags": []}, "Atleast one Tag needs to be provided as Input."),
        missing("ResourceArn", f"ResourceArn: {ARN}no.such not found"),
    ),
    order(
        "UntagResource",
        {"ResourceArn": ARN + TABLE, "TagKeys": ["k"]},
        wrong_type("TagKeys.0"),
        Check("keys", {"TagKeys": []}, "Atleast one Tag Key needs to be provided as Input."),
        missing("ResourceArn", f"ResourceArn: {ARN}no.such not found"),
    ),
    order(
        "PutResourcePolicy",
        {"ResourceArn": ARN + TABLE, "Policy": POLICY},
        wrong_type("Policy"),
        constraint("ExpectedRevisionId", "", "expectedRevisionId", "have length greater than or equal to 1"),
        missing("ResourceArn"),
        Check(
            "revision",
            {"ExpectedRevisionId": "1"},
            f"Resource-based policy not found for the provided ResourceArn: {ARN}{TABLE}",
            code="PolicyNotFoundException",
        ),
    ),
    order(
        "DeleteResourcePolicy",
        {"ResourceArn": ARN + TABLE},
        constraint("ExpectedRevisionId", "", "expectedRevisionId", "have length greater than or equal to 1"),
        missing("ResourceArn"),
    ),
    order(
        "ExportTableToPointInTime",
        {"TableArn": ARN + TABLE, "S3Bucket": "bucket"},
        wrong_type("S3Prefix"),
        constraint("ExportFormat", "X", "exportFormat", "satisfy enum value set: [ION, DYNAMODB_JSON]"),
        Check(
            "table",
            {"TableArn": f"{ARN}no.such"},
            f"Table not found: {ARN}no.such",
            code="TableNotFoundException",
        ),
        Check(
            "recovery",
            {},
            f"Point in time recovery is not enabled for table '{TABLE}'",
            code="PointInTimeRecoveryUnavailableException",
        ),
    ),
    order(
        "ImportTable",
        {
            "S3BucketSource": {"S3Bucket": "bucket"},
            "InputFormat": "CSV",
            "TableCreationParameters": NEW_TABLE,
        },
        wrong_type("ClientToken"),
        constraint("InputFormat", "X", "inputFormat", "satisfy enum value set: [DYNAMODB_JSON, ION, CSV]"),
        Check(
            "parameters of the table",
            {"TableCreationParameters.BillingMode": "PROVISIONED"},
            f"{P}ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED",
        ),
        Check(
            "table",
            {"TableCreationParameters.TableName": TABLE},
            f"Table already exists: {TABLE}",
            code="ResourceInUseException",
        ),
    ),
    order(
        "UpdateTableReplicaAutoScaling",
        {"TableName": TABLE},
        wrong_type("ProvisionedWriteCapacityAutoScalingUpdate.AutoScalingDisabled", "Boolean"),
        constraint("ReplicaUpdates", [], "replicaUpdates", "have length greater than or equal to 1"),
        Check("table", {"TableName": "absent"}, "Global table with name: 'absent' does not exist.", code=RNF),
        Check("global table", {}, f"Global table with name: '{TABLE}' does not exist.", code=RNF),
    ),
    order(
        "EnableKinesisStreamingDestination",
        {"TableName": TABLE, "StreamArn": KINESIS},
        wrong_type("StreamArn"),
        precision("EnableKinesisStreamingConfiguration"),
        missing(),
    ),
    order(
        "UpdateKinesisStreamingDestination",
        {"TableName": TABLE, "StreamArn": KINESIS},
        wrong_type("StreamArn"),
        precision("UpdateKinesisStreamingConfiguration"),
        missing(),
        not_active("update"),
    ),
    order(
        "DisableKinesisStreamingDestination",
        {"TableName": TABLE, "StreamArn": KINESIS},
        wrong_type("StreamArn"),
        missing(),
        not_active("disable"),
    ),
)
