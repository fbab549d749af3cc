"""Finds what a pydantic model's own `model_dump` changes, by comparing its result with pydantic's.

Only the changed parts are stored as the method returns them. The other parts keep the forms of their annotations, such
as `EpochSeconds`, which a dumped dict no longer has.
"""

import contextlib
from collections.abc import Callable
from typing import Any

from trinamo.client.codec.plain import AttributeValue


def dumps(model: Any) -> tuple[Any, list[Any]]:
    """Return the result of the model's own method, and the results of pydantic that count as unchanged."""
    try:
        own, variants = model.model_dump(mode="python", by_alias=True), [("python", True)]
    except TypeError:  # the method chooses these options itself
        own = model.model_dump()
        variants = [(mode, by_alias) for mode in ("python", "json") for by_alias in (True, False)]
    usual = []
    for mode, by_alias in variants:
        with contextlib.suppress(
            TypeError, ValueError
        ):  # the method may avoid a field that pydantic cannot dump
            usual.append(
                model.__pydantic_serializer__.to_python(model, mode=mode, by_alias=by_alias, warnings=False)
            )
    return own, usual


def is_same(one: Any, other: Any) -> bool:
    """Return whether two dumped values are equal and have the same types. True is not stored like 1."""
    if type(one) is not type(other):
        return False
    if isinstance(one, dict):
        return one.keys() == other.keys() and all(is_same(each, other[name]) for name, each in one.items())
    if isinstance(one, list | tuple):
        return len(one) == len(other) and all(map(is_same, one, other))
    return one is other or (one == other) is True


def is_part(part: AttributeValue, whole: AttributeValue) -> bool:
    """Return whether a stored value differs from another only by missing attributes."""
    if "M" in part and "M" in whole:
        return all(name in whole["M"] and is_part(each, whole["M"][name]) for name, each in part["M"].items())
    if "L" in part and "L" in whole:
        return len(part["L"]) == len(whole["L"]) and all(map(is_part, part["L"], whole["L"]))
    return part == whole


def patch(
    stored: AttributeValue, usual: Any, own: Any, dump: Callable[[Any], AttributeValue]
) -> AttributeValue:
    """Return the stored form of a value, with the differences between `usual` and `own` applied."""
    if is_same(usual, own):
        return stored
    if isinstance(usual, dict) and isinstance(own, dict) and _has_names(stored, usual):
        attributes = {name: each for name, each in stored["M"].items() if name == "__type__"}
        for name, each in own.items():
            if name in usual and name in stored["M"] and each != set():
                attributes[name] = patch(stored["M"][name], usual[name], each, dump)
            elif name not in usual or not is_same(usual[name], each):
                attributes |= dump({name: each})["M"]
        return {"M": attributes}
    are_lists = "L" in stored and isinstance(usual, list | tuple) and isinstance(own, list | tuple)
    if are_lists and len(stored["L"]) == len(usual) == len(own):
        return {"L": [patch(*each, dump) for each in zip(stored["L"], usual, own, strict=True)]}
    return dump(own)


def _has_names(stored: AttributeValue, usual: dict[Any, Any]) -> bool:
    """Return whether a stored map has the names of the dumped dict. A converter may have chosen others."""
    return "M" in stored and stored["M"].keys() - {"__type__"} <= usual.keys()
