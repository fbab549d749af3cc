"""Legacy parameters: each is translated into an equivalent expression with generated placeholders.

So plans and evaluation exist only for expressions. Names may be reserved words or have any characters, as placeholders
stand for them. The limit on the size of an expression does not apply to the generated text. The limit on its operators does,
and there may be `LEGACY_ENTRIES_MAX` attributes and as many values; that is checked first. A filter may have more values.

The attribute values in the arguments must be validated and canonical.
"""

from collections.abc import Collection, Mapping, Sequence

import attrs

from trinamo.expressions.errors import ExpressionError, too_many_candidates, too_many_operators
from trinamo.expressions.legacy_conditions import (
    AttributeTest,
    Entry,
    condition_tree,
    expected_tests,
    filter_tests,
    key_tests,
)
from trinamo.expressions.legacy_updates import update_tree
from trinamo.expressions.limits import FILTER_CANDIDATES_MAX, LEGACY_ENTRIES_MAX
from trinamo.expressions.placeholders import Placeholders
from trinamo.expressions.plans import (
    Condition,
    KeyTerms,
    Projection,
    Update,
    condition_plan,
    key_plan,
    projection_plan,
    update_plan,
)
from trinamo.expressions.syntax import ProjectionTree, print_tree
from trinamo.model.requests.errors import invalid_parameters, request_error
from trinamo.model.values.items import AttributeValue, Item, type_of


def read_expected(expected: Mapping[str, Entry] | None, conditional_operator: str | None) -> Condition | None:
    """Return the condition of Expected and ConditionalOperator, None if there is none. Raises `ApiError`."""
    _check_count("Expected", expected or {})
    return _condition("Expected", expected_tests(expected or {}), conditional_operator)


def read_filter(
    parameter: str, conditions: Mapping[str, Entry] | None, conditional_operator: str | None
) -> Condition | None:
    """Return the filter of QueryFilter or ScanFilter, None if there is none. Raises `ApiError`."""
    _check_count(parameter, conditions or {})
    tests = filter_tests(conditions or {})
    is_long = LEGACY_ENTRIES_MAX < _candidates(tests) <= FILTER_CANDIDATES_MAX
    return (_long_filter if is_long else _condition)(parameter, tests, conditional_operator)


def read_key_conditions(conditions: Mapping[str, Entry], *, of_index: bool = False) -> KeyTerms:
    """Return the key condition of KeyConditions. Raises `ApiError`."""
    _check_count("KeyConditions", conditions)
    placeholders = Placeholders()
    tree = condition_tree(key_tests(conditions, of_index=of_index), placeholders)
    return KeyTerms(key_plan(print_tree(tree), placeholders.names), placeholders.values)


def read_attribute_updates(updates: Mapping[str, Entry]) -> Update:
    """Return the update of AttributeUpdates. Raises `ApiError`."""
    _check_count("AttributeUpdates", updates)
    placeholders = Placeholders()
    text = print_tree(update_tree(updates, placeholders))
    return Update(update_plan(text, placeholders.names), placeholders.values)


def read_attributes_to_get(names: Sequence[str]) -> Projection:
    """Return the projection of AttributesToGet, which has at least one name. Raises `ApiError`."""
    _check_count("AttributesToGet", names)
    seen = set()
    for name in names:
        if name in seen:
            raise invalid_parameters(f"Duplicate value in attribute name: {name}")
        seen.add(name)
    placeholders = Placeholders()
    text = print_tree(ProjectionTree(tuple([placeholders.path(name) for name in names])))
    return Projection(projection_plan(text, placeholders.names))


def _condition(
    parameter: str, tests: Sequence[AttributeTest], conditional_operator: str | None
) -> Condition | None:
    if conditional_operator is not None and len(tests) < 2:
        raise request_error(
            "ConditionalOperator can only be used when Filter or Expected has two or more elements",
            None if tests else "ConditionalOperator cannot be used without Filter or Expected",
        )
    if not tests:
        return None
    candidates = _candidates(tests)
    if candidates > LEGACY_ENTRIES_MAX:
        raise too_many_candidates(candidates).api_error(parameter)
    placeholders = Placeholders()
    text = print_tree(condition_tree(tests, placeholders, any_of=conditional_operator == "OR"))
    try:
        plan = condition_plan(text, placeholders.names)
    except ExpressionError as error:
        raise error.api_error(parameter) from None
    return Condition(plan, placeholders.values)


def _long_filter(
    parameter: str, tests: Sequence[AttributeTest], conditional_operator: str | None
) -> Condition | None:
    """Return a filter that looks up the operands of each IN in a set, instead of comparing thousands for each item.

    The expression has only the first operand, which replaces a value that is in the set. So its text is incomplete,
    and only the gateway can evaluate it. Each attribute has one test, so no other test sees the replacement.
    """
    sets: list[tuple[str, str, set[str], AttributeValue]] = []
    for name, operator, arguments in tests:
        if operator == "IN":
            code = type_of(arguments[0])
            sets.append((name, code, {each[code] for each in arguments}, arguments[0]))
    short = [test._replace(arguments=test.arguments[:1]) if test.operator == "IN" else test for test in tests]
    condition = _condition(parameter, short, conditional_operator)
    assert condition is not None, "there is an IN"

    def passes(item: Item, _values: object) -> bool:
        found = {name: first for name, code, known, first in sets if item.get(name, {}).get(code) in known}
        return condition.evaluate({**item, **found})

    return Condition(attrs.evolve(condition.plan, compiled=passes), condition.values)


def _candidates(tests: Sequence[AttributeTest]) -> int:
    return sum(len(test.arguments) for test in tests if test.operator == "IN")


def _check_count(parameter: str, entries: Collection[str]) -> None:
    if len(entries) > LEGACY_ENTRIES_MAX:
        raise too_many_operators(len(entries)).api_error(parameter)
