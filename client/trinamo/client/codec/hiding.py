"""Tells a serializer that hides a value, such as a hash or a mask, from one that only formats it. Pure.

These are guesses, for a serializer that fails or whose output its class cannot read. A `Converter` needs none of them.
"""

import dataclasses
import datetime
import enum
import re
from collections.abc import Iterator, Mapping, Set
from typing import Any, Final

from trinamo.client.codec.plain import AttributeValue, from_attribute
from trinamo.client.codec.shape import Shape

_TOKEN: Final = re.compile(r"(?!.*://)[\w+/=$.,:-]{32,}", re.ASCII)  # as long as MD5 in hex, and no URL
_DISTINCT_LENGTH: Final = 8  # a hash may contain a shorter text by chance
_SECONDS_LENGTH: Final = len("20000101120000")  # formats of a time differ after its seconds


def is_digest(value: Any, output: AttributeValue) -> bool:
    """Return whether an output has new bytes or a new long token, as a hash or a ciphertext does."""
    given = [_letters(each) for each in _leaves(value)]
    tokens = [_letters(each) for each in _leaves(from_attribute(output)) if _is_token(each)]
    return any(not any(_repeats(token, text) for text in given) for token in tokens)


def hides_text(shape: Shape, value: Any, output: AttributeValue | None) -> bool:
    """Return whether a value has text or bytes that an output does not show, apart from case and punctuation."""
    is_literal = isinstance(value, str) and shape.holds(value) and not shape.holds(value + "\0")
    if is_literal:  # like an enum's member, it is in the source and no secret
        return False
    shown = "" if output is None else "".join(map(_letters, _leaves(from_attribute(output))))
    texts = [each for each in _leaves(value) if isinstance(each, str | bytes)]
    return any(_letters(each) not in shown for each in texts if not isinstance(each, enum.Enum))


def _is_token(value: Any) -> bool:
    if isinstance(value, str):
        return _TOKEN.fullmatch(value) is not None
    return isinstance(value, bytes)


def _repeats(token: str, text: str) -> bool:
    return text in token if len(text) >= _DISTINCT_LENGTH else text == token


def _letters(value: Any) -> str:
    """Return the text of a value without case and punctuation, unless it has only punctuation."""
    if isinstance(value, bytes):
        return value.hex()
    text = str(getattr(value, "value", value)).casefold()
    letters = "".join(filter(str.isalnum, text)) or text
    return letters[:_SECONDS_LENGTH] if isinstance(value, datetime.date) else letters


def _leaves(value: Any) -> Iterator[Any]:
    """Iterate over the single values in objects and containers."""
    if hasattr(value, "get_secret_value"):
        value = str(value.get_secret_value())
    elif dataclasses.is_dataclass(value):
        value = [getattr(value, each.name, None) for each in dataclasses.fields(value)]
    elif hasattr(value, "__pydantic_fields_set__"):
        value = vars(value)
    if isinstance(value, Mapping):
        value = list(value.values())
    if isinstance(value, list | tuple | Set):
        for each in value:
            yield from _leaves(each)
    else:
        yield value
