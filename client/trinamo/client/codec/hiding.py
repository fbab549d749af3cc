"""Tells a serializer that hides a value, such as a hash or a mask, from one that only formats it. Pure.

These are guesses, for a serializer that fails or whose output its class cannot read. A `Converter` needs them only
where it cannot run.
"""

import dataclasses
import datetime
import enum
import json
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Set
from typing import Any, Final

from trinamo.client.codec.errors import NotAnAttribute
from trinamo.client.codec.plain import AttributeValue, from_attribute
from trinamo.client.codec.shape import Shape, Shapes

_TOKEN: Final = re.compile(r"(?!.*://)[\w+/=$.,:-]{32,}", re.ASCII)  # as long as MD5 in hex, and no URL
_SEPARATORS: Final = re.compile(r"[:$|#;.]")
_FIELDS: Final = re.compile(r"[\w+/=:$|#;.-]+", re.ASCII)
_WORD: Final = re.compile(r"[^\W_]+")
_JSON_ESCAPES: Final = re.compile(r'(?:\\u[0-9a-fA-F]{4}|\\["\\/bfnrt])+')
_DISTINCT_LENGTH: Final = 8  # a hash may contain a shorter text by chance
_PREFIX_LENGTH: Final = len("gAAAA")  # as in each token of Fernet
_DIGEST_BYTES_MIN: Final = 16
_SECONDS_LENGTH: Final = len("20000101120000")  # formats of a time differ after its seconds


def is_digest(value: Any, output: AttributeValue) -> bool:
    """Return whether an output has new bytes or a new long token, as a hash or a ciphertext does."""
    return _has_new_token(value, from_attribute(output))


def _has_new_token(value: Any, output: Any) -> bool:
    given = [_letters(each) for each in _leaves(value)]
    given.append("".join(given))  # a joined list is as long as a token
    times = [each for each in _leaves(value) if isinstance(each, datetime.datetime)]
    given += [f"{each:%Y%m%dt%H%M%S}" for each in times]  # ISO 8601 with microseconds is as long as a token
    outputs = [each for each in _leaves(output) if is_token(each)]
    tokens = [_letters(each) for each in outputs if not _is_joined(each, value)]
    return any(not any(_repeats(token, text) for text in given) for token in tokens)


def reject_hashing(label: str, value: Any, changed: Any) -> None:
    """Raise for a value that its class hashes at each read. Only the plain value would be read back right."""
    if _has_new_token(value, changed):
        raise NotAnAttribute(
            f"the code of {label} hashes each value that it gets, so an update could only store the plain value."
            " Hash with a Converter. Or hash the value yourself, and write without the class"
        )


def looks_like(stored: str | bytes, output: Any) -> bool:
    """Return whether a stored value may come from a converter. `output` is what that makes of a short value."""
    if isinstance(stored, bytes):
        return isinstance(output, bytes) and len(stored) >= len(output) >= _DIGEST_BYTES_MIN
    if not isinstance(output, str) or len(stored) < len(output):
        return False
    if len(output) >= _DISTINCT_LENGTH and stored[:_PREFIX_LENGTH] == output[:_PREFIX_LENGTH]:
        return True
    separators = _SEPARATORS.findall(output)  # as in "v2:nonce:ciphertext"
    if separators and separators == _SEPARATORS.findall(stored) and _FIELDS.fullmatch(stored):
        return True
    # A ciphertext in Base64 has capitals, and a token in hexadecimal digits has none.
    return is_token(stored) and is_token(output) and stored.islower() == output.islower()


def hides_text(shape: Shape, value: Any, output: AttributeValue | None) -> bool:
    """Return whether a value has text or bytes that an output does not show, apart from case and punctuation."""
    is_literal = isinstance(value, str) and shape.holds(value) and not shape.holds(value + "\0")
    if is_literal:  # like an enum's member, it is in the source and no secret
        return False
    outputs = [] if output is None else list(_leaves(from_attribute(output)))
    shown = "\0".join("".join(map(_letters, form)) for form in (outputs, map(_unescaped, outputs)))
    texts = [each for each in _leaves(value) if isinstance(each, str | bytes)]
    return any(_letters(each) not in shown for each in texts if not isinstance(each, enum.Enum))


def replaced_parts(
    codec: Shapes, value: Any, stored: AttributeValue, converted: AttributeValue
) -> tuple[list[Any], AttributeValue]:
    """Return the parts of a value that only `stored` has, and a list of what only `converted` has."""
    before, after = (list(_leaves(from_attribute(each))) for each in (stored, converted))
    surplus = Counter(map(repr, before))  # `mapping` passes values through that cannot be hashed
    surplus.subtract(map(repr, after))
    parts = [
        each for each in _leaves(value) if any(surplus[repr(form)] > 0 for form in _plain_forms(codec, each))
    ]
    return parts, codec.value([each for each in after if surplus[repr(each)] < 0])


def _plain_forms(codec: Shapes, value: Any) -> list[Any]:
    try:
        return list(_leaves(from_attribute(codec.value(value))))
    except NotAnAttribute:  # such as a URL
        return [str(value)]


def is_token(value: Any) -> bool:
    """Return whether a value is bytes, or a long text that has only the characters of a hash."""
    if isinstance(value, str):
        return _TOKEN.fullmatch(value) is not None
    return isinstance(value, bytes)


def _is_joined(token: str | bytes, value: Any) -> bool:
    """Return whether a token has the words of several values, in any order."""
    texts = [str(getattr(each, "value", each)) for each in _leaves(value)]
    if isinstance(token, bytes) or len(texts) < 2:
        return False
    return set(_WORD.findall(token.casefold())) == set(_WORD.findall(" ".join(texts).casefold()))


def _unescaped(value: Any) -> Any:
    if not isinstance(value, str):
        return value
    return _JSON_ESCAPES.sub(lambda found: json.loads(f'"{found[0]}"'), value)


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
