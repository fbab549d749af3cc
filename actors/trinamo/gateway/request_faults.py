"""Injected faults of requests.

Faults of a whole request (a delay, an error, a lost reply) happen before and after the operation. Faults that change
the content of an answer (unprocessed parts of a batch, short pages, stale items) are applied by `FaultyItems`, which
wraps the items of the node's database. `FaultyTransactions` cancels transactions, with a reason for each item that a fault
selects. A fault that does not name an operation affects only operations on items, so that a test can create tables while
it is active.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from itertools import compress
from typing import Any, Final, NamedTuple

import attrs

from trinamo.faults import Fault, Faults, Part, Target, target_of
from trinamo.faults.fields import REASONS, THROTTLING_ERRORS
from trinamo.faults.target import READS, STREAM_READS, WRITES, selects_part
from trinamo.gateway.charging import charge_throttle
from trinamo.gateway.clustered import ClusterDatabase
from trinamo.gateway.database import (
    UNREAD,
    Action,
    Backups,
    Database,
    Delete,
    Items,
    Jobs,
    Put,
    RangeRead,
    Regions,
    Scaling,
    Slice,
    StoredItem,
    Streams,
    Table,
    Tables,
    Token,
    Transacted,
    Transactions,
    Unread,
    Update,
    VectorSearch,
    Written,
)
from trinamo.gateway.http import ReplyDropped
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.model.requests.errors import (
    ApiError,
    internal_server_error,
    replicated_write_conflict,
    service_unavailable,
    stream_limit_exceeded,
    throttled,
    transaction_conflict,
)
from trinamo.model.tables.specs import BillingMode, TableAddress, table_address
from trinamo.world import Clock

_ON_ITEMS: Final = (
    READS | WRITES | {"SearchVectors", "ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction"}
)
_PAGED: Final = frozenset({"Query", "Scan"})


class Billing(NamedTuple):
    """What decides a table's throttling error: whether it is on demand, and then has a maximum.

    A table with strong consistency has another error for conflicts.
    """

    on_demand: bool = False
    has_maximum: bool = False
    is_strong: bool = False


BillingOf = Callable[[TableAddress], Billing]


@attrs.define
class Effects:
    """The effects of injected faults on the answer to one request."""

    unprocessed: dict[str, set[int]] = attrs.field(factory=dict)
    """Positions in a batch, by the name of the table."""
    throttle: ApiError | None = None
    """What those parts are counted as."""
    refused: dict[int, ApiError] = attrs.field(factory=dict)
    """Errors of single items of a transaction, by their position."""
    lag_s: float = 0.0
    page_items: int | None = None
    page_bytes: int | None = None
    error: ApiError | None = None
    drops_reply: bool = False


Perform = Callable[[ApiRequest, Database], Awaitable[bytes]]
"""Performs an operation with a database."""


async def perform_with_faults(
    faults: Faults, clock: Clock, database: ClusterDatabase, request: ApiRequest, perform: Perform
) -> bytes:
    """Perform an operation with the faults that select it. Raises `ApiError`, `ReplyDropped`."""
    effects = await choose_effects(faults, clock, partial(_billing_of, database), request)
    items = database.items.with_lag(effects.lag_s) if effects.lag_s else database.items
    faulty = _FaultyDatabase(
        database.tables,
        FaultyItems(items, effects),
        FaultyTransactions(database.transactions, effects.refused),
        database.streams,
        database.backups,
        database.jobs,
        database.scaling,
        database.regions,
    )
    answer = await perform(request, faulty)
    if effects.error is not None:
        raise effects.error
    if effects.drops_reply:
        raise ReplyDropped
    return answer


async def choose_effects(faults: Faults, clock: Clock, billing_of: BillingOf, request: ApiRequest) -> Effects:
    """Apply the faults that act before an operation, and return the effects of the others. Raises `ApiError`."""
    target = target_of(request.operation, request.parameters)
    effects = Effects()
    for fault in faults.selecting(target):
        if "operation" in fault.fields or target.operation in _ON_ITEMS:
            await _apply(fault, target, request, clock, billing_of, effects)
    return effects


def _billing_of(database: ClusterDatabase, address: TableAddress) -> Billing:
    record = database.records.known(address)
    if record is None:
        return Billing()
    spec = record.spec
    return Billing(
        spec.billing_mode is BillingMode.PAY_PER_REQUEST, bool(spec.on_demand), bool(record.journal)
    )


async def _apply(
    fault: Fault,
    target: Target,
    request: ApiRequest,
    clock: Clock,
    billing_of: BillingOf,
    effects: Effects,
) -> None:
    """Apply a fault that selects the request: raise its error, wait, or record its effect on the answer."""
    fields = fault.fields
    first = next(iter(target.parts), None)
    match fault.name:
        case "throttle" | "unprocessed" if target.batch:
            effects.throttle = _throttling_error(fields, target, first, request, billing_of)
            if _leave_unprocessed(fault, target, effects):
                raise effects.throttle
        case "throttle" | "conflict" if target.transaction:
            for part in _parts_to_refuse(fault, target):
                effects.refused[part.position] = (
                    transaction_conflict()
                    if fault.name == "conflict"
                    else _throttling_error(fields, target, part, request, billing_of)
                )
        case "throttle" if fault.fires():
            raise _throttling_error(fields, target, first, request, billing_of)
        case "conflict" if target.writes and fault.fires():
            is_strong = first is not None and billing_of(_address_of(first, request)).is_strong
            raise replicated_write_conflict() if is_strong else transaction_conflict()
        case "fail_before" if fault.fires():
            raise _server_error(fields)
        case "fail_after" if fault.fires():
            effects.error = effects.error or _server_error(fields)
        case "drop_reply" if fault.fires():
            effects.drops_reply = True
        case "delay" if fault.fires():
            await clock.sleep_until(clock.monotonic() + fields["ms"] / 1000)
        case "stale_reads" if target.operation in READS and fault.fires():
            effects.lag_s = max(effects.lag_s, fields["lag_ms"] / 1000)
        case "small_pages" if target.operation in _PAGED and fault.fires():
            effects.page_items, effects.page_bytes = fields.get("items"), fields.get("bytes")


def _leave_unprocessed(fault: Fault, target: Target, effects: Effects) -> bool:
    """Choose the parts of a batch that are not processed. Returns True if these are the whole batch."""
    left: int | None = fault.fields.get("items")
    if left is not None and not fault.fires():
        return False
    for part in reversed(target.parts):
        if selects_part(fault.fields, part) and (left is None or left > 0):
            if left is None and not fault.fires():
                continue
            effects.unprocessed.setdefault(part.table, set()).add(part.position)
            left = None if left is None else left - 1
    return sum(map(len, effects.unprocessed.values())) == len(target.parts)


def _parts_to_refuse(fault: Fault, target: Target) -> Sequence[Part]:
    """Return the items of a transaction that a fault refuses: all that it selects, if it fires."""
    return [part for part in target.parts if selects_part(fault.fields, part)] if fault.fires() else ()


def _server_error(fields: dict[str, Any]) -> ApiError:
    unavailable = fields.get("error") == "ServiceUnavailable"
    return service_unavailable() if unavailable else internal_server_error()


def _address_of(part: Part, request: ApiRequest) -> TableAddress:
    return table_address(
        str(request.parameters.get("TableName", part.table)), request.account, request.region
    )


def _throttling_error(
    fields: dict[str, Any],
    target: Target,
    part: Part | None,
    request: ApiRequest,
    billing_of: BillingOf,
) -> ApiError:
    """Return DynamoDB's throttling error for the table of a part, by its billing mode, with one reason."""
    if target.operation in STREAM_READS:
        return stream_limit_exceeded()
    address = TableAddress(request.account, request.region, "")
    billing = Billing()
    if part is not None:
        address = _address_of(part, request)
        billing = billing_of(address)
    code = fields.get("error") or THROTTLING_ERRORS[1 if billing.on_demand else 0]
    reason = fields.get("reason") or {
        "ProvisionedThroughputExceededException": "ProvisionedThroughputExceeded",
        "RequestLimitExceeded": "AccountLimitExceeded",
    }.get(code, "MaxOnDemandThroughputExceeded" if billing.has_maximum else "KeyRangeThroughputExceeded")
    index = fields.get("index")
    if reason in REASONS:
        reason = f"{'Index' if index else 'Table'}{'Write' if target.writes else 'Read'}{reason}"
    resource = f"{address.arn}/index/{index}" if index else address.arn
    return throttled(code, reason, resource)


@attrs.frozen
class _FaultyDatabase:
    """The database for one request with faults."""

    tables: Tables
    items: Items
    transactions: Transactions
    streams: Streams
    backups: Backups
    jobs: Jobs
    scaling: Scaling
    regions: Regions


class FaultyTransactions:
    """Refuses the items of one transaction that faults select, given by their position."""

    def __init__(self, transactions: Transactions, refused: Mapping[int, ApiError]) -> None:
        self._transactions = transactions
        self._refused = refused

    async def write(self, actions: Sequence[Action | ApiError], token: Token | None) -> Transacted:
        left = [self._refused.get(position, action) for position, action in enumerate(actions)]
        return await self._transactions.write(left, token)

    async def read(self, items: Sequence[tuple[Table, bytes]]) -> Sequence[StoredItem | ApiError | None]:
        found = await self._transactions.read(items)
        return [self._refused.get(position, item) for position, item in enumerate(found)]


class FaultyItems:
    """Applies the faults of one request to reads and writes of items."""

    def __init__(self, items: Items, effects: Effects) -> None:
        self._items = items
        self._effects = effects
        self._batch_position: dict[str, int] = {}  # by table: the number of batch parts so far
        self._page_items = 0
        self._page_bytes = 0

    async def get(self, table: Table, key: bytes, *, consistent: bool) -> StoredItem | None:
        return await self._items.get(table, key, consistent=consistent)

    async def write(self, table: Table, write: Put | Delete | Update) -> Written:
        return await self._items.write(table, write)

    async def wait_for_index(self, table: Table, index: str) -> None:
        await self._items.wait_for_index(table, index)

    async def find_nearest(self, table: Table, search: VectorSearch) -> Sequence[bytes]:
        return await self._items.find_nearest(table, search)

    async def get_many(
        self, table: Table, keys: Sequence[bytes], *, consistent: bool
    ) -> Sequence[StoredItem | Unread | None]:
        unprocessed = self._unprocessed(table, keys, writes=False)
        wanted = [key for key, skip in zip(keys, unprocessed, strict=True) if not skip]
        found = iter(await self._items.get_many(table, wanted, consistent=consistent) if wanted else ())
        return [UNREAD if skip else next(found) for skip in unprocessed]

    async def write_many(self, table: Table, writes: Sequence[Put | Delete]) -> Sequence[Written | None]:
        unprocessed = self._unprocessed(table, [write.key for write in writes], writes=True)
        wanted = [write for write, skip in zip(writes, unprocessed, strict=True) if not skip]
        results = iter(await self._items.write_many(table, wanted) if wanted else ())
        return [None if skip else next(results) for skip in unprocessed]

    def _unprocessed(self, table: Table, keys: Sequence[bytes], *, writes: bool) -> list[bool]:
        """Return, for each of the next parts of a table's batch, whether it stays unprocessed."""
        name, count = table.address.name, len(keys)
        start = self._batch_position.get(name, 0)
        self._batch_position[name] = start + count
        positions = self._effects.unprocessed.get(name, ())
        skipped = [position in positions for position in range(start, start + count)]
        if self._effects.throttle is not None and any(skipped):
            charge_throttle(table, self._effects.throttle, list(compress(keys, skipped)), writes=writes)
        return skipped

    async def read(self, table: Table, read: RangeRead) -> Slice:
        items, bytes_ = self._effects.page_items, self._effects.page_bytes
        if items is not None:
            read = attrs.evolve(read, count_max=min(items - self._page_items, read.count_max or items))
        if bytes_ is not None:
            read = attrs.evolve(read, size_max=min(read.size_max, bytes_ - self._page_bytes))
        piece = await self._items.read(table, read)
        self._page_items += len(piece.rows)
        self._page_bytes += sum(row.size + row.fetched_size for row in piece.rows)
        full = self._page_items == items or (bytes_ is not None and self._page_bytes > bytes_)
        return piece._replace(page_full=full)
