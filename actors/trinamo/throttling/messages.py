"""The messages between a gateway and the rate limiter of a table."""

import enum

from trinamo.actor import Request
from trinamo.base import NodeId, frozen
from trinamo.partition.messages.requests import Done, PartitionRequest
from trinamo.wire import Message


class Limit(enum.StrEnum):
    """What throttles a request. The values are the ends of DynamoDB's ThrottlingReasons."""

    PROVISIONED = "ProvisionedThroughputExceeded"
    KEY_RANGE = "KeyRangeThroughputExceeded"
    ON_DEMAND_MAX = "MaxOnDemandThroughputExceeded"
    ACCOUNT = "AccountLimitExceeded"


@frozen
class Charge(Message):
    """Read or write units at a key of a table, or of its global index `index`. Negative units are given back."""

    WIRE = "throttling.charge"
    index: str | None
    key: bytes
    write: bool
    units: float


@frozen
class Refusal(Message):
    """The limit of a table, or of its global index `index`, that does not allow a read or a write."""

    WIRE = "throttling.refusal"
    index: str | None
    write: bool
    limit: Limit


@frozen
class Decision(Message):
    """For each charge its refusal, or None. `node` has the buckets from which they were taken."""

    WIRE = "throttling.decision"
    node: NodeId
    refusals: tuple[Refusal | None, ...]


@frozen
class Admit(PartitionRequest[Decision]):
    """Take each charge that the limits allow. If they belong `together`, take all or none.

    It is routed as a request to the first partition of the table. If it is sent twice, it is charged twice.
    """

    WIRE = "throttling.admit"
    table_id: str
    version: int
    """Of the table's record. A limiter that knows only an older one refuses the request."""
    charges: tuple[Charge, ...]
    together: bool = False


@frozen
class Debit(Request[Done]):
    """Take charges, whatever the limits."""

    WIRE = "throttling.debit"
    table_id: str
    charges: tuple[Charge, ...]
