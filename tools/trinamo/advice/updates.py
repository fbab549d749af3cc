"""What an update does to the attributes of its item."""

from collections.abc import Mapping
from typing import Any, Final, Literal, NamedTuple

import orjson

from trinamo.access.accesses import Action as Write
from trinamo.advice.exchanges import ItemAccess, Tree, as_json, attribute_of
from trinamo.expressions import compile_condition
from trinamo.expressions.parser import parse_condition_text, parse_update_text
from trinamo.expressions.syntax import (
    Action,
    Between,
    Comparison,
    FunctionCall,
    In,
    Node,
    Path,
    Sum,
    Value,
    nodes,
)
from trinamo.model.values.items import Item
from trinamo.model.values.validation import read_attributes

_SETS: Final = ("SS", "NS", "BS")


class Effect(NamedTuple):
    """`value` is the operand, if it is a single value. `inside` is the rest of a path that leads into the attribute."""

    attribute: str
    how: Literal["sets", "adds to", "appends to", "adds members to", "removes from", "computes"]
    value: dict[str, Any] | None
    inside: tuple[str | int, ...] = ()
    subtracts: bool = False

    @property
    def whole(self) -> bool:
        return not self.inside


def effects_of(access: ItemAccess) -> list[Effect]:
    members = access.members
    if members.get("UpdateExpression"):
        return [_effect(action, members) for action in parse_update_text(members["UpdateExpression"]).actions]
    return [_legacy_effect(name, change) for name, change in (members.get("AttributeUpdates") or {}).items()]


def _effect(action: Action, members: Mapping[str, Any]) -> Effect:
    operand = action.operand
    parts = [] if operand is None else nodes(operand)
    values = [
        members["ExpressionAttributeValues"][each.placeholder] for each in parts if isinstance(each, Value)
    ]
    names = members.get("ExpressionAttributeNames") or {}
    paths = [
        [names.get(step, step) for step in each.elements]
        for each in (action.path, *parts)
        if isinstance(each, Path)
    ]
    effect = Effect(attribute_of(action.path, members), "computes", None, tuple(paths[0][1:]))
    is_negative = any(str(each.get("N")).startswith("-") for each in values)
    is_relative = paths[0] in paths[1:]
    if action.section in ("REMOVE", "DELETE"):
        return effect._replace(how="removes from")
    if action.section == "ADD":
        if "N" in values[0]:
            return effect._replace(how="adds to", value=values[0], subtracts=is_negative)
        return effect._replace(how="adds members to", value=values[0])
    if isinstance(operand, Value):
        return effect._replace(how="sets", value=values[0])
    if is_relative and isinstance(operand, Sum):
        return effect._replace(how="adds to", subtracts=is_negative != (operand.operator == "-"))
    if is_relative and isinstance(operand, FunctionCall) and operand.function == "list_append":
        return effect._replace(
            how="appends to", value=max(values, key=lambda each: len(each.get("L", ())), default=None)
        )
    return effect


def _legacy_effect(name: str, change: dict[str, Any]) -> Effect:
    value: dict[str, Any] = change.get("Value") or {}
    match change.get("Action") or "PUT":
        case "PUT":
            return Effect(name, "sets", value)
        case "ADD" if any(code in value for code in _SETS):
            return Effect(name, "adds members to", value)
        case "ADD":
            return Effect(name, "adds to" if "N" in value else "appends to", value)
    return Effect(name, "removes from", None)


def condition_nodes(access: ItemAccess) -> list[Node]:
    text = access.members.get("ConditionExpression")
    return nodes(parse_condition_text(text)) if text else []


def tested_attributes(access: ItemAccess) -> set[str]:
    return {attribute_of(each, access.members) for each in condition_nodes(access) if isinstance(each, Path)}


def holds(members: Mapping[str, Any], member: str, item: Tree | None) -> bool:
    """Evaluate a condition, a key condition or a filter of a request for an item, which is None if there is none."""
    values = _stored(members.get("ExpressionAttributeValues") or {})
    condition = compile_condition(members[member], members.get("ExpressionAttributeNames"), values)
    return condition(None if item is None else _stored(item))


def _stored(attributes: Tree) -> Item:
    return read_attributes(orjson.loads(as_json(attributes))).tree


def item_after(access: ItemAccess, before: Tree | None) -> Tree | None:
    """Return what is known of an item after a write. It lacks the attributes that an update computes."""
    if access.action is not Write.UPDATE:
        return dict(access.attributes) if access.action is Write.PUT else None
    item = {**(before or {}), **access.attributes}
    for effect in effects_of(access):
        item.pop(effect.attribute, None)
        if effect.how == "sets" and effect.whole:
            item[effect.attribute] = effect.value
    return item


def fails_when_repeated(access: ItemAccess, effects: list[Effect]) -> bool:
    """Whether the update may make its own condition false for good, as a new version number or a recorded id does.

    `stock >= :n` does not count, since it may well hold again. When in doubt the answer is True, which gives no advice.
    """
    if access.members.get("Expected"):
        return True
    changed = {each.attribute for each in effects}
    counted = {each.attribute for each in effects if each.how in ("adds to", "appends to")}
    for node in condition_nodes(access):
        if not isinstance(node, FunctionCall | Comparison | In | Between):
            continue
        named = {attribute_of(each, access.members) for each in nodes(node) if isinstance(each, Path)}
        if not isinstance(node, FunctionCall):
            is_exact = isinstance(node, In) or (isinstance(node, Comparison) and node.operator == "=")
            if named & (changed if is_exact else changed - counted):
                return True
        elif node.function == "attribute_not_exists":
            if named & (changed | set(access.table.schema.key)):
                return True
        elif node.function == "attribute_exists":
            if any(each.how == "removes from" and each.attribute in named for each in effects):
                return True
        elif node.function != "size" and named & changed:
            return True
    return False
