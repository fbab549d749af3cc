"""Tags: keys and values that users attach to tables and streams.

A stream is given by its label, the table itself by None. Only the latest stream of a table has tags.

In realistic mode a change takes `CHANGE_S`. Meanwhile the former tags are listed, and other changes are refused.
"""

import unicodedata
from collections.abc import Iterable, Sequence
from typing import Final

import attrs

from trinamo.model.requests.errors import ApiError, limit_exceeded, validation
from trinamo.model.requests.limits import TAG_KEY_LENGTH_MAX, TAG_VALUE_LENGTH_MAX, TAGS_MAX, TAGS_SIZE_MAX
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.tables.specs import StreamTags, TableSpec, Tag, TagChange

CHANGE_S: Final = 1.5  # observed: mostly 1.5 to 1.8 s

# Without constraints: the errors of tags have texts of their own.
TAGS: Final = Member("Tags", List(Structure("Tag", Member("Key", String()), Member("Value", String()))))

_RESERVED: Final = "aws:"
_PUNCTUATION: Final = "+-=._:/@"


# --- checks of a request


def tags(given: list[Request]) -> tuple[Tag, ...]:
    """Return the tags of a request. Raises `ApiError` for invalid ones."""
    _check_count(len(given))
    found: dict[str, Tag] = {}
    for tag in given:
        key, value = tag.get("Key"), tag.get("Value")
        key = _valid_key(key)
        if value is None or not _is_text(value, TAG_VALUE_LENGTH_MAX):
            raise _invalid("Value", value)
        if key in found:
            raise validation(f"Duplicate Tag Keys provided as input: Duplicate Tag Key found {key}")
        found[key] = Tag(key, value)
    _check_size(_size(found.values()))
    return tuple(found.values())


def check_keys(keys: Sequence[str], stored: Iterable[Tag]) -> None:
    """Check the keys of tags to remove. One that is `stored` is valid, since earlier releases accepted more."""
    _check_count(len(keys))
    known = {tag.key for tag in stored}
    for key in keys:
        if key not in known:
            _valid_key(key)


def _valid_key(key: str | None) -> str:
    if not key or not _is_text(key, TAG_KEY_LENGTH_MAX):
        raise _invalid("Key", key)
    if key.lower().startswith(_RESERVED):
        raise validation(f"Tag Key cannot be prefixed with {_RESERVED}, Key: {key}")
    return key


def _is_text(text: str, length_max: int) -> bool:
    """Whether a text has only letters, numbers, blanks and some punctuation, and is not too long."""
    return len(text) <= length_max and all(
        character in _PUNCTUATION or unicodedata.category(character)[0] in "LNZ" for character in text
    )


def _invalid(part: str, text: str | None) -> ApiError:
    return validation(f"The Tag {part} provided is invalid, {part}: {'null' if text is None else text}")


def _check_count(count: int) -> None:
    if count > TAGS_MAX:
        raise validation("Number of Tags exceed the current limit for the provided ResourceArn")


def _size(found: Iterable[Tag]) -> int:
    return sum(len(tag.key.encode()) + len(tag.value.encode()) for tag in found)


def _check_size(size: int) -> None:
    if size > TAGS_SIZE_MAX:
        raise validation(f"Tag set size {size} bytes is above max size limit of {TAGS_SIZE_MAX} bytes")


# --- reading and changing


def tags_of(spec: TableSpec, stream: str | None = None) -> tuple[Tag, ...]:
    """Return the tags of a table, or of its stream."""
    if stream is None:
        return spec.tags
    stored = spec.stream_tags
    return stored.tags if stored is not None and stored.stream == stream else ()


def listed_tags(spec: TableSpec, stream: str | None, now: float) -> tuple[Tag, ...]:
    """Return the tags as ListTagsOfResource has them: the former ones during a change."""
    change = change_in_progress(spec, now)
    return change.former if change is not None and change.stream == stream else tags_of(spec, stream)


def change_in_progress(spec: TableSpec, now: float) -> TagChange | None:
    """Return the change of tags that is not yet complete."""
    change = spec.changes.tags
    return change if change is not None and abs(now - change.at) < CHANGE_S else None  # clocks may differ


def with_tags(spec: TableSpec, stream: str | None, new: Sequence[Tag], now: float | None) -> TableSpec:
    """Return the spec with more tags, which replace those with the same keys. Raises `ApiError`.

    With `now` the change takes time.
    """
    old = tags_of(spec, stream)
    merged = tuple({tag.key: tag for tag in (*old, *new)}.values())
    _check_count(len(merged))
    if _size(merged) > _size(old):  # earlier releases stored larger sets
        _check_size(_size(merged))
    return _replaced(spec, stream, merged, new, now)


def without_tags(spec: TableSpec, stream: str | None, keys: Sequence[str], now: float | None) -> TableSpec:
    """Return the spec without the tags of these keys, if it has any. With `now` the change takes time."""
    return _replaced(
        spec, stream, tuple(tag for tag in tags_of(spec, stream) if tag.key not in keys), (), now
    )


def _replaced(
    spec: TableSpec, stream: str | None, new: tuple[Tag, ...], sent: Sequence[Tag], now: float | None
) -> TableSpec:
    old = former = tags_of(spec, stream)
    running = None if now is None else change_in_progress(spec, now)
    if running is not None and running.stream == stream:
        former = running.former
        written = set(old) - set(former)
        if not written or not written <= set(sent):
            raise limit_exceeded(f"Subscriber limit exceeded: Table tags are being updated: {spec.name}")
    if new == old:
        return spec
    changes = attrs.evolve(spec.changes, tags=None if now is None else TagChange(now, stream, former))
    if stream is None:
        return attrs.evolve(spec, tags=new, changes=changes)
    return attrs.evolve(spec, stream_tags=StreamTags(stream, new), changes=changes)
