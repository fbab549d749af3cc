"""The values of `--init` that name the first items of a table. `seed_items` reads them."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

import click

from trinamo.item_files.seeds import Seed

_CSV: Final = (".csv", ".tsv")
_JSON: Final = (".json", ".jsonl", ".ndjson")


class InitPath(click.Path):
    """A value of `--init`: a path, or a `Seed` for `TABLE.csv` and `TABLE=FILE`."""

    def __init__(self) -> None:
        super().__init__(path_type=Path, exists=True)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        table, equals, file = str(value).partition("=")
        names_table = bool(table and equals) and not Path(value).exists()
        path = Path(str(super().convert(file if names_table else value, param, ctx)))
        bare = Path(path.name.removesuffix(".gz").removesuffix(".zst"))
        endings = (*_CSV, *_JSON) if names_table else _CSV
        is_seed = bare.suffix.lower() in endings and not path.is_dir()
        if names_table and not is_seed:
            self.fail(
                f"TABLE=FILE needs a .csv or .tsv file, or a .json or .jsonl file, not {file}", param, ctx
            )
        return Seed(table if names_table else bare.stem, path) if is_seed else path


def types_callback(
    context: click.Context, parameter: click.Parameter, values: Sequence[str]
) -> dict[str, str]:
    """Return the type of each name in `--types`. The last one wins."""
    if not values:
        return {}
    from trinamo.item_files.csv_files import read_types

    try:
        return read_types(",".join(values))
    except ValueError as error:
        raise click.BadParameter(str(error)) from None
