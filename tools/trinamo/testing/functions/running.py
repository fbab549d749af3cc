"""The triggers of the templates' functions during one test."""

import math
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from trinamo.server.triggers.discards import DiscardedRecords
from trinamo.server.triggers.trigger import Trigger, check_timeout
from trinamo.server.triggers.triggers import TriggerSpec
from trinamo.testing.threaded import ThreadCluster, ThreadTrigger

Function = tuple[TriggerSpec, Callable[..., Any] | None]
"""A trigger, with its handler if that runs in this process."""


class TemplateFunctions:
    """The value of the fixture `dynamodb_functions`."""

    def __init__(self, cluster: ThreadCluster) -> None:
        self._thread = cluster._thread
        self._cluster = cluster._thread.cluster._cluster
        self._started: list[Trigger] = []
        self._was_awaited = False
        self.triggers: dict[str, ThreadTrigger] = {}
        """The functions' triggers, by names such as "orders-Totals"."""

    def __repr__(self) -> str:
        return f"<TemplateFunctions {list(self.triggers)}>"

    @property
    def discarded(self) -> list[DiscardedRecords]:
        """The records that the functions' triggers have discarded in this test, in their batches."""
        return [batch for trigger in self._started for batch in trigger.discarded]

    def caught_up(self, timeout: float | None = None, *, allow_discards: bool = False) -> None:
        """Return when the functions have processed all earlier writes, and the writes that they make for them.

        It raises the same errors as `Trigger.caught_up`.
        """
        check_timeout(timeout)
        self._was_awaited = True
        self._thread.wait(self._catch_up, math.inf if timeout is None else timeout, allow_discards)

    def replay(self) -> int:
        """Give the functions each discarded record again, and return their number: see `Trigger.replay`."""
        return sum(trigger.replay() for trigger in self.triggers.values() if trigger.discarded)

    async def _catch_up(self, seconds: float, allow_discards: bool) -> None:
        clock, earlier, waited_for = self._cluster.clock, None, None
        with clock.cancel_scope(clock.monotonic() + seconds):
            while (finished := [each._invoker.finished_records for each in self._started]) != earlier:
                earlier = finished
                for waited_for in self._started:
                    await waited_for.caught_up(allow_discards=allow_discards)
            return
        assert waited_for is not None
        raise TimeoutError(waited_for._why_late(seconds))

    def _start(self, functions: Sequence[Function]) -> None:
        async def start() -> None:
            self._cluster.local_handlers.serve_at(self._thread.cluster.url)
            for function in functions:
                self._started.append(trigger := self._cluster.triggers.add_for_test(*function))
                self.triggers[trigger.name] = ThreadTrigger(self._thread, trigger)
            for trigger in self._started:
                await trigger.wait_positioned()

        self._thread.wait(start)

    def _unnoticed_errors(self) -> Iterator[tuple[str, str]]:
        """Yield each trigger that has failed or discarded records without a wait for it, with its last error."""
        for trigger in self._started:
            is_unnoticed = not self._was_awaited or trigger._invoker.unreported is not None
            if is_unnoticed and (error := trigger._invoker.last_error) is not None:
                yield trigger.name, error

    def _stop(self) -> None:
        for trigger in self._started:
            self._thread.call(self._cluster.triggers.remove, trigger)
