"""TableDescription: how CreateTable, DescribeTable, UpdateTable and DeleteTable describe a table.

Members that do not apply are absent: a table that was never on-demand has no billing summary, and one that never had a
stream has no stream label.
"""

from typing import Any, Final

from trinamo.model.requests.arns import make_arn
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.tables.specs import (
    BillingMode,
    ChangeHistory,
    Encryption,
    IndexSpec,
    TableAddress,
    TableSpec,
    TableStatus,
    Throughput,
    VectorIndexSpec,
)
from trinamo.model.tables.throughput import decreases_on_day, warm_units

_OWNED_KEYS: Final = "AES256"  # keys that DynamoDB owns; a description does not mention them


def table_description(
    spec: TableSpec,
    *,
    address: TableAddress,
    table_id: str,
    status: TableStatus,
    created_at: float,
    as_of: float,
    item_count: int = 0,
    size_bytes: int = 0,
) -> dict[str, Any]:
    """Return the TableDescription of a table. `table_id` is a UUID; times are in seconds since 1970."""
    arn = address.arn
    description: dict[str, Any] = {
        "AttributeDefinitions": [
            {"AttributeName": attribute.name, "AttributeType": attribute.type}
            for attribute in spec.attributes
        ],
        "TableName": spec.name,
        "KeySchema": key_schema((spec.keys.partition,), spec.keys.attributes[1:]),
        "TableStatus": status.value,
        "CreationDateTime": created_at,
        "ProvisionedThroughput": _provisioned(spec, as_of),
        "TableSizeBytes": size_bytes,
        "ItemCount": item_count,
        "TableArn": arn,
        "TableId": table_id,
        "DeletionProtectionEnabled": spec.deletion_protection,
        "WarmThroughput": _warm(spec.billing_mode, spec.throughput, spec.warm),
        **_billing(spec),
        **_stream(spec, arn),
    }
    if spec.on_demand is not None:
        description["OnDemandThroughput"] = _on_demand(spec.on_demand)
    if spec.table_class is not None:
        description["TableClassSummary"] = _table_class(spec.table_class, spec.changes)
    if spec.encryption is not None and spec.encryption.enabled and spec.encryption.type != _OWNED_KEYS:
        description["SSEDescription"] = _encryption(spec.encryption, address)
    if spec.local_indexes:
        description["LocalSecondaryIndexes"] = [_index(index, arn) for index in spec.local_indexes]
    if spec.global_indexes:
        description["GlobalSecondaryIndexes"] = [
            _global_index(spec, index, arn, status) for index in spec.global_indexes
        ]
    if spec.vector_indexes:
        description["VectorIndexes"] = [_vector_index(index, arn, status) for index in spec.vector_indexes]
    return description


def key_schema(partition: tuple[KeyAttribute, ...], sort: tuple[KeyAttribute, ...]) -> list[dict[str, str]]:
    return [
        *({"AttributeName": attribute.name, "KeyType": "HASH"} for attribute in partition),
        *({"AttributeName": attribute.name, "KeyType": "RANGE"} for attribute in sort),
    ]


def _provisioned(spec: TableSpec, as_of: float) -> dict[str, Any]:
    changes = spec.changes
    described = _units(spec.throughput)
    described["NumberOfDecreasesToday"] = len(decreases_on_day(changes, as_of))
    if changes.increased_at is not None:
        described["LastIncreaseDateTime"] = changes.increased_at
    if changes.decreased_at is not None:
        described["LastDecreaseDateTime"] = changes.decreased_at
    return described


def _units(throughput: Throughput) -> dict[str, Any]:
    return {
        "NumberOfDecreasesToday": 0,
        "ReadCapacityUnits": throughput.read or 0,
        "WriteCapacityUnits": throughput.write or 0,
    }


def _warm(mode: BillingMode, provisioned: Throughput, requested: Throughput | None) -> dict[str, Any]:
    warm = warm_units(mode, provisioned, requested)
    return {"ReadUnitsPerSecond": warm.read, "WriteUnitsPerSecond": warm.write, "Status": "ACTIVE"}


def _billing(spec: TableSpec) -> dict[str, Any]:
    """Return the BillingModeSummary of a table that is or was on-demand."""
    if spec.billing_mode is BillingMode.PROVISIONED and spec.on_demand_since is None:
        return {}
    summary: dict[str, Any] = {"BillingMode": spec.billing_mode.value}
    if spec.on_demand_since is not None:
        summary["LastUpdateToPayPerRequestDateTime"] = spec.on_demand_since
    return {"BillingModeSummary": summary}


def _stream(spec: TableSpec, arn: str) -> dict[str, Any]:
    """Return the members about the latest stream; its label and ARN stay after it is disabled."""
    described: dict[str, Any] = {}
    if spec.stream_view is not None:
        described["StreamSpecification"] = {"StreamEnabled": True, "StreamViewType": spec.stream_view}
    if spec.stream_label is not None:
        described["LatestStreamLabel"] = spec.stream_label
        described["LatestStreamArn"] = f"{arn}/stream/{spec.stream_label}"
    return described


def _table_class(table_class: str, changes: ChangeHistory) -> dict[str, Any]:
    summary: dict[str, Any] = {"TableClass": table_class}
    if changes.table_class_changes:
        summary["LastUpdateDateTime"] = changes.table_class_changes[-1]
    return summary


def _on_demand(limits: Throughput) -> dict[str, Any]:
    members = {"MaxReadRequestUnits": limits.read, "MaxWriteRequestUnits": limits.write}
    return {name: units for name, units in members.items() if units is not None}


def _encryption(encryption: Encryption, address: TableAddress) -> dict[str, Any]:
    key = encryption.key or "alias/aws/dynamodb"
    if not key.startswith("arn:"):
        path = key if key.startswith("alias/") else f"key/{key}"
        key = make_arn("kms", address.region, address.account, path)
    return {"Status": "ENABLED", "SSEType": encryption.type, "KMSMasterKeyArn": key}


def _index(index: IndexSpec, arn: str) -> dict[str, Any]:
    return {"KeySchema": key_schema(index.partition, index.sort), **_any_index(index, arn)}


def _any_index(index: IndexSpec | VectorIndexSpec, arn: str) -> dict[str, Any]:
    projection: dict[str, Any] = {"ProjectionType": index.projection.type}
    if index.projection.names:
        projection["NonKeyAttributes"] = list(index.projection.names)
    return {
        "IndexName": index.name,
        "Projection": projection,
        "IndexSizeBytes": 0,
        "ItemCount": 0,
        "IndexArn": f"{arn}/index/{index.name}",
    }


def _index_status(table: TableStatus) -> str:
    """Return the status of an index that was created together with its table."""
    return (TableStatus.CREATING if table is TableStatus.CREATING else TableStatus.ACTIVE).value


def _vector_index(index: VectorIndexSpec, arn: str, status: TableStatus) -> dict[str, Any]:
    description = {
        **_any_index(index, arn),
        "IndexStatus": _index_status(status),
        "VectorAttribute": {"AttributeName": index.attribute},
        "Dimensions": index.dimensions,
        "DistanceFunction": index.distance_function,
    }
    if index.searched:
        description["SearchSchema"] = [
            {
                "AttributeName": attribute.name,
                "SearchSchemaElementType": "HASH" if attribute == index.hash else "INLINE_FILTER",
            }
            for attribute in index.searched
        ]
    return description


def _global_index(spec: TableSpec, index: IndexSpec, arn: str, status: TableStatus) -> dict[str, Any]:
    throughput = index.throughput or Throughput(0, 0)
    description = {
        **_index(index, arn),
        "IndexStatus": _index_status(status),
        "ProvisionedThroughput": _units(throughput),
        "WarmThroughput": _warm(spec.billing_mode, throughput, index.warm),
    }
    if index.on_demand is not None:
        description["OnDemandThroughput"] = _on_demand(index.on_demand)
    return description
