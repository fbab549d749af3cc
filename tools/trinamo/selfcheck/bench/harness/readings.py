"""A table of small items, for benchmarks with more keys than can be rendered in advance.

Each sensor has 25 readings of about 60 bytes. A request is a template of bytes, filled in just before it is sent. All numbers
in it have a fixed width, so its length never changes.
"""

import statistics
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final, Self

import attrs

from trinamo.selfcheck.bench.harness import generator, payload
from trinamo.selfcheck.bench.harness.calls import calling, create_table
from trinamo.selfcheck.bench.harness.generator import Answerless, Connections, Load
from trinamo.selfcheck.bench.harness.lifecycle import processor_seconds
from trinamo.selfcheck.bench.harness.rounds import Measurement, Progress
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System

TABLE: Final = "bench.readings"
PER_SENSOR: Final = payload.BATCH_ITEMS
CREATE_TABLE: Final = {
    "TableName": TABLE,
    "AttributeDefinitions": [
        {"AttributeName": "sensor", "AttributeType": "S"},
        {"AttributeName": "slot", "AttributeType": "S"},
    ],
    "KeySchema": [
        {"AttributeName": "sensor", "KeyType": "HASH"},
        {"AttributeName": "slot", "KeyType": "RANGE"},
    ],
    "BillingMode": "PAY_PER_REQUEST",
}
# Answers without the expected items are smaller, and count as errors.
ANSWER_SIZES_MIN: Final = {"batch": 0, "put": 0, "get": 100, "query": 100 * payload.QUERY_LIMIT}

# Placeholders, each as wide as the number that replaces it.
_SENSOR: Final = "<sensor>"
_SLOT: Final = "<>"
_MICROSECONDS: Final = "< microseconds >"


def _key(slot: str = _SLOT) -> dict[str, Any]:
    return {"sensor": {"S": f"sensor-{_SENSOR}"}, "slot": {"S": slot}}


def _item(slot: str = _SLOT) -> dict[str, Any]:
    return {**_key(slot), "at": {"S": _MICROSECONDS}, "temperature": {"N": "21.5"}}


_BODIES: Final[dict[str, dict[str, Any]]] = {
    "batch": {
        "RequestItems": {
            TABLE: [{"PutRequest": {"Item": _item(f"{slot:02d}")}} for slot in range(PER_SENSOR)]
        }
    },
    "put": {"TableName": TABLE, "Item": _item()},
    "get": {"TableName": TABLE, "Key": _key()},
    "query": {
        "TableName": TABLE,
        "KeyConditionExpression": "sensor = :sensor",
        "ExpressionAttributeValues": {":sensor": _key()["sensor"]},
        "Limit": payload.QUERY_LIMIT,
    },
}


@attrs.frozen
class Speed:
    """One server under one load. Latencies and the rate are medians over the rounds."""

    rate: float
    p50_ms: float
    p99_ms: float
    server_us: float
    """The CPU time for a request. It is the mean, so that it includes compactions, which few rounds have."""
    errors: int
    first_error: str

    @classmethod
    def of(cls, taken: Sequence[Measurement]) -> Self:
        samples = [each.sample for each in taken]
        return cls(
            rate=statistics.median(sample.rate for sample in samples),
            p50_ms=statistics.median(sample.p50_ms for sample in samples),
            p99_ms=statistics.median(sample.p99_ms for sample in samples),
            server_us=statistics.fmean(
                [each.server_us or 0.0 for each in taken],
                [sample.requests + sample.errors for sample in samples],
            ),
            errors=sum(sample.errors for sample in samples),
            first_error=next((sample.first_error for sample in samples if sample.errors), ""),
        )


@attrs.frozen
class Work:
    """Items that were loaded or scanned, the time that this took, and the CPU time of the server."""

    items: int = 0
    seconds: float = 0.0
    server_seconds: float = 0.0

    def __add__(self, other: Work) -> Work:
        return Work(
            self.items + other.items, self.seconds + other.seconds, self.server_seconds + other.server_seconds
        )


def requests(system: System, operation: str, numbers: Iterable[int]) -> Iterator[bytes]:
    """Return a request for each number of an item. A batch and a query concern the readings of its sensor.

    An item contains the time, so every put changes it.
    """
    request = payload.render(payload.TARGETS[operation], _BODIES[operation], f"{system.host}:{system.port}")
    head, separator, body = request.partition(b"\r\n\r\n")
    head += separator
    for name, placeholder in ((b"sensor", _SENSOR), (b"slot", _SLOT), (b"at", _MICROSECONDS)):
        body = body.replace(placeholder.encode(), b"%%(%s)0%dd" % (name, len(placeholder)))
    for number in numbers:
        sensor, slot = divmod(number, PER_SENSOR)
        yield head + body % {b"sensor": sensor, b"slot": slot, b"at": time.time_ns() // 1000}


def send(
    system: System, operation: str, numbers: Iterable[int], connections: int, seconds: float | None = None
) -> Measurement:
    """Send a request for each number, or until `seconds` are over, and wait for all answers. Raises `BenchmarkFailed`."""
    if seconds is not None:
        numbers = _for_seconds(numbers, seconds)
    opened = Connections(
        (system.host, system.port), requests(system, operation, numbers), ANSWER_SIZES_MIN[operation]
    )
    before = server_seconds(system)
    try:
        opened.open(connections)
        sample = generator.measure(opened, Load(system.host, system.port, operation, connections))
    except (Answerless, OSError) as error:
        raise BenchmarkFailed(f"{system.name}: {error}") from error
    finally:
        opened.close()
    microseconds = 1e6 / max(1, sample.requests + sample.errors)
    return Measurement(
        sample, (server_seconds(system) - before) * microseconds, sample.generator_seconds * microseconds
    )


def _for_seconds(numbers: Iterable[int], seconds: float) -> Iterator[int]:
    end = time.monotonic() + seconds
    for number in numbers:
        yield number
        if time.monotonic() >= end:
            return


def ratio(pairs: Iterable[tuple[Measurement, Measurement]]) -> float:
    """Return the median of the first rate of each pair divided by the second one, which must be without errors."""
    return statistics.median(first.sample.rate / checked(second).sample.rate for first, second in pairs)


def open_table(system: System) -> int:
    """Create the table unless it exists, and return the number of its items."""
    with calling(system) as call:
        if TABLE not in call("ListTables", {})["TableNames"]:
            create_table(call, CREATE_TABLE)
        return int(call("DescribeTable", {"TableName": TABLE})["Table"]["ItemCount"])


def load(system: System, start: int, end: int, connections: int) -> None:
    """Put the items with the numbers from `start` up to `end`."""
    checked(send(system, "batch", range(start, end, PER_SENSOR), connections))


def checked(taken: Measurement) -> Measurement:
    if taken.sample.errors:
        raise BenchmarkFailed(
            f"{taken.sample.errors:,} wrong responses, the first: {taken.sample.first_error}"
        )
    return taken


def scan(system: System, items: int, progress: Progress) -> Work:
    """Read the whole table over one connection, and check the number of its items."""
    begin, before, count = time.perf_counter(), server_seconds(system), 0
    request: dict[str, Any] = {"TableName": TABLE}
    with calling(system) as call:
        while True:
            page = call("Scan", request)
            count += len(page["Items"])
            progress(f"{count:,} items scanned")
            if "LastEvaluatedKey" not in page:
                break
            request["ExclusiveStartKey"] = page["LastEvaluatedKey"]
    if count != items:
        raise BenchmarkFailed(f"a scan returned {count:,} items instead of {items:,}")
    return Work(count, time.perf_counter() - begin, server_seconds(system) - before)


def server_seconds(system: System) -> float:
    """Return the CPU time that a server has used, in all its processes."""
    assert system.pid is not None
    seconds = processor_seconds(system.pid)
    if seconds is None:
        raise BenchmarkFailed(f"the CPU time of {system.name} cannot be read")
    return seconds
