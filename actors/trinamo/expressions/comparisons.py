"""Equality and `contains`.

An expression may have hundreds of comparisons, and each of them may concern the same list of 100,000 elements. A few such
comparisons take some milliseconds; hundreds would stop the event loop for seconds. So an expression with many comparisons
remembers, for the time of one evaluation, which values it has compared and which elements a list has. Then an evaluation takes
time proportional to the sizes of the item and the values, not to their product with the length of the expression.
"""

from collections.abc import Hashable, Sequence
from typing import Any, Final, Protocol

import orjson

from trinamo.model.values.binaries import decode_binary
from trinamo.model.values.items import AttributeValue, type_of

DIRECT_MAX: Final = 4  # the comparisons of an expression that remembers none; each takes up to 8 ms
_LARGE: Final = 64  # elements; fewer are compared faster than looked up
_LONG: Final = 8_192  # characters
_SETS_OF: Final = {"SS": "S", "NS": "N", "BS": "B"}
_SCALARS: Final = frozenset({"S", "N", "B", "BOOL", "NULL"})


class Comparisons(Protocol):
    """Compares values. Serves one evaluation at a time."""

    def equal(self, left: AttributeValue, right: AttributeValue) -> bool:
        """Whether two canonical values are equal."""

    def contains(self, whole: AttributeValue, part: AttributeValue) -> bool:
        """Whether a text, a binary, a set or a list contains a value."""

    def forget(self) -> None:
        """End an evaluation. Its values may change or be freed afterwards."""


class DirectComparisons:
    """Compares values each time."""

    def equal(self, left: AttributeValue, right: AttributeValue) -> bool:
        return left == right

    def contains(self, whole: AttributeValue, part: AttributeValue) -> bool:
        [(code, content)] = whole.items()
        if code == "L":
            return part in content
        part_code = type_of(part)
        if code == part_code and code in ("S", "B"):
            return _is_part(self._searchable(part), self._searchable(whole))
        return _SETS_OF.get(code) == part_code and part[part_code] in content

    def forget(self) -> None:
        pass

    def _searchable(self, value: AttributeValue) -> str | bytes:
        """Return the content of a text, or the bytes of a binary."""
        return decode_binary(value["B"]) if "B" in value else value["S"]


class RememberedComparisons(DirectComparisons):
    """Compares large values once in each evaluation."""

    def __init__(self) -> None:
        self._equal: dict[tuple[int, int], bool] = {}  # by the ids of two values
        # By the ids of a long text, and of a value that may be in it.
        self._found: dict[tuple[int, int], bool] = {}
        # By the id of a list or set, and the type of its elements.
        self._members: dict[tuple[int, str], frozenset[Hashable]] = {}
        self._bytes: dict[int, str | bytes] = {}  # by the id of a binary value

    def equal(self, left: AttributeValue, right: AttributeValue) -> bool:
        if type_of(left) in _SCALARS:
            return left == right
        pair = id(left), id(right)
        known = self._equal.get(pair)
        if known is None:
            known = self._equal[pair] = left == right
        return known

    def contains(self, whole: AttributeValue, part: AttributeValue) -> bool:
        [(code, content)] = whole.items()
        part_code = type_of(part)
        if code in ("S", "B") and len(content) > _LONG:
            found = self._found.get((id(content), id(part)))
            if found is None:
                found = self._found[id(content), id(part)] = super().contains(whole, part)
            return found
        if (code != "L" and _SETS_OF.get(code) != part_code) or len(content) < _LARGE:
            return super().contains(whole, part)
        known = self._members.get((id(content), part_code))
        if known is None:
            known = frozenset(content) if code != "L" else _elements(content, part_code)
            self._members[id(content), part_code] = known
        return (part[part_code] if part_code in _SCALARS else _encoded(part)) in known

    def forget(self) -> None:
        self._equal.clear()
        self._found.clear()
        self._members.clear()
        self._bytes.clear()

    def _searchable(self, value: AttributeValue) -> str | bytes:
        if "B" not in value:
            return super()._searchable(value)
        known = self._bytes.get(id(value))
        if known is None:
            known = self._bytes[id(value)] = super()._searchable(value)
        return known


def _is_part(part: Any, whole: Any) -> bool:
    """Whether a text or binary contains another one.

    CPython searches for a part that is nearly as long as the whole in quadratic time. If some characters
    are appended to the whole, it uses its linear algorithm.
    """
    spare = len(whole) - len(part)
    if len(part) < _LONG or not 0 <= spare < _LONG:
        return part in whole
    padded: Any = whole + (" " if type(whole) is str else b" ") * _LONG
    found: int = padded.find(part)
    return 0 <= found <= spare


def _elements(content: Sequence[AttributeValue], code: str) -> frozenset[Hashable]:
    """Return the elements of this type in a list: the contents of scalars, and the encodings of all others."""
    if code in _SCALARS:
        return frozenset([element[code] for element in content if code in element])
    return frozenset([_encoded(element) for element in content if code in element])


def _encoded(value: Any) -> bytes:
    return orjson.dumps(value, option=orjson.OPT_SORT_KEYS)
