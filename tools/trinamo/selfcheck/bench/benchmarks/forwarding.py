"""What `--upstream` adds to a request: the same requests go to an engine, and through a Trinamo in front of it, in turn."""

import json
import statistics
import time
from contextlib import ExitStack, closing
from typing import Any, Final

import attrs
from rich.console import Console

from trinamo.selfcheck.bench.harness import systems
from trinamo.selfcheck.bench.harness.calls import Caller
from trinamo.selfcheck.bench.harness.rounds import Progress
from trinamo.selfcheck.bench.report import plain_table

WARM_UP: Final = 200
_TABLE: Final = {
    "TableName": "forwarded",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
_KEY: Final = {"id": {"S": "a"}}
_REQUESTS: Final[dict[str, dict[str, Any]]] = {
    "PutItem": {"TableName": "forwarded", "Item": {**_KEY, "text": {"S": "x" * 500}}},
    "GetItem": {"TableName": "forwarded", "Key": _KEY},
}


@attrs.frozen
class Forwarded:
    """The median times of one operation, over one connection."""

    operation: str
    direct_ms: float
    forwarded_ms: float


def measure(requests: int, progress: Progress) -> list[Forwarded]:
    """Raises `BenchmarkFailed`."""
    with ExitStack() as stack:
        engine = stack.enter_context(systems.trinamo("--nodes", "1"))
        # Trinamo does not know this short form of 127.0.0.1, so each write is checked as for AWS.
        front = stack.enter_context(systems.trinamo("--upstream", f"http://127.1:{engine.port}"))
        callers = [stack.enter_context(closing(Caller(each))) for each in (engine, front)]
        callers[1]("CreateTable", _TABLE)
        found = []
        for operation, request in _REQUESTS.items():
            progress(operation)
            times: list[list[float]] = [[], []]
            for _ in range(WARM_UP + requests):
                for call, milliseconds in zip(callers, times, strict=True):
                    begin = time.perf_counter()
                    call(operation, request)
                    milliseconds.append((time.perf_counter() - begin) * 1000)
            found.append(Forwarded(operation, *(statistics.median(each[WARM_UP:]) for each in times)))
        return found


def as_json(found: list[Forwarded]) -> str:
    return json.dumps([attrs.asdict(each) for each in found], indent=2)


def show(found: list[Forwarded], console: Console) -> None:
    table = plain_table("Forwarding: medians in ms")
    for name in ("operation", "direct", "forwarded", "added"):
        table.add_column(name, justify="right")
    for each in found:
        times = each.direct_ms, each.forwarded_ms, each.forwarded_ms - each.direct_ms
        table.add_row(each.operation, *(f"{milliseconds:.3f}" for milliseconds in times))
    console.print(table)
