"""Copies the items of a table into a new global index, while writes continue (docs/design/change-feed.md, rule 7).

The index is complete when it has applied all backfill records. Any node may start a backfill again at any time.
"""

from typing import Final

from trinamo.cluster.filling import wait_for_index
from trinamo.cluster.records import TableRecord
from trinamo.cluster.router import Router
from trinamo.partition.messages.indexes import Backfill, WaitForIndex

BATCHES_AHEAD: Final = 8  # of a hundred items each; then the backfill waits for the index


async def backfill_index(router: Router, table: TableRecord, index_id: str) -> None:
    """Copy all items of a table into a new index. Returns when the index is complete. Raises operating errors."""
    for route in table.partitions:
        start: bytes | None = route.start
        batches = 0
        while start is not None:
            start = (await router.call(route, Backfill(route.epoch, start, index=index_id))).rest
            batches += 1
            if batches % BATCHES_AHEAD == 0:
                await router.call(route, WaitForIndex(route.epoch, route.end, index_id))
        await wait_for_index(router, route, index_id)
