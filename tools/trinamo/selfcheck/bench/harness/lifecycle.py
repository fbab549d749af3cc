"""How long a cluster takes to start, and how much CPU time it uses when it is idle.

Times include the start of the Python interpreter, since users wait for that too. The CPU time of the process, with all its
threads, is read from `/proc/<pid>/stat`, so this works only on Linux.
"""

import os
import statistics
import time
from pathlib import Path

import attrs

from trinamo.selfcheck.bench.harness import payload, systems
from trinamo.selfcheck.bench.harness.calls import calling, create_table

STARTS = 5
IDLE_SECONDS = 5.0
# After a start there are elections and first flushes, which are not part of an idle cluster.
SETTLE_SECONDS = 1.0
HIBERNATE_SECONDS = 5.0
IDLE_TABLES_SECONDS = 300.0  # in this time, each hibernating partition wakes once


@attrs.frozen
class IdleTables:
    """The shares of one core that two servers use at the same time: one with idle tables, and one without tables."""

    tables: int
    percent: float | None
    empty_percent: float | None


@attrs.frozen
class Lifecycle:
    ready_seconds: float
    first_put_seconds: float
    """From the start of the process to the answer of a PutItem. This includes a CreateTable."""
    idle_partitions: int
    idle_percent: float | None
    """The share of one core; None if the operating system is not Linux."""
    idle_tables: IdleTables | None = None


def measure(partitions: int, tables: int) -> Lifecycle:
    starts = [start() for _ in range(STARTS)]
    return Lifecycle(
        ready_seconds=statistics.median(ready for ready, _ in starts),
        first_put_seconds=statistics.median(put for _, put in starts),
        idle_partitions=partitions,
        idle_percent=idle_percent(partitions),
        idle_tables=idle_tables(tables) if tables else None,
    )


def start(checkout: Path | None = None) -> tuple[float, float]:
    """Return the seconds from the start of the process to its ready line, and to the first stored item."""
    begin = time.perf_counter()
    with systems.trinamo(checkout=checkout) as system:
        ready = time.perf_counter() - begin
        with calling(system) as call:
            create_table(call, payload.CREATE_TABLE)
            call("PutItem", {"TableName": payload.TABLE, "Item": payload.item(0)})
        return ready, time.perf_counter() - begin


def idle_percent(partitions: int) -> float | None:
    with systems.trinamo("--partitions", str(partitions)) as system:
        with calling(system) as call:
            create_table(call, payload.CREATE_TABLE)
        time.sleep(SETTLE_SECONDS)
        return _percents(IDLE_SECONDS, system)[0]


def idle_tables(count: int) -> IdleTables:
    """Measure tables that each have a stream, TTL, PITR, a GSI and an item."""
    expiry = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "expires"}}
    recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    with systems.trinamo() as filled, systems.trinamo() as empty:
        with calling(filled) as call:
            for number in range(count):
                table = {"TableName": f"bench.idle{number}"}
                create_table(call, payload.CREATE_INDEXED | table)
                call("UpdateTimeToLive", table | expiry)
                call("UpdateContinuousBackups", table | recovery)
                call("PutItem", table | {"Item": payload.item(0)})
        time.sleep(HIBERNATE_SECONDS)
        return IdleTables(count, *_percents(IDLE_TABLES_SECONDS, filled, empty))


def _percents(seconds: float, *servers: systems.System) -> list[float | None]:
    """Wait, and return the share of one core that each server has used meanwhile."""

    def read() -> list[float | None]:
        return [None if each.pid is None else processor_seconds(each.pid) for each in servers]

    before, begin = read(), time.perf_counter()
    time.sleep(seconds)
    after, elapsed = read(), time.perf_counter() - begin
    pairs = zip(before, after, strict=True)
    return [None if old is None or new is None else (new - old) / elapsed * 100 for old, new in pairs]


def processor_seconds(pid: int) -> float | None:
    """Return the CPU time that a process and its children have used; None if it cannot be read."""
    used = seconds_by_process(pid)
    return sum(used.values()) if used else None


def seconds_by_process(pid: int) -> dict[int, float]:
    """Return the CPU time of a process and of each of its descendants; nothing if it cannot be read."""
    try:
        stat = Path(f"/proc/{pid}/stat").read_text(encoding="utf-8")
        children = [
            int(child)
            for path in Path(f"/proc/{pid}/task").glob("*/children")
            for child in path.read_text(encoding="utf-8").split()
        ]
    except OSError:
        return {}
    # proc(5): the command is in brackets and may contain anything. Fields 14 to 17 are the user and system time of the
    # process, and of the children that have ended.
    ticks = sum(map(int, stat.rpartition(")")[2].split()[11:15]))
    used = {pid: ticks / os.sysconf("SC_CLK_TCK")}
    for child in children:
        used |= seconds_by_process(child)
    return used
