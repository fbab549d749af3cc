"""Lets TTL delete the items of one sandbox ahead of time. All sandboxes share the clock, so it does not move.

The leader checks each item again, and deletes it as TTL does. So a stream's record has the identity of the service.
"""

from collections.abc import Sequence
from functools import partial
from itertools import batched
from typing import Final

from trinamo.cluster import PartitionRecord, Routes, TableRecord
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.database import KeyRange, RangeRead
from trinamo.model.requests.errors import ApiError
from trinamo.model.settings.time_to_live import has_expired
from trinamo.model.values.items import decode_item
from trinamo.node.node import Node
from trinamo.partition.messages.expiry import DeleteExpired
from trinamo.server.control.live_cluster import LiveCluster
from trinamo.server.control.majority import PAUSE_S, on_majority
from trinamo.supervisor.tables.ttl_worker import KEYS_AT_ONCE

WAIT_MAX_S: Final = 10.0  # without a deletion, for items that a transaction holds or a lagging GSI keeps
_READ_SIZE: Final = 1 << 20


async def expire_items(cluster: LiveCluster, account: str, until: float) -> int:
    """Delete the items that expire up to `until`, and return their number. Raises `BadControlRequest`."""
    # An item whose attribute equals `until` expires too.
    until_us, clock = round(until * 1_000_000) + 1, cluster.clock
    total, deadline = 0, clock.monotonic() + WAIT_MAX_S
    while True:
        found, deleted = await on_majority(
            cluster,
            partial(_expire_tables, account=account, until_us=until_us),
            failed="not all items have expired",
            unknown="not all items may have expired",
        )
        total += deleted
        if deleted == found:
            return total
        if deleted:
            deadline = clock.monotonic() + WAIT_MAX_S
        elif clock.monotonic() >= deadline:
            raise BadControlRequest(
                f"TTL cannot delete {found:,} of the items, because a transaction holds them or a GSI lags"
            )
        await clock.sleep_until(clock.monotonic() + PAUSE_S)


async def _expire_tables(node: Node, account: str, until_us: int) -> tuple[int, int]:
    """Return how many items were due, and how many of them were deleted."""
    found = deleted = 0
    for record in node.view.owned_by(account):
        if record.is_visible and record.expiry is not None:
            keys = await _due_keys(node, record, record.expiry, until_us)
            found += len(keys)
            for route in record.partitions:
                deleted += await _delete(node, record, route, keys, until_us)
    return found, deleted


async def _due_keys(node: Node, record: TableRecord, attribute: str, until_us: int) -> list[bytes]:
    now_us, keys = round(node.world.clock.wall() * 1_000_000), list[bytes]()
    rest: KeyRange | None = KeyRange(b"", None)
    try:
        table = await node.database.tables.get(record.address)
        while rest is not None:
            rows, rest, _ = await node.database.items.read(
                table, RangeRead(rest, _READ_SIZE, consistent=True)
            )
            keys += (
                row.key for row in rows if has_expired(decode_item(row.item), attribute, now_us, until_us)
            )
    except ApiError as error:
        raise BadControlRequest(f"the table {record.spec.name} cannot be read: {error.message}") from error
    return keys


async def _delete(
    node: Node, record: TableRecord, route: PartitionRecord, keys: Sequence[bytes], until_us: int
) -> int:
    routes, deleted = Routes(record), 0
    for some in batched((key for key in keys if routes.of(key) is route), KEYS_AT_ONCE, strict=False):
        deleted += (await node.router.call(route, DeleteExpired(route.epoch, some, until_us))).deleted
    if deleted:
        node.meter.count_expired(record.address, deleted)
    return deleted
