"""Rules for races: the writes of a call invalidate its own reads, and would succeed a second time.

Two callers that have both read before either writes then both succeed, although the second acts on what is no longer true.
A write is a *guard* if its condition would stop the second caller. Requests cannot show whether a write depends on a read,
so the rules keep to the patterns in which it nearly always does.
"""

import re
from collections import deque
from collections.abc import Hashable
from decimal import Decimal
from typing import Final, NamedTuple

import attrs

from trinamo.access.accesses import Action
from trinamo.access.pages import has_filter
from trinamo.advice.exchanges import ItemAccess, ItemName, SeenExchange, TableFacts, Tree, item_id_of
from trinamo.advice.findings import Finding, Recent, Report, Rule
from trinamo.advice.interleavings import RaceStep, Sent, lagging_index, lost_update, outdated_check
from trinamo.advice.updates import Effect, effects_of, holds, item_after, tested_attributes
from trinamo.expressions import CONDITION, FILTER, KEY_CONDITION
from trinamo.findings.senders import Sender

READ_BEFORE_S: Final = 2.0  # a later write belongs to another piece of work
ITEMS_MAX: Final = 256  # whole items, of up to 400 KB
RANGES_MAX: Final = 8  # of one call

_TIMESTAMP_MIN: Final = 10**9
_COLLECTIONS: Final = frozenset({"L", "M", "SS", "NS", "BS"})
_STATE: Final = re.compile(
    r"(state|status)(?!ment)|phase|stage|step|owner|holder|assign|claim|^lock|^lease", re.IGNORECASE
)
"""Matches the names of attributes that programs test before they set them, unlike a title or an address."""
_LOCK: Final = re.compile(r"(?<![a-z])(lock|lease|mutex)", re.IGNORECASE)
_WORD: Final = re.compile(r"[^\s#|:/]+")  # a part of a composite key
_GENERATED: Final = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-|[0-9a-f]{12}|[0-9A-Z]{26}|\d\d:\d\d:\d\d")
"""Matches a UUID, a ULID or a time. A second caller has another one."""


class _Read(NamedTuple):
    """`item` is None if there was none."""

    at: float
    sender: Sender
    operation: str
    item: Tree | None
    is_consistent: bool


class _Range(NamedTuple):
    """A Query or Scan that looks like a check: for a free value, a count, or the latest item."""

    sender: Sender
    operation: str
    table: TableFacts
    request: Tree
    is_empty: bool


@attrs.define
class _CallState:
    ranges: deque[_Range] = attrs.Factory(lambda: deque(maxlen=RANGES_MAX))
    has_guard: bool = False
    has_lock: bool = False
    """Whether a guard keeps other callers from all of its work: a lock, or the version of an item that it has read."""


class Races:
    """Judges each write by the reads of its call. If the call is not known, only a GetItem just before it counts.

    If only the test is known, its assertions look like checks. So a check counts only if it reads a GSI, and is the request
    before the write.
    """

    def __init__(self, report: Report) -> None:
        self._report = report
        self._reads: Recent[tuple[Hashable, ItemName], _Read] = Recent(ITEMS_MAX)
        self._calls: Recent[Hashable, _CallState] = Recent(ITEMS_MAX)
        self._last = _CallState()  # has the check of the last request, if its call is unknown

    def see(self, exchange: SeenExchange) -> None:
        name = exchange.sender.call
        last, self._last = self._last, _CallState()
        if exchange.sender.is_test_code:
            return
        call = (self._calls.get(name) or self._calls.set(name, _CallState())) if name else last
        if exchange.writes:
            self._see_writes(exchange, call)
        elif name or exchange.operation == "GetItem":
            self._see_read(exchange, call)
        elif exchange.sender.scope is not None and _reads_gsi(exchange.table, exchange.request):
            _note_check(exchange, self._last)

    def _see_read(self, exchange: SeenExchange, call: _CallState) -> None:
        sender = exchange.sender
        is_consistent = any(part.members.get("ConsistentRead") for part in exchange.accesses)
        read = _Read(exchange.ended, sender, exchange.operation, None, is_consistent)
        if exchange.operation == "GetItem" and exchange.items:
            found = exchange.answer.get("Item")
            self._reads.set((sender.call, exchange.items[0].item_id), read._replace(item=found))
            return
        for facts, item in exchange.returned[: ITEMS_MAX // 4]:
            if (item_id := item_id_of(facts, item)) is not None:
                self._reads.set((sender.call, item_id), read._replace(item=item))
        _note_check(exchange, call)

    def _see_writes(self, exchange: SeenExchange, call: _CallState) -> None:
        writes = [(access, self._take_read(exchange, access)) for access in exchange.writes]
        guards = [(access, read) for access, read in writes if _is_guard(access, read)]
        call.has_guard |= any(not _has_new_key(access, call) for access, _ in guards)
        call.has_lock |= any(read is not None or _is_lock(access) for access, read in guards)
        for access, read in () if call.has_lock else writes:
            if read is not None and (lost := _lost_update(exchange.operation, access, read)) is not None:
                subject, what = lost
                evidence = f"{read.operation}{_at(read.sender)} {what}"
                sent = Sent(read.operation, read.sender), Sent(exchange.operation, exchange.sender)
                steps = lost_update(*sent, access.shown_key, exists=read.item is not None)
                self._add(
                    Rule.READ_THEN_WRITE, access, subject, evidence, exchange.sender, read.sender, steps
                )
            elif not call.has_guard and (read is None or read.operation == "GetItem"):
                for checked in call.ranges:
                    self._check_range(exchange, access, read, checked)

    def _take_read(self, exchange: SeenExchange, access: ItemAccess) -> _Read | None:
        read = self._reads.pop((exchange.sender.call, access.item_id))
        is_anonymous = not exchange.sender.call
        return None if read and is_anonymous and exchange.began - read.at > READ_BEFORE_S else read

    def _check_range(
        self, exchange: SeenExchange, access: ItemAccess, read: _Read | None, checked: _Range
    ) -> None:
        before = None if read is None else read.item
        if checked.table.address != access.table.address or _covers(checked, before):
            return
        if not _covers(checked, item_after(access, before)):
            return
        wrote = (
            f"{exchange.operation}{_at(exchange.sender)} then wrote {access.shown_key}, which it would find"
        )
        sent = Sent(checked.operation, checked.sender), Sent(exchange.operation, exchange.sender)
        if _reads_gsi(access.table, checked.request):
            index = checked.request["IndexName"]
            evidence = f"{checked.operation} checked the GSI {index}, and {wrote}"
            steps = lagging_index(*sent, access.shown_key, index)
            self._add(Rule.INDEX_AS_GUARD, access, index, evidence, checked.sender, exchange.sender, steps)
        else:
            evidence = f"{checked.operation}{_at(checked.sender)} checked which items exist, and {wrote}"
            steps = outdated_check(*sent, access.shown_key)
            self._add(
                Rule.READ_THEN_WRITE, access, "a range", evidence, exchange.sender, checked.sender, steps
            )

    def _add(
        self,
        rule: Rule,
        access: ItemAccess,
        subject: str,
        evidence: str,
        blamed: Sender,
        other: Sender,
        steps: tuple[RaceStep, ...],
    ) -> None:
        if rule.id not in other.accepted:
            self._report(
                Finding(rule, access.table.address, subject, blamed, evidence, related=(other,), steps=steps)
            )


def _note_check(exchange: SeenExchange, call: _CallState) -> None:
    request, table = exchange.request, exchange.table
    if exchange.is_page and table is not None and (exchange.operation == "Query" or has_filter(request)):
        is_check = (
            not exchange.answer.get("Items") or request.get("Limit") == 1 or request.get("ConsistentRead")
        )
        if is_check and not request.get("ExclusiveStartKey"):
            is_empty = not exchange.answer.get("Count")
            call.ranges.append(_Range(exchange.sender, exchange.operation, table, request, is_empty))


def _reads_gsi(table: TableFacts | None, request: Tree) -> bool:
    index = None if table is None else table.schema.indexes.get(request.get("IndexName") or "")
    return index is not None and index.is_global


def _at(sender: Sender) -> str:
    return f" at {sender.line}" if sender.line else ""


def _is_guard(access: ItemAccess, read: _Read | None) -> bool:
    """When in doubt it is one, which gives no advice."""
    if access.members.get("Expected"):
        return True
    if not access.members.get(CONDITION):
        return False
    tested = tested_attributes(access)
    if access.action is Action.UPDATE:
        if not tested.isdisjoint(each.attribute for each in effects_of(access)):
            return True  # a version, a state, or a counter with a bound
        if not tested <= set(access.table.schema.key):  # what it does not change holds again
            return False
    return not holds(access.members, CONDITION, item_after(access, None if read is None else read.item))


def _has_new_key(access: ItemAccess, call: _CallState) -> bool:
    """Whether it puts an item that a check would find, under a key that a second caller need not have.

    Its condition then stops no other caller.
    """
    key = " ".join(access.item_id.key)
    generated = _GENERATED.findall(key)
    # An id that the check names is that of the parent, and a second caller has the same.
    return access.action is Action.PUT and any(
        (any(id_ not in str(each.request) for id_ in generated) or _is_unrelated(key, each))
        and _covers(each, dict(access.attributes))
        for each in call.ranges
    )


def _is_unrelated(key: str, checked: _Range) -> bool:
    """Whether a check has found a value free in a GSI, and the key has no part of that value, as with a user's id and email."""
    values = (checked.request.get("ExpressionAttributeValues") or {}).values()
    words = {word for each in values for word in _WORD.findall(str(each.get("S", each.get("N", ""))).lower())}
    is_free = checked.is_empty and _reads_gsi(checked.table, checked.request)
    return is_free and words.isdisjoint(_WORD.findall(key.lower()))


def _is_lock(access: ItemAccess) -> bool:
    return bool(_LOCK.search(" ".join((access.table.address.name, *access.item_id.key, *access.attributes))))


def _covers(checked: _Range, item: Tree | None) -> bool:
    index = checked.table.schema.indexes.get(checked.request.get("IndexName") or "")
    if item is None or (index is not None and not item.keys() >= set(index.key)):
        return False
    members = [name for name in (KEY_CONDITION, FILTER) if checked.request.get(name)]
    return bool(members) and all(holds(checked.request, name, item) for name in members)


def _lost_update(operation: str, access: ItemAccess, read: _Read) -> tuple[str, str] | None:
    """Return the subject and the evidence if the write replaces what was read."""
    if access.action is Action.PUT:
        found = "no item" if read.item is None else "the item"
        return found, f"found {found} with {access.shown_key}, and {operation} then put it"
    for effect in effects_of(access) if access.action is Action.UPDATE and read.item is not None else ():
        if _depends(effect, read):
            verb = "set" if effect.how == "sets" else "changed"
            return (
                effect.attribute,
                f"read {effect.attribute} of {access.shown_key}, and {operation} then {verb} it",
            )
    return None


def _depends(effect: Effect, read: _Read) -> bool:
    """Whether programs compute or permit such a change from the value that they have read."""
    old, new = (read.item or {}).get(effect.attribute), effect.value
    by_key = read.operation not in ("Query", "Scan")
    if (
        effect.how == "adds to"
    ):  # the addition is atomic, but a check of the stock or the limit before it is not
        return by_key and old is not None and (effect.subtracts or read.is_consistent)
    if effect.how != "sets" or not effect.whole or new is None or old == new:
        return False
    if old is None or "NULL" in old:
        return read.is_consistent and bool(_STATE.search(effect.attribute))
    if "N" in old:
        return Decimal(old["N"]) < _TIMESTAMP_MIN  # a timestamp is set whatever it was
    if "S" in old:
        is_extended = bool(old["S"]) and new.get("S", "").startswith(old["S"])
        return is_extended or bool(_STATE.search(effect.attribute))
    return by_key if "BOOL" in old else not _COLLECTIONS.isdisjoint(old)
