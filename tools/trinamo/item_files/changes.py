"""What all readers take, yield and raise."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

import attrs
import orjson

from trinamo.formats.errors import FileError, InvalidFile
from trinamo.item_files.values import Item
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.limits import ITEM_SIZE_MAX
from trinamo.model.values.validation import read_attributes

_NAMES_SHOWN_MAX: Final = 12


class WrongOptions(FileError):
    """The options do not fit the file, or leave open which part of it is meant."""


@attrs.frozen
class ReadOptions:
    """What is known about a file, and about the table that its items are for."""

    table: str | None = None
    """Chooses among the tables of a file that has several."""
    table_required: bool = attrs.field(default=False, kw_only=True)
    """Whether the only table of a file must have that name too."""
    may_have_items: bool = attrs.field(default=False, kw_only=True)
    """Whether the table may have items, which a file that is meant for another table would replace or delete."""
    key: tuple[str, ...] = ()
    """The names of the table's key. They tell a header from a title, and an item from what surrounds it."""
    key_types: Mapping[str, str] = attrs.Factory(dict)
    """The types of the keys of the table and its indexes."""
    plain: bool = False
    encoding: str | None = None
    warn: Callable[[str], None] = lambda message: None
    """Is told what was skipped or guessed."""
    ttl_attribute: Callable[[], str] = attrs.field(default=lambda: "", kw_only=True)
    """Returns the table's TTL attribute, or ''. It may cost a request."""
    is_seed: bool = False
    """Whether `--init` or a test reads the file."""

    def flag(self, name: str) -> str:
        """Return how a message names a flag that only `trinamo import` has."""
        return f"`trinamo import {name}`" if self.is_seed else name


@attrs.frozen
class Change:
    """A write for BatchWriteItem, and the place in a file that it was read from."""

    write: dict[str, Any]
    where: str
    is_explicit: bool = False
    """Whether the file says that it changes an existing item, as a deletion and an incremental export do."""


def put(item: Item, where: str) -> Change:
    return Change({"PutRequest": {"Item": item}}, where)


def new_image(item: Item, where: str) -> Change:
    return Change({"PutRequest": {"Item": item}}, where, is_explicit=True)


def delete(key: Item, where: str) -> Change:
    return Change({"DeleteRequest": {"Key": key}}, where, is_explicit=True)


def request_size(value: Any, where: str) -> int:
    """Return the size of a value in a request. Raises `InvalidFile` if no request can hold it."""
    return len(encoded(value, where))


def encoded(value: Any, where: str) -> bytes:
    """Return a value as it is in a request. Raises `InvalidFile` if no request can hold it."""
    try:
        return orjson.dumps(value)
    except TypeError as error:
        cause = (
            "it is nested too deeply" if "Recursion" in str(error) else "it contains half of a surrogate pair"
        )
        raise InvalidFile(f"{where}: {cause}") from None


def canonical_item(item: Item) -> Item:
    """Return an item as a table stores it. Raises `ValueError` if no table would accept it."""
    try:
        checked = read_attributes(orjson.loads(orjson.dumps(item)))  # it changes its argument
    except (ApiError, orjson.JSONEncodeError) as error:
        raise ValueError(_malformed_attribute(item) or str(error)) from None
    if checked.error is not None:
        raise ValueError(checked.error.text)
    if checked.size > ITEM_SIZE_MAX:
        raise ValueError(f"this item is larger than DynamoDB's limit of {ITEM_SIZE_MAX >> 10} KB")
    return checked.tree


def _malformed_attribute(item: Item) -> str | None:
    """Return the API's error with the attribute's name, which the API omits."""
    for name, value in item.items():
        try:
            read_attributes({name: orjson.loads(text := orjson.dumps(value))})
        except orjson.JSONEncodeError:
            return None
        except ApiError as error:
            is_buffer = b'"type":"Buffer"' in text
            reason = "write binary as a string in base64, not as a Buffer of Node.js" if is_buffer else error
            return f"the attribute {listed([name])} is not valid: {reason}"
    return None


def rejection(item: Item) -> str | None:
    """Return why no table would accept an item."""
    try:
        canonical_item(item)
    except ValueError as error:
        return str(error)
    return None


def listed(names: Iterable[str]) -> str:
    """Return names for a message, shortened if they are many or long."""
    shown = [name if len(name) <= 60 else f"{name[:59]}…" for name in names]
    more = len(shown) - _NAMES_SHOWN_MAX
    return ", ".join(shown[:_NAMES_SHOWN_MAX]) + (f" and {more:,} more" if more > 0 else "")


def choose_table(names: list[str], name: str, options: ReadOptions) -> str:
    """Return which of the tables in the file `name` is meant, and warn of the others. Raises `WrongOptions`."""
    if len(names) == 1 and (names[0] == options.table or not options.table_required):
        if names[0] != options.table and options.may_have_items:
            raise WrongOptions(
                f"{name} is for the table {listed(names)}, and {options.table} already has items:"
                f" to import it anyway, name the file's table with {options.flag('--from')}"
            )
        return names[0]
    if options.table is None or options.table not in names:
        raise WrongOptions(f"{name} has the tables {listed(names)}: choose one with {options.flag('--from')}")
    options.warn(f"{name}: skipped the items of {listed(each for each in names if each != options.table)}")
    return options.table
