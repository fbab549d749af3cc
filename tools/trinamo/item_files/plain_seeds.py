"""Tells a seed in plain JSON from one in DynamoDB JSON. A key is never a map, so the key of the first item decides."""

import io
from contextlib import suppress
from typing import Final

import attrs

from trinamo.formats.errors import FileError, InvalidFile
from trinamo.item_files.changes import Change, ReadOptions, listed
from trinamo.item_files.json_files import read_json
from trinamo.item_files.keys import item_in
from trinamo.item_files.values import AttributeValue

_BARE: Final = {"S", "N", "B"}
_CONTENT_OF_TYPE: Final = {
    **dict.fromkeys(("S", "B"), ("S",)),
    **dict.fromkeys(("BOOL", "NULL"), ("BOOL",)),
    **dict.fromkeys(("L", "SS", "NS", "BS"), ("L",)),
    "N": ("S", "N"),
    "M": ("M",),
}
"""For each type of DynamoDB JSON, the types that its content has if it is read as plain JSON."""


def is_plain(content: bytes, name: str, options: ReadOptions) -> bool:
    """Return whether a JSON file has plain items. Raises `InvalidFile` if its first item could be of either kind."""

    def first_change(*, plain: bool) -> Change | None:
        return next(read_json(io.BytesIO(content), name, attrs.evolve(options, plain=plain)), None)

    # DynamoDB JSON comes first, because a page of such items may have a member with the key's name.
    with suppress(FileError):
        typed = first_change(plain=False)
        if typed is None or options.key[0] in item_in(typed):
            return False
    try:
        first = first_change(plain=True)
    except FileError:
        return False  # the caller reads the file again, and reports the error
    if first is None:
        return False
    item = item_in(first)
    bare_keys = [key for key in options.key if item.get(key, {}).keys() & _BARE]
    if options.key[0] not in bare_keys:
        return False
    others = [attribute for attribute in item if attribute not in bare_keys]
    if others and all(_looks_typed(item[attribute]) for attribute in others):
        raise InvalidFile(
            f"{first.where}: this item is ambiguous: its key {listed(bare_keys)} is plain JSON, but its other values "
            f"({listed(others)}) look like DynamoDB JSON; give the key its type, or start the file with a plain item"
        )
    return True


def _looks_typed(value: AttributeValue) -> bool:
    members = value.get("M", {})
    if len(members) != 1:
        return False
    [(code, content)] = members.items()
    return any(each in content for each in _CONTENT_OF_TYPE.get(code, ()))
