"""A transaction's update of an entity that the stored item must decide. Pure.

A program may run `account.cash -= 60`, and then send `Add("cash", -60)`. The version does not show that the object has
the sum already. So if the class rejects a sum, or derives a field from it, the commit reads the item first.
"""

import contextlib
import copy
from collections.abc import Mapping, Sequence
from typing import Any

import attrs

from trinamo.client.entities.layout import StoredItem
from trinamo.client.entities.updates import NeedsCurrentObject, ObjectRejected
from trinamo.client.entities.writes import Write, Writes
from trinamo.client.expressions import Add, Change, Condition, Operand, Remove, Set, Sum, path_of


@attrs.frozen
class PendingUpdate:
    """An update that waits for its item. `planned` and `rejection` are the result for the program's object."""

    writes: Writes[Any]
    key: Mapping[str, Any]
    changes: Sequence[Change | str]
    condition: Condition | str | None
    upsert: bool
    planned: Write
    rejection: ObjectRejected | None

    def without_item(self) -> Write:
        """Return the write if the item cannot be read. It trusts the program's object."""
        if self.rejection is not None:
            raise self.rejection from self.rejection.__cause__
        return self.planned

    def with_item(self, obj: Any, item: StoredItem | None) -> Write:
        """Return the write for the item that was just read, and its object. Raises `ObjectRejected`."""
        if obj is not None and self.writes.version_of(obj) == self.planned.expected:
            return self.writes.update(self.key, self.changes, self.condition, self.upsert, obj, item=item)
        # The version will conflict, or a token repeats the transaction, which needs the same request.
        if self.rejection is None:
            return self.planned
        return self.writes.update(self.key, self.changes, self.condition, self.upsert)


def plan_update(
    writes: Writes[Any],
    key: Any,
    changes: Sequence[Change | str],
    condition: Condition | str | None,
    upsert: bool,
) -> Write | PendingUpdate:
    """Return the update of a transaction, which cannot read before its commit."""
    if not any(map(_is_relative, changes)):
        return writes.update(key, changes, condition, upsert)
    with contextlib.suppress(ObjectRejected, NeedsCurrentObject):
        return writes.update(key, changes, condition, upsert, can_read=True)
    try:
        planned, rejection = writes.update(key, changes, condition, upsert), None
    except ObjectRejected as error:
        planned, rejection = writes.probe(key, condition), error
    # The block may still change these values. Some cannot be copied, such as a memoryview.
    with contextlib.suppress(TypeError):
        changes, condition = copy.deepcopy((changes, condition))
    return PendingUpdate(writes, writes.key_and_version(key), changes, condition, upsert, planned, rejection)


def _is_relative(change: Change | str) -> bool:
    """Return whether a change may give another result if it is applied twice."""
    if isinstance(change, Remove):
        return any(isinstance(path_of(path).steps[-1], int) for path in change.paths)
    if isinstance(change, Set):
        return isinstance(change.value, Operand | Sum)
    return isinstance(change, Add)
