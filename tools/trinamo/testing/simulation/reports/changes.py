"""Orders the attributes of items for the timeline, which cuts long texts: first the key, then what the run changes. Pure.

A row has room for only the start of a large item. If `votes` goes from 1 to 2 during the run while `title` stays the same,
each row shows `votes` before `title`.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

import orjson

from trinamo.access.accesses import Access, Action
from trinamo.access.statements import attributes_of
from trinamo.bugs.chaos.records.facts import untyped
from trinamo.testing.simulation.records import Attempt

Item = Mapping[str, Any]
_Path = tuple[Hashable, ...]
"""A table, a key, an attribute, and keys of nested maps."""

_ATTRIBUTE_DEPTH: Final = 3  # the length of the path of a top-level attribute
# The SET clause of an UpdateExpression, up to the next clause. Group 1 has its actions.
_SET: Final = re.compile(
    r"(?<![#:\w])SET\s+(.*?)(?=\s+(?:REMOVE|ADD|DELETE)\s|\s*$)", re.IGNORECASE | re.DOTALL
)
# A comma outside parentheses.
_BETWEEN_ACTIONS: Final = re.compile(r"\s*,\s*(?![^()]*\))")


class Changes:
    """The values that each attribute has had in the successful requests of a run."""

    def __init__(self, attempts: Sequence[Attempt]) -> None:
        self._keys = {table: names for each in attempts for table, names in each.key_names.items()}
        self._values: defaultdict[_Path, list[Any]] = defaultdict(list)
        self._counts: Counter[_Path] = Counter()  # of whole items, and of their attributes
        for attempt in (each for each in attempts if each.is_dynamodb and each.status == 200):
            for table, item, is_whole in _versions(attempt):
                path = self._path(table, item)
                self._add(path, item)
                if is_whole:
                    self._counts.update([path, *((*path, name) for name in item)])

    def item(self, table: str, item: Item) -> dict[str, Any]:
        """Return an item with its attributes in the order for the timeline."""
        key = {name: item[name] for name in self._keys.get(table, ()) if name in item}
        return key | self._ordered(self._path(table, item), item)

    def key(self, part: Access) -> dict[str, Any]:
        """Return the key attributes that a part names, without their types. An invalid request may have none."""
        names = self._keys.get(part.table.name, ()) if part.table else ()
        attributes = attributes_of(part)
        try:
            return untyped({name: attributes[name] for name in names if name in attributes})
        except ArithmeticError, AttributeError, TypeError, ValueError:
            return {}

    def write(self, part: Access) -> Access:
        """Order the item of a put, or the actions in the SET clause of an update."""
        if part.table is None or part.attributes is None:
            return part
        path = self._path(part.table.name, part.attributes)

        def is_unchanged(action: str) -> bool:
            return any(not self._changes((*path, name)) for name in _assignment(part, action))

        def ordered(clause: re.Match[str]) -> str:
            return "SET " + ", ".join(sorted(_BETWEEN_ACTIONS.split(clause[1]), key=is_unchanged))

        expression = _SET.sub(ordered, part.members.get("UpdateExpression") or "")
        return part._replace(
            attributes=self.item(part.table.name, part.attributes),
            members={**part.members, "UpdateExpression": expression},
        )

    def _path(self, table: str, item: Item) -> _Path:
        return table, repr([item.get(name) for name in self._keys.get(table, ())])

    def _add(self, path: _Path, item: Item) -> None:
        """Record the values of an item or map. Two different values are enough to show a change."""
        for name, value in item.items():
            values = self._values[(*path, name)]
            if len(values) < 2 and value not in values:
                values.append(value)
            self._add((*path, name), value.get("M") or {})

    def _changes(self, path: _Path) -> bool:
        """Whether the run has seen two values at a path, or whole items with and without that attribute."""
        is_sometimes_missing = len(path) == _ATTRIBUTE_DEPTH and self._counts[path] < self._counts[path[:-1]]
        return is_sometimes_missing or len(self._values[path]) > 1

    def _ordered(self, path: _Path, item: Item) -> dict[str, Any]:
        """Of the changed values, the short ones come first, so that a long one cannot hide them."""
        changed = sorted(
            (name for name in item if self._changes((*path, name))), key=lambda name: len(str(item[name]))
        )
        values = {name: item[name] for name in (*changed, *item)}
        return {
            name: {"M": self._ordered((*path, name), value["M"])} if value.get("M") else value
            for name, value in values.items()
        }


def items_read(attempt: Attempt) -> Iterable[tuple[str, Item]]:
    """Return the items in the response to a successful read, each with its table."""
    tree = orjson.loads(attempt.response)
    # BatchGetItem has its items by table. A transaction or a batch of statements has one entry for each part, and any
    # other response is such an entry itself.
    responses = tree.get("Responses", [tree])
    if isinstance(responses, dict):
        return [(table, item) for table, items in responses.items() for item in items]
    tables = [part.table.name if part.table else "" for part in attempt.parts]
    return [
        (table, item)
        for table, response in zip(tables, responses, strict=False)
        for item in ([response["Item"]] if "Item" in response else response.get("Items", ()))
    ]


def _versions(attempt: Attempt) -> Iterator[tuple[str, Item, bool]]:
    """Yield what a request shows of its items: the table, some attributes with the key, and whether those are all."""
    for table, item in items_read(attempt):
        # Only a plain GetItem counts as showing a whole item.
        is_projected = attempt.operation != "GetItem" or "ProjectionExpression" in attempt.parameters
        yield table, item, not is_projected
    for part in attempt.parts:
        if part.writes and part.table is not None and part.attributes is not None:
            item = dict(part.attributes)
            for clause in _SET.findall(part.members.get("UpdateExpression") or ""):
                for action in _BETWEEN_ACTIONS.split(clause):
                    item |= _assignment(part, action)
            yield part.table.name, item, part.action is Action.PUT


def _assignment(part: Access, action: str) -> Item:
    """Return the attribute that an action of SET gives a plain value. The result is empty if it computes the value."""
    name, _, operand = (each.strip() for each in action.partition("="))
    value = (part.members.get("ExpressionAttributeValues") or {}).get(operand)
    names = part.members.get("ExpressionAttributeNames") or {}
    return {} if value is None else {names.get(name, name): value}
