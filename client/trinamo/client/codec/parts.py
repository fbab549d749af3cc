"""Pairs the parts of plain data, such as a nested dict, with the shapes that a class gives them. Pure."""

from collections.abc import Iterator, Mapping, Set
from typing import Any

from trinamo.client.codec.containers import DictOf
from trinamo.client.codec.places import Steps
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.records import MISSING
from trinamo.client.codec.shape import Shape
from trinamo.client.codec.targets import locate
from trinamo.client.codec.unions import members_of

_DEPTH_MAX = 32  # DynamoDB's limit; a value may contain itself


def parts_of(shape: Shape, value: Any, steps: Steps = ()) -> Iterator[tuple[Steps, Shape, Any]]:
    """Yield a value and each of its parts, once for each shape that it may have. The fields of objects are left out."""
    if value is None or len(steps) > _DEPTH_MAX:
        return
    members = members_of(shape)
    for member in [each for each in members if each.holds(value)] or members:
        yield steps, member, value
        for step, part in _children(value):
            field = member.field_named(step)
            if child := member.child(step) or (field and field.shape):
                yield from parts_of(child, part, (*steps, step))


def part_at(stored: AttributeValue, steps: Steps) -> AttributeValue | None:
    """Return the part of a value in DynamoDB's JSON, or None if it has no such part."""
    try:
        for step in steps:
            stored = stored["M" if "M" in stored else "L"][step]
    except LookupError, TypeError:
        return None
    return stored


def value_at(shape: Shape, obj: Any, steps: Steps) -> Any:
    """Return the part of an object that a path stores, or MISSING."""
    for depth, step in enumerate(steps):
        owner, field = (
            locate(shape, steps[:depth], False).shape,
            locate(shape, steps[: depth + 1], False).field,
        )
        name = step if field is None else field.name
        try:
            if isinstance(obj, Mapping):
                dicts = [each for each in members_of(owner) if isinstance(each, DictOf)]
                obj = obj[dicts[0].load_key(str(name)) if dicts and name not in obj else name]
            else:
                obj = obj[name] if isinstance(name, int) else MISSING if field is None else getattr(obj, name)
        except LookupError, TypeError, AttributeError, ValueError:
            return MISSING
    return obj


def _children(value: Any) -> Iterator[tuple[Any, Any]]:
    if isinstance(value, Mapping):
        yield from value.items()
    elif isinstance(value, list | tuple | Set):
        yield from enumerate(value)
