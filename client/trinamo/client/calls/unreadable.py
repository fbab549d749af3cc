"""Finds the writes after which their own class could not read the item. Pure.

A call that reads the item back rejects such a write. Any other call only logs it, because the program may never read
with that class.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final

from trinamo.client.codec.errors import CannotLoad
from trinamo.client.codec.places import Steps
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.readable import amount_error, removal_error, value_error
from trinamo.client.codec.shape import Shape
from trinamo.client.codec.targets import Target
from trinamo.client.expressions import (
    Add,
    Change,
    Operand,
    Remove,
    Set,
    Sum,
    _at,
    computation,
    path_of,
)

_WHOLE_NUMBER: Final = {"N": "1"}


def change_errors(
    root: Shape,
    target_at: Callable[[Steps], Target],
    change: Change,
    values: Sequence[AttributeValue],
    is_entity: bool,
    is_read_back: bool,
) -> Iterator[tuple[Target, CannotLoad]]:
    """Yield what a read would raise after a change. `values` has the stored forms of its plain values, in their order.

    An entity has its own rules for `Remove`.
    """
    if isinstance(change, Remove) and not is_entity:
        for path in change.paths:
            target = target_at(path_of(path).steps)
            if (error := removal_error(root, target)) is not None:
                yield target, error
    if not isinstance(change, Set | Add):
        return
    is_amount = isinstance(change, Add) or isinstance(change.value, Sum)
    target = target_at(path_of(change.path).steps)
    if isinstance(change.value, Sum):
        error = _sum_error(root, target_at, target, change.value, values)
    elif is_amount:
        error = _first(amount_error(root, target, each) for each in values)
    elif (computed := computation(change.value)) is not None and computed[0] == "list_append":
        element = target_at((*target.steps, 0))
        elements = (each for value in values for each in value.get("L", ()))
        error = _first(value_error(root, element, each, runs_code=is_read_back) for each in elements)
    else:
        error = _first(value_error(root, target, each, runs_code=is_read_back) for each in values)
    if error is not None:
        yield target, error


def _sum_error(
    root: Shape,
    target_at: Callable[[Steps], Target],
    target: Target,
    terms: Sum,
    values: Sequence[AttributeValue],
) -> CannotLoad | None:
    fractions = [each for each in values if "." in each.get("N", "")]
    if len(fractions) != 1:  # two may add up to a whole number
        return amount_error(root, target, _WHOLE_NUMBER)
    operands: list[Any] = [each for each in (terms.left, terms.right) if isinstance(each, Operand)]
    for path in filter(None, map(_at, operands)):
        if amount_error(root, target_at(path.steps), fractions[0]) is None:  # it may have a fraction too
            return amount_error(root, target, _WHOLE_NUMBER)
    return amount_error(root, target, fractions[0])


def _first(errors: Iterator[CannotLoad | None]) -> CannotLoad | None:
    return next(filter(None, errors), None)
