"""Reads the objects of imports and bulk puts as strictly as DynamoDB does. Nothing is guessed.

A record is `{"Item": …}` in DynamoDB JSON, whatever the format. Its values are not validated here.
"""

import codecs
import io
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import IO, Any, Final, NamedTuple

import attrs
import orjson

from trinamo.formats.compression import READ_ERRORS, decompressed
from trinamo.formats.errors import InvalidFile, MissingExtra
from trinamo.formats.ion import read_structs
from trinamo.formats.streams import joined, pieces_of
from trinamo.model.values.items import Item

RECORD_SIZE_MAX: Final = 4 << 20  # the JSON of the largest item is shorter
_NOT_BLANK: Final = re.compile(r"\S")
_DECODER: Final = json.JSONDecoder(object_pairs_hook=list)  # it keeps the fields that have the same name


class BadRecord(NamedTuple):
    """A record that cannot be read, and why. If it `is_last`, the rest of its object is not read."""

    reason: str
    is_last: bool = False


Record = dict[str, Any] | BadRecord


@attrs.frozen
class InputFormat:
    """The format of all objects of a job. Without a `header`, each CSV file begins with its own."""

    name: str
    compression: str = "NONE"
    delimiter: str = ","
    header: Sequence[str] | None = None
    key_types: Mapping[str, str] = attrs.Factory(dict)
    """The types of the CSV columns that are keys. All others are strings."""
    members: frozenset[str] | None = None
    """The members that a record may have. None: others than `Item` are ignored."""


class Records:
    """The records of one object. `size` is the number of bytes that were read so far, after decompression."""

    def __init__(self, file: IO[bytes], format_: InputFormat) -> None:
        self.size = 0
        self._file = file
        self._format = format_

    def __iter__(self) -> Iterator[Record | None]:
        """Yield the records, and None for each blank line, so that each step is short. Raises `MissingExtra`."""
        try:
            for record in self._read(joined(self._pieces())):
                yield record if record is None or isinstance(record, BadRecord) else self._checked(record)
        except MissingExtra:
            raise
        except (InvalidFile, UnicodeDecodeError, *READ_ERRORS) as error:
            yield BadRecord(str(error), is_last=True)

    def _pieces(self) -> Iterator[bytes]:
        for piece in pieces_of(decompressed(self._file, self._format.compression)):
            self.size += len(piece)
            yield piece

    def _read(self, file: IO[bytes]) -> Iterator[Any]:
        if self._format.name == "CSV":
            return _csv_records(file, self._format)
        if self._format.name == "ION":
            return map(_of_ion, read_structs(file, "the object", _utf8, RECORD_SIZE_MAX))
        return _json_values(file)

    def _checked(self, record: Any) -> dict[str, Any]:
        if not isinstance(record, dict) or not isinstance(record.get("Item"), dict):
            raise InvalidFile("Expected 'Item' top level container")
        if self._format.members is not None and (unknown := record.keys() - self._format.members):
            raise InvalidFile(f"Unexpected top level field {min(unknown)[:100]!r}")
        return record


def _lines(file: IO[bytes]) -> Iterator[bytes]:
    return iter(partial(file.readline, RECORD_SIZE_MAX), b"")


def _json_values(file: IO[bytes]) -> Iterator[Any]:
    """Yield the values of JSON lines. A line may have several, and is then of any length."""
    decoder, rest = codecs.getincrementaldecoder("utf-8")(), ""
    for line in _lines(file):
        if not rest and line.count(b'"Item"') < 2:
            try:
                value = orjson.loads(line)
            except orjson.JSONDecodeError:
                pass
            else:
                yield () if value is None else value
                continue
        is_cut = len(line) == RECORD_SIZE_MAX and not line.endswith(b"\n")
        text, at, rest = rest + decoder.decode(line, final=not is_cut), 0, ""
        while found := _NOT_BLANK.search(text, at):
            try:
                fields, at = _DECODER.raw_decode(text, found.start())
                value = orjson.loads(text[found.start() : at])  # it refuses NaN and lone surrogates
            except (ValueError, RecursionError) as error:
                rest = text[found.start() :]
                if is_cut and len(rest) <= RECORD_SIZE_MAX:
                    break
                raise InvalidFile(f"This is not a line of JSON: {getattr(error, 'msg', error)}") from None
            if isinstance(value, dict) and sum(name == "Item" for name, _ in fields) > 1:
                raise InvalidFile("A record has the top level field 'Item' twice")
            yield () if value is None else value
        yield None
    if rest:
        raise InvalidFile("The object ends in the middle of an item")


def _utf8(file: IO[bytes]) -> Iterator[str]:
    return codecs.iterdecode(pieces_of(file), "utf-8")


def _of_ion(struct: Item) -> dict[str, Any]:
    """Return a record as JSON has it: only items and the values of expressions have types."""
    record: dict[str, Any] = {name: value.get("M", value.get("S", value)) for name, value in struct.items()}
    if "M" not in struct.get("Item", {}):
        record.pop("Item", None)
    if names := struct.get("ExpressionAttributeNames", {}).get("M"):
        record["ExpressionAttributeNames"] = {name: value.get("S", value) for name, value in names.items()}
    return record


def _csv_records(file: IO[bytes], format_: InputFormat) -> Iterator[Record | None]:
    header, types = format_.header, format_.key_types
    for row in _csv_rows(file, format_.delimiter):
        if row is None:
            yield None
        elif header is None:
            header = row
        elif len(row) != len(header):
            yield BadRecord(f"The row has {len(row)} columns, and the header has {len(header)}")
        else:
            cells = [(name, cell) for name, cell in zip(header, row, strict=True) if cell]
            item = {name: {types.get(name, "S"): cell} for name, cell in cells}
            lost = len(item) < len(cells) and [
                name for name, cell in cells if cell not in item[name].values()
            ]
            yield BadRecord(f"The header has two columns named {lost[0]!r}") if lost else {"Item": item}


def _csv_rows(file: IO[bytes], delimiter: str) -> Iterator[list[str] | None]:
    """Yield the rows of RFC 4180, and None for lines that end none. Python's reader would accept a quote within a bare cell."""
    between = re.escape(delimiter)
    cell = re.compile(rf'(?:"((?>[^"]++|"")*+)"|([^"{between}]*+))({between}|\Z)')
    lines: list[str] = []
    quotes = size = 0
    decoded = io.TextIOWrapper(file, "utf-8-sig", newline="")
    for line in iter(partial(decoded.readline, RECORD_SIZE_MAX), ""):
        lines.append(line)
        quotes, size = quotes + line.count('"'), size + len(line)
        if size >= RECORD_SIZE_MAX:
            raise InvalidFile(f"A row has more than {RECORD_SIZE_MAX >> 20} MB")
        if quotes % 2:
            yield None
            continue
        text = "".join(lines).removesuffix("\n").removesuffix("\r")
        yield _quoted_cells(text, cell) if quotes else text.split(delimiter) if text else None
        lines, quotes, size = [], 0, 0
    if lines:
        raise InvalidFile("A quote is not closed, or appears inside a cell without being doubled")


def _quoted_cells(text: str, cell: re.Pattern[str]) -> list[str]:
    cells, at = [], 0
    while found := cell.match(text, at):
        cells.append(found[2] if found[1] is None else found[1].replace('""', '"'))
        if not found[3]:
            return cells
        at = found.end()
    raise InvalidFile("A quote appears inside a cell without being doubled")
