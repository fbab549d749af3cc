"""Simulated Kinesis data streams: they store records, are slow, and fail."""

import random
from collections.abc import Sequence
from typing import Final

import trio

from trinamo.model.streams.kinesis_records import KinesisRecord
from trinamo.supervisor.loop.kinesis_sink import SinkFailed

DELAY_MEAN_S: Final = 0.02
FAILURE_RATE: Final = 0.1
REFUSAL_RATE: Final = 0.1


class SimulatedKinesis:
    """All data streams. Records are stored when the request is sent; its answer comes later, or is lost."""

    def __init__(self, rng: random.Random) -> None:
        self._rng = rng
        self._streams: dict[str, list[KinesisRecord]] = {}

    def __repr__(self) -> str:
        return f"<SimulatedKinesis {[*self._streams]}>"

    def records(self, stream_arn: str) -> Sequence[KinesisRecord]:
        """Return what a stream holds."""
        return self._streams.get(stream_arn, [])

    async def problem(self, stream_arn: str) -> str | None:
        await self._delay()
        return None

    async def put(self, stream_arn: str, records: Sequence[KinesisRecord]) -> Sequence[int]:
        chance = self._rng.random
        outcome = chance()
        refused: list[int] = []
        if outcome > FAILURE_RATE / 2:  # else the request is lost
            stream = self._streams.setdefault(stream_arn, [])
            for position, record in enumerate(records):
                if chance() < REFUSAL_RATE:
                    refused.append(position)
                else:
                    stream.append(record)
        await self._delay()
        if outcome < FAILURE_RATE:
            raise SinkFailed("the response was lost")
        return refused

    async def _delay(self) -> None:
        await trio.sleep(self._rng.expovariate(1 / DELAY_MEAN_S))
