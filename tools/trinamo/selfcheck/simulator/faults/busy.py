"""Busy machines: short stalls follow each other, so that the events of a node arrive together (`sim/world/processor.py`).

Without stalls, a request and the end of a sync would never share a batch. Users' clusters with a seed, and `simulate`,
never stall.
"""

import random
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from typing import Final

import trio

from trinamo.sim.world.processor import Processor

STALLS_MAX_S: Final = (0.01, 0.04, 0.04, 0.08)  # longer than most syncs, and shorter than a tick
STALLS_IN_A_ROW: Final = 40  # of the same machines
BUSY_RATE: Final = 0.7  # of the machines
BETWEEN_MAX_S: Final = 0.001  # about the delay of a frame


async def keep_busy(rng: random.Random, processors: Callable[[], Sequence[Processor]]) -> None:
    """Stall changing sets of the current processors, until cancelled."""
    while True:
        busy = [each for each in processors() if rng.random() < BUSY_RATE] or processors()
        stall_max_s = rng.choice(STALLS_MAX_S)
        for _ in range(STALLS_IN_A_ROW):
            with ExitStack() as stalls:
                for processor in processors():
                    if processor in busy:
                        stalls.enter_context(processor.stalled())
                await trio.sleep(rng.uniform(0, stall_max_s))
            await trio.sleep(rng.uniform(0, BETWEEN_MAX_S))
