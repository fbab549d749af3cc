"""The client for Kinesis data streams, of AWS or of a local server.

Requests are signed with the keys of the environment (`AWS_ACCESS_KEY_ID`, …). Without these, requests are signed with
placeholder keys, which local servers accept.
"""

import os
from abc import ABC, abstractmethod
from base64 import b64encode
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final

import orjson

from trinamo.model.requests.signing import Credentials, sign, stamp
from trinamo.model.streams.kinesis_records import KinesisRecord
from trinamo.supervisor.loop.kinesis_sink import NoSink, Sink, SinkFailed
from trinamo.world import Clock, SystemClock

TARGET: Final = "Kinesis_20131202"
RECORDS_MAX: Final = 500  # Kinesis: records of one PutRecords ...
BYTES_MAX: Final = 5 << 20  # ... and their size together, keys included: 5 MiB
TIMEOUT_S: Final = 10.0
_READY: Final = ("ACTIVE", "UPDATING")


def sink_of(endpoint: str | None, default: Sink | None = None) -> Callable[[Clock], Sink]:
    """Return a function that creates the sink of a node for the Kinesis service at `endpoint`, if there is one."""
    if endpoint is None:
        return lambda _: default or NoSink()
    # Users advance the clock of a node, and AWS refuses a signature that is minutes off.
    return lambda _: KinesisSink(endpoint, SystemClock())


def _credentials() -> Credentials:
    get = os.environ.get
    return Credentials(
        get("AWS_ACCESS_KEY_ID", "trinamo"),
        get("AWS_SECRET_ACCESS_KEY", "trinamo"),
        get("AWS_SESSION_TOKEN"),
    )


class JsonSink(ABC):
    """Implements `Sink` with the JSON protocol of Kinesis. `service` names the receiver in errors."""

    def __init__(self, service: str) -> None:
        self._service = service

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._service}>"

    async def problem(self, stream_arn: str) -> str | None:
        """Return why records cannot be put into a stream, None if they can."""
        try:
            answer = await self._call("DescribeStreamSummary", stream_arn, _stream_names(stream_arn))
        except SinkFailed as error:
            return str(error)
        summary = answer.get("StreamDescriptionSummary")
        status = summary.get("StreamStatus") if isinstance(summary, dict) else None
        return None if status in _READY else f"{stream_arn} is {status}"

    async def put(self, stream_arn: str, records: Sequence[KinesisRecord]) -> Sequence[int]:
        """Put records in order, and return the positions of those that were refused. Raises `SinkFailed`."""
        refused: list[int] = []
        first = 0
        for batch in _batches(records):
            body = _stream_names(stream_arn) | {
                "Records": [
                    {"Data": b64encode(record.data).decode(), "PartitionKey": record.key} for record in batch
                ]
            }
            answer = await self._call("PutRecords", stream_arn, body)
            results = answer.get("Records")
            if (
                not isinstance(results, list)
                or len(results) != len(batch)
                or not all(isinstance(result, dict) for result in results)
            ):
                raise SinkFailed(f"{self._service} did not report a result for each record")
            refused += [
                first + position for position, result in enumerate(results) if result.get("ErrorCode")
            ]
            first += len(batch)
            if refused:
                return [*refused, *range(first, len(records))]  # later records must not overtake these
        return refused

    async def _call(self, operation: str, stream_arn: str, parameters: dict[str, Any]) -> dict[str, Any]:
        """Perform an operation and return its result. Raises `SinkFailed` for every error."""
        headers = {"content-type": "application/x-amz-json-1.1", "x-amz-target": f"{TARGET}.{operation}"}
        status, body = await self._send(stream_arn, headers, orjson.dumps(parameters))
        try:
            result = orjson.loads(body)
        except ValueError:
            result = None
        if not isinstance(result, dict):
            raise SinkFailed(f"{self._service} returned {status} without a JSON object")
        if not 200 <= status < 300:
            code = str(result.get("__type", status)).rpartition("#")[2]
            raise SinkFailed(f"{code}: {result.get('message', result.get('Message', ''))}")
        return result

    @abstractmethod
    async def _send(self, stream_arn: str, headers: dict[str, str], body: bytes) -> tuple[int, bytes]:
        """Send a request, and return the status and the body of its response. Raises `SinkFailed`."""


class KinesisSink(JsonSink):
    """Sends signed requests to a URL."""

    def __init__(self, url: str, clock: Clock) -> None:
        # Imported here because it takes 60 ms of a start, and only some clusters need it.
        from trinamo.client.environment import SystemEnvironment
        from trinamo.client.network.http_client import HttpClient

        self._url = url.rstrip("/") + "/"
        super().__init__(self._url)
        self._clock = clock
        self._credentials = _credentials()
        self._client = HttpClient(SystemEnvironment(), keep=False)

    async def _send(self, stream_arn: str, headers: dict[str, str], body: bytes) -> tuple[int, bytes]:
        from trinamo.client.network.http_client import EXCHANGE_ERRORS, Origin

        try:
            headers = {"host": str(Origin.of(self._url)), **headers}
            region = stream_arn.split(":")[3]
            at = stamp(self._clock.wall())
            signed = sign(headers, body, self._credentials, region, at, service="kinesis")
            response = await self._client.request(self._url, signed, body, seconds_max=TIMEOUT_S)
        except EXCHANGE_ERRORS as error:
            raise SinkFailed(f"{self._url}: {error}") from error
        return response.status, response.body


def _stream_names(stream_arn: str) -> dict[str, Any]:
    """Return the ARN and the name of a stream as request parameters. Some local servers support only one of them."""
    return {"StreamARN": stream_arn, "StreamName": stream_arn.rpartition("/")[2]}


def _batches(records: Sequence[KinesisRecord]) -> Iterator[Sequence[KinesisRecord]]:
    """Split records into batches within the limits of PutRecords."""
    batch: list[KinesisRecord] = []
    batch_size = 0
    for record in records:
        if batch and (len(batch) == RECORDS_MAX or batch_size + record.size > BYTES_MAX):
            yield batch
            batch, batch_size = [], 0
        batch.append(record)
        batch_size += record.size
    if batch:
        yield batch
