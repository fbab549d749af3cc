"""The pace of work on many items: a limit on its rate, and a gap between requests that throttling widens."""

from collections.abc import Awaitable, Callable
from typing import Final, TypeVar

import anyio
import attrs

from trinamo.client.environment import Environment
from trinamo.client.errors import Throttled

T = TypeVar("T")

PAGE_ITEMS_MAX: Final = 500
THROTTLED_MAX_S: Final = 1_800.0  # an item of 400 KB takes a write unit 400 s, and the scans compete for it
_PAGES_A_SECOND: Final = 10  # with a rate, so that the load is even
_GAP_S_MIN: Final = 0.001
_GAP_S_MAX: Final = 1.0
_RECOVERY: Final = 0.95  # at a table's limit, about one request in 15 is throttled


@attrs.define
class Pace:
    """Keeps several tasks together within `rate` items a second. None is no limit."""

    environment: Environment
    rate: float | None = None
    _free_at: float = 0.0

    @property
    def page_items(self) -> int:
        return (
            PAGE_ITEMS_MAX
            if self.rate is None
            else max(1, min(PAGE_ITEMS_MAX, int(self.rate / _PAGES_A_SECOND)))
        )

    async def take(self, items: float) -> None:
        """Return when so many more items are within the rate."""
        if self.rate is not None:
            now = self.environment.monotonic()
            begin = max(now, self._free_at)
            self._free_at = begin + items / self.rate
            await self.environment.sleep(begin - now)


class Backoff:
    """Slows all tasks down when one is throttled, so that they leave capacity to the table's other users."""

    def __init__(self, environment: Environment) -> None:
        self._environment = environment
        self._turn = anyio.Lock()
        self._gap_s = 0.0
        self._widenings = 0

    async def send(self, request: Callable[[], Awaitable[T]]) -> T:
        """Repeat a request while it is throttled. Raises `Throttled` after `THROTTLED_MAX_S`."""
        until = self._environment.monotonic() + THROTTLED_MAX_S
        while True:
            if self._gap_s >= _GAP_S_MIN:
                async with self._turn:
                    await self._environment.sleep(self._gap_s)
            widenings = self._widenings
            try:
                response = await request()
            except Throttled:
                if self._environment.monotonic() >= until:
                    raise
                if widenings == self._widenings:  # requests that were in flight together count once
                    self._widenings += 1
                    self._gap_s = min(_GAP_S_MAX, 2 * max(self._gap_s, _GAP_S_MIN))
            else:
                self._gap_s *= _RECOVERY
                return response
