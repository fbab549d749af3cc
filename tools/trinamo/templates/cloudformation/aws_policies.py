"""The permissions for DynamoDB that templates get by a name: SAM's policy templates and connectors."""

from collections.abc import Mapping
from typing import Final

Grant = tuple[str, tuple[str, ...]]
"""Actions, separated by blanks and of DynamoDB unless they name a service, and what follows the ARN of the table in each resource."""

_WITH_INDEXES: Final = ("", "/index/*")
_READ: Final = "GetItem BatchGetItem Query Scan"
_WRITE: Final = "PutItem UpdateItem BatchWriteItem"
READ_STREAM: Final = "DescribeStream GetRecords GetShardIterator"

POLICY_TEMPLATES: Final[Mapping[str, tuple[Grant, ...]]] = {
    "DynamoDBReadPolicy": ((f"{_READ} DescribeTable", _WITH_INDEXES),),
    "DynamoDBWritePolicy": ((_WRITE, _WITH_INDEXES),),
    "DynamoDBCrudPolicy": ((f"{_READ} {_WRITE} DeleteItem ConditionCheckItem DescribeTable", _WITH_INDEXES),),
    "DynamoDBReconfigurePolicy": (("UpdateTable", ("",)),),
    "DynamoDBStreamReadPolicy": ((f"{READ_STREAM} ListStreams", ("/stream/*",)),),
    "DynamoDBBackupFullAccessPolicy": (
        ("CreateBackup DescribeContinuousBackups", ("",)),
        ("DeleteBackup DescribeBackup ListBackups", ("/backup/*",)),
    ),
    "DynamoDBRestoreFromBackupPolicy": (
        ("RestoreTableFromBackup", ("/backup/*",)),
        (f"GetItem Query Scan {_WRITE} DeleteItem", ("",)),
    ),
}
"""As of SAM 1.115. None allows PartiQL."""

CONNECTORS: Final[Mapping[str, Grant]] = {
    "Read": (f"{_READ} ConditionCheckItem PartiQLSelect", _WITH_INDEXES),
    "Write": (f"{_WRITE} DeleteItem PartiQLInsert PartiQLUpdate PartiQLDelete", _WITH_INDEXES),
}
"""From a function to a table."""
STREAM_CONNECTOR: Final[Grant] = (f"{READ_STREAM} ListStreams", ("/stream/*",))

STREAM_READER: Final = "AWSLambdaDynamoDBExecutionRole"
