"""The resident memory of a server after the same few items were overwritten many times, in one or in many partitions.

The items take little memory. So the result shows what the replicas keep besides them, mainly their logs.
"""

import json
import os
import random
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

import attrs
from rich.table import Table

from trinamo.selfcheck.bench.harness import systems
from trinamo.selfcheck.bench.harness.calls import calling, create_table
from trinamo.selfcheck.bench.harness.rounds import Progress, wait_until_idle
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System
from trinamo.selfcheck.bench.report import plain_table

LAYOUTS: Final = ((1, 1), (1, 40), (40, 1))
"""The numbers of tables, and of the partitions of each."""
ITEMS: Final = 160
ITEM_BYTES: Final = 20_000
PASSES: Final = 50  # so that each of 40 partitions gets about 4 MB, which one log could keep


@attrs.frozen
class Memory:
    """The resident set size of one server, with empty tables and after all writes."""

    tables: int
    partitions: int
    empty_bytes: int
    written_bytes: int


def measure(progress: Progress) -> list[Memory]:
    """Measure each layout in a server of its own. Raises `BenchmarkFailed`."""
    if not sys.platform.startswith("linux"):
        raise BenchmarkFailed("measuring memory needs Linux")
    return [_measure(tables, partitions, progress) for tables, partitions in LAYOUTS]


def _measure(tables: int, partitions: int, progress: Progress) -> Memory:
    names, rng = [f"bench.documents{number}" for number in range(tables)], random.Random(0)
    with systems.trinamo("--partitions", str(partitions)) as system, calling(system) as call:
        for name in names:
            create_table(call, _declaration(name))
        empty = _resident_bytes(system)
        for done in range(PASSES):
            progress(f"{tables} tables of {partitions} partitions: pass {done + 1} of {PASSES}")
            for number in range(ITEMS):
                item = {"id": {"S": str(number)}, "text": {"S": rng.randbytes(ITEM_BYTES // 2).hex()}}
                call("PutItem", {"TableName": names[number % tables], "Item": item})
        return Memory(tables, partitions, empty, _resident_bytes(system))


def _declaration(name: str) -> dict[str, Any]:
    return {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
    }


def _resident_bytes(system: System) -> int:
    wait_until_idle(system)
    pages = int(Path(f"/proc/{system.pid}/statm").read_text(encoding="ascii").split()[1])
    return pages * os.sysconf("SC_PAGESIZE")


def as_json(rows: Sequence[Memory]) -> str:
    return json.dumps({"rows": [attrs.asdict(row) for row in rows]}, indent=2)


def as_table(rows: Sequence[Memory]) -> Table:
    table = plain_table(
        f"Resident memory; {ITEMS * ITEM_BYTES / 1e6:.1f} MB of items, written {PASSES} times"
    )
    for name in ("tables", "partitions of each", "empty MB", "written MB", "÷ first"):
        table.add_column(name, justify="right")
    for row in rows:
        megabytes = (f"{size / 1e6:,.0f}" for size in (row.empty_bytes, row.written_bytes))
        ratio = row.written_bytes / rows[0].written_bytes
        table.add_row(str(row.tables), str(row.partitions), *megabytes, f"{ratio:.2f}")
    return table
