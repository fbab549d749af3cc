"""A part of a request with expressions, also if it was sent with legacy parameters or as a PartiQL statement.

The translators are those with which the database performs the request. So a rule that reads expressions judges all three forms.

    Expected={"n": {"Value": 1}}            ConditionExpression="#0 = :0"
    UPDATE t SET n = 2 WHERE id = 'a'       Key, UpdateExpression="SET #0 = :0", ConditionExpression="attribute_exists(#1)"
    SELECT * FROM t WHERE id = 'a' AND …    KeyConditionExpression and FilterExpression

A SELECT keeps its `statement`, because it may list several keys, and so has other pages than a Query.
"""

from copy import deepcopy
from typing import TYPE_CHECKING, Any, Final

from trinamo.access.accesses import Access, Action
from trinamo.access.schemas import TableSchema
from trinamo.base import ReadOnlyTree
from trinamo.expressions import CheckedExpression, syntax
from trinamo.expressions.legacy_conditions import condition_tree, expected_tests, filter_tests
from trinamo.expressions.legacy_updates import update_tree
from trinamo.expressions.placeholders import Placeholders
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.values.validation import read_attributes

if TYPE_CHECKING:
    from trinamo.partiql import SelectPlan

_EXPRESSION_OF: Final = {
    "Expected": "ConditionExpression",
    "AttributeUpdates": "UpdateExpression",
    "KeyConditions": "KeyConditionExpression",
    "QueryFilter": "FilterExpression",
    "ScanFilter": "FilterExpression",
    "AttributesToGet": "ProjectionExpression",
}
LEGACY_MEMBERS: Final = frozenset({*_EXPRESSION_OF, "ConditionalOperator"})
_RETURN_VALUES: Final = {
    "ALL OLD": "ALL_OLD",
    "ALL NEW": "ALL_NEW",
    "MODIFIED OLD": "UPDATED_OLD",
    "MODIFIED NEW": "UPDATED_NEW",
}


def with_expressions(part: Access, schema: TableSchema | None = None) -> Access:
    """Return the same part with expressions. A statement needs the `schema` of its table. An invalid part stays as it is."""
    if part.original is not None or part.problem is not None:
        return part
    try:
        if part.statement is not None:
            return part if schema is None else _of_statement(part, schema)
        return part if LEGACY_MEMBERS.isdisjoint(part.members) else _of_legacy_members(part)
    except Exception:  # noqa: BLE001 - the translators expect checked members, and the engine tells the client what is wrong
        return part


def may_have_condition(part: Access) -> bool:
    """Whether a write may have a condition, in any form. It translates nothing, so it needs no schema."""
    return part.statement is not None or any(map(part.members.get, ("ConditionExpression", "Expected")))


def quoted(part: Access, member: str) -> str:
    """Return what the user has sent in place of an expression, such as the UpdateExpression, or "" if there is none."""
    sent = part.as_sent.members
    for name, expression in _EXPRESSION_OF.items():
        if expression == member and sent.get(name):
            return f"{', '.join(sent[name])} ({name})"
    return str(sent.get(member) or sent.get("Statement") or "")


def _of_legacy_members(part: Access) -> Access:
    members = {name: each for name, each in part.members.items() if name not in LEGACY_MEMBERS}
    if any(each and "Expression" in name for name, each in members.items()):
        return part  # DynamoDB rejects a mix of both forms
    found, any_of = Placeholders(), part.members.get("ConditionalOperator") == "OR"
    for name, expression in _EXPRESSION_OF.items():
        if given := part.members.get(name):
            members[expression] = syntax.print_tree(_tree(name, _without_nulls(given), found, any_of=any_of))
    values = read_attributes(found.values)
    if values.error is not None:
        return part
    return part._replace(members=members | _placeholders(found.names, values.tree), original=part)


def _without_nulls(given: Any) -> Any:
    """Return a copy as the translators get it from the database, for which a member that is null is absent."""
    if isinstance(given, dict):
        return {name: _without_nulls(each) for name, each in given.items() if each is not None}
    return list(map(_without_nulls, given)) if isinstance(given, list) else given


def _tree(member: str, given: Any, found: Placeholders, *, any_of: bool) -> syntax.SyntaxTree:
    match member:
        case "AttributeUpdates":
            return update_tree(given, found)
        case "AttributesToGet":
            return syntax.ProjectionTree(tuple(map(found.path, given)))
        case "Expected":
            return condition_tree(expected_tests(given), found, any_of=any_of)
    return condition_tree(filter_tests(given), found, any_of=any_of and member != "KeyConditions")


def _of_statement(part: Access, schema: TableSchema) -> Access:
    from trinamo.partiql import InsertPlan, SelectPlan, UpdatePlan, transaction_plan

    assert part.statement is not None
    plan = transaction_plan(part.statement, deepcopy(part.members.get("Parameters") or ()))
    if isinstance(plan, SelectPlan):
        index = schema.indexes.get(part.index or "")
        expressions = _of_select(plan, {*schema.key, *(index.key if index else ())})
        return part._replace(members={**part.members, **_members(expressions)}, original=part)
    keys = tuple(KeyAttribute(name, schema.types[name]) for name in schema.key)
    condition: CheckedExpression | None
    if isinstance(plan, InsertPlan):
        if plan.item.error is not None:
            return part
        attributes, condition = plan.item.tree, plan.condition(keys)
    else:
        attributes, condition = plan.key_and_condition(keys)
    update = plan.checked_update if isinstance(plan, UpdatePlan) else None
    members = {name: each for name, each in part.members.items() if name not in ("Statement", "Parameters")}
    members["Item" if part.action is Action.PUT else "Key"] = attributes
    members |= _members({"ConditionExpression": condition, "UpdateExpression": update})
    if image := getattr(plan, "returning", None):
        members["ReturnValues"] = _RETURN_VALUES[image]
    return part._replace(members=members, attributes=attributes, statement=None, original=part)


def _of_select(plan: "SelectPlan", key: set[str]) -> dict[str, CheckedExpression | None]:
    """The terms that name only attributes of the `key` are the key condition, and the others are the filter."""
    found: dict[str, CheckedExpression | None] = {}
    if plan.columns:
        heads = dict.fromkeys(str(path[0]) for path in plan.columns)
        names = {f"#column{at}": name for at, name in enumerate(heads)}
        found["ProjectionExpression"] = CheckedExpression(", ".join(names), names, None)
    if (where := plan.where) is not None:
        for member, is_filter in ("KeyConditionExpression", False), ("FilterExpression", True):
            if terms := tuple(
                each for each in where.terms if _has_other(each, where.names, key) == is_filter
            ):
                text = syntax.print_tree(syntax.And(terms) if len(terms) > 1 else terms[0])
                found[member] = CheckedExpression(text, where.names, where.values)
    return found


def _has_other(term: syntax.Node, names: ReadOnlyTree, key: set[str]) -> bool:
    paths = (each for each in syntax.nodes(term) if isinstance(each, syntax.Path))
    return any(names[str(each.elements[0])] not in key for each in paths)


def _members(expressions: dict[str, CheckedExpression | None]) -> dict[str, Any]:
    given = {member: each for member, each in expressions.items() if each is not None}
    names = {key: name for each in given.values() for key, name in (each.names or {}).items()}
    values = {key: value for each in given.values() for key, value in (each.values or {}).items()}
    return {member: each.text for member, each in given.items()} | _placeholders(names, values)


def _placeholders(names: ReadOnlyTree, values: ReadOnlyTree) -> dict[str, Any]:
    members = {"ExpressionAttributeNames": names, "ExpressionAttributeValues": values}
    return {member: each for member, each in members.items() if each}
