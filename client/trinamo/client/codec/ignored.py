"""The attributes of an item that its class does not read or write, such as those of a newer program. Pure."""

import functools
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from trinamo.client.codec.parts import parts_of
from trinamo.client.codec.places import Steps
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.records import Record, TypedMap, field_of
from trinamo.client.codec.shape import Shape
from trinamo.client.codec.unions import TYPE, members_of


@functools.lru_cache(1_024)
def nested_classes(shape: Shape) -> Sequence[tuple[str, Shape]]:
    """Return the attributes of a class that may hold further objects, each with its shape."""
    fields = shape.fields.values() if isinstance(shape, Record) else ()
    return [(field.attribute, field.shape) for field in fields if _has_classes(field.shape)]


def has_ignored(shape: Shape, stored: Mapping[str, Any]) -> bool:
    """Return whether a value has an attribute that the class of its map does not decide."""
    if "L" in stored:
        element = shape.child(0)
        is_uniform = element is shape.child(len(stored["L"]))
        for position, each in enumerate(stored["L"]):
            if (child := element if is_uniform else shape.child(position)) and has_ignored(child, each):
                return True
    elif "M" in stored:
        own = _own_attributes(shape)
        if own is not None and not own.issuperset(stored["M"]):
            return True
        for name, each in stored["M"].items():
            if ("M" in each or "L" in each) and (child := shape.child(name)) and has_ignored(child, each):
                return True
    return False


def with_ignored(
    shape: Shape | None, new: AttributeValue, old: Mapping[str, Any], own: Any, fresh: Collection[Steps] = ()
) -> AttributeValue:
    """Return a new value with the attributes that only the old one has. `own` is the old one after a read and a put.

    `fresh` has the paths of the objects that come from no read. They continue no old object, unless they equal it.
    """
    if shape is None or not _has_classes(shape) or (() in fresh and new != own):
        return new
    if "L" in new and "L" in old and len(own.get("L", ())) == len(old["L"]):
        return {"L": _elements_with_ignored(shape, new["L"], old["L"], own["L"], fresh)}
    if "M" not in new or "M" not in old:
        return new
    parts, rewritten, decided = dict(new["M"]), own.get("M", {}), _own_attributes(shape)
    for name, each in old["M"].items():
        if name in parts:
            parts[name] = with_ignored(
                shape.child(name), parts[name], each, rewritten.get(name, {}), _below(fresh, name)
            )
        elif decided is not None and name not in decided and name not in rewritten:
            parts[name] = each
    return {"M": parts}


def nested_objects(record: Record, obj: Any, steps: Steps = ()) -> Iterator[tuple[Steps, Record, Any]]:
    """Yield the objects inside an object that was read or can be stored, each with its path and its class."""
    for attribute, shape in nested_classes(record):
        field = record.field(attribute)
        value = (
            field_of(obj, field.name) if field and field.is_init else None
        )  # another may link to its parent
        for path, member, part in parts_of(shape, value, (*steps, attribute)):
            if isinstance(member, Record) and not isinstance(member, TypedMap) and member.holds(part):
                yield path, member, part
                yield from nested_objects(member, part, path)


def _below(paths: Collection[Steps], step: str | int) -> set[Steps]:
    return {path[1:] for path in paths if path[:1] == (step,)}


def _elements_with_ignored(
    shape: Shape, new: list[Any], old: list[Any], own: list[Any], fresh: Collection[Steps]
) -> list[Any]:
    """A list may have been sorted or cut. So an element continues the old one with which it shares the most attributes."""
    origins: dict[int, int] = {}
    unchanged: dict[str, list[int]] = {}
    for position in reversed(range(len(own))):
        unchanged.setdefault(repr(own[position]), []).append(position)
    for position, each in enumerate(new):
        if equal := unchanged.get(repr(each)):
            origins[position] = equal.pop()
    left = sorted(position for positions in unchanged.values() for position in positions)
    for position, each in enumerate(new):
        if position not in origins and left and (position,) not in fresh:
            count, _, origin = max((_shared(each, own[other]), other == position, other) for other in left)
            if count:
                origins[position] = origin
                left.remove(origin)
    return [
        each
        if (at := origins.get(position)) is None
        else with_ignored(shape.child(position), each, old[at], own[at], _below(fresh, position))
        for position, each in enumerate(new)
    ]


def _shared(one: AttributeValue, other: AttributeValue) -> int:
    others = other.get("M", {})
    return sum(others.get(name) == each for name, each in one.get("M", {}).items())


@functools.lru_cache(1_024)
def _own_attributes(shape: Shape) -> frozenset[str] | None:
    """Return the attributes of a map that its classes decide, or None if a read and a put keep all of them."""
    members = members_of(shape)
    records = [each for each in members if isinstance(each, Record) and not isinstance(each, TypedMap)]
    if not records or any(each.keeps_undeclared for each in members):
        return None
    return frozenset({TYPE}).union(*(each.own_attributes for each in records))


@functools.lru_cache(4_096)
def _has_classes(shape: Shape) -> bool:
    return any(isinstance(each, Record) for each in shape.descendants())
