"""Seeds are files with the first items of a table. This module names them, and `seed_items` reads them."""

from pathlib import Path
from typing import NamedTuple


class Seed(NamedTuple):
    """A CSV file, or with `TABLE=FILE` also a JSON file."""

    table: str
    path: Path
