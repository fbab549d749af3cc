"""Finds connections that carry nothing and report no error, as behind a proxy that has hung.

Both ends report their clocks every second, so a working link is never quiet. A quiet link counts as dead only if its peer accepts a new
connection. A stopped process keeps its links, because it must get the calls in them when it continues.
"""

import math
from typing import Final

from trinamo.actor.link import Link
from trinamo.base import LinkDown, NodeId
from trinamo.world import World

# Checks are a second apart. They are counted, because this process may stall too.
QUIET_CHECKS: Final = 3
# For a peer that has just continued. The first check may come at once, and two reports must fit.
GRACE_CHECKS: Final = 3


async def wait_dead(world: World, link: Link) -> None:
    """Return when nothing has arrived on a link for six seconds, although its peer runs."""
    while True:
        if not await _stays_quiet(world, link, QUIET_CHECKS):
            continue
        before = link.progress()
        if not await _accepts_connection(world, link.peer) or link.progress() != before:
            continue
        if await _stays_quiet(world, link, GRACE_CHECKS):
            return


async def _stays_quiet(world: World, link: Link, checks: int) -> bool:
    clock, before = world.clock, link.progress()
    for _ in range(checks):
        await clock.sleep_until(math.floor(clock.monotonic()) + 1)  # an idle process wakes once for all links
        expects_reports = link.expires and not world.network_faults.active
        if not expects_reports or link.progress() != before:
            return False
    return True


async def _accepts_connection(world: World, peer: NodeId) -> bool:
    try:
        channel = await world.network.connect(peer)
    except LinkDown:
        return False
    await channel.aclose()
    return True
