"""UpdateTableReplicaAutoScaling and DescribeTableReplicaAutoScaling: the scalable targets of a global table in all its Regions."""

from collections.abc import Iterator
from functools import partial
from typing import Any, Final

import attrs
import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Table
from trinamo.gateway.database.scaling import Edit
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import EXISTING_TABLE_NAME
from trinamo.model.regions.replica_description import RegionalReplica
from trinamo.model.requests.errors import ApiError, index_not_found, invalid_parameters, validation
from trinamo.model.requests.scalar_shapes import Boolean, Double, Integer, String, long
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.scaling.changes import TARGET_TRACKING, Found, registered, with_policy
from trinamo.model.scaling.descriptions import describe_tracking, role_arn
from trinamo.model.scaling.targets import READ, WRITE, ScalableTarget
from trinamo.model.tables.request_shapes import INDEX_NAME
from trinamo.model.tables.specs import TableStatus, table_address

_POLICY: Final = Structure(
    "AutoScalingPolicyUpdate",
    Member("PolicyName", String(1, 256)),
    Member(
        "TargetTrackingScalingPolicyConfiguration",
        Structure(
            "AutoScalingTargetTrackingScalingPolicyConfigurationUpdate",
            Member("DisableScaleIn", Boolean()),
            Member("ScaleInCooldown", Integer()),
            Member("ScaleOutCooldown", Integer()),
            Member("TargetValue", Double(), required=True),
        ),
        required=True,
    ),
)
_SETTINGS: Final = Structure(
    "AutoScalingSettingsUpdate",
    Member("MinimumUnits", long(1)),
    Member("MaximumUnits", long(1)),
    Member("AutoScalingDisabled", Boolean()),
    Member("AutoScalingRoleArn", String(1, 1600)),
    Member("ScalingPolicyUpdate", _POLICY),
)
_WRITE: Final = Member("ProvisionedWriteCapacityAutoScalingUpdate", _SETTINGS)
_READ: Final = Member("ProvisionedReadCapacityAutoScalingUpdate", _SETTINGS)
DESCRIBE_SHAPE: Final = Structure("DescribeTableReplicaAutoScalingInput", EXISTING_TABLE_NAME)
UPDATE_SHAPE: Final = Structure(
    "UpdateTableReplicaAutoScalingInput",
    EXISTING_TABLE_NAME,
    Member(
        "GlobalSecondaryIndexUpdates",
        List(Structure("GlobalSecondaryIndexAutoScalingUpdate", INDEX_NAME, _WRITE), 1),
    ),
    _WRITE,
    Member(
        "ReplicaUpdates",
        List(
            Structure(
                "ReplicaAutoScalingUpdate",
                Member("RegionName", String(), required=True),
                Member(
                    "ReplicaGlobalSecondaryIndexUpdates",
                    List(Structure("ReplicaGlobalSecondaryIndexAutoScalingUpdate", INDEX_NAME, _READ)),
                ),
                Member("ReplicaProvisionedReadCapacityAutoScalingUpdate", _SETTINGS),
            ),
            1,
        ),
    ),
)
_NEEDED: Final = ("MinimumUnits", "MaximumUnits", "ScalingPolicyUpdate")


async def _update(database: Database, caller: Caller, request: Request) -> bytes:
    table, replicas = await _find(database, caller, request)
    edits = list(_edits(request, table, replicas))
    if not edits:
        raise invalid_parameters("At least one update of auto scaling is required")
    answer = await _answer(database, table, replicas)  # observed: it has the old settings
    await database.scaling.change(Caller(table.address.account, table.address.region), edits)
    return answer


async def _describe(database: Database, caller: Caller, request: Request) -> bytes:
    return await _answer(database, *await _find(database, caller, request))


async def _find(database: Database, caller: Caller, request: Request) -> tuple[Table, list[RegionalReplica]]:
    """Return a global table and all its replicas, that of the request first."""
    address = table_address(request["TableName"], *caller)
    table = await database.tables.find(address) and await database.tables.describe(address)
    if table is None or table.replicas is None:
        raise ApiError(
            "ResourceNotFoundException", f"Global table with name: '{address.name}' does not exist."
        )
    return table, [RegionalReplica(address, table.status, table.spec), *table.replicas.others]


def _edits(request: Request, table: Table, replicas: list[RegionalReplica]) -> Iterator[Edit]:
    """Yield the edits of a request: of writes for all Regions, of reads for one. Raises `ApiError`."""

    def edit(holder: Request, member: str, capacity: str, region: str | None = None) -> Iterator[Edit]:
        index = holder.get("IndexName", "")
        if index and index not in [each.name for each in table.spec.global_indexes]:
            raise index_not_found(index)
        if member in holder:
            yield Edit(table.spec.name, index, capacity, partial(_updated, holder[member]), region)

    for holder in (request, *request.get("GlobalSecondaryIndexUpdates", [])):
        yield from edit(holder, _WRITE.name, WRITE)
    for replica in request.get("ReplicaUpdates", []):
        region = replica["RegionName"]
        if region not in [each.address.region for each in replicas]:
            raise ApiError(
                "ResourceNotFoundException", f"Requested resource not found: Replica: {region} not found"
            )
        yield from edit(replica, f"Replica{_READ.name}", READ, region)
        for holder in replica.get("ReplicaGlobalSecondaryIndexUpdates", []):
            yield from edit(holder, _READ.name, READ, region)


def _updated(update: Request, found: Found) -> ScalableTarget | None:
    given = [name for name in _NEEDED if name in update]
    if update.get("AutoScalingDisabled"):
        if given:
            raise invalid_parameters(f"{given[0]} cannot be specified when AutoScalingDisabled is true")
        return None
    if len(given) < len(_NEEDED):
        raise invalid_parameters(
            f"{', '.join(_NEEDED)} must all be specified unless AutoScalingDisabled is true"
        )
    target = registered({"MinCapacity": update["MinimumUnits"], "MaxCapacity": update["MaximumUnits"]}, found)
    linked = role_arn(target)
    role = update.get("AutoScalingRoleArn", linked)
    if role.rpartition("/")[2] != linked.rpartition("/")[2]:  # by name, because tests make up accounts
        raise validation(
            f"User: arn:{linked.split(':')[1]}:sts::{target.account}:assumed-role/AWSServiceRoleForDynamoDBReplication"
            f"/trinamo is not authorized to perform: iam:PassRole on resource: {role} because no identity-based policy"
            " allows the iam:PassRole action (Service: AWSApplicationAutoScaling; Status Code: 400;"
            " Error Code: AccessDeniedException; Proxy: null)"
        )
    policy = update["ScalingPolicyUpdate"]
    name = policy.get("PolicyName", found.key.default_policy_name)
    if target.policy is not None and target.policy.name != name:
        target = attrs.evolve(target, policy=None)
    member = "TargetTrackingScalingPolicyConfiguration"
    tracking = policy[member] | {"PredefinedMetricSpecification": {"PredefinedMetricType": found.key.metric}}
    put = {"PolicyName": name, "PolicyType": TARGET_TRACKING, member: tracking}
    return with_policy(put, found._replace(target=target))


async def _answer(database: Database, table: Table, replicas: list[RegionalReplica]) -> bytes:
    described = [await _replica(database, table, each) for each in replicas]
    return orjson.dumps(
        {
            "TableAutoScalingDescription": {
                "TableName": table.spec.name,
                "TableStatus": table.status,
                "Replicas": described,
            }
        }
    )


async def _replica(database: Database, table: Table, replica: RegionalReplica) -> dict[str, Any]:
    account, region, name = replica.address
    found = await database.scaling.targets(Caller(account, region))
    targets = {(each.index, each.capacity): each for each in found if each.table == name}

    def settings(index: str, prefix: str = "") -> dict[str, Any]:
        return {
            f"{prefix}Provisioned{capacity}CapacityAutoScalingSettings": _settings(
                targets.get((index, capacity))
            )
            for capacity in (READ, WRITE)
        }

    def status(index: str) -> TableStatus:
        return table.index_states[index].status if index in table.index_states else replica.status

    indexes = [
        {"IndexName": each.name, "IndexStatus": status(each.name), **settings(each.name)}
        for each in replica.spec.global_indexes
    ]
    return {
        "RegionName": region,
        "ReplicaStatus": replica.status,
        "GlobalSecondaryIndexes": indexes,
        **settings("", "Replica"),
    }


def _settings(target: ScalableTarget | None) -> dict[str, Any]:
    if target is None:
        return {"AutoScalingDisabled": True, "ScalingPolicies": []}
    policies = [
        {"PolicyName": policy.name, "TargetTrackingScalingPolicyConfiguration": describe_tracking(policy)}
        for policy in filter(None, [target.policy])
    ]
    return {
        "MinimumUnits": target.minimum,
        "MaximumUnits": target.maximum,
        "AutoScalingRoleArn": role_arn(target),
        "ScalingPolicies": policies,
    }


DESCRIBE_TABLE_REPLICA_AUTO_SCALING: Final = Operation(
    "DescribeTableReplicaAutoScaling", DESCRIBE_SHAPE, _describe
)
UPDATE_TABLE_REPLICA_AUTO_SCALING: Final = Operation("UpdateTableReplicaAutoScaling", UPDATE_SHAPE, _update)
