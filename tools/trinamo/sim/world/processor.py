"""The processor of a simulated machine, which can be too busy to run its node.

Work takes no virtual time, so a node normally finishes one event before the next arrives. During a stall, its frames,
requests, finished syncs and timers wait instead. They then become ready in one pass of the event loop, in the seed's order.
"""

from collections.abc import Iterator
from contextlib import contextmanager

import trio


class Processor:
    """Decides when a node notices its events."""

    def __init__(self) -> None:
        self._resumed: trio.Event | None = None

    @property
    def is_stalled(self) -> bool:
        return self._resumed is not None

    @contextmanager
    def stalled(self) -> Iterator[None]:
        """Let the node's events wait until the block ends."""
        assert self._resumed is None, "stalls do not overlap"
        resumed = self._resumed = trio.Event()
        try:
            yield
        finally:
            self._resumed = None
            resumed.set()

    async def wait_ready(self) -> None:
        """Wait for the end of the current stall. Without a stall this is no checkpoint, so it changes no schedule."""
        if self._resumed is not None:
            await self._resumed.wait()
