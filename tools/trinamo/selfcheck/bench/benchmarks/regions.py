"""What a replica in another Region costs a PutItem, and how far it lags at half of the load that it can follow.

1. Two servers take turns: one has a plain table, and the other the same table with one replica.
2. A rate counts the time until the replica has the last write, so a replica that falls behind does not look fast.
3. A replica that falls far behind gets only the last state of each item. So the share of the writes that arrived is shown.
4. The lag is the time from a write to its arrival, as the server measures it for ReplicationLatency.
"""

import json
import statistics
import time
from typing import Any, Final

import attrs
from rich.console import Console

from trinamo.selfcheck.bench.harness import payload, rounds, systems
from trinamo.selfcheck.bench.harness.calls import POLL_SECONDS, calling, create_table, wait_until_active
from trinamo.selfcheck.bench.harness.rounds import Progress, Workload
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System
from trinamo.selfcheck.bench.report import plain_table

REGION: Final = "eu-west-1"
PUTS: Final = Workload("put")
CAUGHT_UP_SECONDS_MAX: Final = 60.0


@attrs.frozen
class Puts:
    """Puts under one load. Only a table with a replica has the share of them that `arrived`, and their mean lag."""

    rate: float
    server_us: float
    arrived: float | None = None
    lag_ms: float | None = None


@attrs.frozen
class Replicated:
    """Medians over the rounds."""

    plain: Puts
    replicated: Puts
    at_half: Puts

    @property
    def ratio(self) -> float:
        return self.replicated.rate / self.plain.rate


def measure(connections: int, seconds: float, rounds_: int, progress: Progress) -> Replicated:
    """Raises `BenchmarkFailed`."""
    with systems.trinamo() as plain, systems.trinamo() as replicated:
        progress("filling")
        for system in plain, replicated:
            with calling(system) as call:
                create_table(call, payload.CREATE_TABLE)
                if system is replicated:
                    updates = [{"Create": {"RegionName": REGION}}]
                    call("UpdateTable", {"TableName": payload.TABLE, "ReplicaUpdates": updates})
                    wait_until_active(call, payload.TABLE)
            rounds.fill(system, PUTS)
            rounds.generate(PUTS.load(system, connections, seconds), system.name)
        without, with_replica, at_half = list[Puts](), list[Puts](), list[Puts]()
        for number in range(1, rounds_ + 1):
            progress(f"round {number}")
            without.append(_take(plain, connections, seconds))
            with_replica.append(_take(replicated, connections, seconds))
            at_half.append(_take(replicated, connections, seconds, with_replica[-1].rate / 2))
    return Replicated(_median(without), _median(with_replica), _median(at_half))


def _take(system: System, connections: int, seconds: float, rate: float | None = None) -> Puts:
    before = _caught_up(system)
    taken = rounds.measure_load(system, PUTS.load(system, connections, seconds, rate))
    after, sample = _caught_up(system), taken.sample
    if sample.errors or not sample.requests:
        raise BenchmarkFailed(f"{sample.errors} puts have failed: {sample.first_error}")
    if before is None or after is None:
        return Puts(sample.rate, taken.server_us or 0.0)
    writes, lags_ms = (after[name] - before[name] for name in ("writes", "latency_ms_sum"))
    return Puts(
        sample.requests / (sample.seconds + after["last_latency_ms"] / 1000),
        taken.server_us or 0.0,
        min(1.0, writes / sample.requests),  # the load ends before its last answers
        lags_ms / max(1, writes),
    )


def _caught_up(system: System) -> dict[str, Any] | None:
    """Wait until the replica has all writes, and return the link to it. None if there is no replica."""
    deadline = time.monotonic() + CAUGHT_UP_SECONDS_MAX
    with calling(system) as call:
        while time.monotonic() < deadline:
            links = (each for table in call.view("regions")["tables"] for each in table["links"])
            link: dict[str, Any] | None = next((each for each in links if each["to"] == REGION), None)
            if link is None or not link["lag_ms"]:
                return link
            time.sleep(POLL_SECONDS)
    raise BenchmarkFailed(f"the replica has not caught up within {CAUGHT_UP_SECONDS_MAX:.0f} s")


def _median(taken: list[Puts]) -> Puts:
    columns = zip(*map(attrs.astuple, taken), strict=True)
    return Puts(*(statistics.median(column) for column in columns if None not in column))


def as_json(found: Replicated) -> str:
    return json.dumps(attrs.asdict(found) | {"ratio": found.ratio}, indent=2)


def show(found: Replicated, console: Console) -> None:
    table = plain_table(f"PutItem with one replica: {found.ratio:.2f} of the rate without a replica")
    table.add_column("table")
    for name in ("puts/s", "CPU µs/put", "arrived", "mean lag, ms"):
        table.add_column(name, justify="right")
    rows = {"plain": found.plain, "one replica": found.replicated, "at half of that load": found.at_half}
    for name, each in rows.items():
        of_replica = () if each.arrived is None else (f"{each.arrived:.0%}", f"{each.lag_ms:,.1f}")
        table.add_row(name, f"{each.rate:,.0f}", f"{each.server_us:,.0f}", *of_replica)
    console.print(table)
