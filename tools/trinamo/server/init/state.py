"""All settings of a table that a template can declare, and the requests that read them from an existing table."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any, Final, NamedTuple

import attrs

from trinamo.gateway.operations.scaling.shapes import named_target
from trinamo.model.requests.arns import aws_partition
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.operations import AUTO_SCALING_PREFIX
from trinamo.model.settings.policy_documents import shown_document
from trinamo.server.init.setting_readers import (
    ON_STATUSES,
    Ask,
    read_expiry,
    read_pages,
    read_policy,
    read_recovery_days,
    read_tags,
)
from trinamo.server.init.tables import LATEST_STREAM, TABLE_ARN, Request

TABLE: Final = TABLE_ARN
STREAM: Final = LATEST_STREAM
"""The resources that have tags and policies, by the member of the description that has their ARN."""

REGISTER: Final = "RegisterScalableTarget"
PUT_POLICY: Final = "PutScalingPolicy"
PUT_ACTION: Final = "PutScheduledAction"
INSIGHTS_MODE: Final = "ACCESSED_AND_THROTTLED_KEYS"
TARGET_NAMES: Final = ("ServiceNamespace", "ResourceId", "ScalableDimension")

_SCALING_MEMBERS: Final = {
    REGISTER: ("MinCapacity", "MaxCapacity", "SuspendedState"),
    PUT_POLICY: ("PolicyName", "PolicyType", "TargetTrackingScalingPolicyConfiguration"),
    PUT_ACTION: ("ScheduledActionName", "Schedule", "Timezone", "StartTime", "EndTime", "ScalableTargetAction"),
}  # fmt: skip


class ScalingKey(NamedTuple):
    """Names one request that sets up auto scaling."""

    gsi: str
    """Empty for the table."""
    capacity: str
    """`Read` or `Write`."""
    operation: str
    action_name: str = ""
    """The name of a scheduled action."""

    @property
    def target(self) -> tuple[str, str]:
        return self.gsi, self.capacity


@attrs.define
class TableState:
    """A table in one Region, as it is or as it is declared. `described` is its TableDescription."""

    described: Request
    expiry: str | None = None
    """The attribute of TTL."""
    recovery_days: int | None = None
    tags: dict[str, dict[str, str]] = attrs.Factory(dict)
    """By `TABLE` or `STREAM`, like `policies`."""
    policies: dict[str, str] = attrs.Factory(dict)
    insights: dict[str, str] = attrs.Factory(dict)
    """The mode of Contributor Insights, by the name of an index, or "" for the table."""
    scaling: dict[ScalingKey, Request] = attrs.Factory(dict)
    """The requests that set up auto scaling."""
    unread: dict[str, ApiError] = attrs.Factory(dict)
    """The fields that another engine does not report, with its error."""

    @property
    def name(self) -> str:
        return str(self.described["TableName"])

    @property
    def stream_view(self) -> str | None:
        stream = self.described.get("StreamSpecification") or {}
        return stream.get("StreamViewType") if stream.get("StreamEnabled") else None

    @property
    def billing_mode(self) -> str:
        if mode := (self.described.get("BillingModeSummary") or {}).get("BillingMode"):
            return str(mode)
        has_units = (self.described.get("ProvisionedThroughput") or {}).get("ReadCapacityUnits")
        return "PROVISIONED" if has_units else "PAY_PER_REQUEST"

    @property
    def table_class(self) -> str:
        return str((self.described.get("TableClassSummary") or {}).get("TableClass", "STANDARD"))

    @property
    def types(self) -> dict[str, str]:
        definitions = self.described.get("AttributeDefinitions") or ()
        return {each["AttributeName"]: each["AttributeType"] for each in definitions}

    def indexes(self, kind: str) -> dict[str, Request]:
        return {each["IndexName"]: each for each in self.described.get(kind) or ()}

    def replica_regions(self, own: str) -> list[str]:
        regions = (each["RegionName"] for each in self.described.get("Replicas") or ())
        return [each for each in regions if each != own]


def policy_text(document: str, region: str) -> str:
    """Return the same text for all spellings of a policy."""
    return shown_document(document, aws_partition(region))


def scaling_of(*described: Iterable[Request]) -> dict[ScalingKey, Request]:
    """Return `TableState.scaling` for the descriptions of targets, policies and scheduled actions."""
    found = {}
    for (operation, members), entries in zip(_SCALING_MEMBERS.items(), described, strict=True):
        for entry in entries:
            _, index, capacity = named_target(entry)
            request = {name: entry[name] for name in (*TARGET_NAMES, *members) if name in entry}
            found[ScalingKey(index, capacity, operation, entry.get("ScheduledActionName", ""))] = request
    return found


async def read_state(ask: Ask, name: str, region: str) -> TableState:
    """Return the state of an existing table. Raises `ApiError` if it cannot be described."""
    by_name = {"TableName": name}
    state = TableState(by_name | (await ask("DescribeTable", dict(by_name)))["Table"])
    resources = [TABLE, STREAM] if state.stream_view else [TABLE]
    with _optional(state, "expiry"):
        state.expiry = await read_expiry(ask, name)
    with _optional(state, "recovery_days"):
        state.recovery_days = await read_recovery_days(ask, name)
    for resource in resources:
        with _optional(state, "tags"):
            state.tags[resource] = await read_tags(ask, state.described.get(resource))
        with _optional(state, "policies"):
            if policy := await read_policy(ask, state.described.get(resource)):
                state.policies[resource] = policy_text(policy, region)
    with _optional(state, "insights"):
        for each in await read_pages(ask, "ListContributorInsights", by_name, "ContributorInsightsSummaries"):
            if each.get("ContributorInsightsStatus") in ON_STATUSES:
                state.insights[each.get("IndexName", "")] = each.get("ContributorInsightsMode", INSIGHTS_MODE)
    with _optional(state, "scaling"):
        state.scaling = await _read_scaling(ask, state)
    return state


@contextmanager
def _optional(state: TableState, field: str) -> Iterator[None]:
    try:
        yield
    except ApiError as error:
        state.unread[field] = error


async def _read_scaling(ask: Ask, state: TableState) -> dict[ScalingKey, Request]:
    table = f"table/{state.name}"
    ids = [table, *(f"{table}/index/{name}" for name in state.indexes("GlobalSecondaryIndexes"))]

    async def listed(member: str, **selection: Any) -> list[Request]:
        request = {"ServiceNamespace": "dynamodb", **selection}
        return await read_pages(ask, f"{AUTO_SCALING_PREFIX}Describe{member}", request, member)

    targets = await listed("ScalableTargets", ResourceIds=ids)
    policies, actions = list[Request](), list[Request]()
    for resource in dict.fromkeys(each["ResourceId"] for each in targets):
        policies += await listed("ScalingPolicies", ResourceId=resource)
        actions += await listed("ScheduledActions", ResourceId=resource)
    return scaling_of(targets, policies, actions)
