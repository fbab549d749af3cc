"""Rules for races: the writes of a call invalidate its own reads, and would succeed a second time.

Two callers that have both read before either writes then both succeed, although the second acts on what is no longer true.
`dependence` says whether a write relies on a read, and `guards` whether a condition would stop the second caller.

    outcome             example                                                    rule
    a lost update       a GetItem, and then a PutItem of that item                 read-then-write
    an outdated check   a Query for the last number, and then a put of the next    read-then-write
    a lagging index     a Query of a GSI finds no such email, and a put adds it    index-as-guard
"""

from collections import deque
from collections.abc import Hashable, Iterator
from typing import Final, NamedTuple

import attrs

from trinamo.access.accesses import Action
from trinamo.access.pages import has_filter
from trinamo.access.writes import effects_of, holds, item_after
from trinamo.base import Tree
from trinamo.bugs.advice.dependence import Dependence, Read, dependence_of
from trinamo.bugs.advice.exchanges import ItemAccess, ItemName, SeenExchange, TableFacts, item_id_of
from trinamo.bugs.advice.findings import AdviceFinding, AdviceRule, OnFinding, Recent
from trinamo.bugs.advice.guards import Claim, Guard, generated_parts, guard_of, words_of
from trinamo.bugs.advice.interleavings import Sent, lagging_index, lost_update, outdated_check
from trinamo.bugs.findings.senders import Sender
from trinamo.expressions import FILTER, KEY_CONDITION

READ_BEFORE_S: Final = 2.0  # a later write belongs to another piece of work
ITEMS_MAX: Final = 256  # whole items, of up to 400 KB
RANGES_MAX: Final = 8  # of one call
CLAIMS_MAX: Final = 8  # of one call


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
    claims: deque[Claim] = attrs.Factory(lambda: deque(maxlen=CLAIMS_MAX))
    has_guard: bool = False
    """Whether a condition stops a second caller that has made the same checks."""
    has_lock: bool = False
    """Whether a lease or a version keeps other callers from all of its work."""


class _Suspicion(NamedTuple):
    """A finding that stands unless one of the earlier claims of its call turns out to be a lock."""

    finding: AdviceFinding
    claims: tuple[Claim, ...]

    @property
    def stands(self) -> bool:
        return not any(each.is_released for each in self.claims)


class Races:
    """Judges each write by the reads of its call. If the call is not known, only a GetItem just before it counts.

    If only the test is known, its assertions look like checks. So a check counts only if it reads a GSI, and is the request
    before the write.
    """

    def __init__(self, report: OnFinding) -> None:
        self._report = report
        self._reads: Recent[tuple[Hashable, ItemName], Read] = Recent(ITEMS_MAX)
        self._claims: Recent[ItemName, Claim] = Recent(ITEMS_MAX)
        self._suspicions: deque[_Suspicion] = deque()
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

    def suspected(self) -> Iterator[AdviceFinding]:
        """Yield the findings that the release of a lock could still take back."""
        return (each.finding for each in self._suspicions if each.stands)

    def _see_read(self, exchange: SeenExchange, call: _CallState) -> None:
        sender = exchange.sender
        is_consistent = any(part.members.get("ConsistentRead") for part in exchange.accesses)
        read = Read(exchange.ended, sender, exchange.operation, None, is_consistent)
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
        # In a transaction, one condition guards all writes. So the guards come first.
        for access, read in writes:
            self._note_guard(access, read, call)
        for access, read in writes:
            if not call.has_lock and not any(each.is_for(access) for each in call.claims):
                for finding in _races_of(exchange, access, read, call):
                    self._add(finding, call)

    def _take_read(self, exchange: SeenExchange, access: ItemAccess) -> Read | None:
        read = self._reads.pop((exchange.sender.call, access.item_id))
        if read is None or exchange.sender.call:
            return read
        return read if exchange.began - read.at <= READ_BEFORE_S else None

    def _note_guard(self, access: ItemAccess, read: Read | None, call: _CallState) -> None:
        if (earlier := self._claims.get(access.item_id)) is not None:
            earlier.see_write(access)
        guard = guard_of(access, read)
        if guard is Guard.NONE:
            return
        # Its condition stops nobody, however the item expires.
        if guard is not Guard.VERSION and _has_new_key(access, call):
            return
        call.has_guard = True
        if guard is Guard.CLAIM:
            call.claims.append(self._claims.set(access.item_id, Claim.of(access)))
        else:
            call.has_lock = True

    def _add(self, finding: AdviceFinding, call: _CallState) -> None:
        if any(finding.rule.id in each.accepted for each in finding.related):
            return  # an accept comment may be at either request
        if not call.claims:
            self._report(finding)
            return
        self._suspicions.append(_Suspicion(finding, tuple(call.claims)))
        if len(self._suspicions) > ITEMS_MAX and (oldest := self._suspicions.popleft()).stands:
            self._report(oldest.finding)


def _races_of(
    exchange: SeenExchange, access: ItemAccess, read: Read | None, call: _CallState
) -> list[AdviceFinding]:
    if read is not None and (lost := _lost_update(exchange, access, read)) is not None:
        return [lost]
    # If a Query has returned the item, the call works through a list, and has checked nothing.
    is_from_list = read is not None and read.operation != "GetItem"
    if call.has_guard or is_from_list:
        return []
    before = None if read is None else read.item
    return [_failed_check(exchange, access, each) for each in call.ranges if _enters(each, access, before)]


def _lost_update(exchange: SeenExchange, access: ItemAccess, read: Read) -> AdviceFinding | None:
    """Return a finding if the write replaces what was read."""
    if access.action is Action.PUT:
        subject = "no item" if read.item is None else "the item"
        what = f"found {subject} with {access.shown_key}, and {exchange.operation} then put it"
    else:
        effects = effects_of(access.part) if access.action is Action.UPDATE else []
        effect = next((each for each in effects if dependence_of(each, read) is not Dependence.NONE), None)
        if effect is None:
            return None
        subject, verb = effect.attribute, "set" if effect.how == "sets" else "changed"
        what = f"read {subject} of {access.shown_key}, and {exchange.operation} then {verb} it"
    sent = Sent(read.operation, read.sender), Sent(exchange.operation, exchange.sender)
    return AdviceFinding(
        AdviceRule.READ_THEN_WRITE,
        access.table.address,
        subject,
        exchange.sender,
        f"{read.operation}{_at(read.sender)} {what}",
        related=(read.sender,),
        steps=lost_update(*sent, access.shown_key, exists=read.item is not None),
    )


def _enters(checked: _Range, access: ItemAccess, before: Tree | None) -> bool:
    """Whether a write changes what a check finds."""
    if checked.table.address != access.table.address or _covers(checked, before):
        return False
    return _covers(checked, item_after(access.part, before))


def _failed_check(exchange: SeenExchange, access: ItemAccess, checked: _Range) -> AdviceFinding:
    """No condition can repair the check of a GSI, so that finding names the read. The other names the write."""
    table, key, writer = access.table.address, access.shown_key, exchange.sender
    wrote = f"{exchange.operation}{_at(writer)} then wrote {key}, which it would find"
    sent = Sent(checked.operation, checked.sender), Sent(exchange.operation, writer)
    if _reads_gsi(access.table, checked.request):
        index = checked.request["IndexName"]
        evidence = f"{checked.operation} checked the GSI {index}, and {wrote}"
        steps = lagging_index(*sent, key, index)
        return AdviceFinding(
            AdviceRule.INDEX_AS_GUARD, table, index, checked.sender, evidence, related=(writer,), steps=steps
        )
    evidence = f"{checked.operation}{_at(checked.sender)} checked which items exist, and {wrote}"
    steps = outdated_check(*sent, key)
    return AdviceFinding(
        AdviceRule.READ_THEN_WRITE, table, "a range", writer, evidence, related=(checked.sender,), steps=steps
    )


def _note_check(exchange: SeenExchange, call: _CallState) -> None:
    if exchange.table is not None and _is_check(exchange):
        is_empty = not exchange.answer.get("Count")
        members = dict(exchange.accesses[0].members)
        call.ranges.append(_Range(exchange.sender, exchange.operation, exchange.table, members, is_empty))


def _is_check(exchange: SeenExchange) -> bool:
    """Whether a read decides something. One that returns a list, without care for the latest writes, is mostly for display."""
    request = exchange.request
    if not exchange.is_page or request.get("ExclusiveStartKey"):
        return False
    if exchange.operation == "Scan" and not has_filter(request):
        return False
    counts_or_finds_nothing = not exchange.answer.get("Items")
    return counts_or_finds_nothing or request.get("Limit") == 1 or bool(request.get("ConsistentRead"))


def _reads_gsi(table: TableFacts | None, request: Tree) -> bool:
    index = None if table is None else table.schema.indexes.get(request.get("IndexName") or "")
    return index is not None and index.is_global


def _at(sender: Sender) -> str:
    return f" at {sender.line}" if sender.line else ""


def _has_new_key(access: ItemAccess, call: _CallState) -> bool:
    """Whether it puts an item that a check would find, under a key that a second caller need not have.

    Its condition then stops no other caller.
    """
    if access.action is not Action.PUT:
        return False
    key = " ".join(access.item_id.key)
    covering = (each for each in call.ranges if _covers(each, dict(access.attributes)))
    return any(_has_own_id(key, each) or _is_unrelated(key, each) for each in covering)


def _has_own_id(key: str, checked: _Range) -> bool:
    """An id that the check names is that of the parent, and a second caller has the same."""
    return any(each not in str(checked.request) for each in generated_parts(key))


def _is_unrelated(key: str, checked: _Range) -> bool:
    """Whether a check has found a value free in a GSI, and the key has no part of that value, as with a user's id and email."""
    values = (checked.request.get("ExpressionAttributeValues") or {}).values()
    words = {word for each in values for word in words_of(str(each.get("S", each.get("N", ""))))}
    is_free = checked.is_empty and _reads_gsi(checked.table, checked.request)
    return is_free and words.isdisjoint(words_of(key))


def _covers(checked: _Range, item: Tree | None) -> bool:
    index = checked.table.schema.indexes.get(checked.request.get("IndexName") or "")
    if item is None or (index is not None and not item.keys() >= set(index.key)):
        return False
    members = [name for name in (KEY_CONDITION, FILTER) if checked.request.get(name)]
    return bool(members) and all(holds(checked.request, name, item) for name in members)
