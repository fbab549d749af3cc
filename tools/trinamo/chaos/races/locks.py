"""Recognizes an application's optimistic locks. A made-up caller B takes none, so it must not stand for a caller that would."""

from enum import Enum, auto

from trinamo.access.accesses import Action
from trinamo.chaos.experiments import ExaminedCall, Trial
from trinamo.chaos.records.plans import Plan, Second
from trinamo.chaos.records.runs import Request, Row, rejected_sites
from trinamo.chaos.records.writes import (
    compares_values,
    locked_attributes,
    tested_attributes,
    updated_attributes,
)


class Locking(Enum):
    """Whether a real second caller would have made a write fail."""

    NONE = auto()
    UNCLEAR = auto()
    OBEYED = auto()


def may_compare_a_version(write: Request, row: Row) -> bool:
    """Whether a condition compares an attribute outside the key. A real second caller would change it too, unlike a rival."""
    return compares_values(write) and not tested_attributes(write) <= row.key.keys()


def versions_of(write: Request) -> set[str]:
    """Return the attributes that a write changes only if they are as it has read them: equal to a value, or missing.

    SET version = :next  if  version = :seen
    SET version = :one   if  attribute_not_exists(version)
    """
    existing = [before.item for before, _ in write.changes.values() if before.item]
    missing = {name for name in tested_attributes(write) for item in existing if name not in item}
    return (locked_attributes(write) | missing) & _changed_attributes(write)


def _changed_attributes(write: Request) -> set[str]:
    # With a frozen clock, a write sets a time to the value that it already has.
    found = {name for part in write.accesses for name in updated_attributes(part)}
    for before, after in write.changes.values():
        old, new = before.item or before.key, after.item or after.key
        found |= {name for name in old.keys() | new.keys() if old.get(name) != new.get(name)}
    return found


def locking_of(call: ExaminedCall, write: Request) -> Trial[Locking]:
    """Let a real second call show whether the condition of a write is a lock.

    A lock rejects the slower of two concurrent calls. It lets a later call pass, which takes the lock again.
    """
    if not _may_lock(write):
        return Locking.NONE
    serial = yield from call.run_if_it_ends(Plan(second=Second("before")))
    raced = yield from call.run_if_it_ends(Plan(second=Second(write.address)))
    # The later call may write from another line, since the item has a version by then.
    locks_again = serial is not None and any(each.wrote and _may_lock(each) for each in serial.of("A"))
    is_exclusive = raced is not None and write.site in rejected_sites(raced.of("A"))
    if is_exclusive and locks_again:
        return Locking.UNCLEAR if _is_bypassed(call, write) else Locking.OBEYED
    # A call that succeeds only once does not show whether the attribute is a version or a claim.
    return Locking.UNCLEAR if versions_of(write) else Locking.NONE


def _may_lock(write: Request) -> bool:
    """A version is an attribute, or the key of a history item that the same transaction creates."""
    creates = any(not before.item for before, _ in write.changes.values())
    tested = tested_attributes(write)
    return bool(tested if creates else tested & _changed_attributes(write))


def _is_bypassed(call: ExaminedCall, write: Request) -> bool:
    """Whether other code updates an attribute of the same item, and leaves its version as it is."""
    versions = versions_of(write)
    for id_, (before, _) in write.changes.items() if versions else ():
        attributes = (before.item or {}).keys()
        updates = map(updated_attributes, call.suite.writes_to(id_.table.name, Action.UPDATE))
        if any(each & attributes and not each & versions for each in updates):
            return True
    return False
