"""Turns one JSON object into a change.

The object is an item, or wraps one: `Item` as in exports and GetItem, `NewImage` or only `Keys` as in incremental
exports, `PutRequest` or `DeleteRequest` as in BatchWriteItem.
"""

from collections.abc import Callable, Collection
from typing import Any, Final

from trinamo.formats.errors import InvalidFile
from trinamo.item_files.changes import Change, ReadOptions, delete, listed, new_image, put
from trinamo.item_files.values import TYPES, Item, NotPlainJson, buffer_in, check_item, to_item

_OTHER_SPELLINGS: Final = {code.lower(): code for code in TYPES} | {"nullvalue": "NULL"}
_NEVER_ITEMS: Final = (
    *("LastEvaluatedKey", "ConsumedCapacity", "ResponseMetadata", "$metadata", "@metadata"),
    *("UnprocessedKeys", "ModelMetadata"),
)
"""The objects that responses and models have beside their items."""
_OF_CHANGES: Final = ("Keys", "OldImage", "Metadata")
"""The objects that the record of an incremental export has beside its item."""
_NOT_ITEMS: Final = {
    (
        "Table",
        "KeySchema",
        "Resources",
    ): "this declares a table, which `trinamo dev --init` reads: if items follow, remove it",
    ("Put", "Update", "Delete", "ConditionCheck"): "this is a transaction: `trinamo item transact` reads it",
}


def has_key(value: dict[str, Any], options: ReadOptions) -> bool:
    """Return whether an object has the table's partition key, and so is an item itself."""
    held = value.get(options.key[0]) if options.key else None
    if isinstance(held, dict) and len(held) == 1 and held.keys() <= TYPES | {"$B"}:
        [held] = held.values()
    return isinstance(held, str)


def other_data(members: dict[str, Any], known: Collection[str] = ()) -> list[str]:
    """Return the names of the members beside items that may have items too."""
    return [
        name
        for name, each in members.items()
        if each and isinstance(each, dict | list) and name not in _NEVER_ITEMS and name not in known
    ]


def check_skipped(value: Any, name: str, where: str, options: ReadOptions) -> None:
    """Raise `InvalidFile` if a member that is not read contains an item. Anything else only describes the items.

    Any object may have a member with the key's name, so an item in plain JSON counts only in an array.
    """
    waiting = [(value, False)]
    for each, is_in_array in waiting:
        if isinstance(each, list):
            waiting += ((element, True) for element in each)
        elif isinstance(each, dict):
            waiting += ((member, False) for member in each.values())
            is_cursor = each.keys() <= {*options.key, *options.key_types}
            is_keyed = has_key(each, options) and not is_cursor
            if is_keyed and (isinstance(each[options.key[0]], dict) or (options.plain and is_in_array)):
                raise InvalidFile(
                    f"{where}: {listed([name])} contains an item that would not be read:"
                    " move it to the other items, or remove it"
                )


def change_of(value: Any, where: str, options: ReadOptions) -> Change:
    """Return the change that a JSON value stands for. Raises `InvalidFile`."""
    if not isinstance(value, dict):
        raise InvalidFile(f"{where}: an item must be a JSON object")
    try:
        if not has_key(value, options) and (options.key or not options.plain):
            return _unwrapped(value, where, options)
        return put(_item(value, options), where)
    except NotPlainJson as error:
        raise InvalidFile(f"{where}: {error}{_advice_on_plain(options)}") from None


def _advice_on_plain(options: ReadOptions) -> str:
    if options.plain:
        return ""
    if options.is_seed:
        return f"; a seed is plain JSON only if its first item has the key {options.key[0]} as a string or number"
    return "; plain JSON needs --plain"


def _unwrapped(value: dict[str, Any], where: str, options: ReadOptions) -> Change:
    change: Callable[[Item, str], Change]
    wrapper: str | None
    match value:
        case {"PutRequest": {"Item": held}}:
            change, wrapper = put, "PutRequest"
        case {"Item": held}:
            change, wrapper = put, "Item"
        case {"NewImage": held}:
            change, wrapper = new_image, "NewImage"
        case {"DeleteRequest": {"Key": held}}:
            change, wrapper = delete, "DeleteRequest"
        case {"Keys": held} if not options.plain:
            change, wrapper = delete, "Keys"
        case _:
            change, wrapper, held = put, None, value
    try:
        item = _item(held, options)
    except NotPlainJson as error:
        if "eventName" in value and isinstance(value.get("dynamodb"), dict):
            raise InvalidFile(f"{where}: this is a stream record, not an item") from None
        for names, what in _NOT_ITEMS.items():
            if any(isinstance(value.get(name), dict | list) for name in names):
                raise InvalidFile(f"{where}: {what}") from None
        try:
            return put(_item(value, options), where)  # one of its attributes has the name of a wrapper
        except NotPlainJson:
            if options.key and isinstance(held, dict) and options.key[0] not in held:
                raise InvalidFile(
                    f"{where}: the item lacks the key {options.key[0]}; it has {listed(held)}"
                ) from None
            raise error from None
    if wrapper and len(value) > 1 and (skipped := other_data(value, (wrapper, *_OF_CHANGES))):
        for name in skipped:
            check_skipped(value[name], name, where, options)
        options.warn(f"{where}: read {wrapper}, and skipped {listed(skipped)}")
    return change(item, where)


def _item(value: Any, options: ReadOptions) -> Item:
    if options.plain and isinstance(value, dict):
        if options.is_seed:  # serverless-dynamodb stores these attributes as binary, and no nested ones
            value = {
                name: each if (held := buffer_in(each)) is None else {"$B": held}
                for name, each in value.items()
            }
        return to_item(value)
    try:
        check_item(value)
    except NotPlainJson:
        if not isinstance(value, dict):
            raise
        value = {name: _respelled(each) for name, each in value.items()}
        check_item(value)
    item: Item = value
    return item


def _respelled(value: Any) -> Any:
    """Return a value in DynamoDB JSON that Data Pipeline (`{"s": "a"}`) or an SDK (`{"S": "a", "N": null}`) wrote."""
    if not isinstance(value, dict):
        return value
    present = [(name, held) for name, held in value.items() if held is not None]
    if len(present) != 1 or not all(name.lower() in _OTHER_SPELLINGS for name in value):
        return value
    [(name, held)] = present
    code = _OTHER_SPELLINGS[name.lower()]
    if code == "L" and isinstance(held, list):
        held = [_respelled(each) for each in held]
    elif code == "M" and isinstance(held, dict):
        held = {name: _respelled(each) for name, each in held.items()}
    return {code: held}
