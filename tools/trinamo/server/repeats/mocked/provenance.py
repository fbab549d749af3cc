"""Separates what the code has put into a mocked request from what its test has made up.

A mock may return simplified items, and the code sends parts of them back. Only the code's own part is validated and compared with
the deployment. All values here are plain JSON, as in `Exchange`.
"""

from collections.abc import Iterator, Sequence
from itertools import count
from typing import Any, Final, NamedTuple

from trinamo.server.repeats.mocked.exchanges import (
    EMPTY_SET,
    PLACEHOLDER,
    WRAPPED,
    Exchange,
    is_typed_value,
    typed_value,
    with_items,
)

_SAMPLES: Final[dict[str, Any]] = {
    "S": "text",
    "N": "1",
    "B": "AQ==",
    "BOOL": True,
    "NULL": True,
    "M": {},
    "L": [],
    "SS": ["text"],
    "NS": ["1"],
    "BS": ["AQ=="],
}
"""A valid content for each type descriptor."""
_EXPRESSION_VALUES: Final = ":"  # begins each name in ExpressionAttributeValues


class OwnPart(NamedTuple):
    """The part of a request that is the code's own.

    It is a request in DynamoDB's JSON, with a placeholder string for each value that a mock has supplied.
    """

    exchange: Exchange
    has_own_items: bool
    """False if a whole item or key comes from the mock. It may then lack attributes of the real key."""


def own_parts(exchanges: Sequence[Exchange]) -> Iterator[OwnPart | None]:
    """Yield the code's part of each request of a call, or None if the request only resends unprocessed items."""
    history = _History()
    for exchange in exchanges:
        yield history.own_part(exchange)
        history.add(exchange)


class _History:
    """What the mock has returned to a call so far."""

    def __init__(self) -> None:
        self._items: list[dict[str, Any]] = []
        self._unprocessed: list[Any] = []
        self._returned: set[str] = set()
        """The `repr` of each value that came from the mock first."""
        self._sent: set[str] = set()
        """The `repr` of each value that came from the code first."""
        self._numbers = count()

    def add(self, exchange: Exchange) -> None:
        # A value that the code has sent first stays its own, even if the mock repeats it.
        self._sent |= _values(_maps(exchange.parameters)) - self._returned
        items = [each for each in _maps(exchange.response) if isinstance(each, dict)]
        self._items += items
        self._returned |= _values(items) - self._sent
        if isinstance(exchange.response, dict):
            self._unprocessed += filter(
                None, map(exchange.response.get, ("UnprocessedItems", "UnprocessedKeys"))
            )

    def own_part(self, exchange: Exchange) -> OwnPart | None:
        if exchange.parameters.get("RequestItems") in self._unprocessed:
            return None
        # A cursor says nothing about the code, and mocks often return one like "more".
        parameters = {name: each for name, each in exchange.parameters.items() if name != "ExclusiveStartKey"}
        maps = _maps(parameters)
        values = [value for each in maps if isinstance(each, dict) for value in each.values()]
        # The code uses the low-level client if all of its own values have type descriptors.
        has_descriptors = all(_is_descriptor(each) for each in values if not self._is_of_mock(each))
        converted = with_items(parameters, lambda each: self._converted(each, has_descriptors))
        return OwnPart(exchange._replace(parameters=converted), not any(map(self._is_item_of_mock, maps)))

    def _is_of_mock(self, value: Any) -> bool:
        return is_placeholder(value) or repr(value) in self._returned

    def _is_item_of_mock(self, attributes: Any) -> bool:
        """Whether the code writes back an item of the mock, perhaps with changes.

        That is assumed if `attributes` has all names of a returned item, and at least one of its values.
        """
        if not isinstance(attributes, dict):
            return True  # a placeholder stands for the whole item
        sources = (each for each in self._items if each.keys() <= attributes.keys())
        return any(each[name] == attributes[name] for each in sources for name in each)

    def _converted(self, attributes: Any, has_descriptors: bool) -> dict[str, Any]:
        """Return a map of attributes in DynamoDB's JSON, with placeholders for the mock's values."""
        if not isinstance(attributes, dict):
            return {WRAPPED: typed_value(attributes)}
        return {name: self._value(name, each, has_descriptors) for name, each in attributes.items()}

    def _value(self, name: str, value: Any, has_descriptors: bool) -> Any:
        # An operand keeps its type, because a type error would hide the other errors of its expression.
        if self._is_of_mock(value) and not name.startswith(_EXPRESSION_VALUES):
            # Each placeholder is distinct, so that two keys of a batch do not look like duplicates.
            return {"S": f"{PLACEHOLDER}-{next(self._numbers)}"}
        if not (has_descriptors and _is_descriptor(value)):
            return typed_value(value)
        (code,) = value
        return value if is_typed_value(value) else {code: _SAMPLES[code]}  # such as {"N": "some time"}


def is_placeholder(value: Any) -> bool:
    return isinstance(value, str) and value.startswith(PLACEHOLDER) and value != EMPTY_SET


def _is_descriptor(value: Any) -> bool:
    """Whether a value has the form of the low-level client, whatever the test has put inside."""
    return isinstance(value, dict) and len(value) == 1 and value.keys() <= _SAMPLES.keys()


def _maps(tree: Any) -> list[Any]:
    """Return all maps of attributes in a request or response."""
    found: list[Any] = []
    with_items(tree, found.append)
    return found


def _values(maps: Sequence[Any]) -> set[str]:
    return {repr(value) for each in maps if isinstance(each, dict) for value in each.values()}
