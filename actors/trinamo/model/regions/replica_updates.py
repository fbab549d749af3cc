"""The members of UpdateTable for global tables: their shapes, and the checks that need no table."""

from typing import Final

from trinamo.model.regions.regions import REGIONS
from trinamo.model.regions.replica_errors import (
    local_region,
    no_replica_action,
    not_disassociated,
    one_at_a_time,
    unsupported_region,
)
from trinamo.model.requests.errors import invalid_parameters, validation
from trinamo.model.requests.scalar_shapes import String, long
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.tables.request_shapes import INDEX_NAME, TABLE_CLASS
from trinamo.model.tables.specs import TableSpec

PROTECTION: Final = "DisassociationProtectionEnabled"
MODE: Final = "GlobalTableSettingsReplicationMode"
_OF_MEMBERS: Final = ("ReplicaUpdates", "MultiRegionConsistency", "GlobalTableWitnessUpdates")

_REGION: Final = Member("RegionName", String(), required=True)
_PROVISIONED: Final = Member(
    "ProvisionedThroughputOverride",
    Structure("ProvisionedThroughputOverride", Member("ReadCapacityUnits", long(1))),
)
_ON_DEMAND: Final = Member(
    "OnDemandThroughputOverride",
    Structure("OnDemandThroughputOverride", Member("MaxReadRequestUnits", long())),
)
_SETTINGS: Final = (
    _REGION,
    Member("KMSMasterKeyId", String()),
    _PROVISIONED,
    _ON_DEMAND,
    Member(
        "GlobalSecondaryIndexes",
        List(Structure("ReplicaGlobalSecondaryIndex", INDEX_NAME, _PROVISIONED, _ON_DEMAND), 1),
    ),
    Member("TableClassOverride", TABLE_CLASS.shape),
)
REPLICA_UPDATES: Final = Member(
    "ReplicaUpdates",
    List(
        Structure(
            "ReplicationGroupUpdate",
            Member("Create", Structure("CreateReplicationGroupMemberAction", *_SETTINGS)),
            Member("Update", Structure("UpdateReplicationGroupMemberAction", *_SETTINGS)),
            Member("Delete", Structure("DeleteReplicationGroupMemberAction", _REGION)),
            Member(
                "Disassociate",
                Structure(
                    "DisassociateReplicationGroupMemberAction",
                    _REGION,
                    Member("DisassociationMode", String(one_of=("WAIT_FOR_REPLICATION",)), required=True),
                ),
            ),
        ),
        1,
    ),
)
WITNESS_UPDATES: Final = Member(
    "GlobalTableWitnessUpdates",
    List(
        Structure(
            "GlobalTableWitnessGroupUpdate",
            Member("Create", Structure("CreateGlobalTableWitnessGroupMemberAction", _REGION)),
            Member("Delete", Structure("DeleteGlobalTableWitnessGroupMemberAction", _REGION)),
        ),
        1,
        1,
    ),
)


def concerns_replicas(request: Request) -> bool:
    """Whether an UpdateTable has a member for global tables."""
    return any(name in request for name in (*_OF_MEMBERS, PROTECTION, MODE))


def check_alone(request: Request) -> None:
    """Check that such a request changes nothing else. Raises `ApiError`."""
    given = [
        name
        for name, value in request.items()
        if name not in ("TableName", "AttributeDefinitions") and value != []
    ]
    if any(name in _OF_MEMBERS for name in given):
        if any(name not in _OF_MEMBERS for name in given):
            raise validation("Requests that modify replicas or witnesses must not also modify other fields")
    elif len(given) > 1:
        name = PROTECTION if PROTECTION in given else MODE
        raise validation(f"Requests that modify {name} must not also modify other fields")


def check_settings_mode(mode: str) -> str:
    """Return a GlobalTableSettingsReplicationMode that users may set. Raises `ApiError`."""
    if mode not in ("ENABLED", "DISABLED"):
        raise validation(
            f"Value '{mode}' at '{MODE}' failed to satisfy constraint: Only ENABLED and DISABLED settings replication"
            " are supported"
        )
    return mode


def replica_actions(request: Request, own_region: str, *, several: bool = False) -> tuple[str, list[Request]]:
    """Return the kind and the actions of ReplicaUpdates. Raises `ApiError`.

    Only updates can be `several`, but for a strong table.
    """
    entries: list[Request] = request["ReplicaUpdates"]
    if not all(entries):
        raise no_replica_action()
    kinds = {kind for entry in entries for kind in entry}
    if len(kinds) > 1:
        raise validation("Update table operation with more than one type of replica actions not allowed.")
    (kind,) = kinds
    actions = [entry[kind] for at, entry in enumerate(entries) if entry not in entries[:at]]
    regions = [action["RegionName"] for action in actions]
    if kind != "Update" and len(actions) > 1 and not several:
        raise one_at_a_time()
    if len(set(regions)) < len(regions):
        raise validation("Cannot target multiple regions with the same action")
    if kind != "Create" and "MultiRegionConsistency" in request:
        raise validation(
            "Only Replica Create actions are supported when MultiRegionConsistency parameter is provided."
        )
    for action in actions:
        _check_action(kind, action, own_region)
    return kind, actions


def _check_action(kind: str, action: Request, own_region: str) -> None:
    region = action["RegionName"]
    if region not in REGIONS and region != own_region:
        raise unsupported_region(region)
    if kind in ("Create", "Delete") and region == own_region:
        raise local_region()
    if kind == "Disassociate" and region != own_region:
        raise not_disassociated(f"send the request to {region}")
    if kind == "Update" and len(action) == 1:
        raise no_replica_action()
    if kind == "Update" and "KMSMasterKeyId" in action:
        raise invalid_parameters(
            "KMSMasterKeyId of a replica is changed by SSESpecification in its own region"
        )


def check_key(spec: TableSpec, create: Request) -> None:
    """Check that a new replica has a key of its Region if, and only if, the table has one of the customer. Raises `ApiError`."""
    key: str | None = create.get("KMSMasterKeyId")
    has_key = spec.encryption is not None and spec.encryption.enabled and spec.encryption.key is not None
    if has_key and key is None:
        raise invalid_parameters("KMSMasterKeyId must be specified for each replica.")
    if key is not None and not has_key:
        raise invalid_parameters(
            "KMSMasterKeyId cannot be specified for a replica of a table without a customer managed key."
        )
    if key is not None and key.startswith("arn:") and key.split(":")[3:4] != [create["RegionName"]]:
        raise invalid_parameters(f"KMSMasterKeyId {key} is not a key of the region {create['RegionName']}")
