"""All nodes find at the same moment that they keep too many bytes. The node that leads the oldest data removes it first.

The others would only read the same rows, and repeat its requests. They still remove what is left of their own excess.
"""

from collections.abc import Callable
from typing import Final

from trinamo.base import PartitionId
from trinamo.supervisor.loop.control_context import ControlContext

CHECK_S: Final = 0.25  # a follower applies a removal within a tick and a heartbeat
CHECKS_MAX: Final = 4


async def wait_for_leader(context: ControlContext, oldest: PartitionId, excess: Callable[[], int]) -> None:
    """Wait while the leader of the partition `oldest` reduces this node's excess, for a second at most."""
    if context.leads(oldest):
        return
    for _ in range(CHECKS_MAX):
        before = excess()
        await context.clock.sleep_until(context.clock.monotonic() + CHECK_S)
        if not 0 < excess() < before:
            return
