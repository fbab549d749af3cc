"""Says which requests and calls open the same checks, so that one can stand in for another.

One line of code can send a Query with a filter and a Query without one. Only the first can meet an empty page. So a line is not
enough to tell requests apart. Their *form* is everything that a rule asks of a request, without its values and attribute names.
"""

import re
from collections.abc import Hashable, Iterable, Iterator, Mapping
from typing import Any, Final

from trinamo.access.accesses import Access
from trinamo.bugs.chaos.records.runs import Request
from trinamo.faults.behaviors import LIMIT_MAX

_INCIDENTAL: Final = frozenset(
    {"ExpressionAttributeNames", "ExpressionAttributeValues", "ReturnConsumedCapacity", "TableName"}
)
"""The members that no check depends on."""
_EXPRESSIONS: Final = ("ConditionExpression", "UpdateExpression", "Statement")
_OPERATOR: Final = re.compile(
    r"(?<![#:\w])(?:SET|ADD|REMOVE|DELETE|INSERT|WHERE|AND|OR|NOT|[a-z_]+(?=\())(?!\w)|[<>=+-]", re.IGNORECASE
)
"""Finds the keywords, function names and operators of an expression, but no placeholder such as `#set` or `:add`."""
_QUOTED: Final = re.compile(r"'[^']*'|\"[^\"]*\"")
"""Finds the strings and quoted names of a statement, whose words are no operators."""


def options_of(request: Request) -> frozenset[Hashable]:
    """Return the members that a request uses, such as a filter, a condition or a small `Limit`."""
    trees = request.parameters, *(part.members for part in request.accesses)
    return frozenset(option for tree in trees for option in _options(tree))


def form_of(request: Request) -> Hashable:
    """Return the options, the operators and the types of operands. `SET n = n + :one` and `SET n = :text` differ in form."""
    operators = frozenset(each for part in request.accesses for each in _operators(part))
    # A client without retries gets other checks, and a comment `chaos: accept` (`accepted`) turns some off.
    return options_of(request), operators, request.sender.retries_off, request.sender.accepted


def profile_of(requests: Iterable[Request]) -> Hashable:
    """Return what is equal for calls whose requests open the same checks.

    `amount` says roughly how much data a request has, such as no item, one or several.
    """
    return frozenset(
        (each.site, form_of(each), each.amount, each.error and each.error.code) for each in requests
    )


def _options(members: Mapping[str, Any]) -> Iterator[Hashable]:
    for name, value in members.items():
        if name == "Limit" and isinstance(value, int):
            yield name, value > 1, value > LIMIT_MAX  # a lookup, a page, or all items
        elif name == "Select":
            yield name, str(value)
        elif value and name not in _INCIDENTAL:
            yield name


def _operators(part: Access) -> Iterator[Hashable]:
    for member in _EXPRESSIONS:
        if isinstance(text := part.members.get(member), str):
            yield from ((member, each.upper()) for each in _OPERATOR.findall(_QUOTED.sub("", text)))
    # A new number may be computed from what the call has read, and a new text rarely is.
    values = part.members.get("ExpressionAttributeValues")
    if "UpdateExpression" in part.members and isinstance(values, dict):
        yield from (code for each in values.values() if isinstance(each, dict) for code in each)
