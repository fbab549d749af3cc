"""The index and the key of a request, as short texts for people. The request has not been validated."""

import re
from collections.abc import Sequence
from typing import Any, Final

import orjson

from trinamo.access.accesses import Access, Action
from trinamo.access.statements import attributes_of

VALUE_LENGTH_MAX: Final = 120
TEXT_LENGTH_MAX: Final = 400

_PLACEHOLDER: Final = re.compile(r"[#:]\w+")
_EXPRESSION_LENGTH_MAX: Final = 4_096  # DynamoDB


def index_text(parts: Sequence[Access]) -> str | None:
    """Return the names of the indexes that a request reads."""
    names = dict.fromkeys(part.index for part in parts if part.index is not None)
    return _shortened(", ".join(names), TEXT_LENGTH_MAX) or None


def key_text(parts: Sequence[Access], key_names: Sequence[str]) -> str | None:
    """Return the key of the first item and the number of other items, or the key condition of a Query.

    `key_names` are the key attributes of the first table. Without them, the key of a put or a statement is unknown.
    """
    text = _key_of(parts[0], key_names) if parts else ""
    if len(parts) > 1:
        text = f"{text} and {len(parts) - 1} more" if text else f"{len(parts)} items"
    return text or None


def _key_of(part: Access, key_names: Sequence[str]) -> str:
    if part.statement is None and part.action is Action.SELECT:
        return _key_condition(part)
    attributes = attributes_of(part)
    is_key = part.statement is None and part.action is not Action.PUT
    # The equalities of a statement that reads an index name the key of that index.
    names = attributes if (is_key and not key_names) or part.index is not None else key_names
    pairs = [f"{name} = {_value_text(attributes[name])}" for name in names if name in attributes]
    return _shortened(", ".join(pairs), TEXT_LENGTH_MAX)


def _key_condition(part: Access) -> str:
    expression = part.members.get("KeyConditionExpression")
    if not isinstance(expression, str):
        return ""

    def replaced(found: re.Match[str]) -> str:
        is_name = found[0].startswith("#")
        given = part.members.get("ExpressionAttributeNames" if is_name else "ExpressionAttributeValues")
        value = given.get(found[0]) if isinstance(given, dict) else None
        if is_name:
            return value[:VALUE_LENGTH_MAX] if isinstance(value, str) else found[0]
        return found[0] if value is None else _value_text(value)

    text = _PLACEHOLDER.sub(replaced, " ".join(expression[:_EXPRESSION_LENGTH_MAX].split()))
    return _shortened(text, TEXT_LENGTH_MAX)


def _value_text(value: Any) -> str:
    match value:
        case {"S": str(text)}:
            return orjson.dumps(_shortened(text, VALUE_LENGTH_MAX)).decode()
        case {"N": str(text)} | {"B": str(text)}:
            return _shortened(text, VALUE_LENGTH_MAX)
    return "?"


def _shortened(text: str, length: int) -> str:
    """Leave out the middle, since the keys of one table tend to differ at both ends."""
    return text if len(text) <= length else f"{text[: length // 2]}…{text[1 - length // 2 :]}"
