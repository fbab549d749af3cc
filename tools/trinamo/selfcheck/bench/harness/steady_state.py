"""Brings a server into the state of a long run: its table has grown, and its stream is full.

A full stream must remove a record for each one that it adds, and a large store must compact more. A new table does neither.
"""

import time
from typing import Final

import attrs

from trinamo.selfcheck.bench.harness import payload, rounds
from trinamo.selfcheck.bench.harness.calls import STREAMS, RequestFailed, calling, find_stream
from trinamo.selfcheck.bench.harness.rounds import Progress, Workload
from trinamo.selfcheck.bench.harness.systems import System

GROWING: Final = ("trade", "put-new", "put-indexed")
"""The operations that add items or stream records."""
WRITES: Final = 500_000  # the default `--stream-bytes` has room for about 350,000 trades
SECONDS_MAX: Final = 300.0
LAP_SECONDS: Final = 5.0
TRIM_SECONDS: Final = 1.0  # nodes trim their streams this often, and look idle in between


@attrs.frozen
class Growth:
    """What a table got before it was measured."""

    writes: int
    is_stream_full: bool | None
    """None without a stream."""


def grow(
    system: System, workload: Workload, connections: int, writes: int, rate: float, progress: Progress
) -> Growth:
    """Send about `writes` requests, unless that would take over `SECONDS_MAX` at `rate`. Raises `BenchmarkFailed`."""
    oldest = _iterator_at_oldest(system, workload)
    written, seconds = 0, 0.0
    while written < writes <= rate * SECONDS_MAX and seconds < SECONDS_MAX:
        progress(f"growing {system.name}: {written:,} of {writes:,} writes")
        lap_s = min(LAP_SECONDS, max(0.1, (writes - written) / rate))
        sample = rounds.apply(workload.load(system, connections, lap_s), system.name)
        written, seconds = written + sample.requests, seconds + sample.seconds
    drain(system)
    return Growth(written, None if oldest is None else _is_trimmed(system, oldest))


def drain(system: System) -> None:
    """Wait until a load has left no work for the next one."""
    time.sleep(TRIM_SECONDS)
    rounds.wait_until_idle(system)


def _iterator_at_oldest(system: System, workload: Workload) -> str | None:
    """Return an iterator at the oldest record of the table's stream, or None if there is no stream."""
    [table] = payload.TABLES[workload.operation]
    with calling(system) as call:
        stream = find_stream(call, table["TableName"])
        if stream is None:
            return None
        shard = call("DescribeStream", {"StreamArn": stream}, STREAMS)["StreamDescription"]["Shards"][0]
        start = {"StreamArn": stream, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        return str(call("GetShardIterator", start, STREAMS)["ShardIterator"])


def _is_trimmed(system: System, iterator: str) -> bool:
    with calling(system) as call:
        try:
            call("GetRecords", {"ShardIterator": iterator, "Limit": 1}, STREAMS)
        except RequestFailed as error:
            if "TrimmedDataAccessException" in str(error):
                return True
            raise
    return False
