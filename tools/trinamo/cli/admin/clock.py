"""`trinamo clock`: shows or advances the clock of a running cluster."""

import time

import click

from trinamo.cli.common.control import cluster_options, control_request
from trinamo.cli.common.examples import examples
from trinamo.cli.common.output import duration_text, is_interactive, json_option, print_json


@click.command(epilog=examples("trinamo clock", "trinamo clock --advance 1h30m"))
@click.option(
    "--advance",
    metavar="DURATION",
    help="Move the clock forward, by a number of seconds, or by 90s, 1h30m or 3d.",
)
@json_option
@cluster_options
def clock(advance: str | None, as_json: bool, url: str, token: str | None) -> None:
    """Show the cluster's time and how far it is ahead of real time, or advance it."""
    if advance is None:
        found = control_request(url, token, "GET", "clock")
    else:
        found = control_request(url, token, "POST", "clock", {"advance": advance})
    if not is_interactive(as_json):
        print_json(found)
        return
    offset = found["offset_s"]
    now = time.strftime("%Y-%m-%d %H:%M:%S %Z", time.localtime(time.time() + offset))
    ahead = f"{duration_text(offset)} ahead of real time" if offset else "the same as real time"
    click.echo(f"The cluster's time is {now}, which is {ahead}.")
