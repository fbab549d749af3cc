"""What the expressions of a valid write say about the harm of a retry or of a second caller."""

from collections.abc import Iterable

from trinamo.access.accesses import Access, Action
from trinamo.access.pages import equated
from trinamo.chaos.runs import Request
from trinamo.expressions import syntax
from trinamo.expressions.parser import parse_condition_text, parse_update_text


def is_relative(part: Access) -> bool:
    """Whether a part is an update that may change its item again when it is repeated."""
    if part.action is not Action.UPDATE:
        return False
    if text := part.members.get("UpdateExpression"):
        return any(map(_depends_on_the_item, parse_update_text(text).actions))
    legacy = (part.members.get("AttributeUpdates") or {}).values()
    return part.statement is not None or any(each.get("Action") == "ADD" for each in legacy)


def _depends_on_the_item(action: syntax.Action) -> bool:
    if action.section == "REMOVE":
        return isinstance(action.path.elements[-1], int)
    appends = isinstance(action.operand, syntax.Call) and action.operand.function == "list_append"
    return action.section == "ADD" or appends or isinstance(action.operand, syntax.Sum)


def has_condition(write: Request) -> bool:
    members = "ConditionExpression", "Expected", "Statement"
    return any(part.members.get(name) for part in write.accesses for name in members)


def compares_values(write: Request) -> bool:
    """Whether a condition may ask for more than that an item exists or is missing."""
    return any(
        ":" in str(part.members.get("ConditionExpression")) or part.members.get("Expected") or part.statement
        for part in write.accesses
    )


def locked_attributes(write: Request) -> set[str]:
    """Return the attributes that a condition requires to have a certain value."""
    conditions = ((part.members.get("ConditionExpression"), part.members) for part in write.accesses)
    return {name for text, members in conditions if text for name in equated(text, members)}


def tested_attributes(request: Request) -> set[str]:
    """Return the top-level attributes that a condition or a filter names."""
    found = set()
    for part in request.accesses:
        names = part.members.get("ExpressionAttributeNames") or {}
        texts = map(part.members.get, ("FilterExpression", "KeyConditionExpression", "ConditionExpression"))
        nodes = (node for text in texts if text for node in syntax.nodes(parse_condition_text(text)))
        heads = (str(node.elements[0]) for node in nodes if isinstance(node, syntax.Path))
        found |= {names.get(each, each) for each in heads}
    return found


def claims_keys(transaction: Request) -> bool:
    """Whether a transaction only puts new items. Whoever is in its way is taking the same key, so it would fail anyway."""
    parts = transaction.accesses
    is_new = any(
        part.statement or "attribute_not_exists" in str(part.members.get("ConditionExpression"))
        for part in parts
    )
    return is_new and all(part.action is Action.PUT for part in parts)


def updated_attributes(part: Access, *sections: str) -> set[str]:
    """Return the top-level attributes in some sections of an update expression, or in all."""
    text, names = part.members.get("UpdateExpression"), part.members.get("ExpressionAttributeNames") or {}
    actions = parse_update_text(text).actions if text else ()
    heads = (str(each.path.elements[0]) for each in actions if not sections or each.section in sections)
    return {names.get(each, each) for each in heads}


def only_delete(writes: Iterable[Request]) -> bool:
    return all(part.action is Action.DELETE for each in writes for part in each.accesses if part.writes)
