"""Scalable targets: the read or write capacity of a table or global index, with its limits, policy and scheduled actions.

A target names its table, and outlives it. It acts only on the table with the id `table_id`: the one that had the name when the
target or its policy was last set. Times are in seconds since 1970.
"""

from collections.abc import Mapping
from typing import Final, NamedTuple

from trinamo.base import frozen
from trinamo.model.requests.arns import make_arn
from trinamo.model.tables.specs import BillingMode, TableAddress, TableSpec, Tag, Throughput
from trinamo.wire import Message

READ: Final = "Read"
WRITE: Final = "Write"


class TargetKey(NamedTuple):
    """What a target scales. `index_name` is empty for the table itself, and `capacity` is `READ` or `WRITE`."""

    table: TableAddress
    index_name: str
    capacity: str

    @property
    def resource_id(self) -> str:
        return (
            f"table/{self.table.name}/index/{self.index_name}"
            if self.index_name
            else f"table/{self.table.name}"
        )

    @property
    def dimension(self) -> str:
        return f"dynamodb:{'index' if self.index_name else 'table'}:{self.capacity}CapacityUnits"

    @property
    def metric(self) -> str:
        return f"DynamoDB{self.capacity}CapacityUtilization"

    @property
    def default_policy_name(self) -> str:
        return f"{self.metric}:{self.resource_id}"


@frozen
class ScalingPolicy(Message):
    """A target-tracking policy. `percent` is the wanted ratio of consumed to provisioned capacity. None means not given."""

    WIRE = "model.scaling_policy"
    name: str
    policy_id: str
    created_at: float
    percent: float
    scale_out_cooldown_s: int | None = None
    scale_in_cooldown_s: int | None = None
    disable_scale_in: bool | None = None


@frozen
class ScheduledAction(Message):
    """Sets the limits of a target at the times of `schedule` that are later than `done_until`."""

    WIRE = "model.scheduled_action"
    name: str
    created_at: float
    schedule: str
    timezone: str | None
    start_at: float | None
    end_at: float | None
    minimum: int | None
    maximum: int | None
    done_until: float


@frozen
class Activity(Message):
    """A change of the capacity to `units`, or of the limits if that is None. `failure` says why it was refused."""

    WIRE = "model.scaling_activity"
    number: int
    at: float
    what: str
    cause: str
    units: int | None = None
    failure: str | None = None


@frozen
class ScalableTarget(Message):
    """A target. DynamoDB has one metric for it, so it has at most one policy.

    `limits_are_new` is true until the capacity was brought within the limits. `activities` are the latest, the newest last.
    """

    WIRE = "model.scalable_target"
    account: str
    region: str
    table: str
    index: str
    capacity: str
    target_id: str
    table_id: str
    created_at: float
    minimum: int
    maximum: int
    limits_are_new: bool = True
    scale_in_suspended: bool = False
    scale_out_suspended: bool = False
    schedule_suspended: bool = False
    policy: ScalingPolicy | None = None
    actions: tuple[ScheduledAction, ...] = ()
    tags: tuple[Tag, ...] = ()
    activities: tuple[Activity, ...] = ()
    scaled_out_at: float | None = None
    scaled_in_at: float | None = None

    @property
    def key(self) -> TargetKey:
        return TargetKey(TableAddress(self.account, self.region, self.table), self.index, self.capacity)

    @property
    def arn(self) -> str:
        name = f"0d26{self.target_id.replace('-', '')}"
        return make_arn("application-autoscaling", self.region, self.account, f"scalable-target/{name}")


Targets = Mapping[TargetKey, ScalableTarget]


def is_auto_scaled(targets: Targets, table: TableAddress, index: str | None, capacity: str) -> bool:
    """Return whether a capacity of a table or global index has a target with a policy."""
    target = targets.get(TargetKey(table, index or "", capacity))
    return target is not None and target.policy is not None


def throughput_of(spec: TableSpec, index: str) -> Throughput | None:
    """Return the provisioned throughput of a table or global index; None if it is on demand, or there is no such index."""
    if spec.billing_mode is not BillingMode.PROVISIONED:
        return None
    if not index:
        return spec.throughput
    return next((each.throughput for each in spec.global_indexes if each.name == index), None)


def units_of(spec: TableSpec, key: TargetKey) -> int | None:
    """Return the provisioned units that a target scales, None if there are none."""
    throughput = throughput_of(spec, key.index_name)
    if throughput is None:
        return None
    return throughput.read if key.capacity == READ else throughput.write
