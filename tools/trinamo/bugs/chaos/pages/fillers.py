"""Makes up items like one that a read has returned, so that a test with one item can show what the code does with many.

Fillers appear only in responses, and never in a table. The code may fail on a value that was made up, which proves nothing.
"""

import base64
import re
from collections.abc import Collection
from decimal import Context, Decimal
from enum import Enum, auto
from typing import Any, Final

from trinamo.base import Tree
from trinamo.bugs.chaos.records.times import ISO_YEAR

_NUMBERS: Final = Context(prec=38)  # DynamoDB
_DIGITS: Final = re.compile(r"\d{1,18}$")
_HEX: Final = re.compile(r"(?<=[0-9a-f]{8})[0-9a-f]{4}$")
"""The last four digits of a hex ID, such as a UUID."""


class Likeness(Enum):
    """How a filler differs from its model. The more it does, the more it can show, and the more likely the code rejects it."""

    COPY = auto()
    """Nothing differs."""
    OTHER_KEY = auto()
    """Also the attributes that the key contains differ, such as `id` for the key `USER#id`."""
    OTHER_VALUES = auto()
    """All scalar attributes differ, unless the request fixes them."""


def filler(
    model: Tree, number: int, likeness: Likeness, key: Collection[str], fixed: Collection[str]
) -> Tree:
    """Return a filler like the item `model`. Fillers are numbered from 1, and `number` decides how their values differ.

    `key` names the key attributes. `fixed` names those that the request compares with one value, so no filler may change them.
    """
    if likeness is Likeness.COPY:
        return model
    to_vary = [name for name in model if name not in fixed]
    if likeness is Likeness.OTHER_KEY:
        key_texts = [_text(model[name]) for name in to_vary if name in key]
        to_vary = [
            name
            for name in to_vary
            if _text(model[name]) and any(_text(model[name]) in text for text in key_texts)
        ]
    return model | {name: varied(model[name], number) for name in to_vary}


def varied(value: Tree, number: int) -> Tree:
    """Return another scalar of the same form, which depends on `number`. A collection or a null stays as it is."""
    ((code, content),) = value.items()
    if code == "N":
        return {code: str(_NUMBERS.add(Decimal(content), number))}
    if code == "BOOL":
        return {code: not content}
    if code == "B":
        return {code: base64.b64encode(base64.b64decode(content) + b"%d" % number).decode()}
    return {code: _varied_text(content, number)} if code == "S" else value


def _varied_text(text: str, number: int) -> str:
    """Change a year, the end of a hex ID, or trailing digits, so that code can still parse the text. Else append the number."""
    for pattern, base, form in (ISO_YEAR, 10, "d"), (_HEX, 16, "x"), (_DIGITS, 10, "d"):
        if found := pattern.search(text):
            changed = format(int(found[0], base) + number, f"0{len(found[0])}{form}")
            return text[: found.start()] + changed + text[found.end() :]
    return f"{text}{number}"


def _text(value: dict[str, Any]) -> str:
    return str(value.get("S") or value.get("N") or value.get("B") or "")
