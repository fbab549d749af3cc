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
from trinamo.item_files.changes import Change, ReadOptions, put
from trinamo.item_files.csv_cells import SIGNED_NUMBER, likely_type, unescape_formula, value_of
from trinamo.item_files.csv_header import Header, find_header
from trinamo.item_files.csv_points import GROUPED, Points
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

    @property
    def escapes(self) -> bool:
        return self.escape_formulas or not self.raw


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
            for line, row in zip(*batch, strict=True):
                where = f"{name}:{line}"
                yield put(columns.item_of(row, where), where)
    if seen is not None:
        seen.append(columns.types)


class _Columns:
    """Finds the types of the columns below a header, and then turns their rows into items."""

    def __init__(self, header: Header, name: str, dialect: Dialect, options: ReadOptions) -> None:
        self._given = {
            each if each in header.names else unescaped(each): code for each, code in dialect.types.items()
        }
        _check_header(header, name)
        self._name, self._dialect, self._options = name, dialect, options
        self._header, self._has_warned = header, False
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
        self._ambiguous: set[str] = set()
        if header.is_padded:
            options.warn(
                f"{name}:{header.first_line}: removed the spaces around names and values; use quotes to keep them"
            )

    def observe(self, batch: Batch) -> Batch:
        for (name, code), cells in zip(self.types.declared, zip(*batch[1], strict=True), strict=True):
            if name not in self._given and name != self._ttl and (any(cells) or self._dialect.empty_strings):
                self.types.unconfirmed.add(name)
            if name and code is None:
                self.types.observe(name, cells)
            if self._points is not None:
                self._points.observe(name, cells)
        return batch

    def settle(self) -> None:
        """Fix the types after the last batch."""
        self._ambiguous = set() if self._points is None else self._points.ambiguous()
        self.types.settle(self._options.key, self._ambiguous)

    def item_of(self, row: list[str], where: str) -> Item:
        """Return the item in a row. Raises `InvalidFile`."""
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
        may_be_old = self._header.may_be_old and SIGNED_NUMBER.match(cell) is not None
        if bare == cell or (self._header.is_typed and not may_be_old):
            return bare
        found = f"{where}: {cell[:40]!r} in column {name} has an apostrophe before a formula"
        origin = "; in an export of Trinamo 0.19.0 or earlier, it belongs to the value" if may_be_old else ""
        if self._dialect.escape_formulas:
            if may_be_old and not self._has_warned:
                self._has_warned = True
                self._options.warn(f"{found}, which was removed{origin}")
            return bare
        if name not in self._given:
            remedies = f"{self._options.flag('--escape-formulas')} removes it, and {types_flag({name: 'S'})} keeps it"
            raise InvalidFile(f"{found}: {remedies}{origin}")
        return cell

    def _value(self, cell: str, name: str, code: str, where: str) -> AttributeValue:
        if code == "N" and name in self._ambiguous and GROUPED.fullmatch(cell):
            raise InvalidFile(
                f"{where}: {cell!r} in column {name} is ambiguous, because its point may separate thousands:"
                f" write {cell.strip().replace('.', '')} or {cell.strip()}0"
            )
        try:
            return value_of(cell, likely_type(cell) if code == BY_CELL else code)
        except ValueError as error:
            cause = f": {error}" if error.args else ""
            if name == self._ttl:
                cause = f": TTL needs seconds since 1970; {types_flag({name: 'S'})} keeps text, which never expires"
            raise InvalidFile(
                f"{where}: {cell[:40]!r} in column {name} is not of type {code}{cause}"
            ) from None


def _check_header(header: Header, name: str) -> None:
    if not any(header.names):
        raise InvalidFile(f"{name} has no header")
    seen: dict[tuple[str, str | None], int] = {}
    for number, column in enumerate(zip(header.names, header.types, strict=True), start=1):
        if column[0] and seen.setdefault(column, number) != number:
            raise InvalidFile(
                f"{name}:{header.first_line}: columns {seen[column]} and {number} are both named {column[0]!r}"
            )
