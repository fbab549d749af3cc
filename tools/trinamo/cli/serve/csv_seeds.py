"""The values of `--init` that name the first items of a table. `seed_items` reads them."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from trinamo.item_files.seeds import Seed, path_or_seed


class InitPath(click.Path):
    """A value of `--init`: a path, or a `Seed` for `TABLE.csv` and `TABLE=FILE`."""

    def __init__(self) -> None:
        super().__init__(path_type=Path, exists=True)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        try:
            found = path_or_seed(str(value), Path())
        except ValueError as error:
            self.fail(str(error), param, ctx)
        if isinstance(found, Path) and not found.exists() and (remedy := remedy_if_missing(found)):
            self.fail(f"Path {str(value)!r} does not exist{remedy}", param, ctx)
        super().convert(found.path if isinstance(found, Seed) else value, param, ctx)
        return found


def remedy_if_missing(path: Path) -> str:
    """Return the end of the error for a missing path. A fresh clone of a CDK project has no `cdk.out`."""
    return ": run `cdk synth` first" if "cdk.out" in path.parts else ""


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
