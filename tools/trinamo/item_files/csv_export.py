"""Writes items as a CSV file from which an import gives the same items, or refuses them.

The header has types unless every column would be read as the text that it is. Only such a header says that the
apostrophe before a formula is no part of the value.
"""

import csv
import io
from collections.abc import Iterable
from contextlib import suppress
from typing import IO, Final

from trinamo.base.text import printable
from trinamo.formats.errors import FileError, InvalidFile
from trinamo.item_files.changes import ReadOptions, listed
from trinamo.item_files.csv_cells import SIGNED_NUMBER, cell_of, escape_formula
from trinamo.item_files.csv_files import Dialect, read_header
from trinamo.item_files.csv_header import Header, OtherHeaders
from trinamo.item_files.csv_types import ColumnTypes
from trinamo.item_files.files import spooled
from trinamo.item_files.values import AttributeValue, Item


def write_csv(
    items: Iterable[Item], file: IO[bytes], dialect: Dialect, options: ReadOptions
) -> dict[str, str]:
    """Write the items of the table in `options`, and return the types of the columns that are not plain text.

    Raises `FileError` for an item that would not be read back exactly.
    """
    columns = _Columns()
    with spooled(map(columns.add, items)) as added:
        types = columns.types(options)
        names = [*options.key, *sorted(columns.codes.keys() - options.key)]
        header = _header(names, types, dialect, options)
        others = OtherHeaders(header, options.key)
        delimiter = header.delimiter
        shown = printable if file.isatty() else str
        text = io.TextIOWrapper(file, "utf-8", newline="")
        try:
            is_marked = columns.has_signed_number and dialect.escapes
            text.write(_header_line([shown(cell) for cell in header.cells], delimiter, is_marked))
            # Rows end with CR LF, as in RFC 4180, so the writer quotes cells with either of them.
            is_hidden = len(names) == 1 and delimiter != ","  # such a header does not show the delimiter
            rows = csv.writer(
                text, delimiter=delimiter, quoting=csv.QUOTE_ALL if is_hidden else csv.QUOTE_MINIMAL
            )
            for item in added:
                row = [_cell(item.get(name), name, columns.codes[name], dialect) for name in names]
                if others.resembles(row):
                    raise FileError(
                        f"the item {listed(filter(None, row))} looks like a header: export to .jsonl"
                    )
                rows.writerow(map(shown, row))
        finally:
            text.detach()  # which flushes; else it closes what is not its own
    return {name: types[name] for name in names if name in types}


class _Columns:
    """The attributes of all items, with their types."""

    def __init__(self) -> None:
        self.codes: dict[str, str] = {}
        self.has_signed_number = False
        self._with_formula: set[str] = set()
        self._read = ColumnTypes("", [])  # what a reader makes of the text

    def add(self, item: Item) -> Item:
        for name, value in item.items():
            [(code, held)] = value.items()
            if (known := self.codes.setdefault(name, code)) != code:
                raise FileError(f"{name} is {known} in one item and {code} in another: export to .jsonl")
            if code in ("S", "B") and escape_formula(held) != held:
                self._with_formula.add(name)
                self.has_signed_number |= SIGNED_NUMBER.match(held) is not None
            elif code == "S":
                self._read.observe(name, [held])
        return item

    def types(self, options: ReadOptions) -> dict[str, str]:
        """Return the types that a reader must be told."""
        words = {name for name in self.codes if name in options.key or self._read.allows(name, "S")}
        plain = words - self._with_formula - {options.ttl_attribute()}
        return {name: code for name, code in self.codes.items() if code != "S" or name not in plain}


def _header(names: list[str], types: dict[str, str], dialect: Dialect, options: ReadOptions) -> Header:
    """Return the simplest header from which a reader gets these names and types."""
    forms = [] if types and not dialect.raw else [names]
    forms += [] if dialect.raw else [[f"{name} ({types.get(name, 'S')})" for name in names]]
    delimiter = dialect.delimiter or ","
    for form in forms:
        line = _header_line([escape_formula(cell) if dialect.escapes else cell for cell in form], delimiter)
        reader = Dialect(delimiter, escape_formulas=dialect.raw and dialect.escape_formulas)
        with suppress(InvalidFile):
            header = read_header(io.BytesIO(line.encode()), "", reader, options)
            if list(header.names) == names:
                return header
    raise FileError(f"a CSV header cannot hold the names {listed(names)}: export to .jsonl")


def _header_line(cells: list[str], delimiter: str, is_marked: bool = False) -> str:
    """A marked header has a form that no earlier release wrote. See `Header.may_be_old`."""
    line = io.StringIO()
    padded = any(cell != cell.strip() for cell in cells)  # a reader trims names that are not in quotes
    quoting: Final = csv.QUOTE_ALL if padded or is_marked else csv.QUOTE_MINIMAL
    end = "\n" if padded and is_marked else "\r\n"
    csv.writer(line, delimiter=delimiter, quoting=quoting, lineterminator=end).writerow(cells)
    return line.getvalue()


def _cell(value: AttributeValue | None, name: str, code: str, dialect: Dialect) -> str:
    is_empty_text = dialect.empty_strings and code == "S"
    if value is None:
        if is_empty_text:
            raise FileError(
                f"not every item has {name}, and with --empty-strings a CSV file cannot show that: export to .jsonl"
            )
        return ""
    if value[code] == "" and not is_empty_text:
        raise FileError(
            f"{name} is an empty string in an item, which looks like a missing attribute in a CSV file: export to .jsonl"
            " or use --empty-strings"
        )
    return escape_formula(cell_of(value)) if dialect.escapes and code != "N" else cell_of(value)
