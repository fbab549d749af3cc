"""The rows of a CSV file. Each has a cell for each column, and none is a header or has a value without a name."""

import csv
import io
import itertools
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import IO, Final

from trinamo.formats.errors import InvalidFile
from trinamo.formats.streams import LINE_SIZE_MAX, SEPARATORS_MAX, joined, pieces_of
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.csv_header import LINES_MAX, Header, OtherHeaders
from trinamo.item_files.files import BYTE_ORDER_MARK, not_text

Batch = tuple[list[int], list[list[str]]]
"""Some rows, and before them the lines in which they begin."""

_HEAD_SIZE_MAX: Final = 1 << 20  # of the lines in which the header is looked for
_BATCH_SIZE: Final = 1 << 15  # in characters and cells


def lines_of(file: IO[bytes], name: str, options: ReadOptions) -> Iterator[str]:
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


def head_of(lines: Iterator[str]) -> list[str]:
    """Take the lines in which the header is looked for."""
    head, size = [], 0
    for line in itertools.islice(lines, LINES_MAX):
        head.append(line)
        size += len(line)
        if size > _HEAD_SIZE_MAX:
            break
    return head


def batches_of(lines: Iterable[str], header: Header, name: str, key: Sequence[str]) -> Iterator[Batch]:
    """Yield the rows in the lines below a header. Raises `InvalidFile`."""
    begin, size, separators = header.last_line + 1, 0, 0

    def bounded() -> Iterator[str]:
        """With quotes, a row may have any number of lines."""
        nonlocal size, separators
        for line in lines:
            size, separators = size + len(line), separators + line.count(header.delimiter) + 1
            if size > LINE_SIZE_MAX or separators > SEPARATORS_MAX:
                limits = f"{LINE_SIZE_MAX >> 20} MB or {SEPARATORS_MAX:,} delimiters and line breaks"
                raise InvalidFile(f"{name}:{begin}: more than {limits} in one row")
            yield line

    body = _trimmed(bounded(), header.delimiter) if header.is_padded else bounded()
    reader = csv.reader(body, delimiter=header.delimiter, strict=True)
    checks = _RowChecks(header, name, key)
    batch: Batch = [], []
    batch_size = 0
    try:
        for row in reader:
            if any(row) and checks.is_item(row, begin):
                batch[0].append(begin)
                batch[1].append(row)
                batch_size += size + len(row)
                if batch_size > _BATCH_SIZE:
                    yield batch
                    batch, batch_size = ([], []), 0
            begin, size, separators = header.last_line + reader.line_num + 1, 0, 0
    except csv.Error as error:
        line = header.last_line + reader.line_num
        if "expected after" in str(error):
            raise InvalidFile(
                f"{name}:{line}: {error}; a quote inside a quoted cell must be doubled"
            ) from None
        raise InvalidFile(f"{name}:{begin}: a quote is not closed, or a cell is too long: {error}") from None
    if batch_size:
        yield batch


def _trimmed(lines: Iterable[str], delimiter: str) -> Iterator[str]:
    """Yield lines without the blanks around their cells. Python's reader skips only those before a cell."""
    blanks, between = " \t".replace(delimiter, ""), re.escape(delimiter)
    cell = re.compile(rf'[{blanks}]*+(?:("(?:[^"]++|"")*+("?))[{blanks}]*|([^{between}\r\n]*))')
    is_in_quotes = False

    def trim(found: re.Match[str]) -> str:
        nonlocal is_in_quotes
        is_in_quotes |= found[2] == ""
        return found[1] or found[3].rstrip(blanks)

    for line in lines:
        opening, is_in_quotes = '"' * is_in_quotes, False
        yield cell.sub(trim, opening + line).removeprefix(opening)


class _RowChecks:
    """Tells the rows of items from blank rows and headers."""

    def __init__(self, header: Header, name: str, key: Sequence[str]) -> None:
        self._header, self._name = header, name
        self._others = OtherHeaders(header, key)
        self._unnamed = [at for at, column in enumerate(header.names) if not column]
        self._named = max(at for at, column in enumerate(header.names, start=1) if column)
        self._next_counts: Sequence[str] = ("0", "1")

    def is_item(self, row: list[str], line: int) -> bool:
        """Return whether a row is an item, and give it the header's width. Raises `InvalidFile`."""
        if self._others.resembles(row):
            if not self._others.repeats(row):
                raise InvalidFile(
                    f"{self._name}:{line}: this row looks like another header than that in line"
                    f" {self._header.first_line}: import joined files one by one, or use JSON if it is an item"
                )
            self._next_counts = (*self._next_counts[-1:], "0", "1")
            return False
        width = len(self._header.names)
        if len(row) != width:
            if not "".join(row).strip():
                return False
            # The older console ends a row with its last value.
            if (len(row) < self._named and not self._header.is_typed) or any(row[width:]):
                raise InvalidFile(f"{self._name}:{line}: {len(row)} cells, but {width} columns")
            row[:] = (row + [""] * width)[:width]
        for at in self._unnamed:
            if at == 0 and row[0] in self._next_counts:  # pandas and R number the rows
                self._next_counts = (str(int(row[0]) + 1),)
            elif row[at].strip():
                other = (
                    "put a value that contains the delimiter in quotes" if at else "give pandas index=False"
                )
                raise InvalidFile(
                    f"{self._name}:{line}: {row[at][:40]!r} is in column {at + 1}, which has no name:"
                    f" name or remove the column, or {other}"
                )
        return True
