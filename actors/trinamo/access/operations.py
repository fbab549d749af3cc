"""One row for each operation: what it can change, its traits, and the member that names its resource."""

from collections.abc import Mapping
from enum import Enum, Flag, auto
from typing import Final, NamedTuple

from trinamo.model.requests.operations import AUTO_SCALING_TARGETS


class OperationEffect(Enum):
    """What an operation can change."""

    NONE = auto()
    TABLES = auto()
    """The tables that it names, or their items."""
    CREATION = auto()
    """It creates a table."""
    BEYOND = auto()
    """Also other Regions, buckets or Kinesis streams. An unknown operation has this effect too."""


class Trait(Flag):
    NONE = 0
    ITEMS = auto()
    """It reads or writes the items of tables."""
    ONE_ITEM = auto()
    """It is GetItem, PutItem, UpdateItem or DeleteItem."""
    PAGED = auto()
    """It returns items page by page."""
    BATCH = auto()
    """Some of its parts may succeed while others do not."""
    TRANSACTION = auto()
    STATEMENTS = auto()
    """Its parts are PartiQL statements. Only these tell whether it writes."""
    INDEX = auto()
    """It accepts an IndexName."""
    STREAM = auto()
    """It reads one stream."""


class Row(NamedTuple):
    """`member` names the resource. It is None if the operation has no resource, or if each of its parts names one."""

    effect: OperationEffect
    traits: Trait = Trait.NONE
    member: str | None = "TableName"


_READ, _WRITE, _CREATE, _BEYOND = OperationEffect
_ITEMS: Final = Trait.ITEMS
_ONE_ITEM: Final = Trait.ITEMS | Trait.ONE_ITEM
_STATEMENTS: Final = Trait.ITEMS | Trait.STATEMENTS

ROWS: Final[Mapping[str, Row]] = {
    "BatchExecuteStatement": Row(_WRITE, _STATEMENTS | Trait.BATCH, None),
    "BatchGetItem": Row(_READ, _ITEMS | Trait.BATCH, None),
    "BatchWriteItem": Row(_WRITE, _ITEMS | Trait.BATCH, None),
    "CancelBulkOperation": Row(_BEYOND, member="BulkOperationArn"),
    "CreateBackup": Row(_WRITE),
    "CreateGlobalTable": Row(_BEYOND, member="GlobalTableName"),
    "CreateTable": Row(_CREATE),
    "DeleteBackup": Row(_WRITE, member="BackupArn"),
    "DeleteItem": Row(_WRITE, _ONE_ITEM),
    "DeleteResourcePolicy": Row(_WRITE, member="ResourceArn"),
    "DeleteTable": Row(_WRITE),
    "DescribeBackup": Row(_READ, member="BackupArn"),
    "DescribeBulkOperation": Row(_READ, member="BulkOperationArn"),
    "DescribeContinuousBackups": Row(_READ),
    "DescribeContributorInsights": Row(_READ, Trait.INDEX),
    "DescribeEndpoints": Row(_READ, member=None),
    "DescribeExport": Row(_READ, member="ExportArn"),
    "DescribeGlobalTable": Row(_READ, member="GlobalTableName"),
    "DescribeGlobalTableSettings": Row(_READ, member="GlobalTableName"),
    "DescribeImport": Row(_READ, member="ImportArn"),
    "DescribeKinesisStreamingDestination": Row(_READ),
    "DescribeLimits": Row(_READ, member=None),
    "DescribeStream": Row(_READ, Trait.STREAM, "StreamArn"),
    "DescribeTable": Row(_READ),
    "DescribeTableReplicaAutoScaling": Row(_READ),
    "DescribeTimeToLive": Row(_READ),
    "DisableKinesisStreamingDestination": Row(_BEYOND),
    "EnableKinesisStreamingDestination": Row(_BEYOND),
    "ExecuteStatement": Row(_WRITE, _STATEMENTS | Trait.PAGED, None),
    "ExecuteTransaction": Row(_WRITE, _STATEMENTS | Trait.TRANSACTION, None),
    "ExportTableToPointInTime": Row(_BEYOND, member="TableArn"),
    "GetItem": Row(_READ, _ONE_ITEM),
    "GetRecords": Row(_READ, Trait.STREAM, "ShardIterator"),
    "GetResourcePolicy": Row(_READ, member="ResourceArn"),
    "GetShardIterator": Row(_READ, Trait.STREAM, "StreamArn"),
    "ImportTable": Row(_CREATE, member=None),
    "ListBackups": Row(_READ),
    "ListBulkOperations": Row(_READ),
    "ListContributorInsights": Row(_READ),
    "ListExports": Row(_READ, member="TableArn"),
    "ListGlobalTables": Row(_READ, member=None),
    "ListImports": Row(_READ, member="TableArn"),
    "ListStreams": Row(_READ),
    "ListTables": Row(_READ, member=None),
    "ListTagsOfResource": Row(_READ, member="ResourceArn"),
    "PutItem": Row(_WRITE, _ONE_ITEM),
    "PutResourcePolicy": Row(_WRITE, member="ResourceArn"),
    "Query": Row(_READ, _ITEMS | Trait.PAGED | Trait.INDEX),
    "RestoreTableFromBackup": Row(_CREATE, member=None),
    "RestoreTableToPointInTime": Row(_CREATE, member=None),
    "Scan": Row(_READ, _ITEMS | Trait.PAGED | Trait.INDEX),
    "SearchVectors": Row(_READ, _ITEMS | Trait.INDEX),
    "StartBulkPutItems": Row(_BEYOND),
    "TagResource": Row(_WRITE, member="ResourceArn"),
    "TransactGetItems": Row(_READ, _ITEMS | Trait.TRANSACTION, None),
    "TransactWriteItems": Row(_WRITE, _ITEMS | Trait.TRANSACTION, None),
    "UntagResource": Row(_WRITE, member="ResourceArn"),
    "UpdateContinuousBackups": Row(_WRITE),
    "UpdateContributorInsights": Row(_WRITE, Trait.INDEX),
    "UpdateGlobalTable": Row(_BEYOND, member="GlobalTableName"),
    "UpdateGlobalTableSettings": Row(_BEYOND, member="GlobalTableName"),
    "UpdateItem": Row(_WRITE, _ONE_ITEM),
    "UpdateKinesisStreamingDestination": Row(_BEYOND),
    "UpdateTable": Row(_WRITE),
    "UpdateTableReplicaAutoScaling": Row(_BEYOND),
    "UpdateTimeToLive": Row(_WRITE),
    **dict.fromkeys(AUTO_SCALING_TARGETS, Row(_BEYOND, member=None)),
}

_UNKNOWN: Final = Row(OperationEffect.BEYOND)


def row_of(operation: str) -> Row:
    return ROWS.get(operation, _UNKNOWN)


def changes_tables(operation: str) -> bool:
    """Whether an operation may create or delete a table, or change its settings."""
    row = row_of(operation)
    return row.effect is not OperationEffect.NONE and Trait.ITEMS not in row.traits


def operations_with(traits: Trait) -> frozenset[str]:
    """Return the operations that have all of these traits."""
    return frozenset(name for name, row in ROWS.items() if traits in row.traits)
