"""Explains why a target rejects an item that the source has.

An item that is older than a GSI may have any value in that index's key. It stays in its table, but cannot be written again.
"""

import base64
from collections.abc import Sequence
from typing import Final

import orjson

from trinamo.copying.definitions import Table
from trinamo.copying.items import Item, ItemState

_KEY_SIZE_MAX: Final = {"HASH": 2048, "RANGE": 1024}  # DynamoDB's limits, in bytes
_GLOBAL: Final = "GlobalSecondaryIndexes"
_LOCAL: Final = "LocalSecondaryIndexes"


def explain_conflict(target: Table, states: Sequence[ItemState]) -> str | None:
    """Return the cause and the remedy for the first item with an invalid index key, or None if there is no such item."""
    for key, item in states:
        for kind in _LOCAL, _GLOBAL:
            conflicts = _conflicts(target, kind, item or {})
            if not conflicts:
                continue
            indexes = ", ".join(conflicts)
            remedy = (
                f"delete {indexes} in the target with UpdateTable, resume the copy, and add {indexes} again after it ends"
                if kind == _GLOBAL
                else "delete the table in the target, and copy it again"  # an LSI cannot be deleted
            )
            return (
                f"{target.name} in the target rejects the item {orjson.dumps(key).decode()}, because its value of"
                f" {', '.join(sorted(set(conflicts.values())))} is not a valid key of the index {indexes}. Correct such"
                f" items in the source and resume the copy. To keep them unchanged, {remedy}"
            )
    return None


def _conflicts(target: Table, kind: str, item: Item) -> dict[str, str]:
    """Return an invalid key attribute of the item for each index that has one."""
    found = {}
    for index in target.described.get(kind) or ():
        for part in index["KeySchema"]:
            name = part["AttributeName"]
            if name not in item:
                continue
            code = target.schema.types.get(name)
            content = item[name].get(code, "")
            size = len(base64.b64decode(content) if code == "B" else content.encode())
            if not 0 < size <= _KEY_SIZE_MAX[part["KeyType"]]:
                found[index["IndexName"]] = name
    return found
