"""Notices conditions that DynamoDB decides differently than the objects of their class suggest. Pure.

A test of a missing attribute is false, so its negation is true. That permits a write, or selects an item, if the name is
misspelled, or if an older item lacks the attribute and is read with a default. Migrations rely on both, so they are only logged.
"""

import functools
import operator
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any, Final

from trinamo.client.codec import losses
from trinamo.client.codec.places import Steps
from trinamo.client.codec.records import MISSING, Field, Record, TypedMap
from trinamo.client.codec.shape import Shape
from trinamo.client.codec.targets import locate
from trinamo.client.codec.unions import members_of
from trinamo.client.expressions import (
    Attr,
    Condition,
    Path,
    _Between,
    _Call,
    _Combined,
    _Comparison,
    _In,
    _Not,
    _Test,
    has_negation,
)

_OPERATORS: Final[Mapping[str, Callable[[Any, Any], Any]]] = {
    "=": operator.eq,
    "<>": operator.eq,  # `_tests` counts it as a negated =
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
    "begins_with": lambda text, prefix: text.startswith(prefix),
    "contains": operator.contains,
}
_OF_PRESENCE: Final = ("attribute_exists", "attribute_not_exists", "attribute_type")


def report_defaults(root: Shape, condition: object, *, by_name: bool) -> None:
    """Log each negated test that excludes a field's default, but not the items that are read with that default."""
    if not has_negation(condition):
        return
    for test, is_negated in _tests(condition):
        if not is_negated or not isinstance(subject := _operands(test)[0], Attr):
            continue
        target = locate(root, subject.path.steps, by_name)
        if target.field is None or not _matches(test, _default(target.field)):
            continue
        if not any(locate(root, path.steps, by_name).steps == target.steps for path in _presences(condition)):
            losses.report_at_caller(
                f"A condition excludes the default of {target.field_label}, but is true for an item without that"
                " attribute, which is read as the default. Combine it with exists() or missing() of the attribute."
            )


def report_undeclared(root: Shape, condition: object, known: Collection[str], *, has_extra: bool) -> None:
    """Log each name that an entity does not store. `known` has its keys and tag. With `has_extra`, it stores any name."""
    for test, _ in _tests(condition):
        for operand in _operands(test):
            attribute = operand.arguments[0] if isinstance(operand, _Call) else operand
            if isinstance(attribute, Attr) and attribute.path.steps[0] not in known:
                problem = _undeclared(root, attribute.path.steps, has_extra)
                if problem is not None:
                    losses.report_at_caller(problem)


@functools.lru_cache(1_024)
def _undeclared(root: Shape, steps: Steps, has_extra: bool) -> str | None:
    for depth, name in enumerate(steps):
        if isinstance(name, int) or (has_extra and not depth) or locate(root, steps[: depth + 1]).field:
            continue
        owner = locate(root, steps[:depth]).shape
        if all(_lacks(member, name) for member in members_of(owner)):
            return (
                f"A condition tests {name!r:.100}, which is not a field of {owner.name}."
                " For a missing attribute, != and missing() are always true."
            )
    return None


def _lacks(shape: Shape, name: str) -> bool:
    if not isinstance(shape, Record) or isinstance(shape, TypedMap):
        return False
    return not shape.stores_undeclared(name)


def _tests(condition: object, is_negated: bool = False) -> Iterator[tuple[Condition, bool]]:
    """Yield the single tests of a condition, each with whether it is negated."""
    if isinstance(condition, _Combined):
        yield from _tests(condition.left, is_negated)
        yield from _tests(condition.right, is_negated)
    elif isinstance(condition, _Not):
        yield from _tests(condition.condition, not is_negated)
    elif isinstance(condition, _Comparison):
        yield condition, is_negated != (condition.sign == "<>")
    elif isinstance(condition, (_Between, _In, _Test)):
        yield condition, is_negated


def _operands(test: Condition) -> tuple[Any, ...]:
    if isinstance(test, _Comparison):
        return test.left, test.right
    if isinstance(test, _Between):
        return test.operand, test.low, test.high
    if isinstance(test, _In):
        return test.operand, *test.values
    assert isinstance(test, _Test)
    return test.arguments


def _presences(condition: object) -> Iterator[Path]:
    """Yield the paths whose presence a condition tests itself."""
    for test, _ in _tests(condition):
        if isinstance(test, _Test) and test.function in _OF_PRESENCE:
            yield test.arguments[0].path


def _default(field: Field) -> Any:
    """Return what a missing attribute is read as. A factory may have effects, so only those of containers run."""
    if field.absent is not None or field.default is None or field.factory not in (None, list, dict):
        return MISSING
    return field.default()


def _matches(test: Condition, default: Any) -> bool:
    """Return whether a test is true for a default. `Names` handles None and the empty set."""
    if default is MISSING or default is None or isinstance(default, set | frozenset):
        return False
    _, *values = _operands(test)
    try:
        if isinstance(test, _In):
            return any(not isinstance(value, Attr) and default == value for value in values)
        if isinstance(test, _Between):
            return bool(values[0] <= default <= values[1])
        assert isinstance(test, _Comparison | _Test)
        function = _OPERATORS.get(test.sign if isinstance(test, _Comparison) else test.function)
        return function is not None and bool(function(default, values[0]))
    except Exception:  # noqa: BLE001 - the values may be of any class, and a log message must not fail a request
        return False
