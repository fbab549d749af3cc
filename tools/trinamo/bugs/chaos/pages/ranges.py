"""The range of items that a valid Query, Scan or SELECT covers."""

import base64
from collections.abc import Iterator
from typing import Final

from trinamo.access.accesses import Action
from trinamo.access.operations import Trait, row_of
from trinamo.access.pages import has_filter, reads_one_item
from trinamo.access.writes import attribute_of
from trinamo.base import Tree
from trinamo.bugs.chaos.pages.fillers import varied
from trinamo.bugs.chaos.records.runs import Request
from trinamo.expressions import syntax
from trinamo.expressions.parser import parse_condition_text

_ANY_VALUE: Final[Tree] = {"S": "filler", "N": "1", "B": "AQ=="}


def reads_range(read: Request) -> bool:
    """Whether a request has read a range that can have more than one page."""
    if read.error or read.schema is None or Trait.PAGED not in row_of(read.operation).traits:
        return False
    part = read.accesses[0]
    return part.action is Action.SELECT and not reads_one_item(part, read.schema)


def cursor_attributes(read: Request) -> tuple[str, ...]:
    """Return the attributes of a read's LastEvaluatedKey: the key attributes of the index and of the table."""
    assert read.schema is not None
    index = read.schema.indexes.get(read.accesses[0].index or "")
    return tuple(dict.fromkeys((*(index.key if index else ()), *read.schema.key)))


def is_filtered(read: Request) -> bool:
    """Whether a read has a filter. In a SELECT, a condition on anything but a key is one."""
    return has_filter(read.accesses[0].members)


def made_up_item(read: Request) -> Tree:
    """Return an item for a range in which the tests have none. It has only keys, with values from the key condition."""
    assert read.schema is not None
    types = read.schema.types
    item = {name: {types[name]: _ANY_VALUE[types[name]]} for name in cursor_attributes(read)}
    # For `begins_with`, the value is varied, so that it is not just the bare prefix.
    return item | {
        name: varied(value, 1) if test == "begins_with" else value for name, test, value in _terms(read)
    }


def covers(read: Request, item: Tree, *, in_any_partition: bool = False) -> bool:
    """Whether an item is in the range of a read. With `in_any_partition`, its partition key may differ.

    Only `=` and `begins_with` are checked. Other bounds, such as dates, change from call to call.
    """
    assert read.schema is not None
    ignored = read.schema.partition_key(read.accesses[0].index) or () if in_any_partition else ()
    if not all(name in item for name in cursor_attributes(read)):
        return False
    for name, test, value in _terms(read):
        if test == "=" and name not in ignored and item[name] != value:
            return False
        if test == "begins_with" and not _bytes(item[name]).startswith(_bytes(value)):
            return False
    return True


def _bytes(value: Tree) -> bytes:
    return base64.b64decode(value["B"]) if "B" in value else str(value.get("S", "")).encode()


def _terms(read: Request) -> Iterator[tuple[str, str, Tree]]:
    """Yield the attribute, the operator and the first value of each term of the key condition."""
    part = read.accesses[0]
    text = part.members.get("KeyConditionExpression")
    for term in _conjuncts(parse_condition_text(text)) if text else ():
        names = [attribute_of(each, part) for each in syntax.children(term) if isinstance(each, syntax.Path)]
        values = [
            part.members["ExpressionAttributeValues"][each.placeholder]
            for each in syntax.children(term)
            if isinstance(each, syntax.Value)
        ]
        if names and names[0] in cursor_attributes(read) and values and values[0]:
            # A comparison has an operator, and a function call has a name. The remaining form of a key condition is BETWEEN.
            test = getattr(term, "operator", None) or getattr(term, "function", "between")
            yield names[0], str(test), values[0]


def _conjuncts(tree: syntax.Node) -> Iterator[syntax.Node]:
    """Yield the terms that AND joins, at any depth."""
    if isinstance(tree, syntax.And):
        for term in tree.terms:
            yield from _conjuncts(term)
    else:
        yield tree
