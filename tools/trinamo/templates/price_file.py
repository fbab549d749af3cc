"""The file of `--prices`: JSON or YAML, as `trinamo usage --show-prices` prints it."""

from pathlib import Path

from trinamo.templates.documents import parse, read_source
from trinamo.usage.prices import Prices, prices_from


def read_prices(path: Path) -> Prices:
    """Raises `ValueError` with one line."""
    tree = parse(read_source(path))
    try:
        return prices_from(tree)
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None
