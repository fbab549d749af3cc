"""`trinamo clock`: shows, advances or resets the clock of a running cluster."""

import time

import click

from trinamo.base.text import duration_text
from trinamo.cli.common.control import cluster_options, control_request
from trinamo.cli.common.examples import examples
from trinamo.cli.common.output import is_interactive, json_option, print_json


@click.command(epilog=examples("trinamo clock", "trinamo clock --advance 1h30m", "trinamo clock --reset"))
@click.option(
    "--advance",
    metavar="DURATION",
    help="Move the clock forward, by a number of seconds, or by 90s, 1h30m or 3d.",
)
@click.option("--reset", is_flag=True, help="Set the clock back to real time. Tables and items stay.")
@json_option
@cluster_options
def clock(advance: str | None, reset: bool, as_json: bool, url: str, token: str | None) -> None:
    """Show the cluster's time and how far it is ahead of real time, or change it."""
    if reset and advance is not None:
        raise click.UsageError("--advance and --reset cannot be used together")
    if reset:
        found = control_request(url, token, "DELETE", "clock")
    elif advance is None:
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
