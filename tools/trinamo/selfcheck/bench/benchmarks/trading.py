"""The trading benchmark: a table of trades, an index by ticker, and a stream consumer that keeps totals.

While trades are put over several connections, the consumer reads the stream. For each ticker it adds what was bought and
subtracts what was sold. At the end its totals, those of the index, and those that Python computes must be exactly equal.
"""

import threading
import time
from collections import defaultdict
from decimal import Decimal
from typing import Any

import attrs

from trinamo.selfcheck.bench.harness import payload, rounds
from trinamo.selfcheck.bench.harness.calls import STREAMS, Caller, calling, create_table_with_stream
from trinamo.selfcheck.bench.harness.generator import Load
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System

CATCH_UP_SECONDS_MAX = 120.0

Totals = dict[str, Decimal]


@attrs.frozen
class Trading:
    """The results of one system. Those of the stream are None if the server has no streams."""

    system: str
    trades: int
    rate: float
    p50_ms: float
    p99_ms: float
    index_exact: bool
    stream_exact: bool | None
    stream_lag_s: float | None
    """The time from the last acknowledged trade until the consumer had read all trades."""


def signed_value(item: dict[str, Any]) -> Decimal:
    worth = Decimal(item["quantity"]["N"]) * Decimal(item["price"]["N"])
    return worth if item["side"]["S"] == "buy" else -worth


def expected(trades: int) -> Totals:
    totals: Totals = defaultdict(Decimal)
    for number in range(trades):
        item = payload.trade(number)
        totals[str(item["ticker"]["S"])] += signed_value(item)
    return dict(totals)


@attrs.define
class Consumer:
    """Reads all shards of a stream and keeps totals."""

    system: System
    stream: str
    totals: Totals = attrs.field(factory=lambda: defaultdict(Decimal))
    count: int = 0
    failure: str | None = None

    def run(self, wanted: int, stop: threading.Event) -> None:
        try:
            with calling(self.system) as call:
                iterators = self._iterators(call)
                while self.count < wanted and not stop.is_set():
                    iterators = [iterator for each in iterators if (iterator := self._read(call, each))]
        except BenchmarkFailed as error:
            self.failure = str(error)

    def _iterators(self, call: Caller) -> list[str]:
        description = call("DescribeStream", {"StreamArn": self.stream}, STREAMS)["StreamDescription"]
        request = {"StreamArn": self.stream, "ShardIteratorType": "TRIM_HORIZON"}
        return [
            call("GetShardIterator", {**request, "ShardId": shard["ShardId"]}, STREAMS)["ShardIterator"]
            for shard in description["Shards"]
        ]

    def _read(self, call: Caller, iterator: str) -> str | None:
        answer = call("GetRecords", {"ShardIterator": iterator}, STREAMS)
        for record in answer["Records"]:
            item = record["dynamodb"]["NewImage"]
            self.totals[item["ticker"]["S"]] += signed_value(item)
        self.count += len(answer["Records"])
        following: str | None = answer.get("NextShardIterator")
        return following


def by_index(call: Caller) -> Totals:
    """Return the totals of the trades in the index."""
    totals: Totals = defaultdict(Decimal)
    for ticker in payload.TICKERS:
        request: dict[str, Any] = {
            "TableName": payload.TRADES,
            "IndexName": payload.BY_TICKER,
            "KeyConditionExpression": "ticker = :t",
            "ExpressionAttributeValues": {":t": {"S": ticker}},
        }
        while True:
            answer = call("Query", request)
            for item in answer["Items"]:
                totals[ticker] += signed_value(item)
            if "LastEvaluatedKey" not in answer:
                break
            request["ExclusiveStartKey"] = answer["LastEvaluatedKey"]
    return dict(totals)


def trade(system: System, trades: int, connections: int) -> Trading:
    """Put all trades while a consumer reads the stream, if there is one, and compare the totals."""
    with calling(system) as call:
        stream = create_table_with_stream(call, payload.CREATE_TRADES)
        consumer = None if stream is None else Consumer(system, stream)
        stop = threading.Event()
        thread = None if consumer is None else threading.Thread(target=consumer.run, args=(trades, stop))
        if thread is not None:
            thread.start()
        try:
            load = Load(system.host, system.port, "trade", connections, items=trades)
            sample = rounds.generate(load, system.name)
            acknowledged = time.perf_counter()
            if sample.errors:
                raise BenchmarkFailed(f"{system.name} rejected {sample.errors} trades: {sample.first_error}")
            if thread is not None:
                thread.join(CATCH_UP_SECONDS_MAX)
            lag_s = time.perf_counter() - acknowledged
        finally:
            stop.set()
            if thread is not None:
                thread.join()
        totals = expected(trades)
        return Trading(
            system.name,
            trades,
            sample.rate,
            sample.p50_ms,
            sample.p99_ms,
            by_index(call) == totals,
            None if consumer is None else consumer.totals == totals,
            None if consumer is None else lag_s,
        )
