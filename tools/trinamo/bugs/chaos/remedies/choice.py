"""Chooses among the fixes of each kind of finding."""

from typing import Final

import attrs

from trinamo.access.accesses import Action, table_of
from trinamo.bugs.chaos.experiments import ExaminedCall, Trial, Verdict
from trinamo.bugs.chaos.kinds import OVERWRITTEN_ITEM, RACE
from trinamo.bugs.chaos.pages.ranges import covers
from trinamo.bugs.chaos.races.locks import may_lock
from trinamo.bugs.chaos.records.batches import Arrival, arrival_of
from trinamo.bugs.chaos.records.runs import Request, written
from trinamo.bugs.chaos.records.writes import compares_values
from trinamo.bugs.chaos.remedies.other_writers import plain_writers
from trinamo.bugs.chaos.remedies.races import for_race
from trinamo.bugs.chaos.remedies.retries import for_lost_answer
from trinamo.bugs.findings import fixes
from trinamo.bugs.findings.closing import advises_a_transaction
from trinamo.bugs.findings.model import Finding
from trinamo.faults.behaviors import RequestBehavior

_OF_WRITES: Final = (
    RACE,
    OVERWRITTEN_ITEM,
    RequestBehavior.LOST_ANSWER,
    RequestBehavior.INDEX_LAG,
    RequestBehavior.DUPLICATE_RECORDS,
)
_FIRST_TRANSACTIONS: Final = (
    fixes.APPLY_ONCE,
    fixes.KEEP_THE_CONDITION,
    fixes.NEW_VALUE,
    fixes.ONE_TOKEN,
    fixes.REQUEST_ID,
)
_FIRST_LOCKS: Final = (fixes.OPTIMISTIC_LOCK, fixes.IN_PLACE, fixes.NUMBER, fixes.CHECK)


def fitting_fix(call: ExaminedCall, kind: str, verdict: Verdict) -> Trial[str | None]:
    """Return the fix for a verdict, or None if the fix in the kind's `Explanation` fits."""
    fix = yield from _usual_fix(call, kind, verdict)
    return _next_step(call, verdict, fix or "") or fix


def _next_step(call: ExaminedCall, verdict: Verdict, fix: str) -> str | None:
    """Return another fix if the call already does what this one asks for."""
    request, read = verdict.request, verdict.origin
    if request.operation == "TransactWriteItems" and fix in _FIRST_TRANSACTIONS:
        return fixes.SAME_TOKEN
    if read and compares_values(request) and may_lock(request) and fix.startswith(_FIRST_LOCKS):
        between = (
            each for each in call.usual.since(read.address)[1:] if each in call.usual.before(request.address)
        )
        if any(each.is_read and each.items & read.items & request.items for each in between):
            return fixes.VERSION_WITH_DATA
    return None


def _usual_fix(call: ExaminedCall, kind: str, verdict: Verdict) -> Trial[str | None]:
    request = verdict.request
    is_only_write = written(call.usual.requests).total() == 1
    if kind == RACE:
        read = verdict.origin or verdict.last_read
        return (yield from for_race(call, verdict, read, request)) if read else fixes.OPTIMISTIC_LOCK
    if kind in (RequestBehavior.STALE_READS, RequestBehavior.INDEX_LAG):
        return (yield from _for_stale_read(call, kind, verdict))
    if kind == RequestBehavior.LOST_ANSWER:
        fix = for_lost_answer(call, verdict)
        return _for_handler(request, fix) if _is_handler(call) else fix
    if kind == RequestBehavior.DUPLICATE_RECORDS and _only_puts_new_items(call, request):
        return fixes.KEY_FROM_RECORD
    if kind == OVERWRITTEN_ITEM and not is_only_write:
        return fixes.CREATE_IN_TRANSACTION
    return None


def _is_handler(call: ExaminedCall) -> bool:
    """Whether a trigger makes the call, or the test makes it with Lambda's event."""
    arrival = arrival_of(call.subject.arguments, call.subject.opened, call.usual)
    return call.usual.is_of_trigger or arrival not in (None, Arrival.LIST)


def _for_handler(write: Request, fix: str) -> str:
    """A token or a request ID is new when Lambda repeats the batch. A marker covers both that and a lost response."""
    if RequestBehavior.DUPLICATE_RECORDS in write.sender.accepted:
        return fix
    return f"{fixes.MARK_THE_RECORD} {fix}" if fix == fixes.NEW_VALUE else fixes.MARK_THE_RECORD


def with_closing_facts(call: ExaminedCall, request: Request, finding: Finding) -> Finding:
    """Add what the end of a report says about the fix (`bugs/findings/closing.py`)."""
    in_transaction = advises_a_transaction(finding.fix)
    is_about_writes = in_transaction or finding.kind in _OF_WRITES or fixes.RETRY in finding.fix
    return attrs.evolve(
        finding,
        plain_writers=plain_writers(call, request) if in_transaction else (),
        is_own_client=request.sender.is_own_client and is_about_writes,
    )


def _for_stale_read(call: ExaminedCall, kind: str, verdict: Verdict) -> Trial[str | None]:
    """A consistent read would still leave a race if a write depends on it. The fix is then that of the race."""
    read, is_index = verdict.request, kind == RequestBehavior.INDEX_LAG
    if (
        verdict.compared is None
    ):  # a made-up item has stopped the write, so the call checks that there is none
        return None
    run = verdict.compared[1]
    later_writes = (each for each in run.since(read.address) if each.wrote)
    write = next(
        (each for each in later_writes if each.items & read.items or _changes_the_range(each, read)), None
    )
    if write is None or isinstance(read.missed, Request):
        return fixes.READ_THE_TABLE if is_index else None
    return (yield from for_race(call, verdict, read, write))


def _changes_the_range(write: Request, read: Request) -> bool:
    """A marker, a counter or a version helps only such a call. Any other call merely looks something up."""
    if read.accesses[0].action is not Action.SELECT or read.schema is None:
        return False
    table = table_of(read.accesses[0])
    rows = (row for id_, change in write.changes.items() if id_.table == table for row in change)
    return any(row.item and covers(read, row.item) for row in rows)


def _only_puts_new_items(call: ExaminedCall, write: Request) -> bool:
    """Whether a function sends only this put, and creates an item with it each time."""
    is_put = all(part.action is Action.PUT for part in write.accesses)
    creates = not any(before.item for before, _ in write.changes.values())
    return is_put and creates and written(call.usual.requests).keys() == {write.site}
