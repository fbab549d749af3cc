"""Copies what a mock gets and returns as plain JSON, and back. It calls no method of a mock, which a test could notice."""

import math
import sys
from decimal import Decimal
from typing import Any, Final

from trinamo.server.repeats.mocked.exchanges import EMPTY_SET, PLACEHOLDER

DEPTH_MAX: Final = 24

_CONDITIONS: Final = "boto3.dynamodb.conditions"


class MockValues:
    """The values of one call. An object that is not JSON becomes a placeholder string, from which `restored` gets it back."""

    def __init__(self) -> None:
        self._objects: dict[str, Any] = {EMPTY_SET: set()}
        """The object for each placeholder."""
        self._has_decimals = False
        """Whether the mock returns `Decimal`, as boto3's resources do. Restored numbers then have that type too."""

    def request(self, parameters: dict[str, Any]) -> dict[str, Any]:
        """Return the parameters of a request as JSON. boto3's `Key` and `Attr` become expressions."""
        found: dict[str, Any] = self.plain(parameters)
        builder = None
        for member, value in parameters.items():
            if type(value).__module__ == _CONDITIONS:
                builder = builder or sys.modules[_CONDITIONS].ConditionExpressionBuilder()
                found[member], names, values = builder.build_expression(value)
                for name, added in ("ExpressionAttributeNames", names), ("ExpressionAttributeValues", values):
                    if added:
                        found[name] = (found.get(name) or {}) | self.plain(added)
        return found

    def response(self, value: Any) -> Any:
        return self.plain(value, is_response=True)

    def plain(self, value: Any, outer: tuple[int, ...] = (), *, is_response: bool = False) -> Any:
        """Return a value as JSON. `outer` has the `id` of each container around it, to stop at a cycle."""
        kind, inner = type(value), (*outer, id(value))
        may_descend = len(outer) < DEPTH_MAX and id(value) not in outer
        if may_descend and issubclass(kind, dict):
            return {
                self._name(name): self.plain(each, inner, is_response=is_response)
                for name, each in dict.items(value)
            }
        if may_descend and kind in (list, tuple):
            return [self.plain(each, inner, is_response=is_response) for each in value]
        # A larger number would lose digits as a float, so it becomes a placeholder.
        if kind in (int, float, Decimal) and math.isfinite(value) and abs(value) < 2**53:
            if kind is not Decimal:
                return value
            self._has_decimals |= is_response
            return int(value) if value == int(value) else float(value)
        # DynamoDB rejects an empty set, so the engine must be able to recognize one.
        if kind is set and not value:
            return EMPTY_SET
        return value if value is None or kind is bool else self._name(value)

    def restored(self, value: Any) -> Any:
        """Turn a response in JSON into what the mock would return. The counts stay integers, as they do in boto3."""
        if isinstance(value, dict):
            return {
                self.restored(name): each if name in ("Count", "ScannedCount") else self.restored(each)
                for name, each in value.items()
            }
        if isinstance(value, list):
            return list(map(self.restored, value))
        if type(value) in (int, float) and self._has_decimals:
            return Decimal(str(value))
        found = self._objects.get(value, value)
        return set(found) if type(found) is set else found  # a copy, because a repeat may change it

    def _name(self, value: Any) -> str:
        """Return a string as it is, and a placeholder for anything else."""
        if type(value) is str:
            return value
        self._objects[name := f"{PLACEHOLDER}-{id(value)}"] = value
        return name
