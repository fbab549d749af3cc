"""All operations of the API models of DynamoDB and DynamoDB Streams, and the service of each.

The gateway's registry lists the operations of this version.
"""

from collections.abc import Mapping
from typing import Final

HOST: Final = "Host"
"""A parameter that the HTTP server adds to requests for DescribeEndpoints: their Host header."""

DYNAMODB: Final = "DynamoDB_20120810"
STREAMS: Final = "DynamoDBStreams_20120810"

_NAMES: Final = {
    DYNAMODB: """
        BatchExecuteStatement BatchGetItem BatchWriteItem CancelBulkOperation CreateBackup CreateGlobalTable
        CreateTable DeleteBackup DeleteItem DeleteResourcePolicy DeleteTable DescribeBackup
        DescribeBulkOperation DescribeContinuousBackups DescribeContributorInsights DescribeEndpoints
        DescribeExport DescribeGlobalTable DescribeGlobalTableSettings DescribeImport
        DescribeKinesisStreamingDestination DescribeLimits DescribeTable DescribeTableReplicaAutoScaling
        DescribeTimeToLive DisableKinesisStreamingDestination EnableKinesisStreamingDestination
        ExecuteStatement ExecuteTransaction ExportTableToPointInTime GetItem GetResourcePolicy ImportTable
        ListBackups ListBulkOperations ListContributorInsights ListExports ListGlobalTables ListImports
        ListTables ListTagsOfResource PutItem PutResourcePolicy Query RestoreTableFromBackup
        RestoreTableToPointInTime Scan SearchVectors StartBulkPutItems TagResource TransactGetItems
        TransactWriteItems UntagResource UpdateContinuousBackups UpdateContributorInsights UpdateGlobalTable
        UpdateGlobalTableSettings UpdateItem UpdateKinesisStreamingDestination UpdateTable
        UpdateTableReplicaAutoScaling UpdateTimeToLive
    """,
    STREAMS: "DescribeStream GetRecords GetShardIterator ListStreams",
}

SERVICES: Final[Mapping[str, str]] = {
    name: service for service, names in _NAMES.items() for name in names.split()
}
"""The service of every operation: `SERVICES["GetRecords"]` is `STREAMS`."""

AUTO_SCALING: Final = "AnyScaleFrontendService"
AUTO_SCALING_SIGNING_NAME: Final = "application-autoscaling"
AUTO_SCALING_PREFIX: Final = f"{AUTO_SCALING_SIGNING_NAME}:"
"""The operations of Application Auto Scaling are named as IAM names them, since DynamoDB has a TagResource too."""

_AUTO_SCALING_NAMES: Final = """
    DeleteScalingPolicy DeleteScheduledAction DeregisterScalableTarget DescribeScalableTargets
    DescribeScalingActivities DescribeScalingPolicies DescribeScheduledActions GetPredictiveScalingForecast
    ListTagsForResource PutScalingPolicy PutScheduledAction RegisterScalableTarget TagResource UntagResource
"""
AUTO_SCALING_TARGETS: Final[Mapping[str, str]] = {
    AUTO_SCALING_PREFIX + name: f"{AUTO_SCALING}.{name}" for name in _AUTO_SCALING_NAMES.split()
}
"""The X-Amz-Target of each of them."""


def service_of(operation: str) -> str:
    """Return the service of an operation of any of the three APIs."""
    return AUTO_SCALING if operation in AUTO_SCALING_TARGETS else SERVICES.get(operation, DYNAMODB)
