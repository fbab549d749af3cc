"""What a global index and a stream cost a PutItem, how far they lag behind it, and how fast a new index is filled.

1. Lags are measured under load and as users see them: from the answer to a PutItem until a Query of the index, or a
   GetRecords, returns the item. This process puts the items, called marks, and polls with eventually consistent reads.
2. A server without streams is measured without them. Figures that a server cannot have are None.
"""

import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import attrs
import orjson

from trinamo.selfcheck.bench.harness import payload, rounds
from trinamo.selfcheck.bench.harness.calls import (
    STREAMS,
    Caller,
    RequestFailed,
    calling,
    create_table,
    create_table_with_stream,
    find_stream,
    put_all,
    wait_until_active,
)
from trinamo.selfcheck.bench.harness.generator import Load
from trinamo.selfcheck.bench.harness.rounds import Workload
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System

ITEMS = payload.KEYS
MARKS = 200
MARK_PAUSE_SECONDS = 0.005
LOAD_CONNECTIONS = 4
LOST_SECONDS = 5.0


@attrs.frozen
class Lag:
    """The time from the answer to a write until a read returns it."""

    p50_ms: float
    p99_ms: float


@attrs.frozen
class Feed:
    """The results of one system. None stands for what it does not support."""

    system: str
    unindexed_rate: float
    indexed_rate: float
    with_stream: bool
    index_lag: Lag | None
    stream_lag: Lag | None
    backfill_rate: float | None
    """Items per second, while an index is added to a full table."""

    @property
    def ratio(self) -> float:
        """The rate with an index and a stream, divided by the rate without."""
        return self.indexed_rate / self.unindexed_rate if self.unindexed_rate else 0.0


def workloads() -> tuple[Workload, Workload]:
    """The same puts without and with an index and a stream."""
    return Workload("put", ITEMS), Workload("put-indexed", ITEMS)


def prepare(system: System) -> bool:
    """Create the tables and their items. Return whether the server supports streams."""
    with calling(system) as call:
        create_table(call, payload.CREATE_TABLE)
        stream = create_table_with_stream(call, payload.CREATE_INDEXED)
    for workload in workloads():
        rounds.fill(system, workload)
    return stream is not None


# Lags.


@contextmanager
def load(system: System, seconds: float) -> Iterator[None]:
    """Put items in another process until the end of the block."""
    puts = Load(system.host, system.port, "put-indexed", LOAD_CONNECTIONS, seconds, items=ITEMS)
    process = subprocess.Popen(
        [sys.executable, "-m", "trinamo.selfcheck.bench.harness.generator"],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    assert process.stdin is not None
    process.stdin.write(orjson.dumps(attrs.asdict(puts)))
    process.stdin.close()
    try:
        yield
    finally:
        process.terminate()
        process.wait()


def _mark(number: int) -> dict[str, Any]:
    return {
        **payload.item(number),
        "order_id": {"S": f"mark-{number}"},
        "customer": {"S": f"marked-{number}"},
    }


def index_lag(system: System) -> Lag:
    """Measure how far the index lags behind its table."""
    with calling(system) as call:

        def is_visible(number: int) -> bool:
            request = {
                "TableName": payload.INDEXED,
                "IndexName": payload.BY_CUSTOMER,
                "KeyConditionExpression": "customer = :c",
                "ExpressionAttributeValues": {":c": {"S": f"marked-{number}"}},
            }
            return bool(call("Query", request)["Items"])

        return _measure(call, is_visible)


def stream_lag(system: System) -> Lag:
    """Measure how far the stream lags behind its table, for a consumer that polls all the time."""
    with calling(system) as call:
        stream = find_stream(call, payload.INDEXED)
        description = call("DescribeStream", {"StreamArn": stream}, STREAMS)["StreamDescription"]
        iterators = [
            call(
                "GetShardIterator",
                {"StreamArn": stream, "ShardId": shard["ShardId"], "ShardIteratorType": "LATEST"},
                STREAMS,
            )["ShardIterator"]
            for shard in description["Shards"]
            if "EndingSequenceNumber" not in shard["SequenceNumberRange"]
        ]
        seen: set[str] = set()

        def is_visible(number: int) -> bool:
            for at, iterator in enumerate(iterators):
                answer = call("GetRecords", {"ShardIterator": iterator}, STREAMS)
                iterators[at] = answer["NextShardIterator"]
                seen.update(record["dynamodb"]["Keys"]["order_id"]["S"] for record in answer["Records"])
            return f"mark-{number}" in seen

        return _measure(call, is_visible)


def _measure(call: Caller, is_visible: Callable[[int], bool]) -> Lag:
    """Put marks, one after another, and wait until each is visible."""
    lags: list[float] = []
    for number in range(MARKS):
        call("PutItem", {"TableName": payload.INDEXED, "Item": _mark(number)})
        begin = time.perf_counter()
        while not is_visible(number):
            if time.perf_counter() - begin > LOST_SECONDS:
                raise BenchmarkFailed(f"marker item {number} was not visible within {LOST_SECONDS:g} s")
        lags.append(time.perf_counter() - begin)
        call("DeleteItem", {"TableName": payload.INDEXED, "Key": {"order_id": {"S": f"mark-{number}"}}})
        time.sleep(MARK_PAUSE_SECONDS)
    lags.sort()
    return Lag(statistics.median(lags) * 1000, lags[int(len(lags) * 0.99)] * 1000)


# Filling an index.


def backfill_rate(system: System, items: int) -> float:
    """Return the items per second from UpdateTable until the new index is ACTIVE."""
    table = "bench.backfill"
    with calling(system) as call:
        create_table(call, {**payload.CREATE_TABLE, "TableName": table})
        put_all(call, ({**put, "TableName": table} for put in payload.bodies("put", items)))
        begin = time.perf_counter()
        try:
            _add_index(call, table, {})
        except RequestFailed:
            # Some servers require a throughput here, even for tables with on-demand capacity.
            units = {"ReadCapacityUnits": 40_000, "WriteCapacityUnits": 40_000}
            _add_index(call, table, {"ProvisionedThroughput": units})
        wait_until_active(call, table)
        taken = time.perf_counter() - begin
        counted = call("Scan", {"TableName": table, "IndexName": payload.BY_CUSTOMER, "Select": "COUNT"})
        if not counted["Count"]:
            raise BenchmarkFailed("the new index is active, but empty")
        return items / taken


def _add_index(call: Caller, table: str, more: Mapping[str, Any]) -> None:
    request = {
        "TableName": table,
        "AttributeDefinitions": [*payload.CREATE_TABLE["AttributeDefinitions"], payload.CUSTOMER],
        "GlobalSecondaryIndexUpdates": [{"Create": {**payload.INDEX_BY_CUSTOMER, **more}}],
    }
    call("UpdateTable", request)


def measure(
    systems: list[System],
    seconds: float,
    rounds_: int,
    items: int,
    connections: int,
    progress: rounds.Progress,
) -> list[Feed]:
    """Measure everything except the lag of indexes. Rates are medians over the rounds."""
    streams: dict[str, bool] = {}
    for system in systems:
        progress(f"filling {system.name}")
        streams[system.name] = prepare(system)
    plan = rounds.Plan(workloads(), (connections,), seconds, rounds_)
    rates = {(row.system, row.operation): row.rate for row in rounds.measure(systems, plan, progress)}
    return [
        Feed(
            system.name,
            rates[system.name, "put"],
            rates[system.name, "put-indexed"],
            streams[system.name],
            None,
            _lag(system, stream_lag, progress) if streams[system.name] else None,
            _backfill(system, items, progress),
        )
        for system in systems
    ]


def with_lag(feed: Feed, index_lag: Lag | None) -> Feed:
    return attrs.evolve(feed, index_lag=index_lag)


def index_lags(systems: list[System], progress: rounds.Progress) -> list[Lag | None]:
    """Measure the lag of indexes. Trinamo must run in realistic mode, because in settled mode reads wait for the index."""
    for system in systems:
        progress(f"filling {system.name}")
        prepare(system)
    return [_lag(system, index_lag, progress) for system in systems]


def _lag(system: System, measure_lag: Callable[[System], Lag], progress: rounds.Progress) -> Lag | None:
    progress(f"lags, {system.name}")
    try:
        with load(system, seconds=MARKS * LOST_SECONDS):
            return measure_lag(system)
    except BenchmarkFailed:
        return None


def _backfill(system: System, items: int, progress: rounds.Progress) -> float | None:
    progress(f"filling an index, {system.name}")
    try:
        return backfill_rate(system, items)
    except BenchmarkFailed:
        return None
