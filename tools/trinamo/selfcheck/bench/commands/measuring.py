"""What the commands share: the progress display, and servers that are prepared for a plan."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import click
from rich.console import Console

from trinamo.selfcheck.bench import report
from trinamo.selfcheck.bench.harness import payload, rounds, systems
from trinamo.selfcheck.bench.harness.rounds import Plan, Progress
from trinamo.selfcheck.bench.harness.selection import SystemSelection
from trinamo.selfcheck.bench.harness.systems import BenchmarkFailed, System

ITEMS_MIN: Final = payload.QUERY_LIMIT
ITEMS_MAX: Final = 1_000_000


@contextmanager
def measuring(*, has_spinner: bool = True) -> Iterator[Progress]:
    """Show the progress of a benchmark on stderr, and then the build of Python. If it fails, the command ends with the reason."""
    try:
        if has_spinner:
            with Console(stderr=True).status("starting") as status:
                yield status.update
        else:
            yield Console(stderr=True).print
    except BenchmarkFailed as error:
        raise click.ClickException(str(error)) from error
    click.echo(f"Measured with {systems.python_build()}", err=True)


def check_linux() -> None:
    if not sys.platform.startswith("linux"):
        raise BenchmarkFailed("the load generator needs Linux")


def run_plan(plan: Plan, selection: SystemSelection, progress: Progress) -> report.Report:
    """Measure the selected systems according to a plan. Raises `BenchmarkFailed`."""
    with prepared(plan, selection, progress) as (running, remarks):
        return report.Report(rounds.measure(running, plan, progress), None, remarks)


@contextmanager
def prepared(
    plan: Plan, selection: SystemSelection, progress: Progress
) -> Iterator[tuple[list[System], list[str]]]:
    """Run the selected systems with the tables of a plan. Yield them, and what they lack. Raises `BenchmarkFailed`."""
    check_linux()
    with selection.running() as (running, remarks):
        for system in running:
            remarks += rounds.prepare(system, plan, progress)
        yield running, remarks
