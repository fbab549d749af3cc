"""Recognizes the writes that tests make only while they hold a lock item.

    with locked("invoices"):    # puts a lock item under a condition, and later deletes it
        next_number("invoices")

Caller B of a race repeats only `next_number`, so it never asks for the lock. Such a race is only advice: no second caller
gets there in this test, but a test cannot show that every caller takes the lock.

The evidence is the order of a test's writes. The ordinary run knows no schemas, so items are matched by their attributes.
"""

from collections import deque
from collections.abc import Hashable, Sequence
from typing import Final, NamedTuple

import attrs

from trinamo.access.accesses import Access, Action
from trinamo.access.statements import attributes_of
from trinamo.chaos import hints
from trinamo.chaos.records.runs import Request, Site, Tree
from trinamo.chaos.records.writes import (
    assigned_values,
    compares_values,
    has_condition,
    locked_attributes,
    tested_attributes,
    updated_attributes,
)

WRITES_MAX: Final = 500  # that are recorded for one test; later writes count as neither locked nor unlocked
CANDIDATES_MAX: Final = 20  # possible locks at a time, so that a loop of conditional puts takes linear time


class OrdinaryWrite(NamedTuple):
    """A successful write in the ordinary run of a test."""

    request: Request
    call: Hashable | None
    """The call of the code under test that has sent it. None for a fixture, or for a library that the test uses itself."""


class _Candidate(NamedTuple):
    """A conditional write that may have taken a lock. `request` has only the part for that item."""

    request: Request
    call: Hashable | None
    position: int

    @property
    def part(self) -> Access:
        return self.request.accesses[0]


class HeldLocks:
    """The sites of a suite that write under a lock, and those that write without one."""

    def __init__(self) -> None:
        self._locked: set[Site] = set()
        self._unlocked: set[Site] = set()

    def protect(self, site: Site) -> bool:
        """Whether every test holds a lock at this write. One test without the lock shows that callers may skip it."""
        return site in self._locked and site not in self._unlocked

    def observe(self, writes: Sequence[OrdinaryWrite]) -> None:
        """Take the writes of one test, in their order."""
        locked = {
            position
            for lock, end in _locks_of(writes)
            for position in range(lock.position + 1, end)
            if _protects(lock, writes[position])
        }
        for position, write in enumerate(writes):
            if write.call is not None:
                (self._locked if position in locked else self._unlocked).add(write.request.site)


def may_concern_a_lock(parts: Sequence[Access]) -> bool:
    """Whether a request has another write than a put without a condition. The request need not be valid."""
    conditions = "ConditionExpression", "Expected"
    writes = (part for part in parts if part.writes)
    return any(part.action is not Action.PUT or any(map(part.members.get, conditions)) for part in writes)


def _locks_of(writes: Sequence[OrdinaryWrite]) -> list[tuple[_Candidate, int]]:
    """Return each lock with the position of its release."""
    held: deque[_Candidate] = deque(maxlen=CANDIDATES_MAX)
    locks = []
    for position, (request, call) in enumerate(writes):
        # A batch has no lock. One of statements also succeeds if its parts are invalid.
        parts = () if request.operation.startswith("Batch") else request.accesses
        for part in (part for part in parts if part.writes):
            write = _Candidate(attrs.evolve(request, accesses=[part]), call, position)
            released = [lock for lock in held if _releases(write, lock)]
            for lock in released:
                held.remove(lock)
                locks.append((lock, position))
            if not released and _may_take_a_lock(write):
                held.append(write)
    # A write that nothing releases mostly just creates an item. But a lease may be left to expire, and a fixture releases
    # its lock after the recording has ended.
    return locks + [(lock, len(writes)) for lock in held if _is_named_as_a_lock(lock)]


def _may_take_a_lock(write: _Candidate) -> bool:
    """Whether the condition can turn a second writer away. `attribute_exists` alone cannot."""
    if write.part.action is Action.DELETE or not has_condition(write.request):
        return False
    only_requires_the_item = write.part.action is Action.UPDATE and not (
        compares_values(write.request) or "attribute_not_exists" in str(write.part.members)
    )
    if only_requires_the_item:
        return False
    # Fixtures often create their data under a condition and delete it afterward, so their locks must be named as such.
    return write.call is not None or _is_named_as_a_lock(write)


def _is_named_as_a_lock(write: _Candidate) -> bool:
    """Look at the table, the tested attributes and the texts of the item. Other names, such as `lock_reason`, are only data."""
    texts = (value.get("S", "") for value in attributes_of(write.part).values())
    return hints.mentions(" ".join([write.part.name, *tested_attributes(write.request), *texts]), hints.LOCK)


def _releases(write: _Candidate, lock: _Candidate) -> bool:
    """Whether a write may let the lock's condition hold again. A lock that is taken twice is only renewed."""
    if not _is_same_item(write.part, lock.part) or _is_repeated(write, lock):
        return False
    if write.part.action is Action.DELETE:
        return True
    tested = tested_attributes(lock.request)
    if tested & updated_attributes(write.part, "REMOVE"):
        return True
    # A status that moves on, or a version that grows, never again equals the value that the condition asks for.
    exact, taken = locked_attributes(lock.request), _stored(lock.part)
    expected = (lock.part.members.get("ExpressionAttributeValues") or {}).values()
    changes = {name: value for name, value in _stored(write.part).items() if value != taken.get(name)}
    return any(name not in exact or changes[name] in expected for name in tested & changes.keys())


def _is_repeated(write: _Candidate, lock: _Candidate) -> bool:
    """Test code has no lines of its own, so all its updates of a table may have one site."""
    return write.call is not None and write.request.site == lock.request.site


def _protects(lock: _Candidate, write: OrdinaryWrite) -> bool:
    if write.call == lock.call:
        return False  # caller B takes this lock too, so the race shows whether it works
    # A put of the written item only creates that item. An update may set a lock attribute in it.
    is_own_item = any(_is_same_item(part, lock.part) for part in write.request.accesses if part.writes)
    return not is_own_item or _sets_a_holder(lock)


def _sets_a_holder(lock: _Candidate) -> bool:
    """SET holder = :me  if  attribute_not_exists(holder)"""
    return bool(tested_attributes(lock.request) & assigned_values(lock.part).keys())


def _is_same_item(one: Access, other: Access) -> bool:
    """Whether one part names the key of the other's item."""
    key, item = sorted((attributes_of(one), attributes_of(other)), key=len)
    return one.table == other.table and bool(key) and key.items() <= item.items()


def _stored(part: Access) -> Tree:
    return dict(attributes_of(part)) if part.action is Action.PUT else assigned_values(part)
