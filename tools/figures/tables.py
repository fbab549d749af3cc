"""The benchmarks of the performance page, each with a function that turns its JSON into Markdown."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from statistics import median
from typing import Any, Final, NamedTuple

Cell = str | float | None

OPERATIONS: Final = {
    "get-flat": "GetItem, flat",
    "put-flat": "PutItem, flat",
    "get": "GetItem",
    "put": "PutItem",
    "update": "UpdateItem with a condition",
    "query-1": "Query of one item",
    "query": "Query of 20 items",
    "batch": "BatchWriteItem of 25 items",
    "put-indexed": "PutItem with a GSI and a stream",
    "transact-2": "Transaction over two tables",
    "trade": "Trade",
    "put-new": "PutItem of a new item",
}
SERVERS: Final = ("trinamo", "dynalite", "dynoxide")
ONE_NODE: Final = "trinamo --nodes 1"


class Benchmark(NamedTuple):
    arguments: str
    render: Callable[[Any], str]
    plot: str = ""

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


def _by(key: str, rows: Iterable[Any]) -> dict[Any, Any]:
    return {row[key]: row for row in rows}


def _label(name: str) -> str:
    return name if name.startswith("pytest") else name[0].upper() + name[1:]


def _beside_moto(unit: str, times: Mapping[str, Mapping[str, float]]) -> str:
    own, moto = times["trinamo"], times["moto"]
    rows = [(_label(step), own[step], moto[step], own[step] / moto[step]) for step in own]
    return _table((unit, "Trinamo", "moto", "Ratio"), rows)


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


def _testing(result: Any) -> str:
    suites = _by("system", result["rows"])
    steps = {
        "150 tests, with the fixture": ("trinamo", "suite_ms"),
        "One test, with the fixture": ("trinamo", "one_test_ms"),
        "One unedited test, with `--trinamo`": ("--trinamo", "one_test_ms"),
    }
    times = {
        "trinamo": {step: suites[system][key] for step, (system, key) in steps.items()},
        "moto": {step: suites["moto"][key] for step, (_, key) in steps.items()},
    }
    declared = result["declared"]
    return (
        f"{_beside_moto('Milliseconds of pytest', times)}\n\n{_beside_moto('Milliseconds of a step', result['calls'])}\n\n"
        f"A test with one table of `dynamodb_tables` takes {declared['alone_ms']:.1f} ms of CPU time, "
        f"and {declared['beside_unused_ms']:.1f} ms beside 19 unused tables.\n"
        f"`trinamo dev` is ready after {result['dev']['trinamo']['ready_ms']:,.0f} ms."
    )


def _project(result: Any) -> str:
    return _beside_moto("CPU milliseconds", result["cpu_ms"])


def _vitest(result: Any) -> str:
    rows = [
        (row["files"], row["trinamo_s"], row["peer_s"], row["trinamo_s"] / row["peer_s"]) for row in result
    ]
    return _table(("Test files", "Trinamo, s", "vitest-dynamodb-lite, s", "Ratio"), rows)


def _sandboxes(result: Any) -> str:
    rows = [(_label(step), time) for step, time in result["trinamo"].items()]
    return _table(("Step", "CPU milliseconds of the server"), rows)


def _simulate(result: Any) -> str:
    rows = [(row["client"], row["nodes"], row["runs_per_cpu_s"]) for row in result]
    return _table(("Client", "Nodes", "Runs per CPU second"), rows)


def is_unsupported(row: Mapping[str, Any]) -> bool:
    """Whether a row belongs to a peer that lacks the operation."""
    return row.get("system") in SERVERS[1:] and "UnknownOperationException" in row.get("first_error", "")


def _loads(result: Any, connections: int) -> dict[str, dict[str, Any]]:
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
        for name, load in _loads(result, connections).items():
            peer = max((load[each] for each in SERVERS[1:]), key=lambda row: row["rate"])
            rates = [load[server]["rate"] for server in (SERVERS[0], ONE_NODE, *SERVERS[1:])]
            ratios = [_ratio_with_range(load[own]["rates"], peer["rates"]) for own in (SERVERS[0], ONE_NODE)]
            rows.append((f"{OPERATIONS[name]}, {label}", *rates, *ratios))
    servers = "Trinamo", "One node", "dynalite", "Dynoxide"
    return _table(("Requests per second", *servers, "Trinamo ÷ faster peer", "One node ÷ faster peer"), rows)


def _operations(result: Any) -> str:
    tables = []
    for title, connections, key in (
        ("Requests per second, 16 connections", 16, "rate"),
        ("Median milliseconds, one connection", 1, "p50_ms"),
    ):
        rows = [
            (OPERATIONS[name], *(load.get(server, {}).get(key) for server in SERVERS), _lead(load))
            for name, load in _loads(result, connections).items()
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


def _stages(result: Any) -> str:
    profiles = result["rows"]
    rows = []
    for stage in profiles[0]["stages"]:
        shares = [round(100 * sum(each["stages"][stage].values()) / each["total_us"]) for each in profiles]
        if any(shares):
            rows.append((_label(stage), *shares))
    return _table(("Percent of CPU time", *(OPERATIONS[each["operation"]] for each in profiles)), rows)


def _scaling(result: Any) -> str:
    loads = _loads(result, 16)
    first, *others = loads["put"]
    rows = [
        (OPERATIONS[name], *(load[other]["server_us"] / load[first]["server_us"] for other in others))
        for name, load in loads.items()
    ]
    return _table((_label(first.split(": ")[0]), *(_text(int(each.split(": ")[1])) for each in others)), rows)


def _megabytes(size: int) -> str:
    return f"{size / 1e6:,.0f} MB"


def _memory(result: Any) -> str:
    rows = [
        (row["tables"], row["partitions"], _megabytes(row["empty_bytes"]), _megabytes(row["written_bytes"]))
        for row in result["rows"]
    ]
    return _table(("Tables", "Partitions of each", "Empty", "After the writes"), rows)


def _variants(result: Any) -> str:
    loads = _loads(result, 64)
    rows = []
    for system, put in loads["put"].items():
        variant, get = system.partition(" ")[2], loads["get"][system]
        name = f"`{variant}`" if variant else "Default"
        rows.append((name, put["rate"], put["server_us"], get["rate"], get["server_us"]))
    return _table(("Server", "Puts per second", "CPU µs per put", "Gets per second", "CPU µs per get"), rows)


def _hot(result: Any) -> str:
    return (
        f"With `--processes`, a hot table of small items that splits into {len(result['leaders'])} partitions "
        f"runs at {result['ratio']:.2f} of its unsplit rate."
    )


def _latency(result: Any) -> str:
    points = result["rows"][0]["points"]
    rows = [(int(rate), row["p50_ms"], row["p99_ms"], row["server_us"]) for rate, row in points.items()]
    return _table(("Trades per second", "p50, ms", "p99, ms", "CPU µs per trade"), rows)


def _regions(result: Any) -> str:
    return (
        f"With a replica in another Region, PutItem runs at {result['ratio']:.2f} of its usual rate, because six replicas apply each write.\n"
        f"At half of that load, the mean lag is {result['at_half']['lag_ms']:.0f} ms."
    )


def _forwarding(result: Any) -> str:
    rows = [
        (OPERATIONS.get(row["operation"], row["operation"]), row["direct_ms"], row["forwarded_ms"])
        for row in result
    ]
    return _table(("Median milliseconds", "Direct", "Through `--upstream`"), rows)


def _copy(result: Any) -> str:
    rows = [(row["items"], row["seconds"], _megabytes(row["peak_memory_bytes"])) for row in result]
    return _table(("Items", "Seconds", "Peak memory of the command"), rows)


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


def _backups(result: Any) -> str:
    rows = [
        (
            _label(row["name"]),
            row["work"]["seconds"],
            _megabytes(row["peak_memory_bytes"]),
            row["longest_get_ms"],
        )
        for row in result["copies"]
    ]
    return (
        _table(("Task", "Seconds", "Peak memory", "Longest wait of another client's GetItem, ms"), rows)
        + f"\n\nWith PITR on, PutItem runs at {result['put_ratio']:.2f} of its usual rate. "
        "Each replica reads the old item, and writes two more rows."
    )


def headline(result: Any) -> str:
    """Return the README's sentences, from the result of `HEADLINE`."""
    own, moto = ([each / 1000 for each in result["suite_ms"][system]] for system in ("--trinamo", "moto"))
    return (
        f"An unedited suite of 150 tests took {median(own):.0f} seconds with Trinamo, and {median(moto):.0f} with moto.\n"
        f"In {len(own)} rounds, Trinamo took {min(own):.1f} to {max(own):.1f} seconds, "
        f"and moto {min(moto):.1f} to {max(moto):.1f} ([method](docs/reference/performance.md))."
    )


HEADLINE: Final = "unedited"
BENCHMARKS: Final = {
    HEADLINE: Benchmark("testing --unedited --rounds 5", _unedited),
    "servers": Benchmark(
        "http --no-lifecycle --operations get-flat,put-new --connections 16,1 --rounds 5"
        " --variant '--nodes 1' --peers dynalite,dynoxide --install-peers",
        _servers,
    ),
    "testing": Benchmark("testing", _testing),
    "project": Benchmark("testing --large-project", _project),
    "vitest": Benchmark("vitest client/javascript --rounds 1", _vitest),
    "sandboxes": Benchmark("sandboxes", _sandboxes),
    "simulate": Benchmark("simulate --rounds 1", _simulate),
    "operations": Benchmark(
        "http --no-lifecycle --operations get-flat,put-flat,get,put,update,query-1,query,batch,put-indexed,transact-2"
        " --connections 1,16 --seconds 1 --peers dynalite,dynoxide --install-peers",
        _operations,
    ),
    "client": Benchmark("client-cpu --install-peers", _client),
    "stages": Benchmark("stages --seconds 2 --rounds 1", _stages),
    "partitions": Benchmark("scaling partitions --seconds 1", _scaling, "partitions.png"),
    "replicas": Benchmark("scaling replicas --seconds 1", _scaling, "replicas.png"),
    "memory": Benchmark("scaling memory", _memory),
    "variants": Benchmark(
        "http --no-lifecycle --operations put,get --connections 64 --seconds 1 --variant '--data {tmp} --durability fsync'"
        " --variant '--processes --partitions 3' --variant TRINAMO_STORAGE_ENGINE=portable",
        _variants,
    ),
    "hot": Benchmark("hot --split-heat 100 --seconds 20 --rounds 1", _hot),
    "latency": Benchmark("latency --operations trade --rates 137,363,1000,2000", _latency),
    "regions": Benchmark("regions --seconds 1", _regions),
    "forwarding": Benchmark("forwarding --requests 3000", _forwarding),
    "copy": Benchmark("copy --items 100000", _copy),
    "large": Benchmark("large --warm --seconds 0.5", _large, "items.png"),
    "backups": Benchmark("backups --seconds 1", _backups),
}
"""By the name in the page's marker. The most important ones are first."""
