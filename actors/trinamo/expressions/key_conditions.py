"""Key conditions of Query.

A key condition joins terms with AND, one for each key attribute. Every partition key attribute needs a term with `=`.
Terms of sort key attributes start with the first attribute and leave none out; all but the last need `=`, and the last
may have any sort operator. So a key condition always selects one range of keys. A table has one partition key and at
most one sort key attribute, a global index up to four of each.

Since requests are checked against the key schema last, there are two steps: `key_terms` needs the text and names,
`key_condition` the schema and the values.
"""

from collections.abc import Mapping, Sequence
from typing import Final, cast

import attrs

from trinamo.base import immutable
from trinamo.expressions import errors
from trinamo.expressions.paths import Values, resolve
from trinamo.expressions.syntax import (
    And,
    Between,
    Comparison,
    ConditionTree,
    FunctionCall,
    In,
    Node,
    Not,
    Operand,
    Or,
    Path,
    Value,
    nodes,
)
from trinamo.model.requests.errors import ApiError, invalid_parameters, validation
from trinamo.model.requests.limits import PARTITION_KEY_SIZE_MAX, SORT_KEY_SIZE_MAX
from trinamo.model.tables.keys import (
    KeyAttribute,
    SortOperator,
    check_key_value,
    content_size,
    partition_key_too_long,
    partition_keys_too_long,
    sort_key_too_long,
)
from trinamo.model.values.items import AttributeValue

_SHORT: Final = SORT_KEY_SIZE_MAX // 16  # characters of up to 4 bytes, in up to 4 attributes

MIRRORED: Final[Mapping[str, SortOperator]] = {"=": "=", "<": ">", "<=": ">=", ">": "<", ">=": "<="}


@attrs.frozen
class KeyTerm:
    """The condition on one attribute. There are two `placeholders` for BETWEEN, else one."""

    attribute: str
    operator: SortOperator
    placeholders: tuple[str, ...]


@immutable
class KeyCondition:
    """The keys that a Query reads: one partition key and a range of its sort keys.

    `operator` and `operands` are those of the last sort key attribute with a term; `operator` is None if there is none,
    so all sort keys are read. `sort_prefix` has the values of the sort key attributes before it; only global indexes
    have any.
    """

    partition: tuple[AttributeValue, ...]
    sort_prefix: tuple[AttributeValue, ...] = ()
    operator: SortOperator | None = None
    operands: tuple[AttributeValue, ...] = ()


def key_terms(tree: ConditionTree, names: Mapping[str, str]) -> tuple[KeyTerm, ...]:
    """Return the terms of a key condition. Raises `ExpressionError`."""
    for node in nodes(tree):
        if isinstance(node, FunctionCall) and node.function == "size":
            raise errors.nested_key_operation()
        operator = _forbidden_operator(node)
        if operator is not None:
            raise errors.key_operator(operator)
    terms = tuple(_term(leaf, names) for leaf in leaves(tree))
    if len({term.attribute for term in terms}) < len(terms):
        raise errors.key_conditioned_twice()
    return terms


def _forbidden_operator(node: Node) -> str | None:
    """Return the name of a node's operator if key conditions do not allow it."""
    match node:
        case Or() | Not() | In():
            return type(node).__name__.upper()
        case Comparison() if node.operator == "<>":
            return "<>"
        case FunctionCall() if node.function != "begins_with":
            return node.function
        case _:
            return None


def leaves(tree: ConditionTree) -> list[ConditionTree]:
    """Return the terms that a key condition joins with AND."""
    if not isinstance(tree, And):
        return [tree]
    return [leaf for term in tree.terms for leaf in leaves(term)]


def _term(leaf: ConditionTree, names: Mapping[str, str]) -> KeyTerm:
    match leaf:
        case Comparison(left=Value() as value, right=Path() as path):
            return _term_of(path, MIRRORED[leaf.operator], (value,), names)
        case Comparison(left=left, right=right):
            return _term_of(left, cast(SortOperator, leaf.operator), (right,), names)
        case Between():
            return _term_of(leaf.operand, "BETWEEN", (leaf.lower, leaf.upper), names)
        case FunctionCall(arguments=(Value(), Path())):
            raise errors.misplaced_key()
        case FunctionCall():
            return _term_of(leaf.arguments[0], "begins_with", leaf.arguments[1:], names)
    raise AssertionError(f"the checks refuse {leaf}")


def _term_of(
    operand: Operand, operator: SortOperator, operands: Sequence[Operand], names: Mapping[str, str]
) -> KeyTerm:
    if not isinstance(operand, Path):
        raise errors.key_condition_without_name()
    path = resolve(operand, names)
    name = path[0]
    assert isinstance(name, str)
    if len(path) > 1:
        raise errors.nested_key_condition()
    placeholders = tuple(other.placeholder for other in operands if isinstance(other, Value))
    if len(placeholders) < len(operands):
        raise errors.key_condition_without_value()
    return KeyTerm(name, operator, placeholders)


# --- against the schema


def key_condition(
    terms: Sequence[KeyTerm],
    values: Values,
    partition: Sequence[KeyAttribute],
    sort: Sequence[KeyAttribute] = (),
) -> KeyCondition:
    """Return the key condition for keys with these attributes. Raises `ApiError` if its terms do not match them."""
    by_name = {term.attribute: term for term in terms}
    partition_terms = _partition_terms(by_name, values, partition, sort)
    if len(by_name) > len(sort):
        raise validation(
            f"The number of query conditions ({len(terms)}) exceeds the number of key attributes"
            f" defined in the schema ({len(partition) + len(sort)})"
        )
    sort_terms = _sort_terms(by_name, sort) if by_name else []
    if not (_are_short(partition, partition_terms, values) and _are_short(sort, sort_terms, values)):
        _check_operands(partition, partition_terms, sort, sort_terms, values)
    first = tuple([values[term.placeholders[0]] for term in partition_terms])
    if not sort_terms:
        return KeyCondition(first)
    *equal, last = sort_terms
    prefix = tuple([values[term.placeholders[0]] for term in equal]) if equal else ()
    return KeyCondition(first, prefix, last.operator, tuple([values[name] for name in last.placeholders]))


def check_partition_terms(
    terms: Sequence[KeyTerm],
    values: Values,
    partition: Sequence[KeyAttribute],
    sort: Sequence[KeyAttribute],
) -> None:
    """Check the terms of the partition key. Raises `ApiError`. `key_condition` does this too."""
    found = _partition_terms({term.attribute: term for term in terms}, values, partition, sort)
    if len(partition) == 1 and partition[0].type not in values[found[0].placeholders[0]]:
        raise _wrong_type()


def _partition_terms(
    by_name: dict[str, KeyTerm],
    values: Values,
    partition: Sequence[KeyAttribute],
    sort: Sequence[KeyAttribute],
) -> list[KeyTerm]:
    """Remove the terms of partition key attributes from `by_name` and return them. Each must have `=`."""
    terms: list[KeyTerm] = []
    for attribute in partition:
        term = by_name.get(attribute.name)
        if term is None or term.operator != "=":
            raise _not_fixed(by_name, values, partition, sort)
        terms.append(term)
    for attribute in partition:
        del by_name[attribute.name]
    return terms


def _not_fixed(
    by_name: Mapping[str, KeyTerm],
    values: Values,
    partition: Sequence[KeyAttribute],
    sort: Sequence[KeyAttribute],
) -> ApiError:
    """Return the error of a key condition without `=` for every partition key attribute."""
    if len(partition) > 1 or len(sort) > 1:
        return validation(
            f"HASH key attributes {_without_equality(partition, by_name)} must have equality conditions"
            " specified in the query"
        )
    [attribute] = partition
    term = by_name.get(attribute.name)
    if term is None:
        return _missing_term(attribute)
    if any(attribute.type not in values[placeholder] for placeholder in term.placeholders):
        return _wrong_type()
    return validation("Query key condition not supported")


def _without_equality(attributes: Sequence[KeyAttribute], by_name: Mapping[str, KeyTerm]) -> str:
    return ", ".join(
        [each.name for each in attributes if each.name not in by_name or by_name[each.name].operator != "="]
    )


def _sort_terms(by_name: Mapping[str, KeyTerm], sort: Sequence[KeyAttribute]) -> list[KeyTerm]:
    """Return the terms of sort key attributes: those of the first ones, of which all but the last have `=`."""
    terms: list[KeyTerm] = []
    for attribute in sort:
        term = by_name.get(attribute.name)
        if term is None:
            break
        terms.append(term)
        if term.operator != "=":
            break
    if len(terms) < len(by_name):
        raise _not_a_range(by_name, sort)
    return terms


def _not_a_range(by_name: Mapping[str, KeyTerm], sort: Sequence[KeyAttribute]) -> ApiError:
    """Return the error of terms that do not select one range of sort keys."""
    last = max([at for at, attribute in enumerate(sort) if attribute.name in by_name], default=-1)
    without = _without_equality(sort[:last], by_name) if last > 0 else ""
    if not without:
        return _missing_term(next(attribute for attribute in sort if attribute.name not in by_name))
    return validation(
        f"RANGE key attributes {without} must have equality conditions specified in the query"
        f" because a condition is present on key attribute {sort[last].name}"
    )


def _missing_term(attribute: KeyAttribute) -> ApiError:
    return validation(f"Query condition missed key schema element: {attribute.name}")


def _wrong_type() -> ApiError:
    return invalid_parameters("Condition parameter type does not match schema type")


def _are_short(attributes: Sequence[KeyAttribute], terms: Sequence[KeyTerm], values: Values) -> bool:
    """Whether all operands have the right types and are short, as almost always: then they are certainly valid."""
    for attribute, term in zip(attributes, terms, strict=False):
        for placeholder in term.placeholders:
            content = values[placeholder].get(attribute.type)
            if not content or len(content) > _SHORT:
                return False
    return True


def _check_operands(
    partition: Sequence[KeyAttribute],
    partition_terms: Sequence[KeyTerm],
    sort: Sequence[KeyAttribute],
    sort_terms: Sequence[KeyTerm],
    values: Values,
) -> None:
    """Check that all operands could be keys. Raises `ApiError`. Types are checked first, then sizes, then empty values."""
    pairs = [*zip(partition, partition_terms, strict=True), *zip(sort, sort_terms, strict=False)]
    for attribute, term in pairs:
        for placeholder in term.placeholders:
            if attribute.type not in values[placeholder]:
                raise _wrong_type()
    if _total_size(partition_terms, values) > PARTITION_KEY_SIZE_MAX:
        raise partition_key_too_long() if len(partition_terms) == 1 else partition_keys_too_long()
    if sort_terms and _total_size(sort_terms, values) > SORT_KEY_SIZE_MAX:
        raise sort_key_too_long()
    for attribute, term in pairs:
        for placeholder in term.placeholders:
            check_key_value(attribute, values[placeholder])


def _total_size(terms: Sequence[KeyTerm], values: Values) -> int:
    """Return the total size of the operands in bytes, without numbers, which are always small."""
    size = 0
    for term in terms:
        sizes = [
            0 if "N" in value else content_size(*next(iter(value.items())))
            for value in [values[placeholder] for placeholder in term.placeholders]
        ]
        size += max(sizes)
    return size
