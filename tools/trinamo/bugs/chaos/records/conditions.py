"""Decides the condition of a write from some attributes of its item, since the ordinary run records no whole items."""

from collections.abc import Mapping

from trinamo.access.accesses import Access
from trinamo.base import Tree
from trinamo.expressions import syntax
from trinamo.expressions.parser import parse_condition_text


def holds_for(part: Access, known: Mapping[str, Tree | None]) -> bool | None:
    """Whether a condition expression holds for an item with these attributes, of which None is a missing one.

    The answer is None if it depends on another attribute, or on anything but equality and existence.
    """
    names = part.members.get("ExpressionAttributeNames") or {}
    values = part.members.get("ExpressionAttributeValues") or {}

    def equals(name: str, value: Tree | None) -> bool | None:
        name = names.get(name, name)
        return known[name] == value if name in known else None

    def holds(node: syntax.Node) -> bool | None:
        match node:
            case syntax.And(terms) | syntax.Or(terms):
                deciding, answers = isinstance(node, syntax.Or), set(map(holds, terms))
                if deciding in answers:
                    return deciding
                return None if None in answers else not deciding
            case syntax.Not(term):
                return _negated(holds(term))
            case syntax.Comparison(syntax.Path((str(name),)), "=" | "<>" as sign, syntax.Value(value)) | (
                syntax.Comparison(syntax.Value(value), "=" | "<>" as sign, syntax.Path((str(name),)))
            ):
                is_equal = equals(name, values[value])
                return is_equal if sign == "=" else _negated(is_equal)
            case syntax.In(operand, candidates):
                return holds(syntax.Or(tuple(syntax.Comparison(operand, "=", each) for each in candidates)))
            case syntax.FunctionCall("attribute_not_exists", (syntax.Path((str(name),)),)):
                return equals(name, None)
            case syntax.FunctionCall("attribute_exists", (syntax.Path((str(name),)),)):
                return _negated(equals(name, None))
        return None

    text = part.members.get("ConditionExpression")
    return holds(parse_condition_text(text)) if text else None


def _negated(answer: bool | None) -> bool | None:
    return None if answer is None else not answer
