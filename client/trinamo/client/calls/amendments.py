"""Adds the client's own tests and actions to the request of a write. Pure."""

import re
from collections.abc import Mapping
from typing import Any, Final

from trinamo.client.codec.places import Steps, path_text
from trinamo.client.codec.plain import StoredItem
from trinamo.client.expressions import any_of
from trinamo.client.names import Action, update_text
from trinamo.client.retries import InvariantCondition

_BRACKETS: Final = re.compile(r"\([^()]*\)")
_OR: Final = re.compile(r"(?<![\w#:])OR\b", re.IGNORECASE)


class Amendment:
    """A request that gets more `tests` for its condition, and perhaps other `actions` for its update."""

    def __init__(self, request: Mapping[str, Any]) -> None:
        self.tests: list[str] = []
        self.actions: list[Action] = []
        self._request = request
        self._names = dict(request.get("ExpressionAttributeNames", ()))
        self._values = dict(request.get("ExpressionAttributeValues", ()))
        self._own_names: dict[str, str] = {}

    def path(self, steps: Steps) -> str:
        """Return a path in DynamoDB's syntax."""
        for name in steps:
            if isinstance(name, str) and name not in self._own_names:
                self._own_names[name] = _add(self._names, "#", name)
        return path_text(tuple(self._own_names[step] if isinstance(step, str) else step for step in steps))

    def value(self, stored: Mapping[str, Any]) -> str:
        """Return a new placeholder for a value in DynamoDB's JSON."""
        return _add(self._values, ":", stored)

    def require(self, attribute: str, *, exists: bool = True) -> None:
        """Require that the item has an attribute, or that it has not."""
        self.tests.append(f"attribute_{'' if exists else 'not_'}exists({self.path((attribute,))})")

    def require_unchanged(self, steps: Steps, *forms: Mapping[str, Any] | None) -> None:
        """Require that a path still has its value, or one of several. None stands for a missing attribute."""
        path = self.path(steps)
        tests = [
            f"{path} = {self.value(form)}" if form else f"attribute_not_exists({path})" for form in forms
        ]
        self.tests.append(f"({any_of(tests)})" if len(tests) > 1 else tests[0])

    def store(self, attribute: str, stored: Mapping[str, Any] | None) -> None:
        """Set an attribute, or remove it for None."""
        path = self.path((attribute,))
        if stored is None:
            self.actions.append(Action("REMOVE", path, (attribute,)))
        else:
            self.actions.append(Action("SET", f"{path}={self.value(stored)}", (attribute,)))

    def drop(self, placeholders: set[str]) -> None:
        """Forget the placeholders of replaced actions. DynamoDB rejects unused ones."""
        for placeholder in placeholders:
            self._names.pop(placeholder, None)
            self._values.pop(placeholder, None)

    def result(self, *, is_invariant: bool = True) -> dict[str, Any]:
        """Return the amended request. With `is_invariant`, the added tests still hold after the write."""
        request = dict(self._request)
        if self.actions:
            request["UpdateExpression"] = update_text(self.actions)
        if self.tests:
            condition = request.get("ConditionExpression")
            text = " AND ".join([*self.tests, _as_operand(condition)] if condition else self.tests)
            is_invariant &= not condition or isinstance(condition, InvariantCondition)
            request["ConditionExpression"] = InvariantCondition(text) if is_invariant else text
            request["ReturnValuesOnConditionCheckFailure"] = "ALL_OLD"
        placeholders = {"ExpressionAttributeNames": self._names, "ExpressionAttributeValues": self._values}
        return {name: each for name, each in (request | placeholders).items() if each != {}}


def failing(request: Mapping[str, Any]) -> dict[str, Any]:
    """Return a request that certainly fails. It returns the item, and needs neither its key nor the right to read."""
    amendment = Amendment(request)
    attribute = next(iter(request.get("Key") or request["Item"]))
    amendment.require(attribute)
    amendment.require(attribute, exists=False)
    return amendment.result()


def meets_condition(item: StoredItem | None, request: Mapping[str, Any]) -> bool:
    """Return whether the condition of a request holds for an item."""
    from trinamo.expressions import ExpressionError, compile_condition

    if (text := request.get("ConditionExpression")) is None:
        return True
    names, values = request.get("ExpressionAttributeNames"), request.get("ExpressionAttributeValues")
    try:
        return compile_condition(str(text), names, values)(item and dict(item))  # type: ignore[arg-type]  # JSON
    except ExpressionError, LookupError:  # the service explains it
        return False


def _add(placeholders: dict[str, Any], sign: str, meaning: Any) -> str:
    """Return a new placeholder. It is short, because an expression has only 4 KB."""
    number = len(placeholders)
    while (placeholder := f"{sign}_{number:x}") in placeholders:
        number += 1
    placeholders[placeholder] = meaning
    return placeholder


def _as_operand(condition: str) -> str:
    """Return a condition, which the program may have written, as an operand of AND. DynamoDB rejects redundant parentheses."""
    outer, count = condition, 1
    while count:
        outer, count = _BRACKETS.subn(" ", outer)
    return f"({condition})" if _OR.search(outer) else condition
