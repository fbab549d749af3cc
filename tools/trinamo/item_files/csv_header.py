"""Finds the header of a CSV file, and with it the delimiter.

The header is the first row that names the table's key with one of the usual delimiters. The older console of AWS writes
the type behind each name: `price (N)`.
"""

import csv
import re
from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Final

import attrs

from trinamo.formats.errors import InvalidFile
from trinamo.formats.streams import SEPARATORS_MAX
from trinamo.item_files.changes import ReadOptions, listed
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
    delimiter: str
    first_line: int
    last_line: int
    spaced: bool
    """A blank follows every delimiter."""
    trimmed: bool


def find_header(
    lines: Sequence[str],
    name: str,
    delimiter: str | None,
    exact: Collection[str],
    unescape: Callable[[str], str],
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
        headers = list(_headers_at(lines, at, delimiters, exact, unescape, options.key))
        for header in headers if options.key else ():
            if set(options.key) <= set(header.names):
                if titles:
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


def _headers_at(
    lines: Sequence[str],
    at: int,
    delimiters: str,
    exact: Collection[str],
    unescape: Callable[[str], str],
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
        names = [unescape(cell.strip() if _is_padded(cell, text, exact) else cell) for cell in cells]
        names, types = _split_types(names, key)
        yield Header(tuple(names), types, delimiter, at + 1, at + rows.line_num, spaced, bool(padded))


def _is_padded(cell: str, row: str, exact: Collection[str]) -> bool:
    return cell != cell.strip() and cell not in exact and _in_quotes(cell) not in row


def _in_quotes(cell: str) -> str:
    return '"' + cell.replace('"', '""') + '"'


def _split_types(names: list[str], key: Sequence[str]) -> tuple[list[str], tuple[str | None, ...]]:
    """Return the names without types, and the types. `size (M)` is just a name unless the key has a type too."""
    found = [_TYPED.fullmatch(name) for name in names]
    if key[0] in names if key else not all(found):
        return names, (None,) * len(names)
    pairs = [(each[1], each[2]) if each else (name, None) for name, each in zip(names, found, strict=True)]
    return [name for name, _ in pairs], tuple(code for _, code in pairs)
