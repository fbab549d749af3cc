"""Options of the form NAME=VALUE, for templates."""

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager

import click

from trinamo.cli.common.option_slips import warn_of_replaced

parameter_option = click.option(
    "--parameter",
    "parameters",
    multiple=True,
    metavar="NAME=VALUE",
    help="Set a template parameter or variable. May be repeated.",
)


def assignments(flag: str, texts: Sequence[str]) -> dict[str, str]:
    """Return the values of an option by their names. Raises `click.UsageError`."""
    values: dict[str, str] = {}
    for text in texts:
        if "=" not in text:
            raise click.UsageError(f"{flag} {text}: write NAME=VALUE")
        name, _, value = text.partition("=")
        if values.get(name, value) != value:
            warn_of_replaced(f"{flag} {name}")
        values[name] = value
    return values


@contextmanager
def hiding_in_errors(no_echo: Collection[str]) -> Iterator[None]:
    """Hide the values of `NoEcho` parameters in the error that ends a command."""
    try:
        yield
    except click.ClickException as error:
        from trinamo.server.init.no_echo import without_no_echo

        if (message := without_no_echo(error.format_message(), no_echo)) == error.format_message():
            raise
        kind = click.UsageError if isinstance(error, click.UsageError) else click.ClickException
        raise kind(message) from None
