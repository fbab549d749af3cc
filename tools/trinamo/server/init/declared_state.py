"""Computes the state that a table would have right after `--init` had created it. It sends no request.

When a server starts on existing tables, `review` compares each with its declaration. `state` reads the `TableState` of
the existing table, and this module makes the `TableState` of the declaration. A declaration (`InitialTable`) is a
CreateTable request and its *updates*: the later requests, such as UpdateTimeToLive, that set what CreateTable cannot.

The state comes from the same functions that perform and describe those requests in a node. So its defaults and orders are
those of a real table, and do not show up as differences.
"""

from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from typing import Final

import attrs

from trinamo.gateway.operations.scaling.shapes import named_target
from trinamo.model.backups.backups import PERIOD_DAYS_MAX
from trinamo.model.regions.replica_settings import new_replica
from trinamo.model.requests.operations import AUTO_SCALING_PREFIX
from trinamo.model.requests.shapes import read_request
from trinamo.model.scaling import changes
from trinamo.model.scaling.descriptions import describe_action, describe_policy, describe_target
from trinamo.model.scaling.targets import READ, ScalableTarget, TargetKey
from trinamo.model.tables.create_table import CREATE_TABLE, table_spec
from trinamo.model.tables.specs import TableAddress, TableSpec, TableStatus
from trinamo.model.tables.table_description import table_description
from trinamo.server.init.policies import deployed_policy
from trinamo.server.init.setting_readers import tags_of
from trinamo.server.init.state import (
    INSIGHTS_MODE,
    PUT_ACTION,
    PUT_POLICY,
    REGISTER,
    STREAM,
    TABLE,
    ScalingKey,
    TableState,
    policy_text,
    scaling_of,
)
from trinamo.server.init.tables import LATEST_STREAM, InitialReplica, InitialTable, Request

Updates = Sequence[tuple[str, Request]]
"""Requests in the order in which they are sent, each after the name of its operation."""

# For each operation of Application Auto Scaling, the function that returns the changed target.
_SCALING: Final = {
    REGISTER: changes.registered,
    PUT_POLICY: changes.with_policy,
    PUT_ACTION: changes.with_action,
}


def declared_state(table: InitialTable, address: TableAddress) -> TableState:
    """Return the state of a table in its first Region. Raises `ApiError` if CreateTable would."""
    state = _state(declared_spec(table), address)
    if tags := tags_of(table.creation.get("Tags") or ()):
        state.tags[TABLE] = tags
    if policy := table.creation.get("ResourcePolicy"):
        state.policies[TABLE] = _policy(policy, address)
    _apply(state, table.updates, address)
    state.scaling = _scaling(_targets(table, address))
    return state


def declared_replica_state(table: InitialTable, replica: InitialReplica, address: TableAddress) -> TableState:
    """Return the state of a replica, which has this `address`."""
    state = _state(new_replica(declared_spec(table), replica.action, 0), address)
    _apply(state, replica.updates, address)
    # A replica begins with the table's auto scaling, but scheduled actions stay in their Region. Its own settings for reads
    # then replace those of the table.
    targets = {key: attrs.evolve(target, actions=()) for key, target in _targets(table, address).items()}
    for index, update in _read_scaling_updates(replica.updates):
        key = TargetKey(address, index, READ)
        targets.pop(key, None)
        if not update.get("AutoScalingDisabled"):
            targets[key] = _tracking_target(key, update, declared_spec(table))
    state.scaling = _scaling(targets)
    return state


def declared_spec(table: InitialTable) -> TableSpec:
    """Return the settings that the table's CreateTable request gives it. Raises `ApiError` if the request is invalid."""
    return table_spec(read_request(CREATE_TABLE, deepcopy(table.creation)))


def _state(spec: TableSpec, address: TableAddress) -> TableState:
    """Return the state of a new table before any update. Its ID and its times are placeholders."""
    status = TableStatus.ACTIVE
    return TableState(
        table_description(spec, address=address, table_id="", status=status, created_at=0, as_of=0)
    )


def _policy(document: str, address: TableAddress) -> str:
    """Return a resource policy as it is deployed in the account, in the form in which policies are compared."""
    return policy_text(deployed_policy(document, address.account), address.region)


def _apply(state: TableState, updates: Updates, address: TableAddress) -> None:
    """Change a state as these updates would change the table. `_targets` handles those of auto scaling."""
    for operation, request in updates:
        resource = STREAM if request.get("ResourceArn") == LATEST_STREAM else TABLE
        match operation:
            case "UpdateTimeToLive":
                state.expiry = request["TimeToLiveSpecification"].get("AttributeName")
            case "UpdateContinuousBackups":
                setting = request["PointInTimeRecoverySpecification"]
                state.recovery_days = setting.get("RecoveryPeriodInDays") or PERIOD_DAYS_MAX
            case "TagResource":
                state.tags[resource] = tags_of(request["Tags"])
            case "PutResourcePolicy":
                state.policies[resource] = _policy(request["Policy"], address)
            case "UpdateContributorInsights":
                mode = request.get("ContributorInsightsMode", INSIGHTS_MODE)
                state.insights[request.get("IndexName", "")] = mode
            case "UpdateTable":
                state.described["DeletionProtectionEnabled"] = request["DeletionProtectionEnabled"]


def _targets(table: InitialTable, address: TableAddress) -> dict[TargetKey, ScalableTarget]:
    """Return the targets of auto scaling that the table's updates register, with their policies and scheduled actions."""
    spec, targets = declared_spec(table), dict[TargetKey, ScalableTarget]()
    for operation, request in table.updates:
        if (change := _SCALING.get(operation.removeprefix(AUTO_SCALING_PREFIX))) is not None:
            key = TargetKey(address, *named_target(request)[1:])
            targets[key] = change(request, _found(key, targets.get(key), spec))
    return targets


def _found(key: TargetKey, target: ScalableTarget | None, spec: TableSpec) -> changes.Found:
    """Return what the catalog would have for a key. The table does not exist, so it has no IDs and no times."""
    return changes.Found(key, target, spec, table_id="", now=0, new_id="")


def _read_scaling_updates(updates: Updates) -> Iterator[tuple[str, Request]]:
    """Yield a replica's own settings for the auto scaling of reads, each after the name of its GSI, or "" for the table."""
    for operation, request in updates:
        for replica in request["ReplicaUpdates"] if operation == "UpdateTableReplicaAutoScaling" else ():
            if update := replica.get("ReplicaProvisionedReadCapacityAutoScalingUpdate"):
                yield "", update
            for index in replica.get("ReplicaGlobalSecondaryIndexUpdates", ()):
                yield index["IndexName"], index["ProvisionedReadCapacityAutoScalingUpdate"]


def _tracking_target(key: TargetKey, update: Request, spec: TableSpec) -> ScalableTarget:
    """Return the target that UpdateTableReplicaAutoScaling makes of `update`, with its target tracking policy if it has one."""
    limits = {"MinCapacity": update["MinimumUnits"], "MaxCapacity": update["MaximumUnits"]}
    found = _found(key, None, spec)
    [(member, tracking)] = update["ScalingPolicyUpdate"].items()
    policy = {
        "PolicyName": key.default_policy_name,
        "PolicyType": changes.TARGET_TRACKING,
        member: {**(tracking or {}), "PredefinedMetricSpecification": {"PredefinedMetricType": key.metric}},
    }
    target = changes.registered(limits, found)
    return changes.with_policy(policy, found._replace(target=target)) if tracking else target


def _scaling(targets: Mapping[TargetKey, ScalableTarget]) -> dict[ScalingKey, Request]:
    """Describe targets, policies and actions as the API would, in the form of `TableState.scaling`."""
    all_targets = targets.values()
    return scaling_of(
        [describe_target(target) for target in all_targets],
        [describe_policy(target, target.policy) for target in all_targets if target.policy is not None],
        [describe_action(target, action) for target in all_targets for action in target.actions],
    )
