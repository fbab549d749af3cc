"""`trinamo convert`: moves a data directory to the other storage engine."""

import sys
from pathlib import Path
from typing import Literal

import click

from trinamo.base.text import printable
from trinamo.cli.common.examples import examples


@click.command(epilog=examples("trinamo convert ./data", "trinamo convert ./data --to rocksdb"))
@click.argument("directory", metavar="DIR", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.option(
    "--to",
    "target",
    type=click.Choice(["portable", "rocksdb"]),
    default="portable",
    show_default=True,
    help="The engine that DIR has afterward.",
)
def convert(directory: Path, target: Literal["portable", "rocksdb"]) -> None:
    """Move the data directory DIR from RocksDB to the portable engine, which runs on every Python.

    Stop the server first. All data stays, including streams, PITR history, backups, checkpoints and snapshots. The copy is
    verified before it replaces the old files, so the disk needs room for both. It is safe to interrupt this.
    """
    from trinamo import migration
    from trinamo.base import StorageError
    from trinamo.migration.conversion import TITLES

    try:
        nodes = migration.convert(directory, target, lambda line: click.echo(printable(line), err=True))
    except StorageError as error:
        raise click.ClickException(str(error)) from error
    except KeyboardInterrupt:
        after_echo = "\n" if sys.stderr.isatty() else ""  # a terminal has printed ^C
        click.echo(f"{after_echo}trinamo: {printable(_after_interrupt(directory))}", err=True)
        raise click.Abort from None
    title = TITLES[target]
    converted = f"Converted {', '.join(nodes)} in {directory} to {title}."
    click.echo(printable(converted if nodes else f"{directory} already uses {title}."))


def _after_interrupt(directory: Path) -> str:
    from trinamo.base import StorageError
    from trinamo.migration import recover
    from trinamo.migration.conversion import TITLES, engines_of

    try:
        recover(directory)
        titles = sorted({TITLES[engine] for engine in engines_of(directory).values()})
    except (StorageError, OSError) as error:
        return f"interrupted, and the next start finishes or undoes the conversion: {error}"
    return f"interrupted: {directory} has all its data, and uses {' and '.join(titles) or 'no engine'}"
