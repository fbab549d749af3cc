"""The members of a TableDescription that only global tables have."""

from typing import Any, Final, NamedTuple

from trinamo.model.regions.replica_settings import class_of
from trinamo.model.settings.encryption import key_arn
from trinamo.model.settings.throughput import warm_units
from trinamo.model.tables.specs import (
    BillingMode,
    IndexSpec,
    TableAddress,
    TableSpec,
    TableStatus,
    Throughput,
)

VERSION: Final = "2019.11.21"
WITH_OVERRIDES: Final = "ENABLED_WITH_OVERRIDES"


class RegionalReplica(NamedTuple):
    """The replica of a global table in one Region."""

    address: TableAddress
    status: TableStatus
    spec: TableSpec


class Witness(NamedTuple):
    """The third Region of a strong table that has only two replicas."""

    region: str
    status: TableStatus


class GlobalTable(NamedTuple):
    """A global table as one Region sees it: the replicas in the other Regions, the oldest first."""

    others: tuple[RegionalReplica, ...]
    disassociation_protection: bool = True
    is_strong: bool = False
    witness: Witness | None = None


def global_description(spec: TableSpec, table: GlobalTable) -> dict[str, Any]:
    """Return the members that describe a global table in a Region whose replica has this spec."""
    described: dict[str, Any] = {
        "GlobalTableVersion": VERSION,
        "Replicas": [_replica(spec, other) for other in table.others],
        "GlobalTableSettingsReplicationMode": WITH_OVERRIDES,
    }
    if table.witness is not None:
        region, status = table.witness
        described["GlobalTableWitnesses"] = [{"RegionName": region, "WitnessStatus": status.value}]
    if table.is_strong:
        return described | {"MultiRegionConsistency": "STRONG"}
    return described | {"DisassociationProtectionEnabled": table.disassociation_protection}


def _replica(own: TableSpec, replica: RegionalReplica) -> dict[str, Any]:
    spec = replica.spec
    described = {
        "RegionName": replica.address.region,
        "ReplicaStatus": replica.status.value,
        **_capacity(own, spec, spec.billing_mode),
        "GlobalTableSettingsReplicationMode": WITH_OVERRIDES,
    }
    if spec.encryption is not None and spec.encryption.key is not None:
        described["KMSMasterKeyId"] = key_arn(spec.encryption, replica.address)
    if class_of(spec) != class_of(own):
        described["ReplicaTableClassSummary"] = {"TableClass": class_of(spec)}
    if spec.global_indexes:
        indexes = {index.name: index for index in own.global_indexes}
        described["GlobalSecondaryIndexes"] = [
            {"IndexName": index.name, **_capacity(indexes.get(index.name, index), index, spec.billing_mode)}
            for index in spec.global_indexes
        ]
    return described


def _capacity(own: TableSpec | IndexSpec, other: TableSpec | IndexSpec, mode: BillingMode) -> dict[str, Any]:
    """Return the warm throughput of another replica, and those of its values for reads that differ from this one's."""
    warm = warm_units(mode, other.throughput or Throughput(0, 0), other.warm)
    described: dict[str, Any] = {
        "WarmThroughput": {
            "ReadUnitsPerSecond": warm.read,
            "WriteUnitsPerSecond": warm.write,
            "Status": "ACTIVE",
        }
    }
    units, limit = other.throughput and other.throughput.read, other.on_demand and other.on_demand.read
    if units and units != (own.throughput and own.throughput.read):
        described["ProvisionedThroughputOverride"] = {"ReadCapacityUnits": units}
    if limit and limit != (own.on_demand and own.on_demand.read):
        described["OnDemandThroughputOverride"] = {"MaxReadRequestUnits": limit}
    return described
