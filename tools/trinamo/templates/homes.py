"""Gives the role of a template the account and the Region that its tables have."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, NamedTuple

import attrs
import orjson

from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.server.init.policies import deployed_policy
from trinamo.templates.reading import REGION_VARIABLES, Given

Tree = dict[str, Any]

_WITH_ALTERNATIVES: Final = ("Resource", "NotResource", "Condition")


class Home(NamedTuple):
    """Where a cluster creates the tables of a template that names no account and no Region. None is the default."""

    account: str | None = None
    region: str | None = None


def deployed_role(read: Callable[[Given], Tree], given: Given, home: Home) -> Tree:
    """Return the role that `read` finds, as it is in `home`. Raises `ValueError`."""
    text = orjson.dumps(_in_region(read, given, home.region)).decode()
    role: Tree = orjson.loads(deployed_policy(text, home.account or DEFAULT_ACCOUNT))
    return role


def _in_region(read: Callable[[Given], Tree], given: Given, region: str | None) -> Tree:
    """If no variable names a Region, clients may use the default Region too. So the role then covers both."""
    if region in (None, DEFAULT_REGION) or any(map(given.environment.get, REGION_VARIABLES)):
        return read(given)
    # A template's mappings may lack either Region.
    try:
        role = read(attrs.evolve(given, default_region=region))
    except ValueError:
        return read(given)
    try:
        in_default = read(given)
    except ValueError:
        return role
    for member in {"policy", "boundary"} & role.keys() & in_default.keys():
        role[member] = _policies_for_both(role[member], in_default[member])
    return role


def _policies_for_both(first: list[Tree], second: list[Tree]) -> list[Tree]:
    """Merge the statements if possible. Two copies of a Deny with `NotResource` would deny each other's tables."""
    with suppress(ValueError):
        return list(_merged(first, second))
    return [*first, *(each for each in second if each not in first)]


def _merged(first: Any, second: Any, *, has_alternatives: bool = False) -> Any:
    """Return a part of a policy with the resources and condition values of both. Raises `ValueError` if more differs."""
    if first == second:
        return first
    if isinstance(first, dict) and isinstance(second, dict) and first.keys() == second.keys():
        return {
            name: _merged(
                value, second[name], has_alternatives=has_alternatives or name in _WITH_ALTERNATIVES
            )
            for name, value in first.items()
        }
    if has_alternatives and not isinstance(first, dict) and not isinstance(second, dict):
        own, other = (each if isinstance(each, list) else [each] for each in (first, second))
        return [*own, *(each for each in other if each not in own)]
    if isinstance(first, list) and isinstance(second, list):
        return [_merged(*pair) for pair in zip(first, second, strict=True)]
    raise ValueError("the Regions have different statements")
