"""Deprecated commands (docs/reference/upgrading.md). The help does not list them, and they print no warning."""

import click

from trinamo.cli.common.examples import examples


@click.command(hidden=True, epilog=examples("trinamo version"))
def version() -> None:
    """Print the version. Deprecated: use `trinamo --version`."""
    from importlib.metadata import version as version_of  # 20 ms that no other command needs

    click.echo(f"trinamo {version_of('trinamo')}")
