"""Recognizes the writes that tests make only while they hold a lock item.

    with locked("invoices"):    # puts a lock item under a condition, and later deletes it
        next_number("invoices")

Caller B of a race repeats only `next_number`, so it never asks for the lock. Such a race is only advice: no second caller
gets there in this test, but a test cannot show that every caller takes the lock.

The evidence is the order of a test's writes. But an order or a member is also created under a condition and later deleted,
so a lock needs a further sign, in its use or in its names. Without one, the race stays confirmed. Data can show the same
signs, as a post does that its author deletes. Chaos cannot tell that from a lock, so both get advice.

The ordinary run knows no schemas, so items are matched by their attributes.

The signs are a deadline in the condition, a release by the same call or context manager, a release that tests the holder, a
state that is switched back, and a word of `bugs/chaos/hints.py`. A holder that is just removed guards only its item and those
that name its key.
"""

import re
from collections import deque
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from typing import Final, NamedTuple

import attrs

from trinamo.access.accesses import Access, Action
from trinamo.access.expression_form import may_have_condition
from trinamo.access.statements import attributes_of
from trinamo.access.writes import assigned_values, updated_attributes, upper_bounds
from trinamo.base import Tree
from trinamo.bugs.chaos import hints
from trinamo.bugs.chaos.records.conditions import holds_for
from trinamo.bugs.chaos.records.runs import Request, Site
from trinamo.bugs.chaos.records.writes import (
    compares_values,
    has_condition,
    locked_attributes,
    tested_attributes,
)
from trinamo.model.tables.specs import TableAddress

WRITES_MAX: Final = 500  # that are recorded for one test; later writes count as neither locked nor unlocked
CANDIDATES_MAX: Final = 20  # possible locks at a time, so that a loop of conditional puts takes linear time

_FIRST_WORD: Final = re.compile(r"(?:^|[#:/|])([A-Za-z]+)")
"""The first word of each part of a key."""

_KeyNames = Mapping[TableAddress | None, Iterable[str]]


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


class _Held(NamedTuple):
    """A lock, and the position of its release."""

    lock: _Candidate
    end: int
    only_guards_its_item: bool = False
    """Whether it guards nothing but its own item, and the children that name its key."""
    name: str = ""
    """The name that is the only sign of a lock, if its use gives none."""


class HeldLocks:
    """The sites of a suite that write under a lock, and those that write without one."""

    def __init__(self) -> None:
        self._locked: set[Site] = set()
        self._unlocked: set[Site] = set()
        self._names: dict[Site, str] = {}

    def protect(self, site: Site) -> bool:
        """Whether every test holds a lock at this write. One test without the lock shows that callers may skip it."""
        return site in self._locked and site not in self._unlocked

    def deciding_name(self, site: Site) -> str:
        """Return the name by which alone a test's lock at this write was recognized, or ""."""
        return self._names.get(site, "")

    def observe(self, writes: Sequence[OrdinaryWrite]) -> None:
        """Take the writes of one test, in their order."""
        # Of several locks at one position, the last one counts, and those that need no name come last.
        locked = {
            position: held.name
            for held in sorted(_locks_of(writes), key=lambda held: not held.name)
            for position in range(held.lock.position + 1, held.end)
            if _protects(held, writes[position])
        }
        for position, (request, call) in enumerate(writes):
            if call is not None:
                (self._locked if position in locked else self._unlocked).add(request.site)
                if name := locked.get(position):
                    self._names[request.site] = name


def may_concern_a_lock(parts: Sequence[Access]) -> bool:
    """Whether a request has another write than a put without a condition. The request need not be valid."""
    return any(part.action is not Action.PUT or may_have_condition(part) for part in parts if part.writes)


def _locks_of(writes: Sequence[OrdinaryWrite]) -> list[_Held]:
    candidates: deque[_Candidate] = deque(maxlen=CANDIDATES_MAX)
    keys, locks = _key_names(writes), []
    for position, (request, call) in enumerate(writes):
        # A batch has no lock. One of statements also succeeds if its parts are invalid.
        parts = () if request.operation.startswith("Batch") else request.accesses
        for part in (part for part in parts if part.writes):
            write = _Candidate(attrs.evolve(request, accesses=[part]), call, position)
            released = [lock for lock in candidates if _releases(write, lock)]
            for lock in released:
                candidates.remove(lock)
                if lock.call is not None and _is_used_as_a_lock(lock, write):
                    locks.append(_Held(lock, position))
                elif name := _name_in_item(lock, keys) or _name_in_code(lock, write):
                    locks.append(_Held(lock, position, name=name))
                if lock.call is not None and _claims_its_item(lock, write):
                    locks.append(_Held(lock, position, only_guards_its_item=True))
            # Fixtures often create their data under a condition and delete it afterward, so their locks must be named as such.
            may_be_a_lock = not released and _may_take_a_lock(write)
            if may_be_a_lock and (call is not None or _name_in_item(write, keys)):
                candidates.append(write)
    # A write that nothing releases mostly just creates an item. But a lease may be left to expire, and a fixture releases
    # its lock after the recording has ended.
    kept = ((lock, _name_in_item(lock, keys) or _acquiring_function(lock)) for lock in candidates)
    return locks + [_Held(lock, len(writes), name=name) for lock, name in kept if name]


def _key_names(writes: Sequence[OrdinaryWrite]) -> _KeyNames:
    """Return the key attributes that the updates and deletes show. A put does not tell its key from its data."""
    parts = (part for write in writes for part in write.request.accesses if part.action is not Action.PUT)
    return {part.table: part.attributes.keys() for part in parts if part.attributes}


def _may_take_a_lock(write: _Candidate) -> bool:
    """Whether the condition can turn a second writer away. That of an update must test what the update changes."""
    part = write.part
    if part.action is not Action.UPDATE:
        return part.action is Action.PUT and has_condition(write.request)
    return bool(tested_attributes(write.request) & updated_attributes(part)) or _asks_for_absence(write)


def _asks_for_absence(write: _Candidate) -> bool:
    return "attribute_not_exists" in str(write.part.members.get("ConditionExpression"))


def _first_with(names: Iterable[str], words: Collection[str]) -> str:
    return next((name for name in names if hints.mentions(name, words)), "")


def _name_in_item(write: _Candidate, keys: _KeyNames) -> str:
    """Return the table, the tested attribute or the key that is named like a lock, or "". A title or `lock_reason` is only data.

    In the key of an item with data, the word must begin a part, as in `LOCK#invoices` or `lock_invoices`. `bike-lock` may be
    a product.
    """
    tested = tested_attributes(write.request)
    identifying = tested.union(keys.get(write.part.table, ()))
    texts = [value.get("S", "") for name, value in attributes_of(write.part).items() if name in identifying]
    if not _stored(write.part).keys() <= identifying:
        texts = [word.lower() for text in texts for word in _FIRST_WORD.findall(text)]
    return _first_with([write.part.name, *sorted(tested), *texts], hints.LOCK)


def _functions(write: _Candidate) -> list[str]:
    return [line.function for line in write.request.site.lines]


def _acquiring_function(lock: _Candidate) -> str:
    """Return a function such as `acquire` that stores a lock's word. Without a release, no write may show that it is in the key."""
    texts = " ".join(value.get("S", "") for value in attributes_of(lock.part).values())
    return _first_with(_functions(lock), hints.ACQUIRE) if hints.mentions(texts, hints.LOCK) else ""


def _name_in_code(lock: _Candidate, release: _Candidate) -> str:
    """Return the function or the state whose name suggests that a released item is a lock, or ""."""
    is_only_a_key = _is_only_a_key(lock, release)
    releasing = (each for each in _functions(release) if is_only_a_key or _releases_only_locks(each))
    tested, stored = sorted(tested_attributes(lock.request)), _stored(lock.part)
    states = (stored[name].get("S", "") for name in tested if name in assigned_values(lock.part))
    taking = _first_with([*_functions(lock), *tested, *states], hints.TAKE_LOCK)
    return _first_with(releasing, hints.RELEASE) or taking


def _is_used_as_a_lock(lock: _Candidate, release: _Candidate) -> bool:
    """Whether the code treats a released item as a lock, whatever its names are."""
    if lock.call == release.call or any(
        each.endswith(("__enter__", "__aenter__")) for each in _functions(lock)
    ):
        return True  # a context manager surrounds the other calls, in one call or with two methods
    return _expires(lock) or _is_switched_back(lock, release) or _is_released_by_its_holder(lock, release)


def _is_switched_back(lock: _Candidate, release: _Candidate) -> bool:
    """Whether a write stores a state that its own condition rejects, and the release stores one that it accepts again.

    SET stage = :running  if  stage <> :running
    SET stage = :done
    """
    if release.part.action is Action.DELETE:
        return False
    taken = {**attributes_of(lock.part), **_stored(lock.part)}
    # A removed attribute is a state only if the condition compares it. `_claims_its_item` has the other case.
    removed = updated_attributes(release.part, "REMOVE") if compares_values(lock.request) else set()
    released = taken | _stored(release.part) | dict.fromkeys(removed)
    return holds_for(lock.part, taken) is False and holds_for(lock.part, released) is not False


def _is_released_by_its_holder(lock: _Candidate, release: _Candidate) -> bool:
    """Whether a write asks that nobody is there, and the release asks for a value that this write has stored.

    put(claim | {"worker": me})  if  attribute_not_exists(id)
    delete(claim)                if  worker = :me
    """
    data = _stored(lock.part).keys() - attributes_of(release.part).keys()
    if release.part.action is not Action.DELETE:
        data &= updated_attributes(release.part, "REMOVE")
    asked = (release.part.members.get("ExpressionAttributeValues") or {}).values()
    holders = {name for name in tested_attributes(release.request) if _stored(lock.part).get(name) in asked}
    return _asks_for_absence(lock) and bool(data & (holders | locked_attributes(release.request)))


def _releases_only_locks(function: str) -> bool:
    """Whether a function is named like `release` or `release_lock`. `release_seat` may remove a booking."""
    return function.rpartition(".")[2] in hints.RELEASE or hints.mentions(function, hints.LOCK)


def _is_only_a_key(lock: _Candidate, release: _Candidate) -> bool:
    """Whether a put creates an item without data, which a later request deletes."""
    is_created_and_deleted = (lock.part.action, release.part.action) == (Action.PUT, Action.DELETE)
    return is_created_and_deleted and _stored(lock.part).keys() <= attributes_of(release.part).keys()


def _expires(lock: _Candidate) -> bool:
    """Whether the write is a lease, which turns others away until a later time. A high score stores its bound itself.

    SET ends = :later  if  attribute_not_exists(ends) OR ends < :now
    """
    stored = _stored(lock.part)
    has_end = any(stored.get(name, bound) != bound for name, bound in upper_bounds(lock.part))
    return has_end and _asks_for_absence(lock)


def _claims_its_item(lock: _Candidate, release: _Candidate) -> bool:
    """Whether an update takes its item for one caller, and another update gives it back.

    SET holder = :me  if  attribute_not_exists(holder)
    REMOVE holder
    """
    removed = updated_attributes(release.part, "REMOVE")
    return _asks_for_absence(lock) and bool(tested_attributes(lock.request) & removed)


def _releases(write: _Candidate, lock: _Candidate) -> bool:
    """Whether a write may let the lock's condition hold again. A lock that is taken twice is only renewed."""
    if not _is_same_item(write.part, lock.part):
        return False
    if _is_switched_back(lock, write):  # one function may switch both ways
        return True
    if _is_repeated(write, lock):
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


def _protects(held: _Held, write: OrdinaryWrite) -> bool:
    lock = held.lock
    if write.call == lock.call:
        return False  # caller B takes this lock too, so the race shows whether it works
    # A put of the written item only creates that item. An update may set a lock attribute in it.
    parts = [part for part in write.request.accesses if part.writes]
    if any(_is_same_item(part, lock.part) for part in parts):
        return _sets_a_holder(lock)
    return not held.only_guards_its_item or any(_is_child(part, lock.part) for part in parts)


def _is_child(part: Access, parent: Access) -> bool:
    """Whether a write's key or item names a value of the parent's key, as `book1#page3` names `book1`."""
    text = " ".join(_texts(part))
    return any(re.search(rf"(?<![^\W_]){re.escape(key)}(?![^\W_])", text) for key in _texts(parent))


def _texts(part: Access) -> list[str]:
    return [str(value[code]) for value in attributes_of(part).values() for code in "SNB" if code in value]


def _sets_a_holder(lock: _Candidate) -> bool:
    """SET holder = :me  if  attribute_not_exists(holder)"""
    return bool(tested_attributes(lock.request) & assigned_values(lock.part).keys())


def _is_same_item(one: Access, other: Access) -> bool:
    """Whether one part names the key of the other's item."""
    key, item = sorted((attributes_of(one), attributes_of(other)), key=len)
    return one.table == other.table and bool(key) and key.items() <= item.items()


def _stored(part: Access) -> Tree:
    return dict(attributes_of(part)) if part.action is Action.PUT else assigned_values(part)
