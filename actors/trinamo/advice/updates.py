"""What an update does to the attributes of its item."""

from collections.abc import Mapping
from typing import Any, Final, Literal, NamedTuple

from trinamo.advice.exchanges import ItemAccess, attribute_of
from trinamo.expressions.parser import parse_condition_text, parse_update_text
from trinamo.expressions.syntax import Action, Between, Call, Comparison, In, Node, Path, Sum, Value, nodes

_SETS: Final = ("SS", "NS", "BS")


class Effect(NamedTuple):
    """`value` is the operand, if it is a single value. `whole` is False for a path inside the attribute."""

    attribute: str
    how: Literal["sets", "adds to", "appends to", "adds members to", "removes from", "computes"]
    value: dict[str, Any] | None
    whole: bool = True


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
    effect = Effect(attribute_of(action.path, members), "computes", None, len(action.path.elements) == 1)
    names = members.get("ExpressionAttributeNames") or {}
    paths = [
        [names.get(step, step) for step in each.elements]
        for each in (action.path, *parts)
        if isinstance(each, Path)
    ]
    is_relative = paths[0] in paths[1:]
    if action.section in ("REMOVE", "DELETE"):
        return effect._replace(how="removes from")
    if action.section == "ADD":
        return effect._replace(how="adds to" if "N" in values[0] else "adds members to", value=values[0])
    if isinstance(operand, Value):
        return effect._replace(how="sets", value=values[0])
    if is_relative and isinstance(operand, Sum):
        return effect._replace(how="adds to")
    if is_relative and isinstance(operand, Call) and operand.function == "list_append":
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


def fails_when_repeated(access: ItemAccess, effects: list[Effect]) -> bool:
    """Whether the update may make its own condition false for good, as a new version number or a recorded id does.

    `stock >= :n` does not count, since it may well hold again. When in doubt the answer is True, which gives no advice.
    """
    if access.members.get("Expected"):
        return True
    changed = {each.attribute for each in effects}
    counted = {each.attribute for each in effects if each.how in ("adds to", "appends to")}
    for node in condition_nodes(access):
        if not isinstance(node, Call | Comparison | In | Between):
            continue
        named = {attribute_of(each, access.members) for each in nodes(node) if isinstance(each, Path)}
        if not isinstance(node, Call):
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
