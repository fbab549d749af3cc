"""Benchmarks of whole programs: applications, clients and test suites."""

import json
from functools import partial
from pathlib import Path
from typing import Final

import attrs
import click
from rich.console import Console

from trinamo.cli.common.examples import examples
from trinamo.selfcheck.bench import report
from trinamo.selfcheck.bench.benchmarks import chaos as chaos_benchmark
from trinamo.selfcheck.bench.benchmarks import client_cpu as client_cpu_benchmark
from trinamo.selfcheck.bench.benchmarks import program, suites
from trinamo.selfcheck.bench.benchmarks import sandboxes as sandboxes_benchmark
from trinamo.selfcheck.bench.benchmarks import trading as trading_benchmark
from trinamo.selfcheck.bench.benchmarks import vitest as vitest_benchmark
from trinamo.selfcheck.bench.commands.measuring import ITEMS_MAX, measuring
from trinamo.selfcheck.bench.harness import options, systems
from trinamo.selfcheck.bench.harness.selection import SystemSelection
from trinamo.selfcheck.bench.harness.systems import PEERS, TRINAMO
from trinamo.selfcheck.simulator.live import LIVE, play


@click.command(epilog=examples("trinamo bench trading --trades 5000"))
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


@click.command(epilog=examples("trinamo bench client --operations 200 --rounds 1"))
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


@click.command(
    "client-cpu",
    epilog=examples("trinamo bench client-cpu --turns 5", "trinamo bench client-cpu --install-peers"),
)
@options.number("--turns", 1, 1_000, 40, "How often each client is measured. Results are medians.")
@click.option("--install-peers", is_flag=True, help="Install aiodynamo and aioboto3 first, with pip.")
@options.also
@options.cache
@options.as_json
def client_cpu(turns: int, install_peers: bool, also: tuple[Path, ...], cache: Path, as_json: bool) -> None:
    """Measure the CPU time of trinamo.client for a call, beside aiodynamo and aioboto3 if they are installed."""
    with measuring() as progress:
        if install_peers:
            progress("installing the peers")
            client_cpu_benchmark.install_peers(cache)
        times, missing = client_cpu_benchmark.measure(turns, also, cache, progress)
    if as_json:
        click.echo(json.dumps({"cpu_us": times, "skipped": missing}, indent=2))
    else:
        client_cpu_benchmark.show(times, missing, Console())


@click.command(
    epilog=examples("trinamo bench workload --seconds 1", "trinamo bench workload queue --seconds 1")
)
@click.argument("name", type=click.Choice(tuple(LIVE)), default="register", metavar=f"[{'|'.join(LIVE)}]")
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


@click.command(
    epilog=examples("trinamo bench testing", "trinamo bench testing --rounds 1 --also ../other-worktree")
)
@options.also
@options.peers(PEERS)
@options.cache
@options.rounds
@options.as_json
@click.option("--only-suites", is_flag=True, help="Measure only the runs of pytest.")
@click.option(
    "--unedited", is_flag=True, help="Measure only the unedited suite for moto, and show each round."
)
@click.option(
    "--steps",
    is_flag=True,
    help="Measure only one test, each further test with 1, 5 or 20 tables, and single calls, beside moto.",
)
@click.option(
    "--large-project",
    is_flag=True,
    help="Measure only a project with 3,000 tests, 20 seeded tables and a used queue, beside moto.",
)
@click.option(
    "--seeded",
    is_flag=True,
    help="Measure only a test and its reset on a seeded table, also with a stream, PITR or a trigger, beside moto.",
)
def testing(
    also: tuple[Path, ...],
    peers: tuple[str, ...],
    cache: Path,
    rounds_: int,
    as_json: bool,
    only_suites: bool,
    unedited: bool,
    steps: bool,
    large_project: bool,
    seeded: bool,
) -> None:
    """Measure what tests wait for, beside moto if it is installed: calls of boto3, resets, starts and runs of pytest.

    Other peers run only the suites, and of another checkout only the start of `trinamo dev` is measured.
    """
    parts = (
        ("--large-project", large_project, _measure_large_project),
        ("--unedited", unedited, _measure_unedited),
        ("--steps", steps, _measure_steps),
        ("--seeded", seeded, _measure_seeded),
    )
    chosen = {flag: measure for flag, is_given, measure in parts if is_given}
    if len(chosen) > 1:
        raise click.UsageError(f"give either {' or '.join(chosen)}")
    if chosen:
        [(flag, measure)] = chosen.items()
        if also or only_suites or set(peers) - {suites.MOTO}:
            raise click.UsageError(f"{flag} takes no --also, no --only-suites and no peer but moto")
        measure(rounds_, as_json)
        return
    with measuring() as progress:
        found = suites.measure(peers, also, cache, rounds_, progress, only_suites=only_suites)
    if as_json:
        click.echo(report.suites_as_json(found))
    else:
        report.show_suites(found, Console())


def _measure_unedited(rounds: int, as_json: bool) -> None:
    with measuring() as progress:
        times = suites.measure_unedited(rounds, progress)
    if as_json:
        click.echo(json.dumps({"suite_ms": times}, indent=2))
        return
    for name, each in times.items():
        click.echo(f"{name:10} {' '.join(f'{milliseconds / 1000:6.1f} s' for milliseconds in each)}")


def _measure_steps(rounds: int, as_json: bool) -> None:
    with measuring() as progress:
        steps = suites.measure_steps(rounds, progress)
    if as_json:
        click.echo(json.dumps(attrs.asdict(steps), indent=2))
    else:
        report.show_steps(steps, Console())


def _measure_large_project(rounds: int, as_json: bool) -> None:
    with measuring() as progress:
        times, skipped = suites.measure_project(rounds, progress)
    _show_cpu_times("CPU milliseconds in a large project", times, skipped, as_json)


def _measure_seeded(rounds: int, as_json: bool) -> None:
    with measuring() as progress:
        times, skipped = suites.measure_seeded(rounds, progress)
    _show_cpu_times("CPU milliseconds of a test and its reset", times, skipped, as_json)


def _show_cpu_times(
    title: str, times: dict[str, dict[str, float]], skipped: list[str], as_json: bool
) -> None:
    if as_json:
        click.echo(json.dumps({"cpu_ms": times, "skipped": skipped}, indent=2))
    else:
        Console().print(report.comparison_table(title, times), *skipped)


@click.command(epilog=examples("trinamo bench vitest client/javascript --files 1 --rounds 1"))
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
@options.as_json
def vitest(package: Path, files: tuple[int, ...], cache: Path, rounds_: int, as_json: bool) -> None:
    """Time a Vitest suite of 150 tests with three tables, beside vitest-dynamodb-lite.

    PACKAGE is the folder client/javascript of a checkout. This installs it with npm, together with Vitest and the peer.
    """
    with measuring() as progress:
        rows = vitest_benchmark.measure(package, files, cache, rounds_, progress)
    if as_json:
        click.echo(json.dumps([attrs.asdict(row) for row in rows], indent=2))
        return
    click.echo(f"files  {TRINAMO}  {vitest_benchmark.PEER}  ratio")
    for row in rows:
        click.echo(
            f"{row.files:5} {row.trinamo_s:6.2f} s {row.peer_s:19.2f} s {row.trinamo_s / row.peer_s:6.2f}"
        )


@click.command(
    epilog=examples("trinamo bench chaos my-project", "trinamo bench chaos . --rounds 1 -- -k orders")
)
@click.argument("folder", type=click.Path(path_type=Path, exists=True, file_okay=False))
@click.argument("arguments", nargs=-1)
@options.rounds
@options.as_json
def chaos(folder: Path, arguments: tuple[str, ...], rounds_: int, as_json: bool) -> None:
    """Time pytest in FOLDER, with and without chaos and advice. ARGUMENTS are for pytest."""
    with measuring() as progress:
        usual, disturbed = chaos_benchmark.measure(folder, arguments, rounds_, progress)
    if as_json:
        click.echo(json.dumps({"plain": usual._asdict(), "with_chaos": disturbed._asdict()}, indent=2))
        return
    click.echo(f"{usual.tests} tests; {usual.failed} fail in a plain run, and {disturbed.failed} with chaos")
    for name, before, after in zip(("whole run", "tests alone"), usual, disturbed, strict=False):
        click.echo(f"{name:12} {before:7.2f} s without, {after:7.2f} s with: {after / before:.1f} times")


@click.command(epilog=examples("trinamo bench sandboxes --others 10 --rounds 1"))
@options.number("--others", 1, 250, 200, "The number of other sandboxes beside a reset.")
@options.also
@options.rounds
@options.as_json
def sandboxes(others: int, also: tuple[Path, ...], rounds_: int, as_json: bool) -> None:
    """Measure the server's CPU time for a test file in a large project, and for a reset beside other sandboxes."""
    with measuring() as progress:
        found = {
            systems.source_of(each)[0]: sandboxes_benchmark.measure(each, others, rounds_, progress)
            for each in (None, *also)
        }
    if as_json:
        click.echo(json.dumps(found, indent=2))
        return
    table = report.plain_table("CPU milliseconds of the server")
    table.add_column("step")
    for name in found:
        table.add_column(name, justify="right")
    for row in found[TRINAMO]:
        table.add_row(row, *(f"{each[row]:,.1f}" for each in found.values()))
    Console().print(table)


@click.command(epilog=examples("trinamo bench simulate --runs 20 --rounds 1"))
@options.number("--runs", 2, 10_000, 100, "The number of runs of the simulated test.")
@options.rounds
@options.as_json
def simulate(runs: int, rounds_: int, as_json: bool) -> None:
    """Measure how many runs of a small test with three callers `simulate` makes in a CPU second."""
    from trinamo.selfcheck.bench.benchmarks.simulate import measure

    with measuring(has_spinner=False) as progress:  # its thread would keep the runs from forking
        speeds = measure(runs, rounds_, progress)
    if as_json:
        click.echo(json.dumps([each._asdict() for each in speeds], indent=2))
        return
    for each in speeds:
        click.echo(f"{each.client:31} nodes={each.nodes} {each.runs_per_cpu_s:6.1f} runs per CPU second")


COMMANDS: Final = (trading, client, client_cpu, workload, testing, vitest, sandboxes, chaos, simulate)
