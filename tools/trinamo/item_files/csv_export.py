"""Writes items as a CSV file from which an import gives the same items, or refuses them.

The header has types unless every column would be read as the text that it is. Only such a header says that the
apostrophe before a formula is no part of the value.
"""

import csv
import io
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import IO

from trinamo.base.text import printable
from trinamo.formats.errors import FileError, InvalidFile
from trinamo.item_files.changes import ReadOptions, listed
from trinamo.item_files.csv_cells import cell_of, escape_formula, likely_type
from trinamo.item_files.csv_files import Dialect, read_header
from trinamo.item_files.csv_header import Header, OtherHeaders
from trinamo.item_files.files import spooled
from trinamo.item_files.values import AttributeValue, Item


def write_csv(
    items: Iterable[Item], file: IO[bytes], dialect: Dialect, options: ReadOptions
) -> dict[str, str]:
    """Write the items of the table in `options`, and return the types of the columns that are not plain text.

    Raises `FileError` for an item that would not be read back exactly.
    """
    columns = _Columns(options.key)
    with spooled(map(columns.add, items)) as added:
        types = columns.types(options.ttl_attribute)
        escape = escape_formula if dialect.escape_formulas or not dialect.raw else str
        names = [*options.key, *sorted(columns.codes.keys() - options.key)]
        header = _header(names, types, escape, dialect, options)
        others = OtherHeaders(header, options.key)
        delimiter = header.delimiter
        shown = printable if file.isatty() else str
        text = io.TextIOWrapper(file, "utf-8", newline="")
        try:
            text.write(_header_line([shown(cell) for cell in header.cells], delimiter))
            # Rows end with CR LF, as in RFC 4180, so the writer quotes cells with either of them.
            is_hidden = len(names) == 1 and delimiter != ","  # such a header does not show the delimiter
            rows = csv.writer(
                text, delimiter=delimiter, quoting=csv.QUOTE_ALL if is_hidden else csv.QUOTE_MINIMAL
            )
            for item in added:
                row = [escape(_cell(item.get(name), name, columns.codes[name], dialect)) for name in names]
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

    def __init__(self, key: Sequence[str]) -> None:
        self.codes: dict[str, str] = {}
        self._key = key
        self._with_words = set(key)  # a reader takes these for text
        self._misleading: set[str] = set()

    def add(self, item: Item) -> Item:
        for name, value in item.items():
            [(code, held)] = value.items()
            if (known := self.codes.setdefault(name, code)) != code:
                raise FileError(f"{name} is {known} in one item and {code} in another: export to .jsonl")
            if code != "S":
                continue
            if escape_formula(held) != held or held.startswith("'-") or held == self._key[0]:
                self._misleading.add(name)
            elif name not in self._with_words and held not in ("", "null") and likely_type(held) == "S":
                self._with_words.add(name)
        return item

    def types(self, ttl_attribute: Callable[[], str]) -> dict[str, str]:
        """Return the types that a reader must be told."""
        plain = self._with_words - self._misleading - {ttl_attribute()}
        return {name: code for name, code in self.codes.items() if code != "S" or name not in plain}


def _header(
    names: list[str],
    types: dict[str, str],
    escape: Callable[[str], str],
    dialect: Dialect,
    options: ReadOptions,
) -> Header:
    """Return the simplest header from which a reader gets these names and types."""
    forms = [] if types and not dialect.raw else [names]
    forms += [] if dialect.raw else [[f"{name} ({types.get(name, 'S')})" for name in names]]
    delimiter = dialect.delimiter or ","
    for form in forms:
        line = _header_line([escape(cell) for cell in form], delimiter)
        reader = Dialect(delimiter, escape_formulas=dialect.raw and dialect.escape_formulas)
        with suppress(InvalidFile):
            header = read_header(io.BytesIO(line.encode()), "", reader, options)
            if list(header.names) == names:
                return header
    raise FileError(f"a CSV header cannot hold the names {listed(names)}: export to .jsonl")


def _header_line(cells: list[str], delimiter: str) -> str:
    line = io.StringIO()
    padded = any(cell != cell.strip() for cell in cells)  # a reader trims names that are not in quotes
    csv.writer(line, delimiter=delimiter, quoting=csv.QUOTE_ALL if padded else csv.QUOTE_MINIMAL).writerow(
        cells
    )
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
    return cell_of(value)
