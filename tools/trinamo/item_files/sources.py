"""Reads whatever a path holds: finds the files in a directory, and the format of each."""

import re
from collections.abc import Collection, Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import IO, Final

from trinamo.formats.errors import InvalidFile
from trinamo.formats.ion_binary import BINARY_ION
from trinamo.formats.streams import peek
from trinamo.item_files.changes import Change, ReadOptions, WrongOptions, choose_table, listed
from trinamo.item_files.csv_files import Dialect, read_csv
from trinamo.item_files.csv_types import ColumnTypes, types_flag, unescaped
from trinamo.item_files.files import BYTE_ORDER_MARK, Advance, reading
from trinamo.item_files.ion_files import read_ion
from trinamo.item_files.json_files import read_json
from trinamo.item_files.s3_export import MANIFESTS, DataFile, export_files, find_export, own_files

ENDINGS: Final = {
    ".csv": "csv", ".tsv": "csv", ".json": "json", ".jsonl": "json", ".ndjson": "json", ".ion": "ion"
}  # fmt: skip
_ION: Final = re.compile(r"\$ion_1_0\b|\[?\s*\{\s*(Item|Record)\s*:")
_JSON: Final = re.compile(r'\{\s*["}]|\[\s*(\{|\[|\]\s*\Z)')
_UNREAD: Final = {
    ".yaml": "YAML", ".yml": "YAML", ".xml": "XML", ".html": "HTML", ".sql": "SQL",
    ".js": "JavaScript", ".ts": "TypeScript", ".py": "Python",
    ".xlsx": "an Excel workbook", ".xls": "an Excel workbook", ".parquet": "Parquet", ".zip": "a zip archive",
}  # fmt: skip
_OF_MACOS: Final = ("._", ".DS_Store")
_SCHEMA: Final = "schema.json"  # of dynamodump, beside the folder `data`


def ending_of(name: str) -> str:
    """Return the ending of a file's name in lower case, without `.gz` or `.zst`."""
    return Path(name.lower().removesuffix(".gz").removesuffix(".zst")).suffix


def is_directory(path: Path) -> bool:
    """Return whether a path stands for several files."""
    return path.is_dir() or path.name in MANIFESTS


def check_options(kind: str, dialect: Dialect, *, plain: bool) -> None:
    """Raise `WrongOptions` if options are for another format."""
    if plain and kind in ("csv", "ion"):
        raise WrongOptions("--plain applies only to JSON")
    if dialect != Dialect() and kind != "csv":
        raise WrongOptions(
            "--types, --delimiter, --empty-strings, --escape-formulas and --raw apply only to CSV"
        )


def read_path(
    path: Path,
    kind: str | None,
    dialect: Dialect,
    options: ReadOptions,
    advance: Advance,
    seen: list[ColumnTypes] | None = None,
) -> Iterator[Change]:
    """Yield the changes in a file, or in the files of a directory, and add CSV files to `seen`. Raises `FileError`."""
    seen = [] if seen is None else seen
    for file in find_data(path, options) if is_directory(path) else [DataFile(path)]:
        count = 0
        name = "stdin" if str(file.path) == "-" else str(file.path)
        with reading(file.path, advance) as opened:
            for change in read_file(opened, name, kind, dialect, options, seen):
                count += 1
                yield change
        if file.item_count not in (None, count):
            raise InvalidFile(f"{name} has {count} items, but the manifest says {file.item_count}")
    columns = {column: None for each in seen for column, _ in each.declared}
    for name in dialect.types:
        if name not in columns and unescaped(name) not in columns:
            raise InvalidFile(
                f"{'stdin' if str(path) == '-' else path} has no column {unescaped(name)!r}; the columns are {listed(columns)}"
            )


def type_advice(seen: Sequence[ColumnTypes], stored: Collection[str]) -> Iterator[str]:
    """Yield the notes on columns that look like other types, except for those whose type is already `stored`."""

    @cache
    def name_for(column: str, code: str) -> str | None:
        return column if all(each.allows(column, code) for each in seen) else None

    for each in seen:  # the strings are stored, so the flag needs --replace
        yield from each.notes(name_for, lambda types: f"--replace {types_flag(types)}", stored)


def read_file(
    file: IO[bytes],
    name: str,
    kind: str | None,
    dialect: Dialect,
    options: ReadOptions,
    seen: list[ColumnTypes] | None = None,
) -> Iterator[Change]:
    """Return the changes in a file of the format `kind`, or else of its extension or content. Raises `FileError`."""
    head, file = peek(file)
    if head.startswith(b"version https://git-lfs"):
        raise InvalidFile(f"{name} only points to a file in Git LFS: fetch the file with `git lfs pull`")
    kind = kind or ENDINGS.get(ending_of(name)) or _format_of(head, name, options)
    check_options(kind, dialect, plain=options.plain)
    if kind == "csv":
        return read_csv(file, name, dialect, options, seen)
    return (read_ion if kind == "ion" else read_json)(file, name, options)


def _format_of(head: bytes, name: str, options: ReadOptions) -> str:
    if head.startswith(BINARY_ION):
        return "ion"
    text = head.decode(options.encoding or "utf-8", "replace").removeprefix(BYTE_ORDER_MARK).lstrip()
    if _ION.match(text):
        return "ion"
    if _JSON.match(text):
        return "json"
    if options.key and set(options.key) <= set(re.split(r'[\s",;|]+', text.partition("\n")[0])):
        return "json" if options.plain else "csv"
    is_markup = text.lower().startswith(("<?xml", "<!doctype", "<html"))
    what = "XML or HTML" if is_markup else _UNREAD.get(ending_of(name))
    if what is not None:
        raise InvalidFile(f"{name} is {what}, which is not supported: convert the items to JSON or CSV")
    return "json" if text[:1] in ("", "{", "[", "/") or options.plain else "csv"


def find_data(path: Path, options: ReadOptions) -> list[DataFile]:
    """Return the files of an export, of a table that dynamodump saved, or else of a directory.

    Warnings name all other files below `path`. Raises `FileError`.
    """
    try:
        directory = path if path.is_dir() else path.parent
        # Files of items in the directory itself are meant, rather than an export somewhere below them.
        has_items = any(_kind_of(each) for each in directory.iterdir())
        if (export := find_export(path, below_prefixes=not has_items)) is not None:
            files, known = export_files(export), own_files(export)
        else:
            data, known = _dumped_table(path, has_items, options) or (path, [])
            files = _files_in(data)
        used = {*known, *(file.path for file in files)}
        for folder, names in _others(directory, used, {parent for each in used for parent in each.parents}):
            read = "read the export in it, and " if export is not None and folder == directory else ""
            options.warn(f"{folder}: {read}skipped {listed(names)}")
        return files
    except OSError as error:
        raise InvalidFile(f"{error.filename}: {error.strerror}") from None


def _kind_of(path: Path) -> str | None:
    is_data = path.is_file() and not path.name.startswith(_OF_MACOS)
    return ENDINGS.get(ending_of(path.name)) if is_data else None


def _dumped_table(path: Path, has_items: bool, options: ReadOptions) -> tuple[Path, list[Path]] | None:
    """Return the folder with the items of a dump, and the paths that need no further warning."""
    if (path / _SCHEMA).exists() and (path / "data").is_dir():
        return path / "data", [path / _SCHEMA]
    names = sorted(each.parent.name for each in path.glob(f"*/{_SCHEMA}") if (each.parent / "data").is_dir())
    if not names or has_items:
        return None
    chosen = choose_table(names, str(path), options)
    return path / chosen / "data", [
        path / chosen / _SCHEMA,
        *(path / name for name in names if name != chosen),
    ]


def _files_in(directory: Path) -> list[DataFile]:
    """Return the files of one format, JSON if there are any, in the order of their names."""
    kinds = {each: _kind_of(each) for each in sorted(directory.iterdir())}
    kind = next((each for each in ("json", "ion", "csv") if each in kinds.values()), None)
    if kind is None:
        raise InvalidFile(
            f"{directory} has neither an export nor files with the extensions {', '.join(ENDINGS)}"
        )
    return [DataFile(each) for each in kinds if kinds[each] == kind]


def _others(directory: Path, used: set[Path], above: set[Path]) -> Iterator[tuple[Path, list[str]]]:
    """Yield the names that are not `used` in a directory, and in those of its folders that are `above` something used."""
    others = sorted(each for each in directory.iterdir() if each not in used)
    if names := [each.name for each in others if each not in above and not each.name.startswith(_OF_MACOS)]:
        yield directory, names
    for folder in others:
        if folder in above:
            yield from _others(folder, used, above)
