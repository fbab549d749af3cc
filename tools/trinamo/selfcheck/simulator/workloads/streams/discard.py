"""The discard workload: the trigger workload with a filter, a limit on retries, and replays in place of an operator.

Whenever the trigger crashes, each acknowledged write is processed, filtered out, or listed as discarded in the end. The last
trigger knows the discarded records only from their table.
"""

from contextlib import suppress
from typing import ClassVar, Final

import trio

from trinamo.selfcheck.simulator.workloads.requests import WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.delivery_checker import Record
from trinamo.selfcheck.simulator.workloads.streams.trigger import LIFE_MEAN_S, TABLE, Trigger
from trinamo.server.triggers.functions import FunctionFailed
from trinamo.server.triggers.trigger import Trigger as Running
from trinamo.triggers import mapping_of

FILTERED_KEY: Final = "k1"
MAPPING: Final = mapping_of(
    batch_size=5,
    starting_position="TRIM_HORIZON",
    retries=1,
    bisect_on_error=True,
    filters=[{"dynamodb": {"Keys": {"k": {"S": [{"anything-but": [FILTERED_KEY]}]}}}}],
)


class Discard(Trigger):
    """Items with unique values, and a function whose records are discarded after two failures."""

    takes_turns: ClassVar = False

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._last: Running | None = None

    async def _run_trigger(self) -> None:
        trigger = self._last = Running("trigger", TABLE, MAPPING, self._call, None, self._new_context())
        async with trio.open_nursery() as nursery:
            nursery.start_soon(trigger.run)
            await self.context.sleep(self.context.rng.expovariate(1 / LIFE_MEAN_S))
            with suppress(
                FunctionFailed, RuntimeError
            ):  # some records always fail, and it may still be starting
                await trigger.replay()

    async def _violations(self) -> list[str]:
        assert self._last is not None
        listed = [record for batch in self._last.discarded for record in batch.records]
        seen = set(filter(None, map(_write_of, [*self.records, *listed])))
        wrong = [f"{each} has passed the filter" for each in sorted(seen) if each[0] == FILTERED_KEY]
        wrong += [f"{each} was delivered, but never written" for each in sorted(seen - self.deliveries.sent)]
        missing = sorted(each for each in self.deliveries.answered - seen if each[0] != FILTERED_KEY)
        return wrong + [f"{each} was acknowledged, but neither processed nor listed" for each in missing]

    async def check_last(self) -> list[str]:
        return []


def _write_of(record: Record) -> tuple[str, str] | None:
    image = record["dynamodb"].get("NewImage")
    return None if image is None else (image["k"]["S"], image["v"]["S"])
