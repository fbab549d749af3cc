"""`trinamo sim`: run seeds of the whole cluster, and say which fail."""

import sys
import tempfile
from collections.abc import Iterable
from pathlib import Path

import attrs
import click
from rich.console import Console
from rich.progress import track

from trinamo.selfcheck.simulator.batch import Summary, differing_event, fails, run_many, write_trace
from trinamo.selfcheck.simulator.mix import has_one_node
from trinamo.selfcheck.simulator.run import OPERATIONS_MAX, WHOLE_S, Report, RunSettings
from trinamo.selfcheck.simulator.shrinking import Shrinker
from trinamo.selfcheck.simulator.workloads.registry import WORKLOADS

MINUTES_MAX = 60
JOBS_MAX = 64
TRACES_MAX = 5  # of many seeds that fail

# \b tells click not to wrap the paragraph.
_EXAMPLES = """\b
Examples:
  trinamo sim --seed 7 --minutes 0.1
  trinamo sim --seed 7 --minutes 0.1 --trace seed7.txt
  trinamo sim --seeds 0..3 --jobs 2 --minutes 0.05 --workload counter --twice 0.5"""


class _Range(click.ParamType):  # type: ignore[type-arg]  # generic only since click 8.4
    """`A..B`, without B."""

    name = "A..B"

    def convert(self, value: object, param: click.Parameter | None, ctx: click.Context | None) -> range:
        if isinstance(value, range):
            return value
        first, dots, end = str(value).partition("..")
        if not dots or not first.isdigit() or not end.isdigit():
            self.fail(f"{value!r} is not of the form A..B", param, ctx)
        return range(int(first), int(end))


class _Numbers(click.ParamType):  # type: ignore[type-arg]  # generic only since click 8.4
    """`1,2,5`."""

    name = "N,N"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> frozenset[int]:
        if isinstance(value, frozenset):
            return value
        parts = [part for part in str(value).split(",") if part]
        if not all(part.isdigit() for part in parts):
            self.fail(f"{value!r} is not of the form N,N", param, ctx)
        return frozenset(map(int, parts))


@click.command(epilog=_EXAMPLES)
@click.option("--seed", type=click.IntRange(min=0), help="Run the simulation with this seed.")
@click.option("--seeds", type=_Range(), help="Run the seeds from A up to, but not including, B.")
@click.option(
    "--one-node",
    is_flag=True,
    help="With --seeds: run only the seeds whose cluster has one node. They are the fastest.",
)
@click.option(
    "--minutes",
    type=click.FloatRange(min=0, max=MINUTES_MAX),
    default=WHOLE_S / 60,
    show_default=True,
    help="How long each run injects faults, in minutes of virtual time.",
)
@click.option(
    "--workload",
    type=click.Choice(sorted(WORKLOADS)),
    help="Run only this workload. [default: a mix that the seed chooses]",
)
@click.option(
    "--operations",
    type=click.IntRange(min=0),
    default=OPERATIONS_MAX,
    show_default=True,
    help="The maximum number of requests that the clients send in each run.",
)
@click.option(
    "--without",
    type=_Numbers(),
    default="",
    help="Skip the faults with these numbers. --shrink prints a command with this flag.",
)
@click.option(
    "--mute",
    type=_Numbers(),
    default="",
    help="Keep the clients with these numbers idle. --shrink prints a command with this flag.",
)
@click.option(
    "--jobs",
    type=click.IntRange(1, JOBS_MAX),
    default=1,
    show_default=True,
    help="The number of seeds to run in parallel, in separate processes.",
)
@click.option(
    "--twice",
    type=click.FloatRange(0, 1),
    default=0.0,
    show_default=True,
    help="Check determinism: run this fraction of the seeds again with another PYTHONHASHSEED, and compare the events.",
)
@click.option(
    "--trace",
    type=click.Path(dir_okay=False, path_type=Path),
    help="With --seed: write every event of the run to this file.",
)
@click.option(
    "--shrink", is_flag=True, help="With --seed: if the run fails, look for a smaller run that also fails."
)
def sim(
    seed: int | None,
    seeds: range | None,
    one_node: bool,
    minutes: float,
    workload: str | None,
    operations: int,
    without: frozenset[int],
    mute: frozenset[int],
    jobs: int,
    twice: float,
    trace: Path | None,
    shrink: bool,
) -> None:
    """Test Trinamo itself: simulate a cluster in virtual time, and inject faults into its nodes, network and disks.

    During the faults, simulated clients read and write items, change tables and read streams. The simulator then repairs
    all faults, and checks that every response was correct.

    A seed determines the whole run, so pass either --seed or --seeds. If a run fails, the output has the command that
    reproduces it. To test your own code in this way, use `simulate` of trinamo.testing.
    """
    settings = RunSettings(
        seed or 0,
        chaos_s=minutes * 60,
        workload=workload,
        operations_max=operations,
        without=without,
        muted=mute,
    )
    if one_node and (seeds is None or workload is not None):
        raise click.UsageError("--one-node needs --seeds, and no --workload")
    match seed, seeds:
        case None, range():
            if trace is not None or shrink:
                raise click.UsageError("--trace and --shrink need --seed")
            chosen = filter(has_one_node, seeds) if one_node else seeds
            failed = _many([attrs.evolve(settings, seed=number) for number in chosen], jobs, twice)
        case int(), None:
            failed = _one(settings, twice, trace, shrink=shrink)
        case _:
            raise click.UsageError("give either --seed or --seeds")
    if failed:
        sys.exit(1)


def _one(settings: RunSettings, twice: float, path: Path | None, *, shrink: bool) -> bool:
    if path is not None:
        try:
            path.write_bytes(b"")
        except OSError as error:
            raise click.UsageError(f"cannot write {path}: {error.strerror}") from None
    report = next(run_many([settings], 1)) if path is None else write_trace(settings, path)
    click.echo(str(report))
    differs = bool(twice) and _differs(report)
    if report.failures:
        _explain(report)
        if shrink:
            _shrink(report)
        elif path is None:
            _leave_trace(report)
    return bool(report.failures) or differs


def _many(every: list[RunSettings], jobs: int, twice: float) -> bool:
    if not every:
        raise click.UsageError("there is no seed between A and B")
    summary = Summary()
    period = round(1 / twice) if twice else 0
    for number, report in enumerate(_shown(run_many(every, jobs), len(every))):
        summary.add(report)
        if report.failures:
            click.echo(str(report))
            _explain(report)
            if summary.failed <= TRACES_MAX:
                _leave_trace(report)
        if period and number % period == 0:
            summary.compared += 1
            summary.differing += _differs(report)
    for line in summary.lines():
        click.echo(line)
    return bool(summary.failed or summary.differing)


def _differs(report: Report) -> bool:
    difference = differing_event(report)
    if difference is not None:
        click.echo(f"seed {report.seed} is not deterministic: {difference}")
        click.echo(f"reproduce: {report.reproducing} --twice 1")
    return difference is not None


def _shown(reports: Iterable[Report], count: int) -> Iterable[Report]:
    """Show the progress on a terminal."""
    if count == 1 or not sys.stderr.isatty():
        return reports
    return track(reports, description="seeds", total=count, console=Console(stderr=True), transient=True)


def _explain(report: Report) -> None:
    for failure in report.failures:
        click.echo(failure)
    click.echo(f"reproduce: {report.reproducing}")


def _leave_trace(report: Report) -> None:
    """Write the trace of a run to a file."""
    path = Path(tempfile.gettempdir(), f"trinamo-seed-{report.seed}-{report.workload}.txt")
    write_trace(report.settings, path)
    click.echo(f"trace: {path}")


def _shrink(report: Report) -> None:
    shrinker = Shrinker(fails, report, report.settings)
    for smaller in shrinker.shrink():
        left = len(smaller.injected) - len(smaller.settings.without)
        users = smaller.settings.clients - len(smaller.settings.muted)
        click.echo(
            f"fails with {smaller.metrics.operations} operations of {users} clients and {left} faults "
            f"in {smaller.settings.chaos_s:g} s"
        )
    click.echo(f"the smallest found in {shrinker.runs} runs:")
    _explain(shrinker.best)
    _leave_trace(shrinker.best)
