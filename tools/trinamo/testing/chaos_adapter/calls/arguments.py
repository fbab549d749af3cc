"""Shows the arguments of a call to the engine as JSON, and applies the engine's changes to a copy of them.

For `deposit(table, "a", Decimal(10))`, the engine sees `{"table": null, "id": "a", "amount": 10}`. It may order a repeat in
which the path `["amount"]` has the value 11. That repeat gets the same table, and `Decimal(11)`.
"""

import math
from collections.abc import Mapping, Sequence
from copy import copy
from decimal import Decimal
from itertools import count, cycle
from typing import Any, Final

from trinamo.bugs.chaos.records.batches import RECORDS, is_record

DEPTH_MAX: Final = 12
VALUES_MAX: Final = 20_000
"""Beyond these limits, a value becomes null, so that a cycle or a huge argument costs little."""

_COLLECTIONS: Final = (list, tuple, set, frozenset)


def as_json(arguments: Any, *, opens_objects: bool = False) -> Any:
    """Return plain JSON, with null in place of other objects, or else with their members."""
    values = count()

    def convert(value: Any, depth: int) -> Any:
        kind = type(value)
        if depth > DEPTH_MAX or next(values) > VALUES_MAX:
            return None
        if issubclass(kind, dict) and all(type(name) is str for name in value):
            return {name: convert(each, depth + 1) for name, each in value.items()}
        if kind in _COLLECTIONS:
            return [convert(each, depth + 1) for each in value]
        # JSON has no infinity, and the engine's JSON has no integers beyond 64 bits.
        if kind in (int, float, Decimal) and math.isfinite(Decimal(value)) and abs(value) < 2**63:
            return int(value) if kind is not float and value == int(value) else float(value)
        if opens_objects and (members := _members(value)):
            return convert(members, depth + 1)
        return value if kind in (str, bool) else None

    return convert(arguments, 0)


def opened_batches(arguments: Mapping[str, Any]) -> Any:
    """Return as JSON the batches of records that `as_json` hides: a list of objects, or a list in an object's own member."""
    found: dict[str, Any] = {}
    for name, argument in arguments.items():
        if _is_batch(name, argument):
            found[name] = argument
        elif not issubclass(type(argument), dict):
            found[name] = {key: each for key, each in _members(argument).items() if _is_batch(key, each)}
    return as_json(found, opens_objects=True)


def _is_batch(name: str, value: Any) -> bool:
    has_elements = type(value) in (list, tuple) and len(value) > 0
    return has_elements and is_record(_members(value[0]), is_in_event=name == RECORDS)


def _members(value: Any) -> dict[str, Any]:
    """Return the attributes of an object, or the dict that a mapping wraps. Its methods are not called, since they may do I/O."""
    if type(value) is dict:
        return value
    try:
        attributes = object.__getattribute__(value, "__dict__")
    except Exception:  # noqa: BLE001  # a proxy may define `__dict__` as a property that raises anything
        return {}
    if type(attributes) is not dict:
        return {}
    if issubclass(type(value), Mapping):
        return next((each for each in attributes.values() if type(each) is dict), {})
    return attributes


def edited(value: Any, path: Sequence[Any], new: Any) -> Any:
    """Return a value that has `new` at a path of keys and indexes. Only the containers on the path are copied."""
    if not path:
        return _like(value, new)
    step, *rest = path
    if isinstance(value, dict):
        changed = copy(value)
        changed[step] = edited(value.get(step), rest, new)
        return changed
    return type(value)(edited(each, rest, new) if index == step else each for index, each in enumerate(value))


def _like(old: Any, new: Any) -> Any:
    """Convert the JSON `new` to the types of the value `old` that it replaces. Where `as_json` gave null, the old object stays."""
    if new is None:
        return old if as_json(old) is None else None
    if isinstance(new, dict) and isinstance(old, dict):
        return {name: _like(old.get(name), each) for name, each in new.items()}
    if isinstance(new, list) and type(old) in _COLLECTIONS:
        # The new list may be longer than the old one, so the old elements are reused in turn as models for the types.
        return type(old)(map(_like, cycle(old or [None]), new))
    if type(new) in (int, float) and type(old) in (Decimal, float):
        return type(old)(str(new))
    return new
