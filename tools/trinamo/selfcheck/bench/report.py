"""The results of benchmarks, as tables and as JSON."""

import json
import statistics
from collections.abc import Callable, Mapping, Sequence

import attrs
from rich import box
from rich.console import Console
from rich.table import Table

from trinamo.selfcheck.bench.benchmarks import program, suites
from trinamo.selfcheck.bench.benchmarks.feed import Feed, Lag
from trinamo.selfcheck.bench.benchmarks.instructions import Instructions
from trinamo.selfcheck.bench.benchmarks.latency import Curve
from trinamo.selfcheck.bench.benchmarks.stages import Profile
from trinamo.selfcheck.bench.benchmarks.trading import Trading
from trinamo.selfcheck.bench.harness.lifecycle import Lifecycle
from trinamo.selfcheck.bench.harness.payload import QUERY_LIMIT
from trinamo.selfcheck.bench.harness.rounds import Row, Workload
from trinamo.selfcheck.simulator.workloads.metrics import Metrics


@attrs.frozen
class Report:
    rows: Sequence[Row]
    lifecycle: Lifecycle | None
    skipped: Sequence[str]
    """A message for each peer that was not measured, or not completely."""


@attrs.frozen
class SizeRow:
    """A row of `trinamo bench query`."""

    items: int
    """The number of items under the partition key."""
    row: Row
    growth: float
    """Its median latency, divided by that of the same system with the first number of items."""


def size_rows(report: Report, items: Sequence[int]) -> list[SizeRow]:
    """Compare the rows of each system, which differ in the number of items."""
    names = {Workload("query", items=count, orders=count).name: count for count in items}
    first = {row.system: row.p50_ms for row in report.rows if names[row.operation] == items[0]}
    return [
        SizeRow(names[row.operation], row, row.p50_ms / first[row.system] if first[row.system] else 0.0)
        for row in report.rows
    ]


def size_rows_as_json(size_rows: Sequence[SizeRow], skipped: Sequence[str]) -> str:
    rows = [{"items": each.items, "growth": each.growth, **attrs.asdict(each.row)} for each in size_rows]
    return json.dumps({"rows": rows, "skipped": list(skipped)}, indent=2)


def as_json(report: Report) -> str:
    return json.dumps(attrs.asdict(report), indent=2)


def show(report: Report, console: Console) -> None:
    console.print(load_table(report.rows))
    show_remarks(report.rows, report.skipped, console)
    if report.lifecycle:
        console.print(lifecycle_table(report.lifecycle))


def show_size_rows(size_rows: Sequence[SizeRow], skipped: Sequence[str], console: Console) -> None:
    console.print(size_table(size_rows))
    show_remarks([size_row.row for size_row in size_rows], skipped, console)


def show_remarks(rows: Sequence[Row], skipped: Sequence[str], console: Console) -> None:
    """Print what is needed to read the rows: marks, errors, and missing systems."""
    if any(row.generator_bound for row in rows):
        console.print("* the load generator took much of the CPU time, so the server may be faster")
    for row in rows:
        if row.errors:
            load = f"{row.system}, {row.operation} × {row.connections}"
            console.print(f"{load}: first of {row.errors:,} errors: {row.first_error}", markup=False)
    for word in skipped:
        console.print(word, markup=False)


def load_table(rows: Sequence[Row]) -> Table:
    table = plain_table("HTTP on loopback, items of about 500 bytes")
    table.add_column("load", no_wrap=True)
    table.add_column("server", overflow="fold")
    first = f"{rows[0].system} ÷" if rows and " " not in rows[0].system else "first ÷"
    for name in ("requests/s", "p50 ms", "p99 ms", "CPU µs", first):
        table.add_column(name, justify="right", no_wrap=True)
    key = None
    for row in rows:
        if key not in {None, (row.operation, row.connections)}:
            table.add_section()
        key = (row.operation, row.connections)
        ratio = "" if row.ratio is None else f"{row.ratio:.2f}"
        table.add_row(f"{row.operation} × {row.connections}", row.label, *figures(row), ratio)
    return table


def figures(row: Row) -> list[str]:
    rate = f"{row.rate:,.0f}" + ("*" if row.generator_bound else "")
    server_us = "—" if row.server_us is None else f"{row.server_us:,.0f}"
    latencies = [f"{ms:.2f}" if ms < 100 else f"{ms:,.0f}" for ms in (row.p50_ms, row.p99_ms)]
    return [rate, *latencies, server_us]


def size_table(size_rows: Sequence[SizeRow]) -> Table:
    table = plain_table(f"Query with Limit {QUERY_LIMIT} over HTTP, items of about 500 bytes")
    table.add_column("items", justify="right", no_wrap=True)
    table.add_column("server", no_wrap=True)
    for name in ("requests/s", "p50 ms", "p99 ms", "CPU µs", f"p50 ÷ {size_rows[0].items:,}"):
        table.add_column(name, justify="right", no_wrap=True)
    key = None
    for size_row in size_rows:
        if key not in {None, size_row.items}:
            table.add_section()
        key = size_row.items
        cells = [f"{size_row.items:,}", size_row.row.system, *figures(size_row.row), f"{size_row.growth:.2f}"]
        table.add_row(*cells)
    return table


def curves_as_json(curves: Sequence[Curve], skipped: Sequence[str]) -> str:
    rows = [{"highest_rate": curve.highest_rate, **attrs.asdict(curve)} for curve in curves]
    return json.dumps({"rows": rows, "skipped": list(skipped)}, indent=2)


def show_curves(curves: Sequence[Curve], skipped: Sequence[str], console: Console) -> None:
    for curve in curves:
        table = plain_table(f"{curve.closed.operation}, {curve.closed.label}")
        for name in ("offered/s", "answered/s", "p50 ms", "p99 ms", "CPU µs"):
            table.add_column(name, justify="right", no_wrap=True)
        for rate, row in sorted(curve.points.items()):
            table.add_row(f"{rate:,}", *figures(row))
        table.add_row("closed loop", *figures(curve.closed))
        if curve.new is not None:
            table.add_row("the same, new table", *figures(curve.new))
        console.print(table)
        if curve.growth is not None:
            stream = {None: "", True: ", and its stream was full", False: ", and its stream was not full"}
            console.print(
                f"The table first got {curve.growth.writes:,} writes{stream[curve.growth.is_stream_full]}"
            )
        if curve.given_rates:
            for rate, row in sorted(curve.points.items()):
                disk = f", and the disk's own is {curve.disk[rate].p99_ms:.2f} ms" if curve.disk else ""
                console.print(f"p99 is {row.p99_ms:.2f} ms at {rate:,} requests/s{disk}")
            continue
        highest = f"up to {curve.highest_rate:,} requests/s" if curve.highest_rate else "at no measured rate"
        console.print(f"p99 is under {curve.limit_ms:g} ms {highest}\n")
    show_remarks(
        [row for curve in curves for row in (*curve.points.values(), curve.closed)], skipped, console
    )


def profiles_as_json(profiles: Sequence[Profile]) -> str:
    return json.dumps({"rows": [attrs.asdict(profile) for profile in profiles]}, indent=2)


def profile_table(profiles: Sequence[Profile], *, with_modules: bool) -> Table:
    """Return a table with a column for each profile of one operation."""
    table = plain_table(f"{profiles[0].operation}: CPU µs per request")
    table.add_column("stage", no_wrap=True)
    for profile in profiles:
        table.add_column(profile.system, justify="right")
    for stage in profiles[0].stages:
        columns = [profile.stages[stage] for profile in profiles]
        if any(columns):
            table.add_row(stage, *(f"{sum(column.values()):,.1f}" for column in columns))
        if with_modules:
            for module in sorted({module for column in columns for module in column} - {stage}):
                table.add_row(
                    f"  {module}", *(f"{each.get(module, 0):,.1f}" for each in columns), style="dim"
                )
    table.add_section()
    table.add_row("total", *(f"{profile.total_us:,.1f}" for profile in profiles))
    table.add_row("requests/s", *(f"{profile.rate:,.0f}" for profile in profiles))
    return table


def feeds_as_json(feeds: Sequence[Feed], skipped: Sequence[str]) -> str:
    rows = [{"ratio": feed.ratio, **attrs.asdict(feed)} for feed in feeds]
    return json.dumps({"rows": rows, "skipped": list(skipped)}, indent=2)


def show_feeds(feeds: Sequence[Feed], items: int, skipped: Sequence[str], console: Console) -> None:
    table = plain_table("GSI and stream, over HTTP, items of about 500 bytes")
    table.add_column("measured", no_wrap=True)
    for feed in feeds:
        table.add_column(feed.system, justify="right", no_wrap=True)
    rows: list[tuple[str, Callable[[Feed], str]]] = [
        ("PutItem/s", lambda feed: f"{feed.unindexed_rate:,.0f}"),
        ("with an index and a stream", _indexed_rate),
        ("÷ plain", lambda feed: f"{feed.ratio:.2f}"),
        ("index lag p50, p99 ms", lambda feed: _lag(feed.index_lag)),
        ("stream lag p50, p99 ms", lambda feed: _lag(feed.stream_lag)),
        (f"index of {items:,} items filled, items/s", _backfill),
    ]
    for name, cell in rows:
        table.add_row(name, *map(cell, feeds))
    console.print(table)
    if not all(feed.with_stream for feed in feeds):
        console.print("* without a stream, which this server does not support")
    for word in skipped:
        console.print(word, markup=False)


def _indexed_rate(feed: Feed) -> str:
    return f"{feed.indexed_rate:,.0f}" + ("" if feed.with_stream else "*")


def _lag(lag: Lag | None) -> str:
    return "—" if lag is None else f"{lag.p50_ms:.1f}, {lag.p99_ms:.1f}"


def _backfill(feed: Feed) -> str:
    return "—" if feed.backfill_rate is None else f"{feed.backfill_rate:,.0f}"


def tradings_as_json(tradings: Sequence[Trading], skipped: Sequence[str]) -> str:
    return json.dumps({"rows": [attrs.asdict(each) for each in tradings], "skipped": list(skipped)}, indent=2)


def show_tradings(tradings: Sequence[Trading], skipped: Sequence[str], console: Console) -> None:
    table = plain_table(f"{tradings[0].trades:,} trades over HTTP, with an index by ticker and a stream")
    for name in ("server", "trades/s", "p50 ms", "p99 ms", "index totals", "stream totals", "lag s"):
        table.add_column(name, justify="left" if name == "server" else "right", no_wrap=True)
    for each in tradings:
        lag = "—" if each.stream_lag_s is None else f"{each.stream_lag_s:.2f}"
        exact = [
            {True: "exact", False: "WRONG", None: "—"}[found]
            for found in (each.index_exact, each.stream_exact)
        ]
        table.add_row(
            each.system, f"{each.rate:,.0f}", f"{each.p50_ms:.2f}", f"{each.p99_ms:.2f}", *exact, lag
        )
    console.print(table)
    for word in skipped:
        console.print(word, markup=False)


def program_table(rows: Sequence[program.Row]) -> Table:
    table = plain_table("The same puts and gets through each client, operations/s")
    table.add_column("client", no_wrap=True)
    for name in ("callers", "writes/s", "reads/s"):
        table.add_column(name, justify="right", no_wrap=True)
    for row in rows:
        table.add_row(row.client, str(row.callers), f"{row.writes:,.0f}", f"{row.reads:,.0f}")
    return table


def show_program(rows: Sequence[program.Row], skipped: Sequence[str], console: Console) -> None:
    console.print(program_table(rows))
    for word in skipped:
        console.print(word, markup=False)


def workload_as_json(name: str, seconds: float, metrics: Metrics, faults: Sequence[str]) -> str:
    tree = {
        "workload": name,
        "seconds": seconds,
        "operations": metrics.operations,
        "unknown": metrics.unknown,
        "refused": metrics.refused,
        "latencies": {
            operation: {
                "count": latencies.count,
                "p50_ms": latencies.quantile(0.5) * 1000,
                "p99_ms": latencies.quantile(0.99) * 1000,
            }
            for operation, latencies in metrics.latencies.items()
        },
        "faults": list(faults),
    }
    return json.dumps(tree, indent=2)


def show_workload(name: str, seconds: float, metrics: Metrics, console: Console) -> None:
    table = Table(title=f"workload {name}, {seconds:g} s", box=box.SIMPLE)
    for title in ("operation", "answers", "p50 ms", "p99 ms"):
        table.add_column(title, justify="left" if title == "operation" else "right")
    for operation, latencies in metrics.latencies.items():
        p50, p99 = latencies.quantile(0.5) * 1000, latencies.quantile(0.99) * 1000
        table.add_row(operation, f"{latencies.count:,}", f"{p50:.2f}", f"{p99:.2f}")
    console.print(table)
    console.print(
        f"{metrics.operations:,} operations, {metrics.unknown:,} of unknown outcome, {metrics.refused:,} rejected"
    )


def suites_as_json(results: suites.Results) -> str:
    return json.dumps(attrs.asdict(results), indent=2)


def show_suites(results: suites.Results, console: Console) -> None:
    waits = {
        row.system: {
            **results.calls.get(row.system, {}),
            "suite of one test": row.one_test_ms,
            f"suite of {suites.TESTS} tests": row.suite_ms,
            **({} if row.suite_cpu_ms is None else {"CPU time of that suite": row.suite_cpu_ms}),
        }
        for row in results.rows
    }
    switched = {name: waits.pop(name) for name in (suites.SWITCH, suites.ONE_NODE) if name in waits}
    console.print(comparison_table("Milliseconds in tests with boto3", waits))
    for name, own in switched.items():
        pair = {name: own, suites.MOTO: waits[suites.MOTO]}
        console.print(comparison_table("Milliseconds of an unedited moto suite", pair))
    if (declared := results.declared) is not None:
        times = {
            f"beside {suites.UNUSED_TABLES} unused": declared.beside_unused_ms,
            "alone": declared.alone_ms,
        }
        columns = {name: {"test with a declared table": time} for name, time in times.items()}
        console.print(comparison_table("CPU milliseconds with dynamodb_tables", columns))
    for word in results.skipped:
        console.print(word, markup=False)
    if results.fixtures is None:
        return
    console.print(_dev_table(results.dev))
    fixtures = results.fixtures
    console.print(
        f"Once it is imported, a cluster starts in {fixtures.start_ms:.1f} ms in the test's event loop, and in "
        f"{fixtures.thread_start_ms:.1f} ms in a thread. A reset of one table takes {fixtures.reset_ms:.1f} ms."
    )


def show_steps(steps: suites.Steps, console: Console) -> None:
    tests = {
        system: {"pytest with one test": steps.one_test_ms[system]}
        | {f"further test, tables: {count}": statistics.median(times) for count, times in further.items()}
        for system, further in steps.further_test_ms.items()
    }
    console.print(comparison_table("Milliseconds of unedited tests for moto", tests))
    console.print(comparison_table("Milliseconds in tests with boto3", steps.calls))
    console.print(_dev_table(steps.dev))


def _dev_table(dev: Mapping[str, Mapping[str, float]]) -> Table:
    starts = {
        source: {"ready": times["ready_ms"], "first item stored": times["first_put_ms"]}
        for source, times in dev.items()
    }
    return comparison_table("Milliseconds of trinamo dev", starts)


def comparison_table(title: str, times: Mapping[str, Mapping[str, float]]) -> Table:
    """Return a table with a column for each system. The first one's times are divided by those of each other."""
    (own_name, own), *others = times.items()
    table = plain_table(title)
    table.add_column("", no_wrap=True)
    for heading in (own_name, *(each for name, _ in others for each in (name, "ratio"))):
        table.add_column(heading, justify="right", no_wrap=True)
    for name, time in own.items():
        cells = [name, _milliseconds(time)]
        for _, other in others:
            cells += [_milliseconds(other[name]), f"{time / other[name]:.2f}"] if name in other else ["", ""]
        table.add_row(*cells)
    return table


def _milliseconds(time: float) -> str:
    return f"{time:.1f}" if time < 100 else f"{time:,.0f}"


def instructions_as_json(rows: Sequence[Instructions]) -> str:
    return json.dumps({"rows": [attrs.asdict(row) for row in rows]}, indent=2)


def instructions_table(rows: Sequence[Instructions]) -> Table:
    table = plain_table("Instructions per request, without the kernel")
    table.add_column("operation", no_wrap=True)
    table.add_column("source", no_wrap=True)
    for name in ("thousands", "÷ trinamo"):
        table.add_column(name, justify="right", no_wrap=True)
    for row in sorted(rows, key=lambda row: row.operation):
        table.add_row(row.operation, row.system, f"{row.count / 1000:,.1f}", f"{row.ratio:.3f}")
    return table


def program_as_json(rows: Sequence[program.Row], skipped: Sequence[str]) -> str:
    return json.dumps({"rows": [attrs.asdict(row) for row in rows], "skipped": list(skipped)}, indent=2)


def lifecycle_table(lifecycle: Lifecycle) -> Table:
    table = plain_table("trinamo dev, three nodes in memory")
    table.add_column("measured")
    table.add_column("result", justify="right")
    table.add_row("start to ready line", f"{lifecycle.ready_seconds:.3f} s")
    table.add_row("start to first PutItem", f"{lifecycle.first_put_seconds:.3f} s")
    idle = {f"{lifecycle.idle_partitions} partitions": lifecycle.idle_percent}
    if (many := lifecycle.idle_tables) is not None:
        idle["no tables"] = many.empty_percent
        idle[f"{many.tables} tables with a stream, TTL, PITR and a GSI"] = many.percent
    for what, percent in idle.items():
        table.add_row(f"idle, {what}", "unknown" if percent is None else f"{percent:.1f} % of a core")
    return table


def plain_table(title: str) -> Table:
    """Return a table with few lines, so that eight columns fit into 80 characters."""
    return Table(
        title=title,
        title_justify="left",
        box=box.SIMPLE_HEAD,
        show_edge=False,
        pad_edge=False,
        padding=(0, 0, 0, 1),
    )
