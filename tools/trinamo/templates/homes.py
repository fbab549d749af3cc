"""Gives the role of a template the account and the Region that its tables have."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, NamedTuple

import attrs
import orjson

from trinamo.base import Tree
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.server.init.policies import deployed_policy
from trinamo.templates.reading import REGION_VARIABLES, Given

_WITH_ALTERNATIVES: Final = ("Resource", "NotResource", "Condition")
_REGION_KEY: Final = "aws:RequestedRegion"
_IN_REGION: Final = ("StringEquals", "StringLike", "StringEqualsIgnoreCase")
_ELSEWHERE: Final = ("StringNotEquals", "StringNotLike", "StringNotEqualsIgnoreCase")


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
    if region is None or region == DEFAULT_REGION or any(map(given.environment.get, REGION_VARIABLES)):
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
        role[member] = _policies_for_both(role[member], in_default[member], region)
    return role


def _policies_for_both(first: list[Tree], second: list[Tree], region: str) -> list[Tree]:
    """Merge the statements if possible. Otherwise `first` denies only in `region`, and `second` only elsewhere."""
    with suppress(ValueError):
        return list(_merged(first, second))
    return [
        *(each if each in second else _with_limited_denies(each, _IN_REGION, region) for each in first),
        *(_with_limited_denies(each, _ELSEWHERE, region) for each in second if each not in first),
    ]


def _with_limited_denies(part: Any, operators: tuple[str, ...], region: str) -> Any:
    """Add a condition on the Region to each Deny in a part of a policy. The server reports malformed parts."""
    match part:
        case list():
            return [_with_limited_denies(each, operators, region) for each in part]
        case {"Statement": statements}:
            return {**part, "Statement": _with_limited_denies(statements, operators, region)}
        case {"Effect": "Deny"}:
            return {**part, "Condition": _with_region(part.get("Condition", {}), operators, region)}
    return part


def _with_region(condition: Any, operators: tuple[str, ...], region: str) -> Any:
    """Add the first of some equivalent operators that does not test the Region yet."""
    if isinstance(condition, dict):
        for operator in operators:
            keys = condition.get(operator, {})
            if isinstance(keys, dict) and _REGION_KEY not in keys:
                return {**condition, operator: {**keys, _REGION_KEY: region}}
    return condition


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
