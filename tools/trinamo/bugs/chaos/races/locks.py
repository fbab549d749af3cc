"""Recognizes an application's optimistic locks.

A real second caller would change the version, and so make A's write fail. A rival does not. Without these checks, a rival
would show races in code that its lock makes correct.

If a real second call proves the lock, and no other code bypasses it, there is no finding.
"""

from enum import Enum, auto

from trinamo.access.accesses import Action
from trinamo.access.writes import updated_attributes
from trinamo.bugs.chaos.experiments import ExaminedCall, Trial
from trinamo.bugs.chaos.races.rivals import ReadAndWrite
from trinamo.bugs.chaos.records.arguments import scalars
from trinamo.bugs.chaos.records.plans import Plan, Second
from trinamo.bugs.chaos.records.runs import Request, rejected_sites, written
from trinamo.bugs.chaos.records.times import holds_a_time
from trinamo.bugs.chaos.records.writes import compares_values, locked_attributes, tested_attributes


class Locking(Enum):
    """Whether a real second caller would have made a write fail."""

    NONE = auto()
    """The write has no lock."""
    UNCLEAR = auto()
    """The write tests a version, but no run shows that it is a lock, or other code updates the item without it."""
    OBEYED = auto()
    """The write has a lock, and no other update is known to bypass it."""


def guard_of(call: ExaminedCall, found: ReadAndWrite) -> Trial[Locking]:
    """Let a real second call show whether a write's condition protects what the call has read."""
    write, item = found.write, found.before.item or {}
    tested = tested_attributes(write) - found.before.key.keys()
    if not (compares_values(write) and tested):
        return (yield from locking_of(call, write))
    # B would have A's token for a lease. And two calls may write the same time, so a run cannot judge it as a version.
    is_last_read = found.pause == write.address
    tokens = {item[name].get("S") for name in locked_attributes(write) & tested & item.keys()}
    if tokens & scalars(call.subject.arguments) or (
        is_last_read and any(holds_a_time(item, name) for name in tested & item.keys())
    ):
        return Locking.OBEYED
    raced = yield from call.run_if_it_ends(Plan(second=Second(found.pause)))
    if (
        raced is None
        or not written(raced.of("B"))
        or [each.wrote for each in raced.of("A")] != [each.wrote for each in call.usual.requests]
    ):
        return Locking.OBEYED
    # A version that this call does not raise may still stop the other writers.
    is_version = is_last_read and any("N" in item.get(name, ()) for name in locked_attributes(write) & tested)
    return Locking.UNCLEAR if is_version else Locking.NONE


def versions_of(write: Request) -> set[str]:
    """Return the attributes that a write changes only if they are as it has read them: equal to a value, or missing.

    SET version = :next  if  version = :seen
    SET version = :one   if  attribute_not_exists(version)
    """
    existing = [before.item for before, _ in write.changes.values() if before.item]
    missing = {name for name in tested_attributes(write) for item in existing if name not in item}
    return (locked_attributes(write) | missing) & changed_attributes(write)


def changed_attributes(write: Request) -> set[str]:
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
    if not may_lock(write):
        return Locking.NONE
    # Caller B makes the same call, first before A, and then while A's write is held. A run is None if a caller keeps waiting.
    serial = yield from call.run_if_it_ends(Plan(second=Second("before")))
    raced = yield from call.run_if_it_ends(Plan(second=Second(write.address)))
    # The later call may write from another line, since the item has a version by then.
    locks_again = serial is not None and any(each.wrote and may_lock(each) for each in serial.of("A"))
    is_exclusive = raced is not None and write.site in rejected_sites(raced.of("A"))
    if is_exclusive and locks_again:
        return Locking.UNCLEAR if _is_bypassed(call, write) else Locking.OBEYED
    # If a call succeeds only once, the attribute may be a version, or a claim such as an owner that is set only once.
    return Locking.UNCLEAR if versions_of(write) else Locking.NONE


def may_lock(write: Request) -> bool:
    """Whether a write's condition could be a lock.

    It could if it tests an attribute that the write changes. If the write creates an item, any tested attribute counts,
    because the version may be the key of a history item that the same transaction creates.
    """
    creates = any(not before.item for before, _ in write.changes.values())
    tested = tested_attributes(write)
    return bool(tested if creates else tested & changed_attributes(write))


def _is_bypassed(call: ExaminedCall, write: Request) -> bool:
    """Whether other code updates an attribute of the same item, and leaves its version as it is."""
    versions = versions_of(write)
    # `writes_to` yields the updates that the code under test sends to this table in any test.
    for id_, (before, _) in write.changes.items() if versions else ():
        attributes = (before.item or {}).keys()
        updates = map(updated_attributes, call.suite.writes_to(id_.table.name, Action.UPDATE))
        if any(updated & attributes and not updated & versions for updated in updates):
            return True
    return False
