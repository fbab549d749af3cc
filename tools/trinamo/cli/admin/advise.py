"""`trinamo advise`: what the adviser of a running cluster has found."""

import click

from trinamo.base.commands import ServerCommands
from trinamo.cli.common.control import cluster_options, control_request
from trinamo.cli.common.examples import examples
from trinamo.cli.common.output import is_interactive, json_option, print_json


@click.command(epilog=examples("trinamo advise --start", "trinamo advise", "trinamo advise --stop"))
@click.option("--start", is_flag=True, help="Start watching requests, and clear earlier findings.")
@click.option("--stop", is_flag=True, help="Show the findings, and stop watching.")
@json_option
@cluster_options
def advise(start: bool, stop: bool, as_json: bool, url: str, token: str | None) -> None:
    """Show mistakes and waste in the requests that the cluster has seen. Each finding includes its evidence, cost and fix.

    The cluster watches requests only after --start, or with `trinamo dev --advice`.
    """
    from trinamo.bugs.advice.text import lines_of

    if start and stop:
        raise click.UsageError("--start and --stop cannot be used together")
    commands = ServerCommands(url)
    if start:
        control_request(url, token, "POST", "advice", {})
        if is_interactive(as_json):
            click.echo(f"Watching requests. Run your program, and then run `{commands.trinamo('advise')}`.")
        return
    advice = control_request(url, token, "GET", "advice")
    if not advice["watching"]:
        raise click.ClickException(
            f"the cluster is not watching requests: run `{commands.trinamo('advise', '--start')}`, and then run your program"
        )
    if is_interactive(as_json):
        for line in lines_of(advice):
            click.secho(line, bold=not line.startswith(" "))
    else:
        for finding in advice["findings"]:
            print_json(finding)
    if stop:
        control_request(url, token, "DELETE", "advice", {})
