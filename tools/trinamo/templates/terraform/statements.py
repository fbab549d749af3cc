"""Recognizes the statements of policies among Terraform's values, so that a survey knows what a choice is about."""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

import orjson

from trinamo.permissions.policies import is_served
from trinamo.templates.survey import ANY_ACTION, action_patterns

ACTIONS_OF: Final = {
    **dict.fromkeys(("Resource", "NotResource", "Condition"), "Action"),
    **dict.fromkeys(("resources", "not_resources", "condition"), "actions"),
}
"""The members that only limit a statement, each with the member that has its actions."""

_ACTION: Final = re.compile(r"[a-z0-9-]+:[\w*]+")


def actions_in(*values: Any) -> frozenset[str]:
    """Return the actions of policies, statements and lists of actions. Any other value may lead to any action."""
    return frozenset(each for value in values for each in _actions(value)) or ANY_ACTION


def may_matter(action: str) -> bool:
    """Whether a pattern may allow a request to DynamoDB, directly or through another role."""
    return is_served(action) or action.startswith("sts:")


def _actions(value: Any) -> Iterator[str]:
    match value:
        case None:
            return
        case str() if _ACTION.fullmatch(value):
            yield value.lower()
        case str() if value.lstrip().startswith("{"):
            try:
                yield from _actions(orjson.loads(value))
            except orjson.JSONDecodeError:
                yield from ANY_ACTION
        case dict({"Statement": statements}):
            yield from _actions(statements)
        case dict({"Action": actions} | {"actions": actions}) if _is_statement(value):
            yield from action_patterns(actions)
        case list() | dict():
            for each in value.values() if isinstance(value, dict) else value:
                yield from _actions(each)
        case _:
            yield from ANY_ACTION


def _is_statement(value: Mapping[str, Any]) -> bool:
    """An object with further members may configure more than these actions."""
    members = {"sid", "effect", "action", "actions", *map(str.lower, ACTIONS_OF)}
    return all(name.lower() in members for name in value)
