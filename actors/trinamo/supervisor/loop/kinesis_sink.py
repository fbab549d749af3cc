"""The interface of Kinesis data streams, as the cluster uses them."""

from collections.abc import Sequence
from typing import Protocol

from trinamo.model.streams.kinesis_records import KinesisRecord


class SinkFailed(Exception):
    """A request to Kinesis failed, and may have had an effect. `str(error)` says why."""


class Sink(Protocol):
    """Puts records into data streams."""

    async def problem(self, stream_arn: str) -> str | None:
        """Return why records cannot be put into a stream, None if they can."""

    async def put(self, stream_arn: str, records: Sequence[KinesisRecord]) -> Sequence[int]:
        """Put records, and return the positions of those that were refused. Raises `SinkFailed`."""


class NoSink:
    """The sink of a cluster without a Kinesis endpoint."""

    async def problem(self, stream_arn: str) -> str | None:
        return "No Kinesis endpoint is configured: start with --kinesis-endpoint"

    async def put(self, stream_arn: str, records: Sequence[KinesisRecord]) -> Sequence[int]:
        raise SinkFailed("no Kinesis endpoint is configured")
