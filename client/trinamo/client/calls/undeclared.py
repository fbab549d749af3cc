"""Notices a put of a class whose reads have ignored attributes of the same table. Entities have their own check."""

import functools
import inspect
from collections.abc import Callable
from types import FunctionType
from typing import Any, Final

import attrs

from trinamo.client.codec import losses
from trinamo.client.codec.codec import Codec
from trinamo.client.codec.plain import StoredItem

_CLASSES_MAX: Final = 64  # a program may create classes without end
_NAMES_MAX: Final = 256  # attribute names may be data
_NAMES_SHOWN_MAX: Final = 5


@attrs.define
class _Attributes:
    """The attributes that the reads of a class have seen, and the ignored ones that no put has reported yet."""

    seen: set[str] = attrs.Factory(set)
    ignored: frozenset[str] = frozenset()


@functools.lru_cache(256)
def _classes(table: str) -> dict[type, _Attributes]:
    return {}


def watching_loader(table: str, codec: Codec, into: Any) -> Callable[[StoredItem], Any]:
    """Return `codec.loader(into)`, which also remembers the attributes that it ignores."""
    load, classes = codec.loader(into), _classes(table)

    def watched(item: StoredItem) -> Any:
        obj = load(item)
        known = classes.get(type(obj))
        if known is None:
            if len(classes) >= _CLASSES_MAX:
                return obj
            known = classes[type(obj)] = _Attributes()
        if not known.seen.issuperset(item) and len(known.seen) < _NAMES_MAX:
            known.ignored |= _ignored(codec, obj, item.keys() - known.seen)
            known.seen.update(item)
        return obj

    return watched


def report_ignored(table: str, cls: type, written: StoredItem) -> None:
    """Log the attributes that reads of a class have ignored, and that its put lacks."""
    known = _classes(table).get(cls)
    if known is None or not known.ignored:
        return
    dropped, known.ignored = sorted(known.ignored.difference(written)), frozenset()
    if dropped:
        names = ", ".join(map(repr, dropped[:_NAMES_SHOWN_MAX]))
        losses.report(
            f"Items of {table} have attributes that {cls.__name__} does not declare: {names}."
            " A put over such an item deletes them. Declare them, or use update."
        )


def _ignored(codec: Codec, obj: Any, names: set[str]) -> set[str]:
    try:
        fields = codec.fields(type(obj)).values()
    except TypeError:  # a mapping, or a class with a converter
        return set()
    extras = obj.__pydantic_extra__ if _declares(obj, "__pydantic_extra__") else None
    unread = names.difference((field.attribute for field in fields), extras or ())
    return {name for name in unread if not _declares(obj, name)}


def _declares(obj: Any, name: str) -> bool:
    """Whether an object has such a field or property. This does not call its `__getattr__`, which may raise anything."""
    try:
        member = inspect.getattr_static(obj, name)
    except AttributeError:
        return False
    return not isinstance(member, FunctionType | classmethod | staticmethod)
