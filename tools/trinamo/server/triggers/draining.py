"""Waits until triggers have processed their records, before a copy of the tables or an advance of the clock."""

import math
from collections.abc import Mapping
from typing import Final

import trio

from trinamo.base.log import Logger
from trinamo.server.triggers.trigger import Trigger
from trinamo.triggers import EventSourceMapping
from trinamo.world import Clock, move_on_at

ROUNDS_MAX: Final = 16  # Lambda ends a recursive loop after so many calls
AGE_MARGIN_S: Final = 2.0  # a record's time is rounded down to a second, and its delivery takes time

_log = Logger("trinamo.node")


def too_old_at(mapping: EventSourceMapping, time: float) -> float:
    """Return the creation time before which a record may be discarded, if its trigger reads it only at `time`."""
    if mapping.record_age_max_s == -1:
        return -math.inf
    return time + mapping.batching_window_s + AGE_MARGIN_S - mapping.record_age_max_s


async def drain(triggers: Mapping[Trigger, float], clock: Clock, seconds: float) -> None:
    """Let each trigger process the records from before its wall-clock time. Warns if that takes over `seconds`."""

    def count_records() -> int:
        return sum(each.statistics.records + each.statistics.discarded for each in triggers)

    async def wait() -> None:
        for _ in range(ROUNDS_MAX):  # the writes of a function make further records
            earlier = count_records()
            async with trio.open_nursery() as nursery:
                for trigger, before in triggers.items():
                    nursery.start_soon(trigger._drain, before)
            if count_records() == earlier:
                return
        _log.warning("stopped waiting for triggers; their tables are still being written", rounds=ROUNDS_MAX)

    if not any(trigger._may_have_records(before) for trigger, before in triggers.items()):
        return
    if not await move_on_at(clock, clock.monotonic() + seconds, wait):
        _log.warning("stopped waiting for triggers; they may miss stream records", limit_s=seconds)
