"""Seeds are files with the first items of a table. This module names them, and `seed_items` reads them."""

import os
from pathlib import Path
from typing import Final, NamedTuple

_CSV: Final = (".csv", ".tsv")
_JSON: Final = (".json", ".jsonl", ".ndjson")


class Seed(NamedTuple):
    """A CSV file, or with `TABLE=FILE` also a JSON file."""

    table: str
    path: Path


def path_or_seed(text: str, root: Path) -> Path | Seed:
    """Return a `Seed` for `TABLE.csv` and `TABLE=FILE`. An existing path may contain `=`. Raises `ValueError`."""
    table, equals, file = text.partition("=")
    names_table = bool(table and equals) and not os.path.dirname(table) and not os.path.exists(root / text)
    path = root / (file if names_table else text)
    bare = Path(path.name.removesuffix(".gz").removesuffix(".zst"))
    endings = (*_CSV, *_JSON) if names_table else _CSV
    is_seed = bare.suffix.lower() in endings and not os.path.isdir(path)
    if names_table and not is_seed:
        raise ValueError(
            f"{text} does not exist, and TABLE=FILE needs a .csv or .tsv file, or a .json or .jsonl file, not {file}"
        )
    return Seed(table if names_table else bare.stem, path) if is_seed else path
