"""Items in JSON files.

JSON lines are those of AWS's exports, `{"Item": {"id": {"S": "a"}}}`, and hold every item exactly. Plain ones are
`{"id": "a"}`. Reading accepts any sequence of records (`json_records`), arrays of them, and these containers:

    {"Items": […], "Count": 2}                        a page of Scan or Query
    {"orders": […], "carts": […]}                     BatchWriteItem's tables, also inside `RequestItems`
    {"DataModel": [{"TableName": …, "TableData": […], "TableFacets": [{"TableData": […]}]}]}       NoSQL Workbench
"""

import pickle
import re
import tempfile
from collections.abc import Callable, Iterable, Iterator
from typing import IO, Any, Final

import attrs
import orjson

from trinamo.formats.errors import InvalidFile
from trinamo.formats.lines import LINE_FORMATS
from trinamo.formats.streams import LINE_SIZE_MAX, PIECE_SIZE
from trinamo.item_files.changes import Change, ReadOptions, choose_table, listed
from trinamo.item_files.files import decoded
from trinamo.item_files.json_records import change_of, check_skipped, has_key, other_data
from trinamo.item_files.json_stream import JsonStream, TooLarge, repeated_names
from trinamo.item_files.values import Item, printable_json, to_plain_json

_PLAIN_ITEM_SIZE_MAX: Final = 4 << 20
"""A longer object is no item. In DynamoDB JSON no such limit is needed, because an array is never an attribute."""
_TABLES_MAX: Final = 10_000
_BY_TABLE: Final = ("RequestItems", "Responses")
_OBJECTS: Final = re.compile(r"\[\s*[{\]]")
_TABLES: Final = re.compile(
    r'\{\s*"[^"]{3,}"\s*:\s*\['
)  # the names of sets and lists are shorter than those of tables


@attrs.define(eq=False)
class _Table:
    """A table in a file. Its name may come after its items."""

    name: str
    is_guessed: bool = False
    """Whether it is only the name of an array, such as `rows`."""


_Record = tuple[_Table | None, Any, str]


def read_json(file: IO[bytes], name: str, options: ReadOptions) -> Iterator[Change]:
    """Yield the changes in a JSON file. Raises `FileError`."""
    walk = _Walk(JsonStream(decoded(file, name, options), name), options)
    try:
        for value, where in _of_one_table(walk, options):
            yield change_of(value, where, options)
    except RecursionError:
        raise InvalidFile(f"{walk.stream.where()}: it is nested too deeply") from None


def _of_one_table(walk: _Walk, options: ReadOptions) -> Iterator[tuple[Any, str]]:
    """Yield the records that are meant. Those of other tables wait on disk: the file's only table may have any name."""
    name, waiting, unnamed = walk.stream.name, 0, False
    with tempfile.SpooledTemporaryFile(PIECE_SIZE) as spool:
        for table, value, where in walk.records():
            unnamed |= table is None
            if table is None or table.name == options.table:
                yield value, where
            else:
                if isinstance(value, dict) and value.keys() & {"PutRequest", "DeleteRequest"}:
                    table.is_guessed = False
                pickle.dump((walk.tables[table], value, where), spool)
                waiting += 1
        tables, names = list(walk.tables), [table.name for table in walk.tables]
        if unnamed and (others := [each for each in names if each != options.table]):
            options.warn(f"{name}: skipped {listed(others)}")
        if all(table.is_guessed for table in walk.tables):
            options = attrs.evolve(options, may_have_items=False)
        chosen = (
            choose_table(list(dict.fromkeys(names)), name, options)
            if names and not unnamed
            else options.table
        )
        spool.seek(0)
        for _ in range(waiting):
            number, value, where = pickle.load(spool)
            if names[number] == chosen:
                yield value, where
            elif unnamed and tables[number].is_guessed:
                check_skipped([value], names[number], where, options)


class _Walk:
    """Finds the records in a file, and the tables that they belong to."""

    def __init__(self, stream: JsonStream, options: ReadOptions) -> None:
        self.stream = stream
        self.tables: dict[_Table, int] = {}
        self._named: dict[str, _Table] = {}
        self._options = options

    def records(self) -> Iterator[_Record]:
        for number, _ in enumerate(self.stream.documents()):
            yield from self._value(None, "", outermost=number == 0)

    def _value(self, table: _Table | None, place: str, *, outermost: bool = False) -> Iterator[_Record]:
        stream = self.stream
        first = stream.peek()
        where = stream.where() + place
        if first == "[":
            for number in stream.elements():
                yield from self._value(table, f", item {number}")
        elif first != "{" or table is not None:
            yield table, stream.value(), where
        else:
            try:
                value, length = stream.look(_PLAIN_ITEM_SIZE_MAX if self._options.plain else PIECE_SIZE)
            except TooLarge:
                pass
            else:
                if not self._is_container(value, outermost):
                    stream.skip(length)
                    yield table, value, where
                    return
                del value
            yield from self._container(where)

    def _is_container(self, value: dict[str, Any], outermost: bool) -> bool:
        if self._options.plain and (not self._options.key or has_key(value, self._options)):
            return False
        for name, held in value.items():
            match held:
                case list() if name in ("Items", "DataModel"):
                    return True
                case [{"PutRequest": _} | {"DeleteRequest": _}, *_]:
                    return True
                # Elsewhere it is an item that lacks the key, and has a list of maps.
                case [dict(), *_] if outermost and "KeySchema" not in value:
                    return not has_key(value, self._options)
                case dict() if name in _BY_TABLE and any(isinstance(each, list) for each in held.values()):
                    return self._options.plain or not held.keys() & {"L", "SS", "NS", "BS"}
        return False

    def _container(self, where: str) -> Iterator[_Record]:
        """Read an object member by member. It may turn out to be one large record."""
        stream = self.stream
        rest: dict[str, Any] = {}
        known = guessed = False
        room = LINE_SIZE_MAX
        for name in stream.members():
            in_item = self._options.plain and not (known or guessed) and has_key(rest, self._options)
            objects = not in_item and stream.begins_with(_OBJECTS)
            if name == "Items" and not in_item and stream.peek() == "[":
                known = True
                yield from self._value(None, "")
            elif name == "DataModel" and objects:
                known = True
                for _ in stream.elements():
                    yield from self._model(self._add(_Table("")))
            elif name in _BY_TABLE and not in_item and stream.begins_with(_TABLES):
                known = True
                for each in stream.members():
                    yield from self._value(self._table(each), "")
            elif objects:
                guessed = True
                yield from self._value(self._table(name, is_guessed=True), "")
            else:
                begin = stream.offset
                value = stream.value(room)
                if rest.setdefault(name, value) != value:
                    raise repeated_names([name], where)
                room -= stream.offset - begin + len(name)
                if room < 0:
                    raise InvalidFile(f"{where}: more than {LINE_SIZE_MAX >> 20} MB in one JSON value")
        if not (known or guessed):
            yield None, rest, where
            return
        for name in other_data(rest):
            check_skipped(rest[name], name, where, self._options)
        if skipped := other_data(rest) if known else list(rest):
            self._options.warn(
                f"{where}: only arrays of objects are read as items; skipped {listed(skipped)}"
            )

    def _model(self, table: _Table) -> Iterator[_Record]:
        """Read a table of NoSQL Workbench, or one of its facets."""
        from trinamo.templates.workbench import typed_item

        stream = self.stream
        for name in stream.members():
            if name == "TableData" and stream.peek() == "{":
                raise InvalidFile(f"{stream.where()}: TableData must be an array of items")
            if name == "TableData" and stream.peek() == "[":
                for _, item, where in self._value(table, ""):
                    yield table, item if self._options.plain else typed_item(item), where
            elif name == "TableFacets" and stream.peek() == "[":
                for _ in stream.elements():
                    yield from self._model(table)
            elif name == "TableName":
                table.name = str(stream.value())
            else:
                stream.value()

    def _table(self, name: str, *, is_guessed: bool = False) -> _Table:
        if name not in self._named:
            self._named[name] = self._add(_Table(name, is_guessed))
        return self._named[name]

    def _add(self, table: _Table) -> _Table:
        if len(self.tables) == _TABLES_MAX:
            raise InvalidFile(f"{self.stream.where()}: more than {_TABLES_MAX:,} tables")
        self.tables[table] = len(self.tables)
        return table


def write_json(items: Iterable[Item], file: IO[bytes], *, plain: bool) -> None:
    """Write items as JSON lines."""
    write_lines(items, file, _plain_line if plain else export_line("DYNAMODB_JSON"))


def write_lines(items: Iterable[Item], file: IO[bytes], line: Callable[[Item], bytes]) -> None:
    """Write a line for each item."""
    terminal = file.isatty()
    for item in items:
        file.write(printable_json(line(item).decode()).encode() if terminal else line(item))


def export_line(format_: str) -> Callable[[Item], bytes]:
    """Return the function that makes a line of an AWS export in this format."""
    line = LINE_FORMATS[format_].item
    return lambda item: line(orjson.dumps(item))


def _plain_line(item: Item) -> bytes:
    return to_plain_json(item).encode() + b"\n"
