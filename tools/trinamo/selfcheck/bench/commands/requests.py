"""Benchmarks of single requests: their rate, latency and CPU time."""

from pathlib import Path
from typing import Final

import attrs
import click
from click.core import ParameterSource
from rich.console import Console

from trinamo.cli.common.examples import examples
from trinamo.selfcheck.bench import plots, report
from trinamo.selfcheck.bench.benchmarks import instructions as instructions_benchmark
from trinamo.selfcheck.bench.benchmarks import latency as latency_benchmark
from trinamo.selfcheck.bench.benchmarks import limit as limit_benchmark
from trinamo.selfcheck.bench.benchmarks import memory as memory_benchmark
from trinamo.selfcheck.bench.benchmarks import nodes as nodes_benchmark
from trinamo.selfcheck.bench.benchmarks import stages as stages_benchmark
from trinamo.selfcheck.bench.commands.measuring import (
    ITEMS_MAX,
    ITEMS_MIN,
    check_linux,
    measuring,
    prepared,
    run_plan,
)
from trinamo.selfcheck.bench.harness import lifecycle, options, rounds, steady_state
from trinamo.selfcheck.bench.harness.rounds import Plan, Workload
from trinamo.selfcheck.bench.harness.selection import SystemSelection

RATE_MAX: Final = 100_000
SCALING: Final = {
    "partitions": {count: f"--partitions {count}" for count in (1, 4, 64, 200, 1000)},
    "replicas": {1: "--nodes 1", 3: "--nodes 3", 5: "--nodes 5 --replicas 5"},
}
"""The flags of the clusters that `trinamo bench scaling` compares."""


@click.command(
    epilog=examples(
        "trinamo bench http",
        "trinamo bench http --operations put --connections 1 --rounds 1 --no-lifecycle --json",
        "trinamo bench http --also ../other-worktree --connections 16",
        "trinamo bench http --variant '--data {tmp} --durability os'",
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
@options.number(
    "--idle-tables", 0, 2000, 0, "With --lifecycle, also measure so many idle tables for five minutes."
)
@options.selected_systems
@options.as_json
def http(
    operations: tuple[str, ...],
    connections: tuple[int, ...],
    seconds: float,
    rounds_: int,
    with_lifecycle: bool,
    partitions: int,
    idle_tables: int,
    selection: SystemSelection,
    as_json: bool,
) -> None:
    """Measure requests per second and latencies over HTTP.

    Operations are put, put-indexed (with an index and a stream), trade (a new item, also with both), get, update (with a
    condition), update-return (the same with ReturnValues), query (20 items), query-1 (one item), batch (BatchWriteItem with 25
    puts), transact and transact-get (TransactWriteItems and TransactGetItems with one item), transact-2 (two items of two
    tables), transact-10 (ten items of four tables), and partiql (a SELECT of one item by its key). Items are nested, except for
    put-flat and get-flat, which have five scalar attributes, and put-new, which adds a flat item to a growing table. Every write
    changes its item.

    All servers are measured in turn, in several rounds, and the medians are shown. "CPU µs" is the CPU time that the server
    spends on a request. It says more than the rate if other programs are running. Requests are sent by wrk if it is
    installed, for whole seconds. Otherwise a slower generator sends them, and rows that it limits are marked.
    """
    plan = Plan(tuple(map(Workload, operations)), connections, seconds, rounds_)
    with measuring() as progress:
        found = run_plan(plan, selection, progress)
        if with_lifecycle and selection.with_trinamo and selection.url is None:
            progress("measuring starts and an idle cluster")
            found = report.Report(found.rows, lifecycle.measure(partitions, idle_tables), found.skipped)
    if as_json:
        click.echo(report.as_json(found))
    else:
        report.show(found, Console())


@click.command(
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
@options.number(
    "--grow", 0, 10_000_000, steady_state.WRITES, "The writes that a table gets before it is measured."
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
    grow: int,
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

    For trade, put-new and put-indexed, the table first grows and its stream fills, unless a server would need over five
    minutes for that. A variant with --data gets fixed rates, and its p99 is shown beside that of a sync of its disk.
    """
    plan = Plan(tuple(map(Workload, operations)), (connections,), seconds, rounds_)
    with measuring() as progress, prepared(plan, selection, progress) as (running, remarks):
        curves = latency_benchmark.measure(running, plan, limit_ms, progress, rates, grow)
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


@click.command(
    epilog=examples(
        "trinamo bench scaling partitions",
        "trinamo bench scaling replicas --operations put",
        "trinamo bench scaling nodes --operations trade",
        "trinamo bench scaling memory",
    )
)
@click.argument("dimension", type=click.Choice([*SCALING, "memory", "nodes"]))
@options.operations_from("put,get,trade")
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
    """Measure what a request costs with more partitions, replicas or nodes, or measure memory.

    `partitions` (1 to 1,000) and `replicas` (1, 3 and 5) run all nodes in one process. For other numbers, use `trinamo bench http
    --variant`. A trade puts a new item into a table with a GSI and a stream. The GSI has as many partitions as the table.

    `nodes` compares the default server with 3, 6 and 16 processes. Each process has a partition and --connections connections.
    It also projects the rate that a core for each process would give.

    `memory` overwrites 3 MB of items in one partition, in 40 partitions and in 40 tables, and shows the server's resident memory.
    It takes no options besides --json.
    """
    if dimension == "memory":
        _scaling_memory(as_json=as_json)
        return
    plan = Plan(tuple(map(Workload, operations)), (connections,), seconds, rounds_)
    if dimension == "nodes":
        _scaling_nodes(plan, plot, as_json=as_json)
        return
    flags = SCALING[dimension]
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


def _scaling_nodes(plan: Plan, plot: Path | None, *, as_json: bool) -> None:
    connections_max = options.CONNECTIONS_MAX // max(nodes_benchmark.PROCESSES)
    if plan.connections[0] > connections_max:
        raise click.UsageError(f"--connections counts for each node, and can be at most {connections_max}")
    with measuring() as progress:
        check_linux()
        found = nodes_benchmark.measure(plan, progress)
    if as_json:
        click.echo(nodes_benchmark.as_json(found))
    else:
        nodes_benchmark.show(found, Console())
    if plot is not None:
        plots.draw(plots.of_costs("processes", [(each.processes, each.row) for each in found]), plot)


def _scaling_memory(*, as_json: bool) -> None:
    context = click.get_current_context()
    for option in context.command.params:
        is_given = context.get_parameter_source(str(option.name)) is ParameterSource.COMMANDLINE
        if is_given and option.name not in ("dimension", "as_json"):
            raise click.UsageError(f"{option.opts[0]} does not apply to memory")
    with measuring() as progress:
        rows = memory_benchmark.measure(progress)
    if as_json:
        click.echo(memory_benchmark.as_json(rows))
    else:
        Console().print(memory_benchmark.as_table(rows))


@click.command(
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


@click.command(epilog=examples("trinamo bench query --items 1000"))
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


@click.command(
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


@click.command(epilog=examples("trinamo bench limit --connections 16 --seconds 1"))
@click.option(
    "--connections",
    callback=options.integers(1, options.CONNECTIONS_MAX),
    default="16,64",
    show_default=True,
    help="The numbers of connections to measure with.",
)
@options.seconds(2.0)
@options.rounds
@options.as_json
def limit(connections: tuple[int, ...], seconds: float, rounds_: int, as_json: bool) -> None:
    """Measure trades beside a bare Python server, whose rate is the limit for one process with three RocksDB stores.

    A trade puts a new item into a table with a GSI and a stream. The bare server only parses HTTP and JSON, and writes the
    item, its stream record and its index entry to each store. It needs Linux and rocksdict.
    """
    with measuring() as progress:
        comparisons = limit_benchmark.measure(connections, seconds, rounds_, progress)
    if as_json:
        click.echo(limit_benchmark.as_json(comparisons))
    else:
        limit_benchmark.show(comparisons, Console())


COMMANDS: Final = (http, latency, limit, scaling, stages, query, instructions)
