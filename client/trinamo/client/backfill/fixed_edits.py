"""The same changes for each item of a table: one atomic update, whose condition is the filter. Pure.

The service applies them to the item as it is then, which may differ from the scanned one. They still cannot apply twice:

1. Most changes make a part of the filter false whatever the item holds, as `REMOVE qty` does for `attribute_exists(qty)`.
2. Others read nothing that they write, so a repetition changes nothing.
3. For the rest, such as `ADD price 100` with `price < 100`, the update also requires the values that decide the filter.
"""

from collections.abc import Collection, Sequence
from typing import Any, Final

from trinamo.client.backfill.edits import Edit, LocalEditor, Refused, compiled, listed
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.expressions import (
    CONDITION,
    FILTER,
    UPDATE,
    compile_condition,
    parse_condition,
    parse_update,
    print_tree,
)
from trinamo.expressions.syntax import (
    Action,
    And,
    FunctionCall,
    Node,
    Path,
    ResolvedPath,
    Value,
    children,
    nodes,
)
from trinamo.model.values.items import Item

_EXISTENCE: Final = ("attribute_exists", "attribute_not_exists")


class FixedEditor(LocalEditor):
    """The `Editor` for fixed changes. Its filter is valid."""

    def __init__(self, requests: ItemRequests, changes: Any, filter: Any, key: Collection[str]) -> None:
        self._request = request = requests.render(None, changes=listed(changes), filter=filter)[0]
        self._update = compiled(request, key)
        if FILTER not in request:
            raise Refused(
                "a second run would make the same changes again: give a filter that the changes make false,"
                " such as a test that a new attribute is missing"
            )
        request[CONDITION] = request.pop(FILTER)
        self._names = request.get("ExpressionAttributeNames", {})
        self._actions = parse_update(request[UPDATE]).actions
        tree = parse_condition(request[CONDITION])
        self._settled_parts = [
            compile_condition(print_tree(part), self._names, self._update.values)
            for part in _parts(tree)
            if self._is_settled(part)
        ]
        self._deciding = self._deciding_attributes(tree)

    def edit(self, item: Item) -> Edit:
        new = self._update.apply(item, {}) or item
        may_stay_pending = all(holds(new) for holds in self._settled_parts)
        return Edit(new, self._deciding if may_stay_pending else (), atomic=self._request)

    def _is_settled(self, node: Node, *, is_existence_test: bool = False) -> bool:
        """Return whether a part of the filter has the same result for every updated item."""
        if not isinstance(node, Path):
            is_test = isinstance(node, FunctionCall) and node.function in _EXISTENCE
            return all(self._is_settled(each, is_existence_test=is_test) for each in children(node))
        path = self._resolved(node)
        for action in self._actions:
            target = self._resolved(action.path)
            if path[: len(target)] == target and not _has_index(target):
                is_constant = action.section == "SET" and isinstance(action.operand, Value)
                is_created = is_existence_test and path == target and action.section != "DELETE"
                return is_constant or is_created or action.section == "REMOVE"
        return False

    def _deciding_attributes(self, filter: Node) -> set[str]:
        """Return what the filter's result after the update depends on, or nothing if the update is idempotent."""
        written = {self._attribute(action.path) for action in self._actions}
        if all(written.isdisjoint(self._sources(action)) for action in self._actions):
            return set()
        tested = self._attributes(filter)
        return tested.union(
            *(self._sources(each) for each in self._actions if self._attribute(each.path) in tested)
        )

    def _sources(self, action: Action) -> set[str]:
        """Return the attributes from which an action computes its result."""
        own = (
            {self._attribute(action.path)}
            if action.section == "ADD" or _has_index(action.path.elements)
            else set()
        )
        return own | (self._attributes(action.operand) if action.operand else set())

    def _attributes(self, tree: Node) -> set[str]:
        return {self._attribute(node) for node in nodes(tree) if isinstance(node, Path)}

    def _attribute(self, path: Path) -> str:
        return str(self._resolved(path)[0])

    def _resolved(self, path: Path) -> ResolvedPath:
        return tuple(self._names.get(step, step) for step in path.elements)


def _parts(tree: Any) -> list[Any]:
    """Return the conditions that must all hold."""
    return [part for term in tree.terms for part in _parts(term)] if isinstance(tree, And) else [tree]


def _has_index(path: Sequence[str | int]) -> bool:
    return any(isinstance(step, int) for step in path)
