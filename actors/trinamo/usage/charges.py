"""Charges: what one request has consumed, returned or been refused, in one table or index."""

import re
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from trinamo.access.operations import Trait, operations_with
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import HASH_SIZE, KeyAttribute, decode_value
from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.items import Item

# Measures. A new one needs only a name here, and a metric in `trinamo.usage.metrics`.
READ_UNITS: Final = "read_units"
WRITE_UNITS: Final = "write_units"
REPLICATED_WRITE_UNITS: Final = "replicated_write_units"
FAILED_READ_UNITS: Final = "failed_read_units"
FAILED_WRITE_UNITS: Final = "failed_write_units"
"""The part of the units that requests consumed whose answer was an error. No ConsumedCapacity has them."""
VECTOR_WRITE_BYTES: Final = "vector_write_bytes"
VECTOR_SEARCH_BYTES: Final = "vector_search_bytes"
REQUESTS: Final = "requests"
"""Each request counts once, for the first table or index that it used."""
SCANS: Final = "scans"
"""Requests that read without a partition key: a Scan, or such a SELECT."""
SCANNED_ITEMS: Final = "scanned_items"
RETURNED_ITEMS: Final = "returned_items"
READ_THROTTLES: Final = "read_throttles"
WRITE_THROTTLES: Final = "write_throttles"
"""Throttled items. The detail is the cause, such as `KeyRangeThroughputExceeded`."""
THROTTLED_REQUESTS: Final = "throttled_requests"
FAILED_CONDITIONS: Final = "failed_conditions"
CONFLICTS: Final = "conflicts"
USER_ERRORS: Final = "user_errors"
SYSTEM_ERRORS: Final = "system_errors"
STREAM_READS: Final = "stream_reads"
RETURNED_RECORDS: Final = "returned_records"
RETURNED_BYTES: Final = "returned_bytes"
EXPIRED_ITEMS: Final = "expired_items"
REPLICATED_ITEMS: Final = "replicated_items"
REPLICATION_SECONDS: Final = "replication_seconds"
"""The sum of the delays of the `REPLICATED_ITEMS`. The detail of both is the receiving Region."""

LOAD: Final = {
    READ_UNITS: 0,
    WRITE_UNITS: 1,
    REPLICATED_WRITE_UNITS: 1,
    READ_THROTTLES: 2,
    WRITE_THROTTLES: 3,
}
"""The measures that are also kept by time, partition and key, each with its position in `Units`."""

COUNTED_OPERATIONS: Final = operations_with(Trait.ITEMS) | {"GetRecords"}
"""The operations on items. DynamoDB charges nothing for the others."""

THROTTLING_CODES: Final = frozenset(
    {"ProvisionedThroughputExceededException", "ThrottlingException", "RequestLimitExceeded"}
)
_CAPACITY: Final = frozenset({READ_UNITS, WRITE_UNITS, REPLICATED_WRITE_UNITS})
_REASON: Final = re.compile(r"(?:Table|Index)(Read|Write)(\w{1,64})")


class Units(NamedTuple):
    """The load on a table, a partition or a key."""

    read: float = 0.0
    write: float = 0.0
    read_throttles: float = 0.0
    write_throttles: float = 0.0


class Resource(NamedTuple):
    """A table, or one of its indexes. The name of the table is empty for requests that reached none."""

    table: TableAddress
    index: str = ""  # type: ignore[assignment]  # nobody searches in this tuple
    local: bool = False

    @property
    def provisioned(self) -> Resource:
        """The resource whose capacity and partitions it uses: a local index uses those of its table."""
        return Resource(self.table) if self.local else self

    @property
    def name(self) -> str:
        """`orders`, or `orders/by-customer`."""
        return f"{self.table.name}/{self.index}" if self.index else self.table.name


class Charge(NamedTuple):
    """An amount of a measure.

    `keys` are the encoded keys that caused it, each with its part in `shares`, or all with equal parts. `attributes` are those
    of their partition key. Without them the keys only say which partitions were used, as for a Scan.
    """

    resource: Resource
    measure: str
    amount: float
    keys: Sequence[bytes] = ()
    attributes: Sequence[KeyAttribute] = ()
    shares: Sequence[float] | None = None
    detail: str = ""


def partition_key(attributes: Sequence[KeyAttribute], key: bytes) -> Item:
    """Return the partition key at the beginning of an encoded key."""
    decoded: Item = {}
    after = HASH_SIZE
    for attribute in attributes:
        decoded[attribute.name], after = decode_value(attribute.type, key, after)
    return decoded


def consumed_units(charges: Sequence[Charge]) -> float | None:
    """Return the read and write units of a request's charges, or None if there are none."""
    amounts = [each.amount for each in charges if each.measure in _CAPACITY]
    return float(sum(amounts)) if amounts else None


def throttles_of(error: ApiError, table: TableAddress, *, writes: bool) -> Iterator[Charge]:
    """Yield one throttled item of a table for each reason of a throttling error. `writes` is for an error without one."""
    members = error.members or {}
    reasons = members.get("ThrottlingReasons") or members.get("throttlingReasons") or [{}]
    for each in reasons:
        index = str(each.get("resource", "")).partition("/index/")[2]
        match = _REASON.fullmatch(str(each.get("reason", "")))
        measure = WRITE_THROTTLES if (match[1] == "Write" if match else writes) else READ_THROTTLES
        cause = match[2] if match else "KeyRangeThroughputExceeded"  # observed: only that comes without
        yield Charge(Resource(table, index), measure, 1, detail=cause)
