"""The benchmarks of the performance page, each with a function that turns its JSON into Markdown."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from statistics import median
from typing import Any, Final, NamedTuple

Cell = str | float | None

OPERATIONS: Final = {
    "get-flat": "GetItem, flat",
    "get": "GetItem",
    "put": "PutItem",
    "update": "UpdateItem with a condition",
    "query-1": "Query of one item",
    "query": "Query of 20 items",
    "batch": "BatchWriteItem of 25 items",
    "put-indexed": "PutItem with a GSI and a stream",
    "transact-2": "Transaction over two tables",
    "partiql": "PartiQL SELECT of one item",
    "put-new": "PutItem of a new item",
}
SERVERS: Final = ("trinamo", "dynalite", "dynoxide")
ONE_NODE: Final = "trinamo --nodes 1"
DURABLE: Final = "trinamo --data {tmp}"
PORTABLE: Final = "trinamo TRINAMO_STORAGE_ENGINE=portable"


class Benchmark(NamedTuple):
    arguments: str
    render: Callable[[Any], str]

    @property
    def command(self) -> str:
        return f"trinamo bench {self.arguments}"


def _text(cell: Cell) -> str:
    if cell is None:
        return "n/a"
    if isinstance(cell, str):
        return cell
    if isinstance(cell, int) or cell >= 100:
        return f"{cell:,.0f}"
    return f"{cell:.1f}" if cell >= 10 else f"{cell:.2f}"


def _table(header: Sequence[str], rows: Iterable[Sequence[Cell]]) -> str:
    lines = [f"| {' | '.join(map(_text, row))} |" for row in (header, *rows)]
    lines.insert(1, "|---|" + "--:|" * (len(header) - 1))
    return "\n".join(lines)


def _ratio_with_range(own: Sequence[float], other: Sequence[float]) -> str:
    """Compare the two figures of each round, because the machine's speed changes between rounds."""
    ratios = [a / b for a, b in zip(own, other, strict=True)]
    return f"{median(ratios):.2f} ({min(ratios):.2f}–{max(ratios):.2f})"


def _label(name: str) -> str:
    return name if name.startswith("pytest") else name[0].upper() + name[1:]


def _unedited(result: Any) -> str:
    names = {
        "moto": "moto",
        "--trinamo": "`pytest --trinamo`",
        "one node": "The same on [one node](pytest.md#one-node)",
    }
    times, rows = result["suite_ms"], []
    for system, name in names.items():
        seconds = [each / 1000 for each in times[system]]
        spread = f"{median(seconds):.1f} ({min(seconds):.1f}–{max(seconds):.1f})"
        rows.append(
            (name, spread, "1" if system == "moto" else _ratio_with_range(times[system], times["moto"]))
        )
    return _table(("150 unedited tests for moto", "Seconds", "Ratio"), rows)


def _further_tests(times: Any) -> list[Sequence[Cell]]:
    rows: list[Sequence[Cell]] = []
    for count, own in times["--trinamo"].items():
        moto, tables = times["moto"][count], "one table" if count == "1" else f"{count} tables"
        rows.append(
            (f"Each further test with {tables}", median(own), median(moto), _ratio_with_range(own, moto))
        )
    return rows


def _testing(result: Any) -> str:
    own, moto = (
        {"pytest with one unedited test": result["one_test_ms"][suite], **result["calls"][system]}
        for suite, system in (("--trinamo", "trinamo"), ("moto", "moto"))
    )
    rows: list[Sequence[Cell]] = [
        (_label(step), own[step], moto[step], own[step] / moto[step]) for step in own
    ]
    rows[1:1] = _further_tests(result["further_test_ms"])
    return (
        f"{_table(('Milliseconds', 'Trinamo', 'moto', 'Ratio'), rows)}\n\n"
        f"`trinamo dev` is ready after {result['dev']['trinamo']['ready_ms']:,.0f} ms."
    )


def _seeded(result: Any) -> str:
    own, moto = result["cpu_ms"]["trinamo"], result["cpu_ms"]["moto"]
    rows = [
        (_label(row), time, moto.get(row), time / moto[row] if row in moto else None)
        for row, time in own.items()
    ]
    return _table(("CPU milliseconds of a test and its reset", "Trinamo", "moto", "Ratio"), rows)


def _vitest(result: Any) -> str:
    rows = [
        (row["files"], row["trinamo_s"], row["peer_s"], row["trinamo_s"] / row["peer_s"]) for row in result
    ]
    return _table(("Test files", "Trinamo, s", "vitest-dynamodb-lite, s", "Ratio"), rows)


def is_unsupported(row: Mapping[str, Any]) -> bool:
    """Whether a row belongs to a peer that lacks the operation."""
    return row.get("system") in SERVERS[1:] and "UnknownOperationException" in row.get("first_error", "")


def loads_by_operation(result: Any, connections: int) -> dict[str, dict[str, Any]]:
    """Return the rows by operation and server. A server that lacks a stream does less work, so its row is left out."""
    loads: dict[str, dict[str, Any]] = {}
    for row in result["rows"]:
        if row["connections"] == connections and not (row["lacks_stream"] or is_unsupported(row)):
            loads.setdefault(row["operation"], {})[row["system"]] = row
    return loads


def _lead(load: Mapping[str, Any]) -> float:
    """Return Trinamo's rate, divided by the faster peer's."""
    return float(load["trinamo"]["rate"] / max(load[peer]["rate"] for peer in load.keys() - {"trinamo"}))


def _servers(result: Any) -> str:
    rows = []
    for connections, label in (16, "16 connections"), (1, "one connection"):
        for name, load in loads_by_operation(result, connections).items():
            peer = max((load[each] for each in SERVERS[1:]), key=lambda row: row["rate"])
            rates = [load[server]["rate"] for server in (SERVERS[0], ONE_NODE, *SERVERS[1:])]
            ratios = [_ratio_with_range(load[own]["rates"], peer["rates"]) for own in (SERVERS[0], ONE_NODE)]
            rows.append((f"{OPERATIONS[name]}, {label}", *rates, *ratios))
    servers = "Trinamo", "One node", "dynalite", "Dynoxide"
    return _table(("Requests per second", *servers, "Trinamo ÷ faster peer", "One node ÷ faster peer"), rows)


def _limit(result: Any) -> str:
    rows = []
    for row in result["rows"]:
        percents = [100 * share for share in row["shares"]]
        share = f"{median(percents):.0f} % ({min(percents):.0f}–{max(percents):.0f})"
        rows.append((f"{row['connections']} connections", row["trinamo"]["rate"], row["bare"]["rate"], share))
    return _table(("Trades per second", "Trinamo", "Bare server", "Trinamo's share of the limit"), rows)


def trading_curves(result: Any) -> dict[str, Any]:
    return {curve["closed"]["system"]: curve for curve in result["rows"]}


def _trading(result: Any) -> str:
    names = {"trinamo": "Trinamo, RocksDB", PORTABLE: "Trinamo, portable engine", "dynoxide": "Dynoxide"}
    curves, rows = trading_curves(result), []
    for system, name in names.items():
        curve = curves[system]
        point = curve["points"].get(str(curve["highest_rate"]), {})
        steady = curve["closed"]["rate"] if curve["growth"]["writes"] else None
        latencies = point.get("p50_ms"), point.get("p99_ms")
        rows.append((name, curve["highest_rate"], *latencies, steady, curve["new"]["rate"]))
    header = "Highest rate with p99 under 5 ms", "p50 ms", "p99 ms", "Closed loop", "Closed loop, new table"
    return f"{_table(('Trades per second, in memory', *header), rows)}\n\n{_trading_on_disk(curves[DURABLE])}"


def _trading_on_disk(curve: Any) -> str:
    rows = [
        (
            int(rate),
            point["p50_ms"],
            point["p99_ms"],
            curve["disk"][rate]["p50_ms"],
            curve["disk"][rate]["p99_ms"],
        )
        for rate, point in curve["points"].items()
    ]
    header = "Trades per second, RocksDB with `--data`", "p50 ms", "p99 ms", "A sync: p50 ms", "p99 ms"
    closed = (
        f"Its closed loop has {curve['closed']['rate']:,.0f}, and {curve['new']['rate']:,.0f} on a new table."
    )
    return f"{_table(header, rows)}\n\n{closed}"


def _operations(result: Any) -> str:
    tables = []
    for title, connections, key in (
        ("Requests per second, 16 connections", 16, "rate"),
        ("Median milliseconds, one connection", 1, "p50_ms"),
    ):
        rows = [
            (OPERATIONS[name], *(load.get(server, {}).get(key) for server in SERVERS), _lead(load))
            for name, load in loads_by_operation(result, connections).items()
        ]
        tables.append(
            _table((title, "Trinamo", "dynalite", "Dynoxide", "Trinamo's rate ÷ the faster peer's"), rows)
        )
    return "\n\n".join(tables)


def _client(result: Any) -> str:
    times = result["cpu_us"]
    steps = next(iter(times.values()))
    rows = [(step, *(client.get(step) for client in times.values())) for step in steps]
    return _table(("CPU microseconds", *times), rows)


def _megabytes(size: int) -> str:
    return f"{size / 1e6:,.0f} MB"


def _variants(result: Any) -> str:
    loads = loads_by_operation(result, 64)
    rows = []
    for system, put in loads["put"].items():
        variant, get = system.partition(" ")[2], loads["get"][system]
        name = f"`{variant}`" if variant else "Default"
        rows.append((name, put["rate"], put["server_us"], get["rate"], get["server_us"]))
    return _table(("Server", "Puts per second", "CPU µs per put", "Gets per second", "CPU µs per get"), rows)


def _large(result: Any) -> str:
    rows: list[tuple[Cell, Cell]] = [
        ("Loading", f"{result['load']['seconds']:.0f} s"),
        ("Peak memory while loading", _megabytes(result["peak_memory_bytes"])),
        ("Peak memory after a restart", _megabytes(result["peak_memory_after_restart_bytes"])),
        ("Disk space", _megabytes(result["disk_bytes"])),
        ("Restart, until the first GetItem", f"{result['restart_seconds']:.1f} s"),
        ("Scan of all items", f"{result['scan']['seconds']:.1f} s"),
    ]
    rows += [
        (f"{OPERATIONS[each['operation']]}: rate relative to a table of 1,000 items", each["ratio"])
        for each in result["comparisons"]
        if each["items"] == result["items"]
    ]
    return _table(("Measure", "Result"), rows)


def _triggers(result: Any) -> str:
    rows = [
        (
            each["handler"],
            f"{each['records'] / each['small_s']:,.0f}",
            f"{10 * each['records'] / each['large_s']:,.0f}",
        )
        for each in result
    ]
    records = result[0]["records"]
    return _table(("Handler", f"{records:,} records", f"{10 * records:,} records"), rows)


def _backfill(result: Any) -> str:
    names = {
        "boto3": "boto3 loop with 16 threads",
        "trinamo": "`Table.backfill`",
        "expression": "The command, with an expression",
        "python": "The command, with a Python function",
        "node": "The command, with a Node.js function",
    }
    rows = [
        (
            names[each["client"]],
            f"{each['items']:,}",
            f"{each['seconds']:.1f}",
            f"{each['cpu_seconds'] / each['items'] * 1e6:,.0f}",
            _megabytes(each["peak_memory_bytes"]),
        )
        for each in result
    ]
    return _table(("Program", "Items", "Seconds", "CPU µs per item", "Peak memory"), rows)


def _chaos(result: Any) -> str:
    plain, disturbed = result["plain"], result["with_chaos"]
    rows = [
        (name, plain[key], disturbed[key], disturbed[key] / plain[key])
        for name, key in (("The whole run", "whole_s"), ("The tests alone", "tests_s"))
    ]
    return _table((f"Seconds for {plain['tests']} tests", "Plain", "With chaos and advice", "Ratio"), rows)


BENCHMARKS: Final = {
    "unedited": Benchmark("testing --unedited --rounds 3", _unedited),
    "servers": Benchmark(
        "http --no-lifecycle --operations get-flat,put-new --connections 16,1 --seconds 1 --rounds 3"
        " --variant '--nodes 1' --peers dynalite,dynoxide --install-peers",
        _servers,
    ),
    "testing": Benchmark("testing --steps", _testing),
    "seeded": Benchmark("testing --seeded --rounds 3", _seeded),
    "trading": Benchmark(
        "latency --operations trade --rounds 1 --variant TRINAMO_STORAGE_ENGINE=portable --variant '--data {tmp}'"
        " --peers dynoxide --install-peers",
        _trading,
    ),
    "chaos": Benchmark("chaos docs/examples test_library.py", _chaos),
    "limit": Benchmark("limit", _limit),
    "vitest": Benchmark("vitest client/javascript --rounds 1", _vitest),
    "operations": Benchmark(
        "http --no-lifecycle --operations update,query-1,query,batch,put-indexed,transact-2,partiql"
        " --connections 1,16 --seconds 1 --peers dynalite,dynoxide --install-peers",
        _operations,
    ),
    "client": Benchmark("client-cpu --turns 20 --install-peers", _client),
    "variants": Benchmark(
        "http --no-lifecycle --operations put,get --connections 64 --seconds 1 --variant '--data {tmp} --durability fsync'"
        " --variant '--processes --partitions 3' --variant TRINAMO_STORAGE_ENGINE=portable",
        _variants,
    ),
    "large": Benchmark("large --warm --seconds 1 --rounds 3", _large),
    "backfill": Benchmark("backfill", _backfill),
    "triggers": Benchmark("triggers --rounds 3", _triggers),
}
"""By the name in the page's marker. The most important ones are first."""
