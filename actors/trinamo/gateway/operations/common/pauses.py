"""Pauses in long work, so that other requests are served meanwhile (docs/design/evaluation.md, rule 7)."""

from typing import Final

import trio
from trio.lowlevel import RunVar

from trinamo.base.collector import pause_collector, resume_collector
from trinamo.model.values.items import has_many_values

WORK_MAX: Final = 100_000
"""The work between two pauses: about 2 ms. One unit is the time for decoding a byte of an item with many small values, the
slowest to decode."""
STATEMENT_WORK: Final = 150  # units for parsing one character of a statement
EXPRESSION_WORK: Final = 3  # units for evaluating one character of an expression


class Pauses:
    """Counts work, and pauses when there was much of it."""

    __slots__ = ("_work",)

    def __init__(self) -> None:
        self._work = 0

    async def after(self, work: int) -> None:
        """Count some work, and let other tasks run if much was done since the last pause."""
        self._work += work
        if self._work > WORK_MAX:
            self._work = 0
            await trio.lowlevel.checkpoint()


_turn: RunVar[trio.Lock | None] = RunVar("decoding", default=None)


async def before_decoding(item: bytes | None) -> None:
    """Wait until an encoded item may be decoded in the present step of this task.

    One with many values takes up to 50 ms. If a hundred requests did this in one pass of the event loop, others would wait for
    seconds. So only one of them does it in every second pass. The garbage collector does not run in this step.
    """
    if item is None or not has_many_values(item):
        return
    turn = _turn.get()
    if turn is None:
        turn = trio.Lock()
        _turn.set(turn)
    async with turn:
        await trio.lowlevel.checkpoint()
    pause_collector()
    trio.lowlevel.current_trio_token().run_sync_soon(resume_collector)
