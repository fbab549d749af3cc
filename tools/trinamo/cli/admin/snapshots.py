"""`trinamo reset`, `snapshot` and `restore`: the tables of a running cluster as a whole."""

from typing import Any

import click

from trinamo.cli.common.control import Command, cluster_options, control_request
from trinamo.cli.common.examples import examples


def _namespace_options(command: Command) -> Command:
    """Give a command the options that limit it to the tables of an account or a region."""
    command = click.option("--region", help="Only the tables in this Region. [default: all]")(command)
    return click.option("--account", help="Only the tables in this account. [default: all]")(command)


def _namespace(account: str | None, region: str | None) -> dict[str, Any]:
    given = {"account": account, "region": region}
    return {name: value for name, value in given.items() if value is not None}


@click.command(epilog=examples("trinamo reset --region eu-west-1", "trinamo reset"))
@_namespace_options
@cluster_options
def reset(account: str | None, region: str | None, url: str, token: str | None) -> None:
    """Delete all tables.

    Without --account and --region, this also removes all faults and snapshots, and resets the clock to real time.
    The triggers of --trigger and --function stay.
    """
    control_request(url, token, "POST", "reset", _namespace(account, region))


@click.command(epilog=examples("trinamo snapshot", "trinamo snapshot --region eu-west-1"))
@_namespace_options
@cluster_options
def snapshot(account: str | None, region: str | None, url: str, token: str | None) -> None:
    """Take a snapshot of all tables, and print its ID for `trinamo restore`.

    The cluster keeps the snapshot until it stops or is reset. Requests wait while the snapshot is taken.
    """
    taken = control_request(url, token, "POST", "snapshot", _namespace(account, region), seconds_max=None)
    click.echo(taken["id"])


@click.command(epilog=examples("trinamo restore s1"))
@click.argument("id_", metavar="ID")
@cluster_options
def restore(id_: str, url: str, token: str | None) -> None:
    """Restore the tables from the snapshot with this ID, which `trinamo snapshot` printed."""
    control_request(url, token, "POST", "restore", {"id": id_}, seconds_max=None)
