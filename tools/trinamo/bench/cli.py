"""`trinamo bench`: a command for each benchmark."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final

import attrs
import click
from rich.console import Console

from trinamo.bench import plots, report
from trinamo.bench.benchmarks import backups as backups_benchmark
from trinamo.bench.benchmarks import chaos as chaos_benchmark
from trinamo.bench.benchmarks import copy as copy_benchmark
from trinamo.bench.benchmarks import feed as feed_benchmark
from trinamo.bench.benchmarks import forwarding as forwarding_benchmark
from trinamo.bench.benchmarks import hot as hot_benchmark
from trinamo.bench.benchmarks import instructions as instructions_benchmark
from trinamo.bench.benchmarks import large as large_benchmark
from trinamo.bench.benchmarks import latency as latency_benchmark
from trinamo.bench.benchmarks import program, suites
from trinamo.bench.benchmarks import regions as regions_benchmark
from trinamo.bench.benchmarks import stages as stages_benchmark
from trinamo.bench.benchmarks import trading as trading_benchmark
from trinamo.bench.benchmarks import vitest as vitest_benchmark
from trinamo.bench.harness import lifecycle, options, payload, rounds, systems
from trinamo.bench.harness.rounds import Plan, Progress, Workload
from trinamo.bench.harness.selection import SystemSelection
from trinamo.bench.harness.systems import PEERS, TRINAMO, BenchmarkFailed, System
from trinamo.cli.common.examples import examples
from trinamo.sim.live import LIVE, play

ITEMS_MIN: Final = payload.QUERY_LIMIT
ITEMS_MAX: Final = 1_000_000
RATE_MAX: Final = 100_000
SCALING: Final = {
    "partitions": {count: f"--partitions {count}" for count in (1, 4, 200, 1000)},
    "replicas": {1: "--nodes 1", 3: "--nodes 3", 5: "--nodes 5 --replicas 5"},
}
"""The flags of the clusters that `trinamo bench scaling` compares."""


@click.group(epilog=examples("trinamo bench http --seconds 1", "trinamo bench query --items 1000"))
def bench() -> None:
    """Measure how fast Trinamo is on this machine, and compare it with other servers."""


@contextmanager
def measuring() -> Iterator[Progress]:
    """Show the progress of a benchmark on stderr, and then the build of Python. If it fails, the command ends with the reason."""
    try:
        with Console(stderr=True).status("starting") as status:
            yield status.update
    except BenchmarkFailed as error:
        raise click.ClickException(str(error)) from error
    click.echo(f"Measured with {systems.python_build()}", err=True)


@bench.command(
    epilog=examples(
        "trinamo bench http",
        "trinamo bench http --operations put --connections 1 --rounds 1 --no-lifecycle --json",
        "trinamo bench http --also ../other-worktree --connections 16",
        "trinamo bench http --variant '--data {tmp} --durability fsync'",
    )
)
@options.operations_from("put-flat,get-flat,put,get")
@click.option(
    "--connections",
    callback=options.integers(1, options.CONNECTIONS_MAX),
    default="1,16,64",
    show_default=True,
    help="The numbers of connections to measure with.",
)
@options.seconds(2.0)
@options.rounds
@click.option(
    "--lifecycle/--no-lifecycle",
    "with_lifecycle",
    default=True,
    help="Also measure how long a start takes, and the CPU time of an idle cluster.",
)
@options.number("--partitions", 1, 1000, 30, "The number of partitions of the idle cluster.")
@options.selected_systems
@options.as_json
def http(
    operations: tuple[str, ...],
    connections: tuple[int, ...],
    seconds: float,
    rounds_: int,
    with_lifecycle: bool,
    partitions: int,
    selection: SystemSelection,
    as_json: bool,
) -> None:
    """Measure requests per second and latencies over HTTP.

    Operations are put, put-indexed (with an index and a stream), trade (a new item, also with both), get, update (with a
    condition), query (20 items), batch (BatchWriteItem with 25 puts), transact and transact-get (TransactWriteItems and
    TransactGetItems with one item), and transact-10 (ten items of four tables). Items are nested, except for put-flat and
    get-flat, which have five scalar attributes. Every write changes its item.

    All servers are measured in turn, in several rounds, and the medians are shown. "CPU µs" is the CPU time that the server
    spends on a request. It says more than the rate if other programs are running. Requests are sent by wrk if it is
    installed, for whole seconds. Otherwise a slower generator sends them, and rows that it limits are marked.
    """
    plan = Plan(tuple(map(Workload, operations)), connections, seconds, rounds_)
    with measuring() as progress:
        found = run_plan(plan, selection, progress)
        if with_lifecycle and selection.with_trinamo and selection.url is None:
            progress("measuring starts and an idle cluster")
            found = report.Report(found.rows, lifecycle.measure(partitions), found.skipped)
    if as_json:
        click.echo(report.as_json(found))
    else:
        report.show(found, Console())


@bench.command(
    epilog=examples(
        "trinamo bench latency --operations trade --rates 2300",
        "trinamo bench latency --operations get --peers dynalite",
        "trinamo bench latency --operations trade --variant '--processes --partitions 3'",
    )
)
@options.operations
@options.number("--limit-ms", 1, 100, 5, "The limit for the 99th percentile.")
@click.option(
    "--rates",
    callback=options.integers(1, RATE_MAX),
    help="The requests per second to offer. [default: search for the highest rate]",
)
@options.connections(64)
@options.seconds(latency_benchmark.ROUND_SECONDS)
@options.rounds
@options.selected_systems
@options.as_json
@options.plot
def latency(
    operations: tuple[str, ...],
    limit_ms: int,
    rates: tuple[int, ...],
    connections: int,
    seconds: float,
    rounds_: int,
    selection: SystemSelection,
    as_json: bool,
    plot: Path | None,
) -> None:
    """Measure latencies at fixed rates, and find the highest rate at which p99 stays under a limit.

    Requests are sent on schedule, however slow the server is, and a latency counts from the scheduled time (an open loop).
    Delays of the load generator count too, so it needs a processor of its own. Operations are those of `trinamo bench http`.
    """
    plan = Plan(tuple(map(Workload, operations)), (connections,), seconds, rounds_)
    with measuring() as progress, prepared(plan, selection, progress) as (running, remarks):
        curves = latency_benchmark.measure(running, plan, limit_ms, progress, rates)
    if seconds < latency_benchmark.ROUND_SECONDS:
        remarks.append(
            f"p99 is not reliable in rounds of less than {latency_benchmark.ROUND_SECONDS:g} seconds"
        )
    if as_json:
        click.echo(report.curves_as_json(curves, remarks))
    else:
        report.show_curves(curves, remarks, Console())
    if plot is not None:
        plots.draw(plots.of_curves(curves), plot)


@bench.command(
    epilog=examples("trinamo bench scaling partitions", "trinamo bench scaling replicas --operations put")
)
@click.argument("dimension", type=click.Choice(list(SCALING)))
@options.operations
@options.connections(16)
@options.seconds(5.0)
@options.rounds
@options.as_json
@options.plot
def scaling(
    dimension: str,
    operations: tuple[str, ...],
    connections: int,
    seconds: float,
    rounds_: int,
    as_json: bool,
    plot: Path | None,
) -> None:
    """Measure what a request costs with 1, 4, 200 and 1,000 partitions, or with 1, 3 and 5 replicas.

    All nodes of a cluster share one process. For other numbers, use `trinamo bench http --variant`.
    """
    flags = SCALING[dimension]
    plan = Plan(tuple(map(Workload, operations)), (connections,), seconds, rounds_)
    selection = SystemSelection(with_trinamo=False, variants=tuple(flags.values()))
    counts = {f"{dimension}: {count}": count for count in flags}
    with measuring() as progress, prepared(plan, selection, progress) as (running, remarks):
        named = [attrs.evolve(system, name=name) for system, name in zip(running, counts, strict=True)]
        found = report.Report(rounds.measure(named, plan, progress), None, remarks)
    if as_json:
        click.echo(report.as_json(found))
    else:
        report.show(found, Console())
    if plot is not None:
        plots.draw(plots.of_costs(dimension, [(counts[row.system], row) for row in found.rows]), plot)


@bench.command(
    epilog=examples(
        "trinamo bench stages --also ../other-worktree",
        "trinamo bench stages --operations trade --rate 500 --modules",
    )
)
@options.operations
@options.connections(16)
@click.option(
    "--rate", type=click.IntRange(1, RATE_MAX), help="The requests per second. [default: as many as possible]"
)
@options.seconds(4.0)
@options.rounds
@options.also
@options.variants
@click.option("--modules", is_flag=True, help="Also show the modules of each stage.")
@options.as_json
def stages(
    operations: tuple[str, ...],
    connections: int,
    rate: int | None,
    seconds: float,
    rounds_: int,
    also: tuple[Path, ...],
    variants: tuple[str, ...],
    modules: bool,
    as_json: bool,
) -> None:
    """Show the CPU time of a request by stage: HTTP, validation, Raft, storage and so on.

    The stack of the server is sampled under load, and the module that runs decides the stage. Times are those of all replicas
    together. They are means over the rounds, so that they add up. Operations are those of `trinamo bench http`.
    """
    plan = Plan(tuple(map(Workload, operations)), (connections,), seconds, rounds_)
    with measuring() as progress, stages_benchmark.sampling() as (main, directory):
        selection = SystemSelection(checkouts=also, variants=variants, main=main)
        with prepared(plan, selection, progress) as (running, _):
            profiles = stages_benchmark.measure(running, directory, plan, rate, progress)
    if as_json:
        click.echo(report.profiles_as_json(profiles))
        return
    for operation in operations:
        columns = [profile for profile in profiles if profile.operation == operation]
        Console().print(report.profile_table(columns, with_modules=modules))


@bench.command(epilog=examples("trinamo bench query --items 1000"))
@click.option(
    "--items",
    callback=options.integers(ITEMS_MIN, ITEMS_MAX),
    default="1000,100000",
    show_default=True,
    help="The numbers of items under a partition key.",
)
@options.connections(1)
@options.seconds(2.0)
@options.rounds
@options.selected_systems
@options.as_json
def query(
    items: tuple[int, ...],
    connections: int,
    seconds: float,
    rounds_: int,
    selection: SystemSelection,
    as_json: bool,
) -> None:
    """Measure how a Query with a Limit of 20 depends on the number of items under the partition key.

    It should take equally long for any number. The last column compares each median latency with that of the first number.
    """
    workloads = tuple(Workload("query", items=count, orders=count) for count in items)
    with measuring() as progress:
        found = run_plan(Plan(workloads, (connections,), seconds, rounds_), selection, progress)
    size_rows = report.size_rows(found, items)
    if as_json:
        click.echo(report.size_rows_as_json(size_rows, found.skipped))
    else:
        report.show_size_rows(size_rows, found.skipped, Console())


@bench.command(epilog=examples("trinamo bench feed --items 10000 --rounds 1"))
@options.number(
    "--items", ITEMS_MIN, ITEMS_MAX, 100_000, "The number of items in the table that gets a new index."
)
@options.connections(16)
@options.seconds(2.0)
@options.rounds
@options.selected_systems
@options.as_json
def feed(
    items: int, connections: int, seconds: float, rounds_: int, selection: SystemSelection, as_json: bool
) -> None:
    """Measure what global indexes and streams cost, and how far they lag behind their table.

    This measures PutItem with and without a global index and a stream, the lag of both under load, and how fast an index is
    added to a full table. The lag of an index is measured in realistic mode, because in settled mode reads wait for it. A
    server without streams is measured with the index only.
    """
    with measuring() as progress:
        with selection.running() as (running, skipped):
            found = feed_benchmark.measure(running, seconds, rounds_, items, connections, progress)
        with selection.running("--mode", "realistic") as (running, _):
            lags = feed_benchmark.index_lags(running, progress)
    found = [feed_benchmark.with_lag(each, lag) for each, lag in zip(found, lags, strict=True)]
    if as_json:
        click.echo(report.feeds_as_json(found, skipped))
    else:
        report.show_feeds(found, items, skipped, Console())


@bench.command(epilog=examples("trinamo bench regions --seconds 1 --rounds 1"))
@options.connections(16)
@options.seconds(2.0)
@options.rounds
@options.as_json
def regions(connections: int, seconds: float, rounds_: int, as_json: bool) -> None:
    """Measure PutItem with and without a replica in another Region, and the replica's lag at half of its load."""
    with measuring() as progress:
        found = regions_benchmark.measure(connections, seconds, rounds_, progress)
    if as_json:
        click.echo(regions_benchmark.as_json(found))
    else:
        regions_benchmark.show(found, Console())


@bench.command(epilog=examples("trinamo bench large --items 10000 --seconds 1 --rounds 1"))
@options.number("--items", large_benchmark.SMALL_ITEMS, 10**9, 1_000_000, "The number of items.")
@click.option(
    "--data",
    type=click.Path(file_okay=False, path_type=Path),
    help="Keep the table in this directory. A later run continues with it. [default: a temporary one]",
)
@click.option("--warm", is_flag=True, help="Read the files into the page cache before requests are measured.")
@options.connections(16)
@options.seconds(2.0)
@options.rounds
@options.as_json
@options.plot
def large(
    items: int,
    data: Path | None,
    warm: bool,
    connections: int,
    seconds: float,
    rounds_: int,
    as_json: bool,
    plot: Path | None,
) -> None:
    """Measure a large table on disk: loading, requests, a restart, a full scan, disk space and memory.

    At each power of ten, requests with random keys are measured in turn with those to a second server, which has 1,000
    items. A million items need about 500 MB of disk space.
    """
    with measuring() as progress:
        found = large_benchmark.measure(
            items, data, large_benchmark.Plan(connections, seconds, rounds_, warm), progress
        )
    if as_json:
        click.echo(large_benchmark.as_json(found))
    else:
        large_benchmark.show(found, Console())
    if plot is not None:
        plots.draw(plots.of_sizes(found.comparisons), plot)


@bench.command(epilog=examples("trinamo bench backups --items 10000 --seconds 1 --rounds 1"))
@options.number("--items", large_benchmark.SMALL_ITEMS, 10**8, 100_000, "The number of items.")
@options.connections(16)
@options.seconds(2.0)
@options.rounds
@options.as_json
def backups(items: int, connections: int, seconds: float, rounds_: int, as_json: bool) -> None:
    """Measure PutItem with point-in-time recovery, and a backup, restores, an export and an import of a table on disk.

    Each copy is shown with the server's peak memory, and the longest time that another client's GetItem took meanwhile.
    """
    with measuring() as progress:
        found = backups_benchmark.measure(
            items, large_benchmark.Plan(connections, seconds, rounds_), progress
        )
    if as_json:
        click.echo(backups_benchmark.as_json(found))
    else:
        backups_benchmark.show(found, Console())


@bench.command(epilog=examples("trinamo bench copy --items 10000"))
@options.number("--items", large_benchmark.SMALL_ITEMS, 10**8, 1_000_000, "The number of items.")
@options.as_json
def copy(items: int, as_json: bool) -> None:
    """Measure the time and the peak memory of `trinamo copy`, for a tenth of the items and for all of them."""
    with measuring() as progress:
        found = copy_benchmark.measure(items, progress)
    if as_json:
        click.echo(copy_benchmark.as_json(found))
    else:
        copy_benchmark.show(found, Console())


@bench.command(epilog=examples("trinamo bench forwarding --requests 1000"))
@options.number("--requests", 1, 10**6, 10_000, "The number of requests of each operation.")
@options.as_json
def forwarding(requests: int, as_json: bool) -> None:
    """Measure what `trinamo dev --upstream` adds to a request, in front of a second Trinamo."""
    with measuring() as progress:
        found = forwarding_benchmark.measure(requests, progress)
    if as_json:
        click.echo(forwarding_benchmark.as_json(found))
    else:
        forwarding_benchmark.show(found, Console())


@bench.command(epilog=examples("trinamo bench hot --split-heat 100 --seconds 20"))
@options.number("--items", 100, 100_000, 10_000, "The number of items.")
@options.number("--split-heat", 1, 100_000, 500, "The writes per second above which a partition is split.")
@options.connections(64)
@options.seconds(45.0)
@options.rounds
@options.as_json
def hot(items: int, split_heat: int, connections: int, seconds: float, rounds_: int, as_json: bool) -> None:
    """Measure Zipf-distributed puts before, while and after their partition is split by heat.

    Each node has a process of its own. A partition is split when it has been hot for 10 seconds. That spreads the work of
    its leader over the processes, which helps only if each has a core.
    """
    plan = hot_benchmark.Plan(
        items=items, split_heat=split_heat, connections=connections, seconds=seconds, rounds=rounds_
    )
    with measuring() as progress:
        found = hot_benchmark.measure(plan, progress)
    if as_json:
        click.echo(hot_benchmark.as_json(found))
    else:
        hot_benchmark.show(found, Console())


@bench.command(epilog=examples("trinamo bench trading --trades 5000"))
@options.number("--trades", 1, ITEMS_MAX, 50_000, "The number of trades.")
@options.connections(16)
@options.selected_systems
@options.as_json
def trading(trades: int, connections: int, selection: SystemSelection, as_json: bool) -> None:
    """Measure an application: a table of trades, an index by ticker, and a stream consumer that keeps totals.

    The totals of the consumer and of the index must be exactly those that Python computes from the trades.
    """
    found: list[trading_benchmark.Trading] = []
    with measuring() as progress, selection.running() as (running, skipped):
        for system in running:
            progress(f"trading, {system.name}")
            found.append(trading_benchmark.trade(system, trades, connections))
    if as_json:
        click.echo(report.tradings_as_json(found, skipped))
    else:
        report.show_tradings(found, skipped, Console())
    if any(
        each.system == TRINAMO and not (each.index_exact and each.stream_exact is not False) for each in found
    ):
        raise click.ClickException("the totals are wrong")


@bench.command(epilog=examples("trinamo bench client --operations 200 --rounds 1"))
@options.number("--operations", 2, 1_000_000, 1_000, "The number of operations in each round.")
@options.rounds
@options.as_json
def client(operations: int, rounds_: int, as_json: bool) -> None:
    """Compare trinamo.client, boto3 and aiobotocore with the same program of puts and gets.

    "In process" means that the cluster runs in the event loop of the client. All others use a cluster in another process.
    """
    with measuring() as progress:
        rows, skipped = program.measure(operations, rounds_, progress)
    if as_json:
        click.echo(report.program_as_json(rows, skipped))
    else:
        report.show_program(rows, skipped, Console())


@bench.command(
    epilog=examples("trinamo bench workload --seconds 1", "trinamo bench workload queue --seconds 1")
)
@click.argument("name", type=click.Choice(LIVE), default="register")
@options.seconds(5.0)
@options.number("--clients", 1, options.CONNECTIONS_MAX, 16, "The number of concurrent clients.")
@options.as_json
def workload(name: str, seconds: float, clients: int, as_json: bool) -> None:
    """Run a workload of the simulator at full speed, over HTTP with trinamo.client, and check all its answers."""
    import trio

    with measuring() as progress, systems.trinamo() as system:
        progress(f"workload {name}")
        url = f"http://{system.host}:{system.port}"
        metrics, errors = trio.run(partial(play, url, name, seconds, clients=clients, think_s=1e-6))
    if as_json:
        click.echo(report.workload_as_json(name, seconds, metrics, errors))
    else:
        report.show_workload(name, seconds, metrics, Console())
    if errors:
        raise click.ClickException("; ".join(errors))


@bench.command(
    epilog=examples("trinamo bench testing", "trinamo bench testing --rounds 1 --also ../other-worktree")
)
@options.also
@options.peers(PEERS)
@options.cache
@options.rounds
@options.as_json
def testing(also: tuple[Path, ...], peers: tuple[str, ...], cache: Path, rounds_: int, as_json: bool) -> None:
    """Measure what tests wait for, beside moto if it is installed: calls of boto3, resets, starts and runs of pytest.

    Other peers run only the suites, and of another checkout only the start of `trinamo dev` is measured.
    """
    with measuring() as progress:
        found = suites.measure(peers, also, cache, rounds_, progress)
    if as_json:
        click.echo(report.suites_as_json(found))
    else:
        report.show_suites(found, Console())


@bench.command(epilog=examples("trinamo bench vitest client/javascript --files 1 --rounds 1"))
@click.argument("package", type=click.Path(path_type=Path, exists=True, file_okay=False))
@click.option(
    "--files",
    callback=options.integers(1, vitest_benchmark.TESTS),
    default="1,10",
    show_default=True,
    help="The numbers of test files to spread the tests over.",
)
@options.cache
@options.rounds
def vitest(package: Path, files: tuple[int, ...], cache: Path, rounds_: int) -> None:
    """Time a Vitest suite of 150 tests with three tables, beside vitest-dynamodb-lite.

    PACKAGE is the folder client/javascript of a checkout. This installs it with npm, together with Vitest and the peer.
    """
    with measuring() as progress:
        rows = vitest_benchmark.measure(package, files, cache, rounds_, progress)
    click.echo(f"files  {TRINAMO}  {vitest_benchmark.PEER}  ratio")
    for row in rows:
        click.echo(
            f"{row.files:5} {row.trinamo_s:6.2f} s {row.peer_s:19.2f} s {row.trinamo_s / row.peer_s:6.2f}"
        )


@bench.command(
    epilog=examples("trinamo bench chaos docs/examples", "trinamo bench chaos . --rounds 1 -- -k orders")
)
@click.argument("folder", type=click.Path(path_type=Path, exists=True, file_okay=False))
@click.argument("arguments", nargs=-1)
@options.rounds
def chaos(folder: Path, arguments: tuple[str, ...], rounds_: int) -> None:
    """Time pytest in FOLDER, with and without chaos and advice. ARGUMENTS are for pytest."""
    with measuring() as progress:
        usual, disturbed = chaos_benchmark.measure(folder, arguments, rounds_, progress)
    click.echo(f"{usual.tests} tests; {usual.failed} fail in a plain run, and {disturbed.failed} with chaos")
    for name, before, after in zip(("whole run", "tests alone"), usual, disturbed, strict=False):
        click.echo(f"{name:12} {before:7.2f} s without, {after:7.2f} s with: {after / before:.1f} times")


@bench.command(
    epilog=examples(
        "trinamo bench instructions --operations put,get,query,update",
        "trinamo bench instructions --also ../other-worktree",
    )
)
@options.operations
@options.also
@options.as_json
def instructions(operations: tuple[str, ...], also: tuple[Path, ...], as_json: bool) -> None:
    """Count the machine instructions that the server executes for a request.

    The count is nearly the same in every run, also on a busy machine, so it shows what a change of the source costs. This
    needs Valgrind, and takes about half a minute for each source.
    """
    with measuring() as progress:
        rows = instructions_benchmark.measure(operations, (None, *also), progress)
    if as_json:
        click.echo(report.instructions_as_json(rows))
    else:
        Console().print(report.instructions_table(rows))


def run_plan(plan: Plan, selection: SystemSelection, progress: Progress) -> report.Report:
    """Measure the selected systems according to a plan. Raises `BenchmarkFailed`."""
    with prepared(plan, selection, progress) as (running, remarks):
        return report.Report(rounds.measure(running, plan, progress), None, remarks)


@contextmanager
def prepared(
    plan: Plan, selection: SystemSelection, progress: Progress
) -> Iterator[tuple[list[System], list[str]]]:
    """Run the selected systems with the tables of a plan. Yield them, and what they lack. Raises `BenchmarkFailed`."""
    if not sys.platform.startswith("linux"):
        raise BenchmarkFailed("the load generator needs Linux")
    with selection.running() as (running, remarks):
        for system in running:
            remarks += rounds.prepare(system, plan, progress)
        yield running, remarks
