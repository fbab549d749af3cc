"""Predicts whether a class can read the item after one change of an update. Pure.

Each function returns an error only if the read is certain to fail. Where the class's own code may repair a value, it passes.
"""

from collections.abc import Callable
from typing import Any, Final

from trinamo.client.codec.containers import SetOf
from trinamo.client.codec.errors import CannotLoad
from trinamo.client.codec.places import Steps
from trinamo.client.codec.plain import LISTS, AttributeValue
from trinamo.client.codec.scalars import Choice, Member
from trinamo.client.codec.serializing import read
from trinamo.client.codec.shape import Shape
from trinamo.client.codec.targets import Target
from trinamo.client.codec.unions import members_of

_WRONG_TYPES: Final = (
    "int_from_float",
    "literal_error",
    "enum",
)  # pydantic's objections, beside those that end in _type


def value_error(root: Shape, target: Target, stored: AttributeValue) -> CannotLoad | None:
    """Return the error for a new value."""
    return _error_at(root, target.steps, lambda shape: _read(shape.load, stored))


def type_error(root: Shape, target: Target, stored: AttributeValue) -> CannotLoad | None:
    """Return the error for a value of a type that no object has at this path. This runs no constructor or converter."""
    if (error := _error_at(root, target.steps, lambda shape: _read(shape.check, stored))) is not None:
        return error
    rules = target.rules
    if rules is None or not rules.checks_type or rules.is_prepared or target.trusts_serializer:
        return None
    error = _error_at(target.shape, (), lambda shape: _read(shape.check, stored))
    if error is None:
        return None
    _, objections = read(target, rules, stored)
    return error if any(each in _WRONG_TYPES or each.endswith("_type") for each in objections) else None


def amount_error(root: Shape, target: Target, amount: AttributeValue) -> CannotLoad | None:
    """Return the error for a number or a set that is added to a value. Only its type counts, because it is not the result."""
    if target.shape.has_converter or any(
        isinstance(each, Choice | Member) for each in members_of(target.shape)
    ):
        return None
    return type_error(root, target, amount)


def removal_error(root: Shape, target: Target) -> CannotLoad | None:
    """Return the error for an attribute that is removed."""

    def test(owner: Shape) -> None:
        if all(member.requires(target.steps[-1]) for member in members_of(owner)):
            raise CannotLoad("it has no default, so it cannot be removed")

    return _error_at(root, target.steps[:-1], test)


def as_set(target: Target, value: Any) -> Any:
    """Return a list for a set field as a set, because `Add` and `Delete` fail on a stored list. Other values stay.

    So does an empty list. An empty set would remove the attribute, and an update that only removes creates no item.
    """
    is_filled_list = isinstance(value, LISTS) and len(value) > 0
    if not is_filled_list or not all(isinstance(each, SetOf) for each in members_of(target.shape)):
        return value
    try:
        return set(value)
    except TypeError:
        return value


def _error_at(shape: Shape, steps: Steps, test: Callable[[Shape], None]) -> CannotLoad | None:
    """Return the error of a test, if it fails at a path in each member of each union on the way."""
    if not steps:
        try:
            test(shape)
        except CannotLoad as error:
            return error
        return None
    found = None
    for member in [shape] if shape.is_class else members_of(shape):
        child = member.child(steps[0])
        if child is None or not member.reads_by_annotation(steps[0]):
            return None
        if (found := _error_at(child, steps[1:], test)) is None:
            return None
    return found


def _read(load: Callable[[AttributeValue], Any], stored: AttributeValue) -> None:
    try:
        load(stored)
    except CannotLoad:
        raise
    except Exception as error:  # a constructor, or an enum's `_missing_`, may raise anything
        raise CannotLoad(f"reading it raises {type(error).__name__}") from error
