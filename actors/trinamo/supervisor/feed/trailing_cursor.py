"""The cursor of a consumer that does no harm by reading changes twice. It only allows trimming, so it is moved late."""

from typing import Final

from trinamo.partition.messages.feed import AdvanceCursors
from trinamo.supervisor.loop.control_context import ControlContext, LedPartition

CURSOR_UPDATE_ENTRIES: Final = 256
CURSOR_LAG_MAX_S: Final = 0.5


class TrailingCursor:
    """Moves a cursor in large steps, except among backfill records: an entry has a hundred of them."""

    def __init__(self, context: ControlContext, name: str) -> None:
        self._context = context
        self._name = name
        self._position = 0
        self._due: float | None = None

    def due_s(self, position: int, last_backfill: int) -> float | None:
        """Return in how many seconds the cursor must be moved, None if it is at the position of its consumer."""
        if position <= self._position:
            return None
        now = self._context.clock.monotonic()
        if self._due is None:
            self._due = now + CURSOR_LAG_MAX_S
        far_behind = position - self._position >= CURSOR_UPDATE_ENTRIES or self._position < last_backfill
        if far_behind or self._context.failpoints.buggify("index: cursor advanced early"):
            return 0
        return max(0, self._due - now)

    async def advance(self, led: LedPartition, position: int) -> None:
        """Move the cursor, and trim the changes that no other consumer needs."""
        request = AdvanceCursors(led.route.epoch, {self._name: position}, position + 1)
        await self._context.router.call(led.route, request)
        self._position, self._due = position, None
