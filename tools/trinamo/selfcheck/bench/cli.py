"""`trinamo bench`: a command for each benchmark."""

import click

from trinamo.cli.common.examples import examples
from trinamo.selfcheck.bench.commands import features, programs, requests


@click.group(
    commands=[*requests.COMMANDS, *features.COMMANDS, *programs.COMMANDS],
    epilog=examples("trinamo bench http --seconds 1", "trinamo bench query --items 1000"),
)
def bench() -> None:
    """Measure how fast Trinamo is on this machine, and compare it with other servers."""
