"""Predicts the item that DynamoDB makes of an update, so that the class can see it before it is written. Pure."""

import copy
import decimal
from collections.abc import Sequence
from typing import Any, Final

from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.shape import Shape
from trinamo.client.codec.targets import Steps, Target, locate
from trinamo.client.entities.layout import StoredItem
from trinamo.client.expressions import Add, Attr, Change, Delete, Remove, Set, computation, path_of

_EXACT: Final = decimal.Context(prec=400)  # more digits than a sum of DynamoDB's numbers has


def changed_item(shape: Shape, item: StoredItem, changes: Sequence[Change]) -> StoredItem | None:
    """Return an item after some changes with stored names, or None if DynamoDB would reject them."""
    old, new = {"M": item}, {"M": copy.deepcopy(item)}
    removed: list[Steps] = []
    try:
        for change in changes:
            if isinstance(change, Remove):
                removed += [path_of(path).steps for path in change.paths]
                continue
            assert isinstance(change, Set | Add | Delete)
            target = locate(shape, path_of(change.path).steps)
            if (value := _result(change, target, old)) is None:
                removed.append(target.steps)
            else:
                _assign(new, target.steps, value)
        for steps in sorted(removed, reverse=True):  # later elements first, so that positions stay right
            if _find(new, steps) is not None:
                del _parts(new, steps)[steps[-1]]
    except (LookupError, TypeError, ValueError):
        return None
    return dict(new["M"])


def _result(change: Set | Add | Delete, target: Target, old: AttributeValue) -> AttributeValue | None:
    if isinstance(change, Set):
        if isinstance(change.value, Attr) or computation(change.value):
            return _evaluate(change.value, target, old)
        return None if target.omits(change.value) else target.dump(change.value)
    given = target.operand(change.value if isinstance(change, Add) else change.values)
    ((kind, held),) = given.items()
    before = _find(old, target.steps)
    if kind == "N":
        return _sum("+", before or {"N": "0"}, given)
    members = set(before[kind] if before else ())
    members = members.union(held) if isinstance(change, Add) else members.difference(held)
    return {kind: sorted(members)} if members else None


def _evaluate(value: Any, target: Target, old: AttributeValue) -> Any:
    if isinstance(value, Attr):
        return _parts(old, value.path.steps)[value.path.steps[-1]]
    if (computed := computation(value)) is None:
        return target.operand(value)
    function, (left, right) = computed
    if function == "if_not_exists":
        return _find(old, left.path.steps) or _evaluate(right, target, old)
    left, right = _evaluate(left, target, old), _evaluate(right, target, old)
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
