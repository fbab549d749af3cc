"""Items in CSV files.

There is a column for each attribute. An empty cell means that the attribute is missing or, with `empty_strings`, that it
is an empty string. Writing refuses items that would not be read back exactly.
"""

import csv
import io
import itertools
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import IO, Final

import attrs

from trinamo.base.text import printable
from trinamo.formats.errors import FileError, InvalidFile
from trinamo.formats.streams import LINE_SIZE_MAX, SEPARATORS_MAX, joined, pieces_of
from trinamo.item_files.changes import Change, ReadOptions, listed, put
from trinamo.item_files.csv_cells import (
    cell_of,
    escape_formula,
    is_formula,
    unescape_formula,
    value_of,
)
from trinamo.item_files.csv_header import LINES_MAX, Header, find_header
from trinamo.item_files.csv_types import ColumnTypes, unescaped
from trinamo.item_files.files import BYTE_ORDER_MARK, not_text
from trinamo.item_files.values import TYPES, AttributeValue, Item

_CELL_MAX: Final = 16 * 1024 * 1024  # an item has at most 400 KB; base64 and escapes make it longer
_HEAD_SIZE_MAX: Final = 1 << 20  # of the lines in which the header is looked for


@attrs.frozen
class Dialect:
    """The form of a CSV file. Columns without a type are strings. Without a delimiter, a reader finds it."""

    delimiter: str | None = None
    types: Mapping[str, str] = attrs.Factory(dict)
    empty_strings: bool = False
    escape_formulas: bool = False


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
    return _header_in(_head(_lines(file, name, options)), name, dialect, options)


def _header_in(head: list[str], name: str, dialect: Dialect, options: ReadOptions) -> Header:
    csv.field_size_limit(_CELL_MAX)
    unescape = unescape_formula if dialect.escape_formulas else str
    exact = {*options.key_types, *options.key, *dialect.types}
    return find_header(head, name, dialect.delimiter, exact, unescape, options)


def read_csv(
    file: IO[bytes], name: str, dialect: Dialect, options: ReadOptions, seen: list[ColumnTypes] | None = None
) -> Iterator[Change]:
    """Yield the changes in a CSV file, and add the types that fit its columns to `seen`. Raises `InvalidFile`."""
    lines = _lines(file, name, options)
    head = _head(lines)
    header = _header_in(head, name, dialect, options)
    columns = _Columns(header, name, dialect, options)
    begin, size, separators = header.last_line + 1, 0, 0

    def body() -> Iterator[str]:
        """Yield the lines below the header. With quotes, a row may have any number of them."""
        nonlocal size, separators
        for line in itertools.chain(head[header.last_line :], lines):
            size, separators = size + len(line), separators + line.count(header.delimiter) + 1
            if size > LINE_SIZE_MAX or separators > SEPARATORS_MAX:
                limits = f"{LINE_SIZE_MAX >> 20} MB or {SEPARATORS_MAX:,} delimiters and line breaks"
                raise InvalidFile(f"{name}:{begin}: more than {limits} in one row")
            yield line

    rows = csv.reader(body(), delimiter=header.delimiter, skipinitialspace=header.spaced, strict=True)
    try:
        for row in rows:
            where = f"{name}:{begin}"
            if any(row) and (item := columns.item_of(row, where)) is not None:
                yield put(item, where)
            begin, size, separators = header.last_line + rows.line_num + 1, 0, 0
    except csv.Error as error:
        line = header.last_line + rows.line_num
        if "expected after" in str(error):
            raise InvalidFile(
                f"{name}:{line}: {error}; a quote inside a quoted cell must be doubled"
            ) from None
        raise InvalidFile(f"{name}:{begin}: a quote is not closed, or a cell is too long: {error}") from None
    if seen is not None:
        seen.append(columns.types)


def _lines(file: IO[bytes], name: str, options: ReadOptions) -> Iterator[str]:
    """Yield the lines of a file. Raises `InvalidFile`."""
    # The wrapper closes what it gets, which must not be stdin.
    text = io.TextIOWrapper(joined(pieces_of(file)), options.encoding or "utf-8", newline="")
    for number in itertools.count(1):
        try:
            line = text.readline(LINE_SIZE_MAX + 1)
        except UnicodeError as error:
            raise not_text(error, name, number, 'UTF-8 ("CSV UTF-8" in Excel)', options) from None
        if len(line) > LINE_SIZE_MAX:
            raise InvalidFile(f"{name}:{number}: more than {LINE_SIZE_MAX >> 20} MB in one line")
        if not line:
            return
        yield line if number > 1 else line.removeprefix(BYTE_ORDER_MARK)


def _head(lines: Iterator[str]) -> list[str]:
    head, size = [], 0
    for line in itertools.islice(lines, LINES_MAX):
        head.append(line)
        size += len(line)
        if size > _HEAD_SIZE_MAX:
            break
    return head


class _Columns:
    """Turns the rows below a header into items, and warns once of each thing that looks wrong."""

    def __init__(self, header: Header, name: str, dialect: Dialect, options: ReadOptions) -> None:
        types = {
            each if each in header.names else unescaped(each): code for each, code in dialect.types.items()
        }
        _check_header(header, name, types)
        self._header, self._dialect, self._options = header, dialect, options
        given = {**options.key_types, **types}
        self._codes = [
            given.get(column, code) for column, code in zip(header.names, header.types, strict=True)
        ]
        self._named = max(at for at, column in enumerate(header.names, start=1) if column)
        self.types = ColumnTypes(name, list(zip(header.names, self._codes, strict=True)))
        self._warned: set[str] = set()
        if header.trimmed:
            what = "names and before values" if header.spaced else "names"
            options.warn(
                f"{name}:{header.first_line}: removed the spaces around {what}; use quotes to keep them"
            )

    def item_of(self, row: list[str], where: str) -> Item | None:
        """Return the item in a row, or None if the row is blank. Raises `InvalidFile`."""
        names = self._header.names
        if len(row) != len(names):
            if not "".join(row).strip():
                return None
            # The older console ends a row with its last value.
            short = len(row) < self._named and not any(self._header.types)
            if short or any(row[len(names) :]):
                raise InvalidFile(f"{where}: {len(row)} cells, but {len(names)} columns")
        first = row[0].removeprefix("\ufeff")  # if files were joined, each may have had a byte order mark
        if (first, *row[1:]) == names:
            self._warn("header", f"{where}: this row repeats the header, and was imported as an item")
        item: Item = {}
        for number, (name, code, cell) in enumerate(zip(names, self._codes, row, strict=False), start=1):
            if not name:
                if cell.strip():
                    self._warn("unnamed", f"{where}: skipped column {number}, which has values but no name")
            elif cell or (self._dialect.empty_strings and code in (None, "S")):
                if name in item:
                    raise InvalidFile(f"{where}: {name} has a value in two columns")
                item[name] = self._value(cell, name, code, where)
        return item

    def _value(self, cell: str, name: str, code: str | None, where: str) -> AttributeValue:
        if cell.startswith("'") and code != "N" and (bare := unescape_formula(cell)) != cell:
            if self._dialect.escape_formulas:
                cell = bare
            else:
                advice = f"{self._options.flag('--escape-formulas')} removes it"
                self._warn("formula", f"{where}: column {name} has an apostrophe before a formula; {advice}")
        if code is None and name not in self._options.key:
            self.types.observe(name, cell)
        if code is None or code == "S":
            return {"S": cell}
        try:
            return value_of(cell, code)
        except ValueError as error:
            cause = f": {error}" if error.args else ""
            raise InvalidFile(
                f"{where}: {cell[:40]!r} in column {name} is not of type {code}{cause}"
            ) from None

    def _warn(self, kind: str, message: str) -> None:
        if kind not in self._warned:
            self._warned.add(kind)
            self._options.warn(message)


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


def write_csv(
    items: Iterable[Item],
    columns: Sequence[str],
    file: IO[bytes],
    dialect: Dialect,
    warn: Callable[[str], None] = lambda message: None,
) -> dict[str, str]:
    """Write items as CSV, and return the types of the columns that are not strings.

    `columns` must name all attributes. Raises `FileError` for an item that would not be read back exactly.
    """
    types: dict[str, str] = {}
    formulas: dict[str, None] = {}
    terminal = file.isatty()

    def shown(cell: str, name: str) -> str:
        if dialect.escape_formulas:
            cell = escape_formula(cell)
        elif is_formula(cell):
            formulas[name] = None
        return printable(cell) if terminal else cell

    text = io.TextIOWrapper(file, "utf-8", newline="")
    try:
        delimiter = dialect.delimiter or ","
        padded = any(name != name.strip() for name in columns)  # a reader trims names that are not in quotes
        header = csv.writer(text, delimiter=delimiter, quoting=csv.QUOTE_ALL if padded else csv.QUOTE_MINIMAL)
        header.writerow([shown(name, name) for name in columns])
        # Rows end with CR LF, as in RFC 4180, so the writer quotes cells with either of them.
        rows = csv.writer(text, delimiter=delimiter)
        for item in items:
            rows.writerow([shown(_cell(item.get(name), name, types, dialect), name) for name in columns])
    finally:
        text.detach()  # which flushes; else it closes what is not its own
    if formulas:
        warn(
            f"a spreadsheet would treat cells of {listed(formulas)} as formulas; use --escape-formulas to keep them as text"
        )
    return {name: code for name, code in types.items() if code != "S"}


def _cell(value: AttributeValue | None, name: str, types: dict[str, str], dialect: Dialect) -> str:
    if value is None:
        if dialect.empty_strings and types.setdefault(name, "S") == "S":
            raise FileError(
                f"not every item has {name}, and with --empty-strings a CSV file cannot show that: export to .jsonl"
            )
        return ""
    [(code, held)] = value.items()
    known = types.setdefault(name, code)
    if known != code:
        raise FileError(f"{name} is {known} in one item and {code} in another: export to .jsonl")
    if held == "" and not (dialect.empty_strings and code == "S"):
        raise FileError(
            f"{name} is an empty string in an item, which looks like a missing attribute in a CSV file: export to .jsonl"
            " or use --empty-strings"
        )
    return cell_of(value)
