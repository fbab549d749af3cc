"""The option `--prices`."""

from pathlib import Path
from typing import TYPE_CHECKING

import click

if TYPE_CHECKING:
    from trinamo.usage.prices import Prices

prices_option = click.option(
    "--prices",
    type=click.Path(path_type=Path),
    metavar="FILE",
    envvar="TRINAMO_PRICES",
    show_envvar=True,
    help="A price list for cost estimates, in the format of `trinamo usage --show-prices`. [default: us-east-1]",
)


def read_price_file(path: Path | None) -> "Prices | None":
    """Raises `click.UsageError`."""
    if path is None:
        return None
    from trinamo.templates.price_file import read_prices

    try:
        return read_prices(path)
    except ValueError as error:
        raise click.UsageError(str(error)) from None
