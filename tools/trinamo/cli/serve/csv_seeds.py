"""The CSV files of `--init`: the first items of a table, read as `trinamo import` reads them."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import click

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable, Request
    from trinamo.templates.initial_data import Initial


class CsvSeed(NamedTuple):
    table: str
    path: Path


class InitPath(click.Path):
    """A value of `--init`: a path, or a `CsvSeed` for `TABLE.csv` and `TABLE=FILE`."""

    def __init__(self) -> None:
        super().__init__(path_type=Path, exists=True)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        table, equals, file = str(value).partition("=")
        names_table = bool(table and equals) and not Path(value).exists()
        path = Path(str(super().convert(file if names_table else value, param, ctx)))
        bare = Path(path.name.removesuffix(".gz").removesuffix(".zst"))
        is_csv = bare.suffix.lower() in (".csv", ".tsv") and not path.is_dir()
        if names_table and not is_csv:
            self.fail(f"TABLE=FILE needs a .csv or .tsv file, not {file}", param, ctx)
        return CsvSeed(table if names_table else bare.stem, path) if is_csv else path


def types_callback(context: click.Context, parameter: click.Parameter, value: str | None) -> dict[str, str]:
    """Return the value of `--types` as the type of each column."""
    if value is None:
        return {}
    from trinamo.cli.formats.csv_files import read_types

    try:
        return read_types(value)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None


def add_seeds(initial: "Initial", seeds: Sequence[CsvSeed], types: Mapping[str, str]) -> None:
    """Add the items of the files to their tables, and add notes. Raises `ValueError` with one line."""
    import attrs

    from trinamo.cli.formats.changes import listed
    from trinamo.server.init.source import Source
    from trinamo.templates.initial_data import distinct_items
    from trinamo.templates.reading import DeclaredItems

    columns: set[str] = set()
    for seed in seeds:
        names = _names_of(seed.table, initial.tables)
        places = [at for at, table in enumerate(initial.tables) if table.name in names]
        if not places:
            declared = listed(dict.fromkeys(each.name for each in initial.tables if not each.is_copy))
            remedy = f"name one of {declared} with --init TABLE={seed.path}"
            raise ValueError(
                f"{seed.path}: table {seed.table} is not declared: "
                + (remedy if declared else "give its template with another --init")
            )
        rows = _read(seed.path, initial.tables[places[0]], types, initial.notes)
        columns.update(*rows)
        for at in places:
            table = initial.tables[at]
            part = DeclaredItems(Source(str(seed.path)), table.name, [*table.items, *rows], optional=False)
            initial.tables[at] = attrs.evolve(table, items=distinct_items(table, [part], initial.notes))
    initial.notes.extend(
        f"--types: no CSV file has a value in a column {name}" for name in types if name not in columns
    )


def _names_of(name: str, tables: Sequence["InitialTable"]) -> set[str]:
    """A table and its alias have different names if the template derives them from the Region."""
    pairs = [(table.alias.name, table.alias.table) for table in tables if table.alias is not None]
    return {name}.union(*(pair for pair in pairs if name in pair))


def _read(path: Path, table: "InitialTable", types: Mapping[str, str], notes: list[str]) -> list["Request"]:
    from trinamo.access.schemas import TableSchema
    from trinamo.base.text import printable
    from trinamo.cli.formats.changes import ReadOptions
    from trinamo.cli.formats.csv_files import Dialect
    from trinamo.cli.formats.keys import item_in, key_of
    from trinamo.cli.formats.sources import read_path
    from trinamo.formats.errors import FileError
    from trinamo.templates.settings import refusal

    if (error := refusal(table.creation)) is not None:
        raise ValueError(printable(f"{table.source}: table {table.name}: {error}"))
    key = tuple(each["AttributeName"] for each in table.creation["KeySchema"])
    key_types = TableSchema.of(table.creation).types
    options = ReadOptions(table.name, key, key_types, warn=notes.append)
    dialect = Dialect(types=types, may_lack_columns=True)
    rows = []
    try:
        for change in read_path(path, "csv", dialect, options, lambda _: None):
            key_of(change, {name: key_types[name] for name in key})
            rows.append(item_in(change))
    except FileError as error:
        raise ValueError(printable(str(error))) from None
    if not rows:
        notes.append(f"{path} has no items")
    return rows
