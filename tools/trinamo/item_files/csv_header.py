"""Finds the header of a CSV file, and with it the delimiter.

The header is the first row that names the table's key with one of the usual delimiters. Our exports and the older
console of AWS write the type behind each name: `price (N)`.
"""

import csv
import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import Final

import attrs

from trinamo.formats.errors import InvalidFile
from trinamo.formats.streams import SEPARATORS_MAX
from trinamo.item_files.changes import ReadOptions, listed
from trinamo.item_files.csv_cells import unescape_formula
from trinamo.item_files.files import BYTE_ORDER_MARK
from trinamo.item_files.values import TYPES

LINES_MAX: Final = 50  # in which the header is looked for
_DELIMITERS: Final = ",;\t|"
_DECLARED: Final = re.compile(r'"?sep=(.)"?\s*')  # a first line that Excel understands
_TYPED: Final = re.compile(rf"(.+) \(({'|'.join(TYPES)})\)", re.DOTALL)


@attrs.frozen
class Header:
    """The columns of a file. One without a name has the name ''."""

    names: tuple[str, ...]
    types: tuple[str | None, ...]
    cells: tuple[str, ...]
    delimiter: str
    first_line: int
    last_line: int
    is_padded: bool
    """Spaces align the columns, so they are no part of a cell without quotes."""
    may_be_old: bool
    """An export up to 0.19.0 may have written it: it used quotes only for names with outer spaces, and CR LF."""

    @property
    def is_typed(self) -> bool:
        return any(self.types)


class OtherHeaders:
    """Recognizes the headers of files that were joined to the one with `header`."""

    def __init__(self, header: Header, key: Sequence[str]) -> None:
        self._header = header
        self._names = {_bare(cell) for cell in header.cells if cell}
        self._at = header.names.index(key[0] if key else next(filter(None, header.names)))

    def resembles(self, row: Sequence[str]) -> bool:
        """Whether the key's cell is the name of a column, in a row that names the key and another column.

        The key's name alone is a usual value: `id,Indonesian`.
        """
        if self._at >= len(row) or _bare(row[self._at]) not in self._names:
            return False
        named = self._names.intersection(map(_bare, row))
        return _bare(self._header.cells[self._at]) in named and len(named) >= min(2, len(self._names))

    def repeats(self, row: Sequence[str]) -> bool:
        """Whether a row is the header again. With a single column, it could as well be an item."""
        return len(self._names) > 1 and tuple(map(_unmarked, row)) == self._header.cells


def _unmarked(cell: str) -> str:
    """Each of the joined files may have had a byte order mark, which hides the quotes of its first cell."""
    return cell[1:].strip('"') if cell.startswith(BYTE_ORDER_MARK) else cell


def _bare(cell: str) -> str:
    name = _unmarked(cell).strip()
    return (typed[1] if (typed := _TYPED.fullmatch(name)) else name).lower()


def find_header(
    lines: Sequence[str],
    name: str,
    delimiter: str | None,
    exact: Collection[str],
    is_escaped: bool,
    options: ReadOptions,
) -> Header:
    """Return the header in the first lines of a file. Names in `exact` are never trimmed. Raises `InvalidFile`."""
    start = 0
    if lines and (declared := _DECLARED.fullmatch(lines[0])):
        start, delimiter = 1, delimiter or declared[1]
    preferred = "\t" if ".tsv" in name.lower()[-7:] else ","
    delimiters = delimiter or preferred + _DELIMITERS.replace(preferred, "")
    titles: list[int] = []
    widest = None
    for at in range(start, len(lines)):
        if not lines[at].strip(f'{delimiters}" \t\r\n'):
            continue
        headers = list(_headers_at(lines, at, delimiters, exact, is_escaped, options.key))
        # With the wrong delimiter, a tab behind the key looks like padding.
        for header in sorted(headers, key=lambda each: each.is_padded) if options.key else ():
            if set(options.key) <= set(header.names):
                if titles:
                    _check_titles(lines, titles, header, name)
                    options.warn(f"{name}:{titles[0]}: skipped the text above the header in line {at + 1}")
                return header
        if not titles:
            widest = max(headers, key=lambda header: len(header.names), default=None)
            if widest is not None and not options.key:
                return widest
        titles.append(at + 1)
    if widest is None:
        raise InvalidFile(f"{name} has no header")
    missing = next(each for each in options.key if each not in widest.names)
    advice = ""
    if "\0" in "".join(widest.names):
        advice = f"; the file is not UTF-8 text: name its encoding with {options.flag('--encoding')}"
    elif widest.names[0].startswith(("{", "[")):
        advice = f"; if the file is JSON, rename it or specify {options.flag('--format json')}"
    elif len(widest.names) == 1:
        advice = f"; specify the separator with {options.flag('--delimiter')}"
    raise InvalidFile(
        f"{name}:{widest.first_line}: there is no column {missing} for the table's key;"
        f" the columns are {listed(filter(None, widest.names))}{advice}"
    )


def _check_titles(lines: Sequence[str], titles: Collection[int], header: Header, name: str) -> None:
    """Raise `InvalidFile` if the lines right above the header may be rows, in a file that has no header."""
    line = header.first_line - 1
    while line in titles:
        with suppress(csv.Error):
            cells = next(csv.reader([lines[line - 1]], delimiter=header.delimiter))
            if sum(map(bool, cells)) >= sum(map(bool, header.cells)):
                raise InvalidFile(
                    f"{name}:{line}: this row is above the header in line {header.first_line}, but may be an item:"
                    " remove it if it is a title, or begin the file with a header that names the table's key"
                )
        line -= 1


def _headers_at(
    lines: Sequence[str],
    at: int,
    delimiters: str,
    exact: Collection[str],
    is_escaped: bool,
    key: Sequence[str],
) -> Iterator[Header]:
    """Yield what a row would be as the header, with each delimiter."""
    for delimiter in delimiters:
        if lines[at].count(delimiter) > SEPARATORS_MAX:
            continue
        try:
            rows = csv.reader(lines[at:], delimiter=delimiter)
            cells = next(rows)
            text = "".join(lines[at : at + rows.line_num])
            padded = [cell for cell in cells if _is_padded(cell, text, exact)]
            spaced = len(cells) > 1 and all(cell.startswith(" ") and cell in padded for cell in cells[1:])
            if spaced:
                cells = next(csv.reader(lines[at:], delimiter=delimiter, skipinitialspace=True))
        except csv.Error:
            continue
        cells = [cell.strip() if _is_padded(cell, text, exact) else cell for cell in cells]
        names, types = _split_types(cells, key, is_escaped)
        is_quoted = text.rstrip("\r\n") == delimiter.join(map(_in_quotes, cells))
        may_be_old = not is_quoted or (text.endswith("\r\n") and any(cell != cell.strip() for cell in cells))
        lines_used = at + 1, at + rows.line_num
        yield Header(tuple(names), types, tuple(cells), delimiter, *lines_used, bool(padded), may_be_old)


def _is_padded(cell: str, row: str, exact: Collection[str]) -> bool:
    return cell != cell.strip() and cell not in exact and _in_quotes(cell) not in row


def _in_quotes(cell: str) -> str:
    return '"' + cell.replace('"', '""') + '"'


def _split_types(
    cells: list[str], key: Sequence[str], is_escaped: bool
) -> tuple[list[str], tuple[str | None, ...]]:
    """Return the names without types, and the types. `size (M)` is just a name unless the key has a type too."""
    unescaped = list(map(unescape_formula, cells))
    found = [_TYPED.fullmatch(name) for name in unescaped]
    names = unescaped if is_escaped else cells
    has_typed_key = bool(key) and key[0] not in names and any(each and each[1] == key[0] for each in found)
    if not (has_typed_key if key else all(found)):
        return names, (None,) * len(names)
    pairs = [
        (each[1], each[2]) if each else (name, None) for name, each in zip(unescaped, found, strict=True)
    ]
    return [name for name, _ in pairs], tuple(code for _, code in pairs)
