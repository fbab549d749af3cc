"""Reads items from CSV files.

There is a column for each attribute. An empty cell means that the attribute is missing or, with `empty_strings`, that it
is an empty string. The type of a column may depend on its last cell, so the rows wait in a temporary file.
"""

import csv
import itertools
from collections.abc import Iterator, Mapping
from typing import IO, Final

import attrs

from trinamo.formats.errors import InvalidFile
from trinamo.item_files.changes import Change, ReadOptions, listed, put
from trinamo.item_files.csv_cells import likely_type, unescape_formula, value_of
from trinamo.item_files.csv_header import Header, find_header
from trinamo.item_files.csv_points import Points
from trinamo.item_files.csv_rows import Batch, batches_of, head_of, lines_of
from trinamo.item_files.csv_types import BY_CELL, ColumnTypes, types_flag, unescaped
from trinamo.item_files.files import spooled
from trinamo.item_files.values import TYPES, AttributeValue, Item

_CELL_MAX: Final = 16 * 1024 * 1024  # an item has at most 400 KB; base64 and escapes make it longer


@attrs.frozen
class Dialect:
    """The form of a CSV file. Without a delimiter, a reader finds it."""

    delimiter: str | None = None
    types: Mapping[str, str] = attrs.Factory(dict)
    empty_strings: bool = False
    escape_formulas: bool = False
    """Whether formulas have an apostrophe even if the header has no types."""
    raw: bool = False
    """Whether a writer adds neither types nor apostrophes."""


def read_types(text: str) -> dict[str, str]:
    """Return the types of columns that a text such as `name=N,other=BOOL` gives. Raises `ValueError`."""
    types: dict[str, str] = {}
    for word in text.split(","):
        name, equals, code = word.rpartition("=")
        if not equals or code not in TYPES:
            raise ValueError(f"{word!r} is not NAME=TYPE, with a type of {', '.join(sorted(TYPES))}")
        types[name] = code
    return types


def read_header(file: IO[bytes], name: str, dialect: Dialect, options: ReadOptions) -> Header:
    """Return only the header of a CSV file. Raises `InvalidFile`."""
    return _header_in(head_of(lines_of(file, name, options)), name, dialect, options)


def _header_in(head: list[str], name: str, dialect: Dialect, options: ReadOptions) -> Header:
    csv.field_size_limit(_CELL_MAX)
    exact = {*options.key_types, *options.key, *dialect.types}
    return find_header(head, name, dialect.delimiter, exact, dialect.escape_formulas, options)


def read_csv(
    file: IO[bytes], name: str, dialect: Dialect, options: ReadOptions, seen: list[ColumnTypes] | None = None
) -> Iterator[Change]:
    """Yield the changes in a CSV file, and add the types that fit its columns to `seen`. Raises `FileError`."""
    lines = lines_of(file, name, options)
    head = head_of(lines)
    header = _header_in(head, name, dialect, options)
    columns = _Columns(header, name, dialect, options)
    batches = batches_of(itertools.chain(head[header.last_line :], lines), header, name, options.key)
    with spooled(map(columns.observe, batches)) as observed:
        columns.settle()
        for batch in observed:
            yield from columns.changes_in(batch)
    if seen is not None:
        seen.append(columns.types)


class _Columns:
    """Finds the types of the columns below a header, and then turns their rows into items."""

    def __init__(self, header: Header, name: str, dialect: Dialect, options: ReadOptions) -> None:
        self._given = {
            each if each in header.names else unescaped(each): code for each, code in dialect.types.items()
        }
        _check_header(header, name, self._given)
        self._name, self._dialect, self._options = name, dialect, options
        self._is_escaped = dialect.escape_formulas or header.is_typed
        given = {**options.key_types, **self._given}
        declared = [
            (column, given.get(column, code)) for column, code in zip(header.names, header.types, strict=True)
        ]
        ttl = options.ttl_attribute() if any(column and not code for column, code in declared) else ""
        self._ttl = ttl if ttl and (ttl, None) in declared else None
        self.types = ColumnTypes(
            name, [(each, "N" if each == self._ttl else code) for each, code in declared]
        )
        self._points = None if header.is_typed or header.delimiter == "," else Points(header.delimiter)
        if header.is_padded:
            options.warn(
                f"{name}:{header.first_line}: removed the spaces around names and values; use quotes to keep them"
            )

    def observe(self, batch: Batch) -> Batch:
        lines, rows = batch
        for (name, code), cells in zip(self.types.declared, zip(*rows, strict=True), strict=True):
            if name and code is None:
                self.types.observe(name, cells)
            if self._points is not None:
                self._points.observe(name, cells, lines)
        return batch

    def settle(self) -> None:
        """Fix the types after the last batch. Raises `InvalidFile`."""
        ambiguous = {} if self._points is None else self._points.ambiguous()
        self.types.settle(self._options.key, ambiguous)
        for name, code in self.types.declared:
            if code == "N" and name in ambiguous:
                line, cell = ambiguous[name]
                raise InvalidFile(
                    f"{self._name}:{line}: {cell!r} in column {name} is ambiguous, because its point may separate"
                    f" thousands: write {cell.strip().replace('.', '')} or {cell.strip()}0"
                )

    def changes_in(self, batch: Batch) -> Iterator[Change]:
        """Yield the items in some rows. Raises `InvalidFile`."""
        names = [name for name, _ in self.types.declared]
        typed = [(name, code) for name, code in self.types.declared if code not in (None, "S")]
        is_usual = all(names) and len(set(names)) == len(names) and not self._dialect.empty_strings
        for line, row in zip(*batch, strict=True):
            where = f"{self._name}:{line}"
            if is_usual and "'" not in "".join(row):  # the same as `_item_of`, in half the time
                item: Item = {name: {"S": cell} for name, cell in zip(names, row, strict=False) if cell}
                for name, code in typed:
                    if name in item:
                        item[name] = self._value(item[name]["S"], name, str(code), where)
            else:
                item = self._item_of(row, where)
            yield put(item, where)

    def _item_of(self, row: list[str], where: str) -> Item:
        item: Item = {}
        for (name, code), cell in zip(self.types.declared, row, strict=True):
            is_text = code is None or code == "S"
            if name and (cell or (is_text and self._dialect.empty_strings)):
                if name in item:
                    raise InvalidFile(f"{where}: {name} has a value in two columns")
                if cell[:1] == "'" and code != "N":
                    cell = self._unescaped(cell, name, where)
                item[name] = {"S": cell} if is_text else self._value(cell, name, str(code), where)
        return item

    def _unescaped(self, cell: str, name: str, where: str) -> str:
        bare = unescape_formula(cell)
        if self._is_escaped:
            return bare
        if bare != cell and name not in self._given:
            raise InvalidFile(
                f"{where}: {cell[:40]!r} in column {name} has an apostrophe before a formula:"
                f" {self._options.flag('--escape-formulas')} removes it, and {types_flag({name: 'S'})} keeps it"
            )
        return cell

    def _value(self, cell: str, name: str, code: str, where: str) -> AttributeValue:
        try:
            return value_of(cell, likely_type(cell) if code == BY_CELL else code)
        except ValueError as error:
            cause = f": {error}" if error.args else ""
            if name == self._ttl:
                cause = f": TTL needs seconds since 1970; {types_flag({name: 'S'})} keeps text, which never expires"
            raise InvalidFile(
                f"{where}: {cell[:40]!r} in column {name} is not of type {code}{cause}"
            ) from None


def _check_header(header: Header, name: str, types: Mapping[str, str]) -> None:
    if not any(header.names):
        raise InvalidFile(f"{name} has no header")
    seen: dict[tuple[str, str | None], int] = {}
    for number, column in enumerate(zip(header.names, header.types, strict=True), start=1):
        if column[0] and seen.setdefault(column, number) != number:
            raise InvalidFile(
                f"{name}:{header.first_line}: columns {seen[column]} and {number} are both named {column[0]!r}"
            )
    if missing := types.keys() - set(header.names):
        raise InvalidFile(f"{name} has no column {min(missing)!r}; the columns are {listed(header.names)}")
