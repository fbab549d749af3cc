"""The server's CPU time for sandboxes in a large project: 20 tables, each with a GSI and 250 initial items."""

import json
import statistics
import sys
import tempfile
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

from trinamo.selfcheck.bench.harness import systems
from trinamo.selfcheck.bench.harness.calls import Caller, calling
from trinamo.selfcheck.bench.harness.rounds import Progress
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System

TABLES: Final = tuple(f"table{number}" for number in range(20))
ITEMS: Final = 250
TESTS: Final = 5
RESETS: Final = 15  # in each round


class _Sandbox:
    """It is used as the npm package uses it."""

    def __init__(self, call: Caller) -> None:
        made = call.control("POST", "sandboxes", advice=False)
        self._call = partial(call, key=made["AccessKeyId"])
        self.checkpoint = partial(call.control, "POST", f"sandboxes/{made['id']}/checkpoint")
        self.reset = partial(call.control, "POST", f"sandboxes/{made['id']}/reset")
        self.delete = partial(call.control, "DELETE", f"sandboxes/{made['id']}")

    def put(self, table: str, number: int) -> None:
        self._call("PutItem", {"TableName": table, "Item": _item(number)})

    def test(self, tables: Sequence[str]) -> None:
        if "Item" in self._call("GetItem", {"TableName": tables[0], "Key": {"id": _item(ITEMS)["id"]}}):
            raise BenchmarkFailed("a test has found an item of the test before")
        for table in tables:
            for number in range(ITEMS, ITEMS + 3):
                self.put(table, number)


def measure(checkout: Path | None, others: int, rounds: int, progress: Progress) -> dict[str, float]:
    """Return medians in milliseconds, by row. Raises `BenchmarkFailed`."""
    if not sys.platform.startswith("linux"):
        raise BenchmarkFailed("measuring the CPU time of the server needs Linux")
    with tempfile.TemporaryDirectory() as large, tempfile.TemporaryDirectory() as small:
        _write_tables(Path(large), TABLES, ITEMS)
        _write_tables(Path(small), TABLES[:1], 0)
        progress("test files")
        with systems.trinamo("--init", large, checkout=checkout) as system, calling(system) as call:
            files = [_cpu_ms(system, partial(_run_file, call)) for _ in range(rounds)]
        progress("resets")
        with (
            systems.trinamo("--init", small, checkout=checkout) as empty,
            systems.trinamo("--init", small, checkout=checkout) as crowded,
        ):
            alone, beside = _time_resets(empty, crowded, others, rounds)
    return {
        f"file of {TESTS} tests on 3 tables": statistics.median(files),
        "reset alone": alone,
        f"reset beside {others} sandboxes": beside,
    }


def _run_file(call: Caller) -> None:
    box = _Sandbox(call)
    box.put(TABLES[0], -1)
    box.checkpoint()
    box.reset()
    for _ in range(TESTS):
        box.test(TABLES[:3])
        box.reset()
    box.delete()


def _time_resets(empty: System, crowded: System, others: int, rounds: int) -> list[float]:
    """The servers take turns, so that both meet the same load of the machine."""
    with calling(empty) as call_empty, calling(crowded) as call_crowded:
        for _ in range(others):
            _Sandbox(call_crowded).test(TABLES[:1])
        boxes = {empty: _Sandbox(call_empty), crowded: _Sandbox(call_crowded)}
        times: dict[System, list[float]] = {system: [] for system in boxes}
        for _ in range(rounds * RESETS):
            for system, box in boxes.items():
                box.test(TABLES[:1])
                times[system].append(_cpu_ms(system, box.reset))
    return [statistics.median(each) for each in times.values()]


def _cpu_ms(system: System, work: Callable[[], object]) -> float:
    """Count the main thread, in which all nodes run. The ticks of `/proc/PID/stat` are longer than a reset."""
    counter = Path(f"/proc/{system.pid}/schedstat")
    before = int(counter.read_text(encoding="utf-8").split()[0])
    work()
    return (int(counter.read_text(encoding="utf-8").split()[0]) - before) / 1e6


def _item(number: int) -> dict[str, Any]:
    return {"id": {"S": str(number)}, "group": {"S": str(number % 20)}, "text": {"S": "x" * 240}}


def _write_tables(folder: Path, names: Sequence[str], items: int) -> None:
    index = {"IndexName": "by_group", "KeySchema": [{"AttributeName": "group", "KeyType": "HASH"}]}
    table = {
        "AttributeDefinitions": [{"AttributeName": each, "AttributeType": "S"} for each in ("id", "group")],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "GlobalSecondaryIndexes": [{**index, "Projection": {"ProjectionType": "ALL"}}],
        "BillingMode": "PAY_PER_REQUEST",
    }
    puts = [{"PutRequest": {"Item": _item(number)}} for number in range(items)]
    for name in names:
        (folder / f"{name}.json").write_text(json.dumps({"TableName": name, **table}), encoding="utf-8")
        if puts:
            (folder / f"{name}.items.json").write_text(json.dumps({name: puts}), encoding="utf-8")
