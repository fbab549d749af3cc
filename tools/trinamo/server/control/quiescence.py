"""Brings the work in progress to an end in all processes, before tables are copied or replaced.

docs/reference/resets.md has the time limits. Each process performs its steps with `trinamo.server.service.open_work`. They
affect only the accounts whose tables are replaced, and with nothing in progress, no step waits.

1. A hanging call of a function causes a warning, and delays only one reset.
2. The table of a canceled write is replaced, because a proposed write may still commit. No read is canceled.
3. Requests on the fast path are not tracked outside sandboxes, because they begin only while no fault affects requests.
4. Before a copy, batching windows end at once. A shard is skipped if its records have failed three times, unless they have
   at most five retries. Only an upstream's published records count.
"""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from itertools import count

import trio

from trinamo.server.control.live_cluster import LiveCluster, everywhere

Places = Sequence[tuple[str | None, str | None]]
"""Accounts and Regions, as the catalog has them. None means any, but a sandbox must be named."""

_hold_numbers = count(1)


async def finish_work(cluster: LiveCluster, places: Places, *, with_triggers: bool = True) -> None:
    """Before a copy: finish the open writes, and let the triggers process their records."""
    await everywhere(cluster, "finish writes", places=places, cancels=False)
    if with_triggers:
        await everywhere(cluster, "catch up triggers", places=places)


@asynccontextmanager
async def work_ended(
    cluster: LiveCluster, places: Places, *, ends_triggers: bool = False
) -> AsyncIterator[set[str]]:
    """Around a replacement: hold the calls of functions, and finish or cancel the open writes. Blocks may overlap.

    Yields the names of the tables that a canceled write may still reach. `ends_triggers` says that the block removes the
    triggers of tests, so their running calls are interrupted if possible.
    """
    node = "" if cluster.processes is None else cluster.processes.node
    id_, may_hold = f"{node}/{next(_hold_numbers)}", True
    try:
        # Calls come first, because a running function sends further writes.
        found = await everywhere(cluster, "hold calls", id=id_, places=places, ends_triggers=ends_triggers)
        has_all = cluster.processes is None or len(found) > len(cluster.processes.others)
        may_hold = not has_all or any(each["is_held"] for each in found)
        in_doubt = set[str]()
        if may_hold or any(each["has_requests"] for each in found):
            in_doubt.update(*await everywhere(cluster, "finish writes", places=places, cancels=True))
        yield in_doubt
    finally:
        if may_hold:
            with trio.CancelScope(shield=True):
                await everywhere(cluster, "release calls", id=id_)
