"""Compares two answers, apart from what may differ: ids, times, states that pass, and orders that DynamoDB leaves open. Pure."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any, Final, NamedTuple

import orjson

from trinamo.base import Tree
from trinamo.model.requests.errors import ApiError
from trinamo.server.upstream.history import ANY as ANY
from trinamo.server.upstream.names import ARN

MISSING: Final = "(missing)"

_MASK: Final = "(varies)"
_VARYING: Final = frozenset(
    {
        *("TableId", "TableStatus", "IndexStatus", "Status", "ItemCount", "TableSizeBytes", "IndexSizeBytes"),
        *("LatestStreamArn", "LatestStreamLabel", "KMSMasterKeyArn"),
    }
)
_PASSING: Final = frozenset({"Backfilling", "LastIncreaseDateTime", "LastDecreaseDateTime", "NextToken"})
_ITEMS: Final = frozenset({"Item", "Attributes", "LastEvaluatedKey", "ItemCollectionKey"})
_UNORDERED: Final = frozenset(
    {
        *("AttributeDefinitions", "GlobalSecondaryIndexes", "LocalSecondaryIndexes", "VectorIndexes"),
        *("NonKeyAttributes", "Tags", "ConsumedCapacity"),
    }
)
_MAY_BE_UNKNOWN: Final = frozenset({"ConsumedCapacity", "ItemCollectionMetrics", "LastEvaluatedKey"})
_SETTLED: Final = {"ENABLING": "ENABLED", "DISABLING": "DISABLED"}
_VALUE_SIZE_MAX: Final = 400


class Rule(NamedTuple):
    """How the `Items` of two answers are compared."""

    pages: str = "one"
    """`one`: a page with the same page. `all`: all pages of both. `some`: a first page with all pages of the other."""
    order: Sequence[str] | None = None
    """The attributes by which items are in order. None: all items have their place."""


class Mismatch(NamedTuple):
    """A member of an answer that differs."""

    path: str
    trinamo: Any
    other: Any

    def show(self) -> Tree:
        return {"path": self.path, "trinamo": _short(self.trinamo), "other": _short(self.other)}


def error_tree(error: ApiError) -> Tree:
    """Return an error in the form in which it is compared."""
    return {"Error": f"{error.status} {error.code}", "Message": error.message, **(error.members or {})}


def mismatches(ours: Tree, theirs: Tree, rule: Rule = Rule()) -> list[Mismatch]:
    if ours.get("Error") != theirs.get("Error"):
        return [Mismatch("Error", _outcome(ours), _outcome(theirs))]
    if rule.pages == "some" and "Error" not in ours:
        extra = _bag(ours.get("Items")) - _bag(theirs.get("Items"))
        if extra:
            return [Mismatch("Items", orjson.loads(item), MISSING) for item in extra]
        first = _places(ours, rule)
        return list(_compare("Items", first, _places(theirs, rule)[: len(first)]))
    return list(_compare("", _normal(ours, rule), _normal(theirs, rule)))


def _places(answer: Tree, rule: Rule) -> list[Tree]:
    """Return of each item the attributes that give it its place."""
    return [{name: item.get(name) for name in rule.order or ()} for item in answer.get("Items") or ()]


def _outcome(answer: Tree) -> str:
    return (
        ": ".join(filter(None, (answer["Error"], answer.get("Message"))))
        if "Error" in answer
        else "(success)"
    )


def _compare(path: str, ours: Any, theirs: Any) -> Iterator[Mismatch]:
    if ours == theirs or (path in _MAY_BE_UNKNOWN and ANY in (ours, theirs)):
        return
    if isinstance(ours, dict) and isinstance(theirs, dict):
        for member in ours | theirs:
            inner = f"{path}.{member}" if path else member
            yield from _compare(inner, ours.get(member, MISSING), theirs.get(member, MISSING))
    elif isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        for position, pair in enumerate(zip(ours, theirs, strict=True)):
            yield from _compare(f"{path}[{position}]", *pair)
    else:
        yield Mismatch(path, ours, theirs)


def _normal(tree: Any, rule: Rule) -> Any:
    if isinstance(tree, dict):
        return {
            _normal(member, rule): _member(member, value, rule)
            for member, value in tree.items()
            if member not in _PASSING and value is not None
        }
    if isinstance(tree, list):
        return [_normal(each, rule) for each in tree]
    return ARN.sub(r"arn:…:table/\2", tree) if isinstance(tree, str) else tree


def _member(member: str, value: Any, rule: Rule) -> Any:
    if value == ANY:
        return ANY
    if (member in _VARYING or member.endswith("DateTime")) and not isinstance(value, dict | list):
        return _MASK  # otherwise it is the name of a table or an index
    if member == "SizeEstimateRangeGB":
        return _MASK
    if member in _ITEMS:
        return _item(value)
    if member == "Items" and isinstance(value, list):
        return _in_order(value, rule.order)
    if member == "Responses" and isinstance(value, dict):
        return {_normal(table, rule): _in_order(items, ()) for table, items in value.items()}
    if member == "TimeToLiveStatus" and isinstance(value, str):
        return _SETTLED.get(value, value)
    normal = _normal(value, rule)
    if member == "ItemCollectionMetrics" and isinstance(normal, dict):
        return {name: _sorted(each) for name, each in normal.items()}
    return _sorted(normal) if member in _UNORDERED else normal


def _in_order(items: list[Any], order: Sequence[str] | None) -> list[Any]:
    """Sort the items that have the same place."""
    normal = list(map(_item, items))
    if order is None:
        return normal
    runs = groupby(normal, lambda item: [item.get(name) for name in order])
    return [item for _, run in runs for item in _sorted(list(run))]


def _item(tree: Any) -> Any:
    """Sort the sets in an item. An attribute named `SS` is no set, since its value is no list."""
    if isinstance(tree, dict):
        return {
            name: _sorted(value) if name in ("SS", "NS", "BS") and isinstance(value, list) else _item(value)
            for name, value in tree.items()
        }
    return list(map(_item, tree)) if isinstance(tree, list) else tree


def _sorted(value: Any) -> Any:
    return sorted(value, key=_sort_key) if isinstance(value, list) else value


def _sort_key(value: Any) -> bytes:
    """Sort by a name if there is one, so that the same elements meet although they differ."""
    names = ("IndexName", "TableName", "AttributeName")
    name = next((value[each] for each in names if each in value), "") if isinstance(value, dict) else ""
    return orjson.dumps([name, value], option=orjson.OPT_SORT_KEYS)


def _bag(items: list[Any] | None) -> Counter[bytes]:
    return Counter(orjson.dumps(_item(item), option=orjson.OPT_SORT_KEYS) for item in items or ())


def _short(value: Any) -> Any:
    text = orjson.dumps(value)
    return value if len(text) <= _VALUE_SIZE_MAX else text[:_VALUE_SIZE_MAX].decode(errors="ignore") + "…"
