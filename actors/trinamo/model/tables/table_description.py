"""TableDescription: how CreateTable, DescribeTable, UpdateTable and DeleteTable describe a table.

Members that do not apply are absent: a table that was never on-demand has no billing summary, and one that never had a
stream has no stream label.
"""

from typing import Any

from trinamo.model.settings.encryption import key_arn
from trinamo.model.settings.throughput import decreases_on_day, warm_units
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.tables.settings import Setting, changing_settings, is_warming
from trinamo.model.tables.specs import (
    BillingMode,
    ChangeHistory,
    IndexSpec,
    TableAddress,
    TableSpec,
    TableStatus,
    Throughput,
    VectorIndexSpec,
)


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
    target: TableSpec | None = None,
) -> dict[str, Any]:
    """Return the TableDescription of a table. `table_id` is a UUID; times are in seconds since 1970.

    `target` is that of an update in progress. Of it, a new billing mode with its numbers is shown already, and so are
    on-demand limits.
    """
    arn, target = address.arn, target or spec
    billed = spec if spec.billing_mode is target.billing_mode else target
    description: dict[str, Any] = {
        "AttributeDefinitions": [
            {"AttributeName": attribute.name, "AttributeType": attribute.type}
            for attribute in sorted(spec.attributes, key=lambda attribute: attribute.name)
        ],
        "TableName": spec.name,
        "KeySchema": key_schema((spec.keys.partition,), spec.keys.attributes[1:]),
        "TableStatus": status.value,
        "CreationDateTime": created_at,
        "ProvisionedThroughput": _provisioned(billed.throughput, spec.changes, as_of),
        "TableSizeBytes": size_bytes,
        "ItemCount": item_count,
        "TableArn": arn,
        "TableId": table_id,
        "DeletionProtectionEnabled": spec.deletion_protection,
        "WarmThroughput": _warm(spec, spec, is_rising=is_warming(spec, target)),
        **_billing(billed.billing_mode, spec.on_demand_since),
        **_stream(spec, arn),
    }
    if billed.on_demand is not None:
        description["OnDemandThroughput"] = _on_demand(billed.on_demand)
    if spec.table_class is not None:
        description["TableClassSummary"] = _table_class(spec.table_class, spec.changes)
    if encryption := _encryption(spec, target, address):
        description["SSEDescription"] = encryption
    if spec.local_indexes:
        description["LocalSecondaryIndexes"] = [_index(index, arn) for index in spec.local_indexes]
    if spec.global_indexes:
        description["GlobalSecondaryIndexes"] = [
            _global_index(spec, target, index, arn, status, as_of) for index in spec.global_indexes
        ]
    if spec.vector_indexes:
        description["VectorIndexes"] = [_vector_index(index, arn, status) for index in spec.vector_indexes]
    return description


def key_schema(partition: tuple[KeyAttribute, ...], sort: tuple[KeyAttribute, ...]) -> list[dict[str, str]]:
    return [
        *({"AttributeName": attribute.name, "KeyType": "HASH"} for attribute in partition),
        *({"AttributeName": attribute.name, "KeyType": "RANGE"} for attribute in sort),
    ]


def _provisioned(throughput: Throughput | None, changes: ChangeHistory, as_of: float) -> dict[str, Any]:
    throughput = throughput or Throughput()
    described: dict[str, Any] = {
        "NumberOfDecreasesToday": len(decreases_on_day(changes, as_of)),
        "ReadCapacityUnits": throughput.read or 0,
        "WriteCapacityUnits": throughput.write or 0,
    }
    if changes.increased_at is not None:
        described["LastIncreaseDateTime"] = changes.increased_at
    if changes.decreased_at is not None:
        described["LastDecreaseDateTime"] = changes.decreased_at
    return described


def _warm(spec: TableSpec, owner: TableSpec | IndexSpec, *, is_rising: bool) -> dict[str, Any]:
    warm = warm_units(spec.billing_mode, owner.throughput or Throughput(), owner.warm)
    status = "UPDATING" if is_rising else "ACTIVE"
    return {"ReadUnitsPerSecond": warm.read, "WriteUnitsPerSecond": warm.write, "Status": status}


def _billing(mode: BillingMode, on_demand_since: float | None) -> dict[str, Any]:
    """Return the BillingModeSummary of a table that is or was on-demand."""
    if mode is BillingMode.PROVISIONED and on_demand_since is None:
        return {}
    summary: dict[str, Any] = {"BillingMode": mode.value}
    if on_demand_since is not None:
        summary["LastUpdateToPayPerRequestDateTime"] = on_demand_since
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


def _encryption(spec: TableSpec, target: TableSpec, address: TableAddress) -> dict[str, Any]:
    """Return the SSEDescription. The default key has none, except for its status during a change."""
    key = key_arn(spec.encryption, address)
    described = {} if key is None else {"Status": "ENABLED", "SSEType": "KMS", "KMSMasterKeyArn": key}
    if target is not spec and Setting.ENCRYPTION in changing_settings(spec, target):
        described["Status"] = "UPDATING"
    return described


def _index(index: IndexSpec, arn: str) -> dict[str, Any]:
    return {"KeySchema": key_schema(index.partition, index.sort), **_any_index(index, arn)}


def _any_index(index: IndexSpec | VectorIndexSpec, arn: str) -> dict[str, Any]:
    projection: dict[str, Any] = {"ProjectionType": index.projection.type}
    if index.projection.names:
        projection["NonKeyAttributes"] = sorted(index.projection.names)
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


def _global_index(
    spec: TableSpec, target: TableSpec, index: IndexSpec, arn: str, status: TableStatus, as_of: float
) -> dict[str, Any]:
    new = next((each for each in target.global_indexes if each.name == index.name), index)
    billed = index if spec.billing_mode is target.billing_mode else new
    description = {
        **_index(index, arn),
        "IndexStatus": _index_status(status),
        "ProvisionedThroughput": _provisioned(billed.throughput, index.changes, as_of),
        "WarmThroughput": _warm(spec, index, is_rising=is_warming(spec, target, index.name)),
    }
    if new.on_demand is not None:
        description["OnDemandThroughput"] = _on_demand(new.on_demand)
    return description
