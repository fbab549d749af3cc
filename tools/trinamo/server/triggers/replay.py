"""A replay: gives a trigger's discarded records to its function again, the oldest first.

Each call has one record, and is not retried. So the function gets no record twice because another one fails. A record stays
among the discarded ones until its call has succeeded.
"""

from collections.abc import Awaitable, Callable

import attrs
import trio

from trinamo.base import Tree
from trinamo.server.triggers.discards import Discards, Kept
from trinamo.server.triggers.functions import FunctionFailed, NotInvoked


@attrs.define(eq=False)
class Replay:
    """`replayed` counts the records that the function has processed, and `failure` is that of the last call that failed."""

    replayed: int = 0
    left: int = 0
    failure: FunctionFailed | None = None
    ended: trio.Event = attrs.Factory(trio.Event)

    async def run(self, discards: Discards, deliver: Callable[[Kept], Awaitable[None]]) -> None:
        """`deliver` raises `FunctionFailed`, or else removes the record from `discards`."""
        waiting = discards.oldest_first()
        try:
            for kept in filter(discards.__contains__, waiting):
                try:
                    await deliver(kept)
                except FunctionFailed as failure:
                    self.failure = failure
                    if isinstance(failure, NotInvoked):
                        return
                else:
                    self.replayed += 1
        finally:
            self.left = len(waiting) - self.replayed
            self.ended.set()

    def show(self) -> Tree:
        return {"replayed": self.replayed, "left": self.left, "error": self.failure and str(self.failure)}
