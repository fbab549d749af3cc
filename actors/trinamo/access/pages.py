"""The pages of a Query, a Scan or a SELECT: their cursors, and what must stay the same from one page to the next.

The requests have been validated, except where a function says otherwise.
"""

import re
from collections.abc import Iterator
from typing import Any, Final

from trinamo.access.accesses import Access
from trinamo.access.schemas import TableSchema
from trinamo.access.statements import attributes_of
from trinamo.base import ReadOnlyTree
from trinamo.expressions.parser import parse_condition_text
from trinamo.expressions.syntax import And, Comparison, ConditionTree, Path, Value

CURSORS: Final = ("LastEvaluatedKey", "NextToken")

_FILTERS: Final = ("FilterExpression", "QueryFilter", "ScanFilter")
_PLACEHOLDER: Final = re.compile(r"[#:]\w+")
_SKIPPED_MAX: Final = 16  # items that a statement reads but does not return or count


def has_cursor(response: ReadOnlyTree) -> bool:
    return any(map(response.get, CURSORS))


def start_of(request: ReadOnlyTree) -> Any:
    """Return the cursor at which any request continues, or None for a first page."""
    return request.get("ExclusiveStartKey") or request.get("NextToken") or None


def has_filter(request: ReadOnlyTree) -> bool:
    """It takes any request."""
    return any(map(request.get, _FILTERS))


def count_of(response: ReadOnlyTree) -> int:
    return int(response.get("Count", len(response.get("Items", ()))))


def limits_ending_at(response: ReadOnlyTree) -> list[int]:
    """Return the values of Limit to try, in order, to get the same page with a cursor after its last item."""
    count = count_of(response)
    limits = [response["ScannedCount"]] if "ScannedCount" in response else range(count, count + _SKIPPED_MAX)
    return [each for each in limits if each]


def equated(expression: str, request: ReadOnlyTree) -> set[str]:
    """Return the top-level attributes that must equal a value for a condition to hold."""
    names = request.get("ExpressionAttributeNames") or {}
    return {names.get(name, name) for name in _equated(parse_condition_text(expression))}


def _equated(tree: ConditionTree) -> Iterator[str]:
    if isinstance(tree, And):
        for term in tree.terms:
            yield from _equated(term)
    elif isinstance(tree, Comparison) and tree.operator == "=":
        for path, value in (tree.left, tree.right), (tree.right, tree.left):
            if isinstance(path, Path) and len(path.elements) == 1 and isinstance(value, Value):
                yield str(path.elements[0])


def fixed_attributes(part: Access) -> set[str]:
    """Return the attributes to which the key condition, or the WHERE of a statement, gives one value."""
    request = part.members
    if part.statement is not None:
        return set(attributes_of(part))
    if request.get("KeyConditionExpression"):
        return equated(request["KeyConditionExpression"], request)
    legacy = request.get("KeyConditions") or {}
    return {name for name, test in legacy.items() if test["ComparisonOperator"] == "EQ"}


def reads_one_item(part: Access, schema: TableSchema) -> bool:
    """Whether a read names a whole primary key. It never has a second page."""
    return fixed_attributes(part).issuperset(schema.key)


def changed_member(first: ReadOnlyTree, later: ReadOnlyTree) -> str | None:
    """Return a member by which the request for a later page selects other items than the first, or in another order.

    Values are not compared, since a program may compute one anew for each page, such as the current time.
    """
    before, after = _selection(first), _selection(later)
    return next((name for name in before if before[name] != after[name]), None)


def _selection(request: ReadOnlyTree) -> dict[str, Any]:
    names = request.get("ExpressionAttributeNames") or {}

    def words(member: str) -> list[str]:
        text = _PLACEHOLDER.sub(lambda found: names.get(found[0], ""), request.get(member) or "")
        return sorted(re.findall(r"\w+|[<=>]+", text.lower()))

    return {
        "IndexName": request.get("IndexName"),
        "FilterExpression": words("FilterExpression"),
        **{member: sorted(request.get(member) or ()) for member in _FILTERS[1:]},
        "ScanIndexForward": request.get("ScanIndexForward") is not False,
        "TotalSegments": request.get("TotalSegments"),
        "KeyConditionExpression": words("KeyConditionExpression"),
    }
