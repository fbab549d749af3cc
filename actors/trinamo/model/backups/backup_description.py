"""How DescribeBackup, ListBackups and their like describe a backup, and what it has recorded about its table."""

from trinamo.base import Tree
from trinamo.model.backups.backups import Backup, BackupStatus
from trinamo.model.settings.throughput import NO_LIMIT
from trinamo.model.tables.specs import TableAddress, TableSpec, TableStatus, table_address
from trinamo.model.tables.table_description import table_description


def backup_details(backup: Backup, status: BackupStatus) -> Tree:
    """Return the BackupDetails of a backup."""
    expiry = {} if backup.expires_at is None else {"BackupExpiryDateTime": backup.expires_at}
    return {
        "BackupArn": backup.arn,
        "BackupName": backup.name,
        "BackupSizeBytes": backup.size,
        "BackupStatus": status.value,
        "BackupType": backup.type.value,
        "BackupCreationDateTime": backup.created_at,
        **expiry,
    }


def backup_summary(backup: Backup, status: BackupStatus) -> Tree:
    """Return the BackupSummary of a backup."""
    table = {"TableName": backup.spec.name, "TableId": backup.table_id, "TableArn": backup.table_arn}
    return table | backup_details(backup, status)


def backup_description(backup: Backup, status: BackupStatus) -> Tree:
    """Return the BackupDescription of a backup."""
    spec = backup.spec
    features = recorded_settings(spec, table_address(backup.table_arn, "", ""))
    table = {
        "TableName": spec.name,
        "TableId": backup.table_id,
        "TableArn": backup.table_arn,
        "TableSizeBytes": backup.size,
        "ItemCount": backup.items,
        "TableCreationDateTime": backup.table_created_at,
        "BillingMode": spec.billing_mode.value,
    }
    for name in ("KeySchema", "ProvisionedThroughput", "OnDemandThroughput"):
        if name in features:
            table[name] = features.pop(name)
    if spec.stream_view is not None:
        features["StreamDescription"] = {"StreamEnabled": True, "StreamViewType": spec.stream_view}
    if spec.time_to_live is not None:
        features["TimeToLiveDescription"] = {
            "TimeToLiveStatus": "ENABLED",
            "AttributeName": spec.time_to_live,
        }
    return {
        "BackupDetails": backup_details(backup, status),
        "SourceTableDetails": table,
        "SourceTableFeatureDetails": features,
    }


def recorded_settings(spec: TableSpec, address: TableAddress) -> Tree:
    """Return the members of a table's description that a restore keeps, without sizes, statuses and ARNs of indexes."""
    described = table_description(
        spec, address=address, table_id="", status=TableStatus.ACTIVE, created_at=0, as_of=0
    )
    settings = _chosen(described, "KeySchema", "SSEDescription") | _capacity(described)
    of_index = "IndexName", "KeySchema", "Projection"
    of_vectors = "VectorAttribute", "SearchSchema", "Dimensions", "DistanceFunction"
    for kind in ("LocalSecondaryIndexes", "GlobalSecondaryIndexes", "VectorIndexes"):
        if kind in described:
            settings[kind] = [
                _chosen(each, *of_index, *of_vectors) | _capacity(each) for each in described[kind]
            ]
    return settings


def _capacity(described: Tree) -> Tree:
    """Return the provisioned units and the on-demand limits of a table or index."""
    capacity: Tree = {}
    if "ProvisionedThroughput" in described:
        units = described["ProvisionedThroughput"]
        capacity["ProvisionedThroughput"] = _chosen(units, "ReadCapacityUnits", "WriteCapacityUnits")
    limits = {
        name: units for name, units in described.get("OnDemandThroughput", {}).items() if units != NO_LIMIT
    }
    return capacity | ({"OnDemandThroughput": limits} if limits else {})


def _chosen(tree: Tree, *names: str) -> Tree:
    return {name: tree[name] for name in names if name in tree}
