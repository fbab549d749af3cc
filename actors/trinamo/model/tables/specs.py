"""Specs of tables and indexes: the settings that users make.

CreateTable, UpdateTable, TagResource, UpdateTimeToLive and others change the `TableSpec`; the catalog replicates it.
Status, counts and other state that users do not set is stored separately. Users identify a table by account, region and
name; inside the cluster it is identified by its id.

Times are in seconds since 1970.
"""

import enum
import re
from datetime import UTC, datetime
from functools import lru_cache
from typing import NamedTuple

import attrs

from trinamo.base import frozen
from trinamo.model.requests.arns import make_arn
from trinamo.model.tables.keys import KeyAttribute, KeySchema
from trinamo.wire import Message


class TableStatus(enum.StrEnum):
    """The TableStatus of a description."""

    CREATING = "CREATING"
    UPDATING = "UPDATING"
    DELETING = "DELETING"
    ACTIVE = "ACTIVE"


class BillingMode(enum.StrEnum):
    """Whether a table has provisioned or on-demand capacity."""

    PROVISIONED = "PROVISIONED"
    PAY_PER_REQUEST = "PAY_PER_REQUEST"


@frozen
class Throughput(Message):
    """Units per second for reads and writes; None if not specified."""

    WIRE = "model.throughput"
    read: int | None = None
    write: int | None = None


@frozen
class Projection(Message):
    """Which attributes an index holds besides the keys: `ALL`, `KEYS_ONLY`, or `INCLUDE` with their names."""

    WIRE = "model.projection"
    type: str
    names: tuple[str, ...] = ()


@frozen
class Tag(Message):
    """A key and a value that a user attached to a table or stream."""

    WIRE = "model.tag"
    key: str
    value: str


@frozen
class StreamTags(Message):
    """The tags of the stream with the label `stream`."""

    WIRE = "model.stream_tags"
    stream: str
    tags: tuple[Tag, ...]


@frozen
class TagChange(Message):
    """A change of the tags of a table, or of its stream with the label `stream`, and the tags before it."""

    WIRE = "model.tag_change"
    at: float
    stream: str | None
    former: tuple[Tag, ...]


@frozen
class ChangeHistory(Message):
    """The times of earlier changes, which limits and descriptions need. Tuples are in ascending order."""

    WIRE = "model.changes"
    increased_at: float | None = None  # last increase of the provisioned throughput
    decreases: tuple[float, ...] = ()  # its decreases on the UTC day of the last one that is complete
    switches_to_on_demand: tuple[float, ...] = ()  # in the 24 hours up to the last one
    table_class_changes: tuple[float, ...] = ()  # in the 30 days up to the last one
    time_to_live_at: float | None = None
    decreased_at: float | None = (
        None  # last decrease of the provisioned throughput, which may not be complete
    )
    deletion_protection_at: float | None = None
    encryption_changes: tuple[float, ...] = ()  # in the 24 hours from the first
    tags: TagChange | None = None  # the last one, in realistic mode
    policy_at: float | None = None  # last change of the table's policy, in realistic mode


@frozen
class IndexSpec(Message):
    """A secondary index. Partition key and sort key of a global one may have up to four attributes each."""

    WIRE = "model.index_spec"
    name: str
    partition: tuple[KeyAttribute, ...]
    sort: tuple[KeyAttribute, ...]
    projection: Projection
    throughput: Throughput | None = None
    on_demand: Throughput | None = None
    warm: Throughput | None = None
    changes: ChangeHistory = ChangeHistory()  # of its provisioned throughput


@frozen
class VectorIndexSpec(Message):
    """A vector index. `searched` are the attributes of its SearchSchema, `hash` is the one with the type HASH."""

    WIRE = "model.vector_index_spec"
    name: str
    attribute: str
    dimensions: int
    distance_function: str
    searched: tuple[KeyAttribute, ...]
    hash: KeyAttribute | None
    projection: Projection


@frozen
class Encryption(Message):
    """The settings of encryption at rest, from SSESpecification."""

    WIRE = "model.encryption"
    enabled: bool
    type: str = "KMS"
    key: str | None = None


class DestinationStatus(enum.StrEnum):
    """The DestinationStatus of a Kinesis destination."""

    ENABLING = "ENABLING"
    ACTIVE = "ACTIVE"
    DISABLING = "DISABLING"
    DISABLED = "DISABLED"
    ENABLE_FAILED = "ENABLE_FAILED"
    UPDATING = "UPDATING"


@frozen
class Destination(Message):
    """A Kinesis data stream that receives a table's changes (`trinamo.model.streams.kinesis_destinations`).

    `number` is unique within the table, also among earlier destinations. `precision` is that of timestamps, MILLISECOND
    if None. `description` says why enabling failed.
    """

    WIRE = "model.destination"
    number: int
    stream_arn: str
    status: DestinationStatus
    precision: str | None
    enabled_at: float
    description: str | None = None


@frozen
class ResourcePolicy(Message):
    """A policy of a table, or of its stream with the label `stream`.

    `document` is its JSON text, `revision` the time of its last change in milliseconds.
    """

    WIRE = "model.resource_policy"
    document: str
    revision: int
    stream: str | None = None


@frozen
class PointInTimeRecovery(Message):
    """The setting of continuous backups, while it is enabled."""

    WIRE = "model.point_in_time_recovery"
    enabled_at: float
    period_days: int


@frozen
class ContributorInsights(Message):
    """The setting of CloudWatch Contributor Insights for a table, or for one of its global indexes."""

    WIRE = "model.contributor_insights"
    index: str | None
    enabled: bool
    mode: str
    changed_at: float


@frozen
class AutoScaling(Message):
    """The settings of auto scaling for the `Read` or `Write` capacity of a table, or of one of its global indexes.

    `settings` is the JSON of an AutoScalingSettingsDescription. Only data of formats 4 and 5 has these, without an effect.
    """

    WIRE = "model.auto_scaling"
    index: str | None
    capacity: str
    settings: str


@frozen
class TableSpec(Message):
    """All settings of a table. `attributes` are in the order of AttributeDefinitions."""

    WIRE = "model.table_spec"
    name: str
    attributes: tuple[KeyAttribute, ...]
    keys: KeySchema
    billing_mode: BillingMode = BillingMode.PROVISIONED
    throughput: Throughput = Throughput(0, 0)  # zeros for on-demand tables
    local_indexes: tuple[IndexSpec, ...] = ()
    global_indexes: tuple[IndexSpec, ...] = ()
    stream_view: str | None = None
    encryption: Encryption | None = None
    table_class: str | None = None
    deletion_protection: bool = False
    on_demand: Throughput | None = None
    warm: Throughput | None = None
    tags: tuple[Tag, ...] = ()
    resource_policy: ResourcePolicy | None = None
    stream_label: str | None = None  # of the latest stream, which may be disabled
    on_demand_since: float | None = None  # when the table last became on-demand
    time_to_live: str | None = None  # name of the attribute; None while disabled
    changes: ChangeHistory = ChangeHistory()
    destinations: tuple[Destination, ...] = ()
    stream_policy: ResourcePolicy | None = None  # of the latest stream that got one
    recovery: PointInTimeRecovery | None = None
    insights: tuple[ContributorInsights, ...] = ()
    auto_scaling: tuple[AutoScaling, ...] = ()
    vector_indexes: tuple[VectorIndexSpec, ...] = ()
    stream_tags: StreamTags | None = None  # of the latest stream that got any
    settings_replication: str | None = None  # GlobalTableSettingsReplicationMode, if a user has set it

    @property
    def partitioned_indexes(self) -> tuple[IndexSpec | VectorIndexSpec, ...]:
        """The indexes that have partitions of their own: global and vector indexes."""
        return (*self.global_indexes, *self.vector_indexes)


def with_creation_time(spec: TableSpec, now: float) -> TableSpec:
    """Return a new table's spec with the values that depend on the time of creation."""
    policy = spec.resource_policy
    return attrs.evolve(
        spec,
        resource_policy=None if policy is None else attrs.evolve(policy, revision=round(now * 1000)),
        stream_label=None if spec.stream_view is None else stream_label(now, None),
        on_demand_since=now if spec.billing_mode is BillingMode.PAY_PER_REQUEST else None,
    )


def stream_label(now: float, previous: str | None) -> str:
    """Return the label of a stream that is enabled now: the time, but always later than the previous stream's label."""
    ms = round(now * 1000)
    if previous is not None:
        ms = max(ms, round(datetime.fromisoformat(previous).replace(tzinfo=UTC).timestamp() * 1000) + 1)
    moment = datetime.fromtimestamp(ms // 1000, UTC)
    return f"{moment:%Y-%m-%dT%H:%M:%S}.{ms % 1000:03}"


class TableAddress(NamedTuple):
    """The account, region and name by which users identify a table."""

    account: str
    region: str
    name: str

    @property
    def arn(self) -> str:
        """The table's Amazon Resource Name."""
        return make_arn("dynamodb", self.region, self.account, f"table/{self.name}")


_ADDRESSES_MAX = 1_024  # that are cached: most requests name one of a few tables
_ARN = re.compile(r"arn:aws[a-z-]*:dynamodb:([a-z0-9-]+):([0-9]{12}):table/([a-zA-Z0-9_.-]+)")


@lru_cache(_ADDRESSES_MAX)
def table_address(table: str, account: str, region: str) -> TableAddress:
    """Return the address of a TableName, which is an ARN or a name in the caller's account and region."""
    match = _ARN.fullmatch(table) if table.startswith("arn:") else None
    if match is None:
        return TableAddress(account, region, table)
    return TableAddress(match[2], match[1], match[3])
