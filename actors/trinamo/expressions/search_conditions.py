"""The rules for SearchConditionExpression, beyond those of every condition.

A condition compares top-level attributes of the SearchSchema with values. The attribute with the type HASH has exactly one
value. The order of the checks is that of the service: each comparison by itself, then the HASH attribute, then the other
attributes in order of writing.
"""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from trinamo.expressions.errors import ExpressionError
from trinamo.expressions.paths import resolve
from trinamo.expressions.plans import Condition, parse_condition
from trinamo.expressions.syntax import (
    And,
    Between,
    Comparison,
    ConditionTree,
    FunctionCall,
    In,
    Not,
    Or,
    Path,
    Value,
)
from trinamo.expressions.syntax import Operand as OperandTree
from trinamo.model.requests.errors import ApiError, validation
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.values.items import AttributeValue, type_of

_NAME: Final = "SearchConditionExpression"
_EXISTENCE: Final = ("attribute_exists", "attribute_not_exists")
_OF_EVERY_TYPE: Final = ("=", "<>", "IN", *_EXISTENCE)


class _Term(NamedTuple):
    """A comparison of an attribute. `is_required`: it is neither in an OR nor in a NOT."""

    attribute: str
    operator: str
    values: tuple[AttributeValue, ...]
    is_required: bool


def hash_missing() -> ApiError:
    """A search without a condition, in an index with a HASH attribute."""
    return validation(f"{_NAME} must be provided when SearchSchema has a HASH key")


def checked_search_hash(
    condition: Condition, searched: Sequence[KeyAttribute], hash_: KeyAttribute | None
) -> AttributeValue | None:
    """Check the condition of a search. Returns the value of the HASH attribute, None if the index has none.

    `searched` are the attributes of the SearchSchema. Raises `ApiError`.
    """
    try:
        terms = list(_terms(parse_condition(condition.plan.text), condition, is_required=True))
    except ExpressionError as error:
        raise error.api_error(_NAME) from None
    value = None if hash_ is None else _hash_value(hash_.name, terms)
    types = {attribute.name: attribute.type for attribute in searched}
    for term in terms:
        _check_type(term, types)
    return value


def _terms(tree: ConditionTree, condition: Condition, *, is_required: bool) -> Iterator[_Term]:
    match tree:
        case And():
            for term in tree.terms:
                yield from _terms(term, condition, is_required=is_required)
        case Or():
            for term in tree.terms:
                yield from _terms(term, condition, is_required=False)
        case Not():
            yield from _terms(tree.term, condition, is_required=False)
        case Comparison():
            yield _term(tree.left, tree.operator, (tree.right,), condition, is_required)
        case Between():
            yield _term(tree.operand, "BETWEEN", (tree.lower, tree.upper), condition, is_required)
        case In():
            yield _term(tree.operand, "IN", tree.candidates, condition, is_required)
        case FunctionCall():
            if tree.function not in _EXISTENCE:
                raise _misplaced_function(tree.function)
            yield _term(tree.arguments[0], tree.function, (), condition, is_required)


def _term(
    first: OperandTree, operator: str, others: Sequence[OperandTree], condition: Condition, is_required: bool
) -> _Term:
    for operand in (first, *others):
        if isinstance(operand, FunctionCall):
            raise _misplaced_function(operand.function)
        if isinstance(operand, Path) and len(operand.elements) > 1:
            raise ExpressionError(f"{_NAME} cannot have conditions on nested attributes")
    if any(isinstance(operand, Path) for operand in others):
        problem = "Multiple attribute names used in one condition"
        if not isinstance(first, Path):  # this text is ours
            problem = "The attribute name must be the first operand"
        raise ExpressionError(f"Invalid condition in {_NAME}: {problem}")
    if not isinstance(first, Path):  # this text is ours
        raise ExpressionError(f"Invalid condition in {_NAME}: No attribute specified")
    (name,) = resolve(first, condition.plan.given_names)
    values = tuple(condition.values[each.placeholder] for each in others if isinstance(each, Value))
    return _Term(str(name), operator, values, is_required)


def _misplaced_function(function: str) -> ExpressionError:
    return ExpressionError(f"The function is not allowed in a search condition; function: {function}")


def _hash_value(name: str, terms: Sequence[_Term]) -> AttributeValue:
    found = [term for term in terms if term.attribute == name]
    if not found:
        raise validation(f"{_NAME} must have all HASH attributes in configured SearchSchema")
    if any(term.operator != "=" or not term.is_required for term in found):
        raise validation(
            f"{_NAME} must use = on the HASH attribute, not inside OR or NOT; HASH attribute: {name}"
        )
    if len(found) > 1:
        raise validation(
            f"{_NAME} must contain only one condition on the HASH attribute; to search more than one HASH value,"
            " make one SearchVectors call for each value"
        )
    return found[0].values[0]


def _check_type(term: _Term, types: dict[str, str]) -> None:
    code = types.get(term.attribute)
    if code is None:
        raise validation(
            f"{_NAME} must not contain any attributes that is not in SearchSchema."
            f" Invalid attribute: {term.attribute}"
        )
    if code != "N" and term.operator not in _OF_EVERY_TYPE:
        raise validation(
            f"{_NAME} allows this operator only on Number (N) attributes;"
            f" operator: {term.operator}, attribute: {term.attribute}, attribute type: {code}"
        )
    for value in term.values:
        if code not in value:
            raise validation(
                f"Type of '{term.attribute}' attribute in {_NAME} ({type_of(value)})"
                f" does not match type in search schema ({code})"
            )
