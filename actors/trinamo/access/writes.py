"""What one part of a valid request tests and changes. Chaos and the adviser judge by that what a retry or a second caller can do.

It reads only expressions. `expression_form` gives them to a part that was sent in another form.
"""

from collections.abc import Collection, Iterator
from typing import Any, Literal, NamedTuple

import orjson

from trinamo.access.accesses import Access, Action
from trinamo.access.pages import equated
from trinamo.base import ReadOnlyTree
from trinamo.expressions import compile_condition, syntax
from trinamo.expressions.parser import parse_condition_text, parse_projection_text, parse_update_text
from trinamo.expressions.syntax import Between, Comparison, FunctionCall, In, Node, Path, Sum, Value, nodes
from trinamo.model.values.items import Item
from trinamo.model.values.validation import read_attributes


class ActionEffect(NamedTuple):
    """What one action of an update does. `value` is the operand, if it is a single value.

    `inside` is the rest of a path that leads into the attribute.
    """

    attribute: str
    how: Literal["sets", "adds to", "appends to", "adds members to", "removes from", "computes"]
    value: dict[str, Any] | None
    inside: tuple[str | int, ...] = ()
    subtracts: bool = False

    @property
    def whole(self) -> bool:
        return not self.inside


def attribute_of(path: Path, part: Access) -> str:
    """Return the top-level attribute of a path in an expression."""
    name = str(path.elements[0])
    return str((part.members.get("ExpressionAttributeNames") or {}).get(name, name))


# --- what it changes


def _actions(part: Access) -> tuple[syntax.Action, ...]:
    text = part.members.get("UpdateExpression")
    return parse_update_text(text).actions if text else ()


def effects_of(part: Access) -> list[ActionEffect]:
    return [_effect(action, part) for action in _actions(part)]


def _effect(action: syntax.Action, part: Access) -> ActionEffect:
    operand = action.operand
    found = [] if operand is None else nodes(operand)
    given = part.members.get("ExpressionAttributeValues") or {}
    values = [given.get(each.placeholder, {}) for each in found if isinstance(each, Value)]
    names = part.members.get("ExpressionAttributeNames") or {}
    paths = [
        [names.get(step, step) for step in each.elements]
        for each in (action.path, *found)
        if isinstance(each, Path)
    ]
    effect = ActionEffect(attribute_of(action.path, part), "computes", None, tuple(paths[0][1:]))
    is_negative = any(str(each.get("N")).startswith("-") for each in values)
    reads_itself = paths[0] in paths[1:]
    if action.section in ("REMOVE", "DELETE"):
        return effect._replace(how="removes from")
    if action.section == "ADD":
        if "N" in values[0]:
            return effect._replace(how="adds to", value=values[0], subtracts=is_negative)
        return effect._replace(how="adds members to", value=values[0])
    if isinstance(operand, Value):
        return effect._replace(how="sets", value=values[0])
    if reads_itself and isinstance(operand, Sum):
        return effect._replace(how="adds to", subtracts=is_negative != (operand.operator == "-"))
    if reads_itself and isinstance(operand, FunctionCall) and operand.function == "list_append":
        return effect._replace(
            how="appends to", value=max(values, key=lambda each: len(each.get("L", ())), default=None)
        )
    return effect


def updated_attributes(part: Access, *sections: str) -> set[str]:
    """Return the top-level attributes that an update changes. With `sections`, such as "SET", only those sections count."""
    actions = (each for each in _actions(part) if not sections or each.section in sections)
    return {attribute_of(each.path, part) for each in actions}


def assigned_values(part: Access) -> dict[str, Any]:
    """Return the top-level attributes that an update sets to a given value."""
    return {each.attribute: each.value for each in effects_of(part) if each.how == "sets" and each.whole}


def assigned_texts(part: Access) -> dict[str, str]:
    """Return the top-level attributes that an update sets to a given text."""
    return {name: value["S"] for name, value in assigned_values(part).items() if "S" in value}


def is_relative(part: Access) -> bool:
    """Whether a part is an update that may change its item again when it is repeated, such as `ADD balance :amount`."""
    return any(map(_depends_on_the_item, _actions(part)))


def _depends_on_the_item(action: syntax.Action) -> bool:
    """Whether an action adds, subtracts, appends, or removes an element of a list by its index."""
    if action.section == "REMOVE":
        return isinstance(action.path.elements[-1], int)
    appends = isinstance(action.operand, FunctionCall) and action.operand.function == "list_append"
    return action.section == "ADD" or appends or isinstance(action.operand, Sum)


def item_after(part: Access, before: ReadOnlyTree | None) -> dict[str, Any] | None:
    """Return what is known of an item after a write. It lacks the attributes that an update computes."""
    attributes = dict(part.attributes or {})
    if part.action is not Action.UPDATE:
        return attributes if part.action is Action.PUT else None
    changed = updated_attributes(part)
    kept = {name: value for name, value in (before or {}).items() if name not in changed}
    return kept | attributes | assigned_values(part)


# --- what it tests


def condition_nodes(part: Access) -> list[Node]:
    text = part.members.get("ConditionExpression")
    return nodes(parse_condition_text(text)) if text else []


def named_attributes(part: Access, *members: str) -> set[str]:
    """Return the top-level attributes in some conditions or in the projection. `members` names those, such as FilterExpression."""
    found: set[str] = set()
    for member in filter(part.members.get, members):
        text = part.members[member]
        tree = parse_projection_text(text) if member == "ProjectionExpression" else parse_condition_text(text)
        found |= _attributes_in(tree, part)
    return found


def _attributes_in(tree: Node, part: Access) -> set[str]:
    return {attribute_of(each, part) for each in nodes(tree) if isinstance(each, Path)}


def equated_attributes(part: Access) -> set[str]:
    """Return the top-level attributes that must equal a value for a write to take effect."""
    text = part.members.get("ConditionExpression")
    match text and parse_condition_text(text):
        # The delete of a missing item has no effect. The condition of every DELETE statement allows it.
        case syntax.Or((FunctionCall("attribute_not_exists"), rest)) if part.action is Action.DELETE:
            text = syntax.print_tree(rest)
    return equated(text, part.members) if text else set()


def upper_bounds(part: Access) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each top-level attribute that a condition asks to be below a value, with that value."""
    for node in condition_nodes(part):
        match node:
            case Comparison(Path((_,)) as path, "<" | "<=", Value(bound)) | (
                Comparison(Value(bound), ">" | ">=", Path((_,)) as path)
            ):
                yield attribute_of(path, part), part.members["ExpressionAttributeValues"][bound]


def holds(members: ReadOnlyTree, member: str, item: ReadOnlyTree | None) -> bool:
    """Evaluate a condition, a key condition or a filter of a request for an item, which is None if there is none."""
    values = _stored(members.get("ExpressionAttributeValues") or {})
    condition = compile_condition(members[member], members.get("ExpressionAttributeNames"), values)
    return condition(None if item is None else _stored(item))


def _stored(attributes: ReadOnlyTree) -> Item:
    return read_attributes(orjson.loads(orjson.dumps(attributes))).tree


def fails_when_repeated(part: Access, key: Collection[str]) -> bool:
    """Whether an update may make its own condition false for good, as a new version number or a recorded id does.

    `key` has the key attributes. `stock >= :n` does not count, since it may well hold again. When in doubt the answer is True.
    """
    effects = effects_of(part)
    changed = {each.attribute for each in effects}
    counted = {each.attribute for each in effects if each.how in ("adds to", "appends to")}
    for node in condition_nodes(part):
        if not isinstance(node, FunctionCall | Comparison | In | Between):
            continue
        named = _attributes_in(node, part)
        if not isinstance(node, FunctionCall):
            is_exact = isinstance(node, In) or (isinstance(node, Comparison) and node.operator == "=")
            if named & (changed if is_exact else changed - counted):
                return True
        elif node.function == "attribute_not_exists":
            if named & (changed | set(key)):
                return True
        elif node.function == "attribute_exists":
            if any(each.how == "removes from" and each.attribute in named for each in effects):
                return True
        elif node.function != "size" and named & changed:
            return True
    return False
