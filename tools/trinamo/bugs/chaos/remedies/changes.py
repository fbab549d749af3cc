"""Says how a write changes the attributes of its item, such as by adding to a number or to a set."""

from collections.abc import Iterable
from decimal import Decimal
from enum import Enum, auto
from typing import Final, NamedTuple

from trinamo.base import Tree
from trinamo.bugs.chaos import hints
from trinamo.bugs.chaos.experiments import ExaminedCall
from trinamo.bugs.chaos.records.arguments import scalars
from trinamo.bugs.chaos.records.facts import untyped
from trinamo.bugs.chaos.records.runs import ItemId, Row, Run
from trinamo.bugs.chaos.records.times import holds_a_time

_SETS: Final = ("SS", "NS", "BS")


class Change(Enum):
    ASSIGNMENT = auto()
    """The new value does not depend on the old value."""
    ACCUMULATION = auto()
    """Each call adds to a number, or appends to a list."""
    ELEMENT = auto()
    """It adds or removes one element or map entry, and a second call changes nothing more."""
    OTHER = auto()


class AttributeStates(NamedTuple):
    """An attribute before the call, after it, and after the same call has run twice. A missing value is empty."""

    old: Tree
    new: Tree
    again: Tree


def classified_changes(
    call: ExaminedCall, before: Row, after: Row, after_two_calls: Row
) -> dict[str, Change]:
    """Return how a call changes each attribute of an item. Versions, times and random IDs are left out."""
    old, new, again = (row.item or row.key for row in (before, after, after_two_calls))
    arguments = scalars(call.subject.arguments)
    found = {}
    for name in old | new:
        values = AttributeStates(*(item.get(name, {}) for item in (old, new, again)))
        is_scalar = not values.new.keys() & {"L", "M", *_SETS}
        is_incidental = (
            name in call.noise.attributes or holds_a_time(new, name) or hints.mentions(name, hints.VERSION)
        )
        if values.old != values.new and not (is_scalar and is_incidental):
            found[name] = _change(values, arguments)
    return found


def _change(values: AttributeStates, arguments: set[str]) -> Change:
    old, new, again = values
    (code,) = (old or new).keys()
    if new and code not in new:
        return Change.OTHER
    if code == "N" and new:
        return _of_number(values, arguments)
    if code == "L":
        earlier, later = old.get(code, []), new.get(code, [])
        if later[: len(earlier)] != earlier or len(later) == len(earlier):
            return Change.OTHER
        if len(again.get(code, [])) > len(later):
            return Change.ACCUMULATION
        # A call that appends only once checks for duplicates. A condition can do that only for a scalar.
        is_scalar = len(later) == len(earlier) + 1 and later[-1].keys() <= {"S", "N", "B"}
        return Change.ELEMENT if again == new and is_scalar else Change.OTHER
    if again != new:
        return Change.OTHER  # the call computes the value from the old one
    if code in _SETS:
        earlier, later = set(old.get(code, ())), set(new.get(code, ()))
        return Change.ELEMENT if earlier < later or later < earlier else Change.OTHER
    if code == "M":
        earlier, later = old.get(code, {}), new.get(code, {})
        entries = [key for key in earlier | later if earlier.get(key) != later.get(key)]
        # DynamoDB cannot set an entry of a missing map, and an entry that is a collection has a race of its own.
        is_plain = all(
            not earlier.get(key, {}).keys() & {"L", "M", *_SETS} or key not in later for key in entries
        )
        return Change.ELEMENT if old and new and len(entries) == 1 and is_plain else Change.OTHER
    # A text that contains the old text, or JSON, may be a collection.
    may_be_collection = code == "S" and (old | new)[code].startswith(("[", "{"))
    may_extend = code == "S" and old and new and old[code] in new[code] and new[code] not in arguments
    return Change.OTHER if may_be_collection or may_extend else Change.ASSIGNMENT


def _of_number(values: AttributeStates, arguments: set[str]) -> Change:
    old, new, again = (Decimal(each.get("N", 0)) for each in values)
    if again != new:
        return Change.ACCUMULATION if again - new == new - old else Change.OTHER
    # The second call has left the number alone, because it assigns a value or because it has reached a limit.
    if str(new) in arguments or not values.old:
        return Change.ASSIGNMENT
    step = abs(new - old)
    return Change.ACCUMULATION if step == 1 or str(step) in arguments else Change.OTHER


def uses_a_value(usual: Run, id_: ItemId, names: Iterable[str]) -> bool:
    """Whether the call returns the new value of an attribute, or stores or sends it elsewhere."""
    new = untyped(usual.last_written.get(id_, {}))
    others = [untyped(after.item or {}) for other, (_, after) in usual.changes.items() if other != id_]
    shown = " ".join(scalars([usual.result.value, list(usual.result.messages), others]))
    values = (new[name] for name in names if name in new)
    return any(str(len(value) if isinstance(value, list) else value) in shown for value in values)
