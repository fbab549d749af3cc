"""How close Trinamo comes to the limit for trades in one Python process, which is the rate of `harness.bare_server`."""

import json
import select
import statistics
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Final

import attrs
from rich.console import Console

from trinamo.base import StorageError
from trinamo.selfcheck.bench.harness import rounds, systems
from trinamo.selfcheck.bench.harness.rounds import Plan, Progress, Row, Workload
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System
from trinamo.selfcheck.bench.report import figures, plain_table, show_remarks

BARE: Final = "bare server"


@attrs.frozen
class Comparison:
    """Both servers under the same load of trades."""

    connections: int
    trinamo: Row
    bare: Row
    shares: tuple[float, ...]
    """Trinamo's rate divided by the bare server's, in each round."""


def measure(
    connections: tuple[int, ...], seconds: float, round_count: int, progress: Progress
) -> list[Comparison]:
    """Apply the load to both servers in turns. Raises `BenchmarkFailed`."""
    _check_requirements()
    plan = Plan((Workload("trade"),), connections, seconds, round_count)
    with systems.trinamo() as trinamo, _bare_server() as bare:
        rounds.prepare(trinamo, plan, progress)
        rows = rounds.measure([trinamo, bare], plan, progress)
    for row in rows:
        if row.errors or not all(row.rates):
            raise BenchmarkFailed(
                f"{row.system} did not store all trades: {row.first_error or 'no response'}"
            )
    return [_compare(own, limit) for own, limit in zip(rows[::2], rows[1::2], strict=True)]


def _compare(trinamo: Row, bare: Row) -> Comparison:
    shares = tuple(own / limit for own, limit in zip(trinamo.rates, bare.rates, strict=True))
    return Comparison(trinamo.connections, trinamo, bare, shares)


def _check_requirements() -> None:
    from trinamo.lsm.rocks import require_rocksdb  # `trinamo --help` must not load RocksDB

    if not hasattr(select, "epoll"):
        raise BenchmarkFailed("the bare server needs epoll, which only Linux has")
    try:
        require_rocksdb("the bare server")
    except StorageError as error:
        raise BenchmarkFailed(str(error)) from error


@contextmanager
def _bare_server() -> Iterator[System]:
    with systems.running([sys.executable, "-m", "trinamo.selfcheck.bench.harness.bare_server"]) as process:
        host, port = systems.address_of(systems.first_line(process))
        yield System(BARE, host, port, process.pid)


def as_json(comparisons: Sequence[Comparison]) -> str:
    return json.dumps({"rows": [attrs.asdict(comparison) for comparison in comparisons]}, indent=2)


def show(comparisons: Sequence[Comparison], console: Console) -> None:
    rows = [row for comparison in comparisons for row in (comparison.trinamo, comparison.bare)]
    table = plain_table("Trades over HTTP, beside a bare Python server")
    table.add_column("server", no_wrap=True)
    for name in ("connections", "trades/s", "p50 ms", "p99 ms", "CPU µs"):
        table.add_column(name, justify="right", no_wrap=True)
    for row in rows:
        table.add_row(row.system, str(row.connections), *figures(row))
    console.print(table)
    for comparison in comparisons:
        shares = comparison.shares
        console.print(
            f"trade × {comparison.connections}: Trinamo reaches {statistics.median(shares):.0%} of the limit"
            f" ({min(shares):.0%} to {max(shares):.0%})"
        )
    show_remarks(rows, (), console)
