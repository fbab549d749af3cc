"""Waits until triggers have processed their records, before a copy of the tables or an advance of the clock."""

import math
from collections.abc import Collection, Mapping
from typing import Final

import trio

from trinamo.base.log import Logger
from trinamo.server.triggers.trigger import Trigger
from trinamo.triggers import EventSourceMapping
from trinamo.world import Clock, move_on_at

ROUNDS_MAX: Final = 16  # Lambda ends a recursive loop after so many calls
AGE_MARGIN_S: Final = 2.0  # a record's time is rounded down to a second, and its delivery takes time

COPY_RISK: Final = "their tables may still be written, and the copy can lack their latest effects"
ADVANCE_RISK: Final = "they may miss stream records"

_log = Logger("trinamo.node")


def too_old_at(mapping: EventSourceMapping, time: float) -> float:
    """Return the creation time before which a record may be discarded, if its trigger reads it only at `time`."""
    if mapping.record_age_max_s == -1:
        return -math.inf
    return time + mapping.batching_window_s + AGE_MARGIN_S - mapping.record_age_max_s


async def drain(triggers: Mapping[Trigger, float], clock: Clock, seconds: float, risk: str) -> None:
    """Let each trigger process the records from before its wall-clock time. Warns of `risk` if that takes over `seconds`."""
    waited_for: set[Trigger] = set()

    def count_records() -> dict[Trigger, int]:
        return {each: each._invoker.finished_records for each in triggers}

    async def wait_for(trigger: Trigger, before: float) -> None:
        waited_for.add(trigger)
        await trigger._drain(before)
        waited_for.remove(trigger)

    async def wait() -> None:
        for _ in range(ROUNDS_MAX):  # the writes of a function make further records
            earlier = count_records()
            async with trio.open_nursery() as nursery:
                for trigger, before in triggers.items():
                    nursery.start_soon(wait_for, trigger, before)
            if count_records() == earlier:
                return
        busy = [trigger for trigger, count in count_records().items() if count != earlier[trigger]]
        _warn("their tables are still being written", busy, rounds=ROUNDS_MAX)

    if not any(trigger._may_have_records(before) for trigger, before in triggers.items()):
        return
    if not await move_on_at(clock, clock.monotonic() + seconds, wait):
        _warn(risk, waited_for, limit_s=seconds)


def _warn(text: str, busy: Collection[Trigger], **limit: float) -> None:
    names, tables = sorted(each.name for each in busy), sorted({each.table for each in busy})
    _log.warning(
        f"stopped waiting for triggers; {text}", triggers=", ".join(names), tables=", ".join(tables), **limit
    )
