"""Gives the present a time in whole milliseconds, which names the same state later (docs/design/time.md).

A running clock is rounded up, and the request waits for that time. A frozen clock never gets there, and neither does
virtual time while another task is busy. In both cases, the timeline pins the rounded time to the present.

A time that is reported again names the later state. The last 10,000 pins are kept, in memory.

Such times are `LatestRestorableDateTime` in settled mode, and the time of an export or restore of the present. Each
includes the writes before its request, and excludes those after its response. But if the clock is frozen at a whole
millisecond, the time is that instant, so it also includes later writes at that instant.
"""

import math
from typing import Final

from trinamo.cluster.past import HistoryBounds, moment_of
from trinamo.cluster.records import TableRecord
from trinamo.world import Clock, Timeline
from trinamo.world.threads import may_time_jump

_MILLISECOND_US: Final = 1_000


async def close_time(clock: Clock, timeline: Timeline, time: float) -> None:
    """Keep later writes out of a time that was rounded up from the present."""
    time_us = round(time * 1e6)
    if not await _wait_until_past(clock, timeline, time_us):
        timeline.pin(time_us)


async def name_present(clock: Clock, timeline: Timeline) -> float:
    """Return a time that includes all writes so far, and no later ones."""
    now_us = timeline.now()
    next_us = math.ceil(now_us / _MILLISECOND_US) * _MILLISECOND_US
    if not may_time_jump() and await _wait_until_past(clock, timeline, next_us):
        return next_us / 1e6
    time_us = round(now_us, -3)
    earlier = timeline.pinned(time_us)
    if earlier is not None and timeline.wall_of(earlier) < time_us:
        time_us = next_us  # the nearest time names a state of the millisecond before it
    timeline.pin(time_us)
    return time_us / 1e6


async def _wait_until_past(clock: Clock, timeline: Timeline, time_us: int) -> bool:
    """Wait for at most a millisecond of real time. Returns whether the time then names the present without a pin."""
    ahead_us = time_us - timeline.now()
    if 0 < ahead_us < _MILLISECOND_US and not may_time_jump():
        await clock.sleep_until(clock.monotonic() + (ahead_us + 1) / 1e6)
    # An earlier pin of this time would hide the writes since then, so it must be replaced.
    return timeline.now() > time_us and timeline.pinned(time_us) is None


def moment_of_present(table: TableRecord, bounds: HistoryBounds, timeline: Timeline, time: float) -> int:
    """Return the timestamp for a time from `name_present`. The bounds were read before that call.

    It includes every acknowledged write, even if a leader's clock is ahead or the time is ambiguous.
    """
    return max(moment_of(table, bounds, timeline, time) or timeline.issue(), bounds.latest_us)
