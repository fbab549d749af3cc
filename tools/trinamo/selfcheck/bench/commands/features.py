"""Benchmarks of features: indexes, streams, Regions, large tables, backups, copies, backfills and splits."""

from pathlib import Path
from typing import Final

import click
from rich.console import Console

from trinamo.cli.common.examples import examples
from trinamo.selfcheck.bench import plots, report
from trinamo.selfcheck.bench.benchmarks import backfill as backfill_benchmark
from trinamo.selfcheck.bench.benchmarks import backups as backups_benchmark
from trinamo.selfcheck.bench.benchmarks import copy as copy_benchmark
from trinamo.selfcheck.bench.benchmarks import feed as feed_benchmark
from trinamo.selfcheck.bench.benchmarks import forwarding as forwarding_benchmark
from trinamo.selfcheck.bench.benchmarks import hot as hot_benchmark
from trinamo.selfcheck.bench.benchmarks import large as large_benchmark
from trinamo.selfcheck.bench.benchmarks import regions as regions_benchmark
from trinamo.selfcheck.bench.benchmarks import triggers as triggers_benchmark
from trinamo.selfcheck.bench.commands.measuring import ITEMS_MAX, ITEMS_MIN, measuring
from trinamo.selfcheck.bench.harness import options
from trinamo.selfcheck.bench.harness.selection import SystemSelection


@click.command(epilog=examples("trinamo bench feed --items 10000 --rounds 1"))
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


@click.command(epilog=examples("trinamo bench triggers --records 1000 --rounds 1"))
@options.number(
    "--records", ITEMS_MIN, ITEMS_MAX // 10, 10_000, "The number of records in the small backlog."
)
@options.rounds
@options.as_json
def triggers(records: int, rounds_: int, as_json: bool) -> None:
    """Measure stream records per second through a Python and a Node.js handler, also with ten times the backlog."""
    with measuring() as progress:
        found = triggers_benchmark.measure(records, rounds_, progress)
    if as_json:
        click.echo(triggers_benchmark.as_json(found))
    else:
        triggers_benchmark.show(found, Console())


@click.command(epilog=examples("trinamo bench regions --seconds 1 --rounds 1"))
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


@click.command(epilog=examples("trinamo bench large --items 10000 --seconds 1 --rounds 1"))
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
    items. A million items need about 130 MB of disk space.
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


@click.command(epilog=examples("trinamo bench backups --items 10000 --seconds 1 --rounds 1"))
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


@click.command(epilog=examples("trinamo bench copy --items 10000"))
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


@click.command(epilog=examples("trinamo bench backfill --items 10000"))
@options.number("--items", large_benchmark.SMALL_ITEMS, 10**8, 100_000, "The number of items.")
@options.as_json
def backfill(items: int, as_json: bool) -> None:
    """Measure a backfill of a tenth of the items and of all of them, and a boto3 loop for the tenth."""
    with measuring() as progress:
        found = backfill_benchmark.measure(items, progress)
    if as_json:
        click.echo(backfill_benchmark.as_json(found))
    else:
        backfill_benchmark.show(found, Console())


@click.command(epilog=examples("trinamo bench forwarding --requests 1000"))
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


@click.command(epilog=examples("trinamo bench hot --split-heat 100 --seconds 20"))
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


COMMANDS: Final = (feed, triggers, regions, large, backups, copy, backfill, forwarding, hot)
