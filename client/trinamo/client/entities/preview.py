"""Predicts the item that DynamoDB makes of an update, so that the class can see it before it is written. Pure."""

import copy
import decimal
from collections.abc import Sequence
from typing import Any, Final

from trinamo.client.codec.places import Steps
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.shape import Shape
from trinamo.client.codec.targets import Target, locate
from trinamo.client.entities.layout import StoredItem
from trinamo.client.expressions import Add, Attr, Change, Delete, Remove, Set, computation, path_of

_EXACT: Final = decimal.Context(prec=400)  # more digits than a sum of DynamoDB's numbers has


def changed_item(
    shape: Shape, item: StoredItem, changes: Sequence[Change], stored: StoredItem
) -> StoredItem | None:
    """Return an object's item after some changes with stored names, or None if they do not fit the item.

    Sums and functions take their operands from `stored`, which may lack the object's defaults.
    """
    old, new = {"M": stored}, {"M": copy.deepcopy(item)}
    removed: list[Steps] = []
    assigned: dict[Steps, AttributeValue] = {}
    try:
        for change in changes:
            if isinstance(change, Remove):
                removed += [path_of(path).steps for path in change.paths]
                continue
            assert isinstance(change, Set | Add | Delete)
            target = locate(shape, path_of(change.path).steps)
            if (value := _result(shape, change, target, old)) is None:
                removed.append(target.steps)
            else:
                assigned[target.steps] = value
        existing = {steps for steps in removed if _find(new, steps) is not None}
        for steps in sorted(assigned):  # positions after the end of a list are appended in their order
            _assign(new, steps, assigned[steps])
        for steps in sorted(existing, reverse=True):  # later elements first, so that positions stay right
            del _parts(new, steps)[steps[-1]]
    except (LookupError, TypeError, ValueError):
        return None
    return dict(new["M"])


def _result(
    shape: Shape, change: Set | Add | Delete, target: Target, old: AttributeValue
) -> AttributeValue | None:
    if isinstance(change, Set):
        if isinstance(change.value, Attr) or computation(change.value):
            return _evaluate(shape, change.value, target, old)
        if target.omits(change.value):
            return None
        return target.to_store(change.value, is_normal=True).attribute()
    before = _find(old, target.steps)
    if isinstance(change, Add):
        given = target.to_bound(change.value)
        if "N" in given:
            return _sum("+", before or {"N": "0"}, given)
        ((kind, held),) = given.items()
        return {kind: sorted({*held, *(before[kind] if before else ())})}
    if before is None:
        return None
    ((kind, held),) = before.items()
    element = locate(shape, (*target.steps, 0))
    forms = target.to_match(change.values, element=element).attributes()
    kept = set(held).difference(*(form.get(kind, ()) for form in forms))
    return {kind: sorted(kept)} if kept else None


def _evaluate(shape: Shape, value: Any, target: Target, old: AttributeValue) -> AttributeValue:
    if isinstance(value, Attr):
        steps = locate(shape, value.path.steps).steps
        return dict(_parts(old, steps)[steps[-1]])
    if (computed := computation(value)) is None:
        return target.to_bound(value)
    function, (left, right) = computed
    if function == "if_not_exists":
        is_missing = _find(old, locate(shape, left.path.steps).steps) is None
        return _evaluate(shape, right if is_missing else left, target, old)
    left, right = _evaluate(shape, left, target, old), _evaluate(shape, right, target, old)
    return {"L": left["L"] + right["L"]} if function == "list_append" else _sum(function, left, right)


def _sum(sign: str, left: AttributeValue, right: AttributeValue) -> AttributeValue:
    operation = _EXACT.add if sign == "+" else _EXACT.subtract
    return {"N": f"{_EXACT.normalize(operation(decimal.Decimal(left['N']), decimal.Decimal(right['N']))):f}"}


def _parts(root: AttributeValue, steps: Steps) -> Any:
    """Return the dict or list that contains the end of a path. Raises `LookupError`."""
    parent = _parts(root, steps[:-1])[steps[-2]] if len(steps) > 1 else root
    return parent["L" if isinstance(steps[-1], int) else "M"]


def _find(root: AttributeValue, steps: Steps) -> Any:
    try:
        return _parts(root, steps)[steps[-1]]
    except LookupError:
        return None


def _assign(root: AttributeValue, steps: Steps, value: AttributeValue) -> None:
    parts, step = _parts(root, steps), steps[-1]
    if isinstance(step, int) and step >= len(parts):
        parts.append(value)
    else:
        parts[step] = value
