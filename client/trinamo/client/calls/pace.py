"""The pace of work on many items: a limit on its rate, and a gap between requests that throttling widens."""

from collections.abc import Awaitable, Callable
from typing import Final

import anyio
import attrs

from trinamo.client.environment import Environment
from trinamo.client.errors import Throttled

PAGE_ITEMS_MAX: Final = 500
THROTTLED_MAX_S: Final = 1_800.0  # an item of 400 KB takes a write unit 400 s, and the scans compete for it
STALL_S: Final = 10.0
_PAGES_A_SECOND: Final = 10  # with a rate, so that the load is even
_GAP_S_MIN: Final = 0.001
_GAP_S_MAX: Final = 1.0
_RECOVERY: Final = 0.95  # at a table's limit, about one request in 15 is throttled
_TRIAL_GAP_S: Final = 0.05  # so wide that requests without a gap are several times too many
_TRIAL_RESPONSES: Final = 2_000
_SHARE_RESPONSES: Final = 32
_SHARE_AT_LIMIT: Final = 0.75
_SETBACKS_BETWEEN_TRIALS: Final = 32  # throttled requests that follow a success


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


@attrs.define
class _Trial:
    gap_before_s: float
    responses: int = 0
    throttled_share: float = 0.5
    """A moving average."""


class Backoff:
    """Slows all tasks down when one is throttled, so that they leave capacity to the table's other users.

    Throttling that the rate does not cause would widen the gap without end. So a wide gap is followed by a *trial*
    without one. At a table's limit, nearly all of those requests are throttled, and the gap returns.
    `on_stall` is called for each throttled request once none has succeeded for `STALL_S`.
    """

    def __init__(self, environment: Environment, on_stall: Callable[[], None]) -> None:
        self._environment = environment
        self._on_stall = on_stall
        self._turn = anyio.Lock()
        self._gap_s = 0.0
        self._widenings = 0
        self._throttled_since: float | None = None
        self._trial: _Trial | None = None
        self._setbacks_to_trial = 0

    async def send[T](self, request: Callable[[], Awaitable[T]]) -> T:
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
                now = self._environment.monotonic()
                if now >= until:
                    raise
                if self._throttled_since is None:
                    self._throttled_since = now
                    self._setbacks_to_trial -= 1
                elif now - self._throttled_since >= STALL_S:
                    self._on_stall()
                if self._trial is not None:
                    self._judge(self._trial, is_throttled=True)
                elif widenings == self._widenings:  # requests that were in flight together count once
                    self._set_gap(min(_GAP_S_MAX, 2 * max(self._gap_s, _GAP_S_MIN)))
            else:
                self._throttled_since = None
                self._gap_s *= _RECOVERY
                if self._trial is not None:
                    self._judge(self._trial, is_throttled=False)
                elif self._gap_s >= _TRIAL_GAP_S and self._setbacks_to_trial <= 0:
                    self._trial = _Trial(self._gap_s)
                    self._set_gap(0.0)
                return response

    def _judge(self, trial: _Trial, *, is_throttled: bool) -> None:
        trial.responses += 1
        trial.throttled_share += (is_throttled - trial.throttled_share) / _SHARE_RESPONSES
        if trial.throttled_share > _SHARE_AT_LIMIT:
            self._trial, self._setbacks_to_trial = None, _SETBACKS_BETWEEN_TRIALS
            self._set_gap(trial.gap_before_s)
        elif trial.responses >= _TRIAL_RESPONSES:
            self._trial = None

    def _set_gap(self, seconds: float) -> None:
        self._widenings += 1
        self._gap_s = seconds
