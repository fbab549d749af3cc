"""Rejects the names that the API does not have. DynamoDB would ignore them, and with them a misspelled condition. Pure."""

import functools
from collections.abc import Mapping
from typing import Any


def check_parameters(operation: str, parameters: Mapping[str, Any]) -> None:
    """Raise `TypeError` for an unknown name at any depth. DynamoDB judges the values."""
    _check(operation, operation, parameters)


def _check(operation: str, structure: str, value: Any) -> None:
    if type(value) is dict or isinstance(value, Mapping):
        names, nested = _members(structure)
        if not names.issuperset(value):
            raise _unknown(operation, structure, next(name for name in value if name not in names))
        for name, inner, is_map in nested:
            if (member := value.get(name)) is not None:
                is_keyed = is_map and isinstance(member, Mapping)
                _check(operation, inner, list(member.values()) if is_keyed else member)
    elif isinstance(value, list | tuple):
        for each in value:
            _check(operation, structure, each)


@functools.cache
def _members(structure: str) -> tuple[frozenset[str], list[tuple[str, str, bool]]]:
    """Return all names. For each member with structures, also return its name, their type, and whether it is a map."""
    from trinamo.client.calls.api_members import MEMBERS

    members = [each.partition(":") for each in MEMBERS[structure].split()]
    nested = [(name, inner.lstrip("*"), inner.startswith("*")) for name, _, inner in members if inner]
    return frozenset(name for name, _, _ in members), nested


def _unknown(operation: str, structure: str, name: object) -> TypeError:
    import difflib

    names = {each.lower(): each for each in sorted(_members(structure)[0])}
    close = difflib.get_close_matches(str(name).lower(), names, 1)
    hint = f"Did you mean {names[close[0]]}?" if close else f"It takes {', '.join(names.values()) or 'none'}."
    subject = operation if structure == operation else f"{structure} in {operation}"
    return TypeError(
        f'{subject} has no parameter {name}. {hint} Send a parameter of a newer API with db.call("{operation}", {{...}})'
    )
