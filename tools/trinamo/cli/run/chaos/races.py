"""Finds races without a second process. Caller A is the real call, and the server replays the same call as caller B.

In the *raced* execution, B runs between A's read and A's write. In the *serial* execution, B runs before A. It is a race if B
changes what A reads, A's write succeeds anyway, and A acts differently in serial order. A caller whose condition fails has
noticed the conflict, and may pass it on.
"""

import re
from collections.abc import Hashable, Iterator, Sequence
from itertools import groupby, takewhile
from typing import Final

import attrs

from trinamo.access.accesses import Action
from trinamo.chaos.facts import differing, facts_of
from trinamo.chaos.reports import RACE, summary_of
from trinamo.cli.run.chaos.cases import Case, Family, Inquiry
from trinamo.cli.run.chaos.replay import Crowd, Editor, Interrupt, Rewind, Rival, Twin
from trinamo.cli.run.chaos.traces import Sent, Trace, changes_of, items_written, last_write, reading_of
from trinamo.findings.model import Finding, Step
from trinamo.server.layers.chaos.journal import Row
from trinamo.server.layers.chaos.verdicts import (
    ACCEPTS_RACE,
    race_verdict,
    unguarded,
    unnoticed_writes,
    written,
)
from trinamo.server.layers.chaos.writes import VERSION, compares_values, is_relative

CALL_MAX: Final = 50  # requests that are replayed
STEPS_MAX: Final = 6  # of one caller in a row

_CACHE: Final = re.compile(r"cache|memoi[sz]", re.IGNORECASE)
_LENGTH: Final = 2  # if calls are unknown, a read and the next request stand for one


def _situation(case: Case) -> Hashable:
    """The case is the last read before a write."""
    sent, call = case.sent, case.call_in(case.usual, _LENGTH)
    later = call[call.index(sent) + 1 :]
    if not sent.is_read or sent.is_refused or not later or later[0].is_read or len(call) > CALL_MAX:
        return None
    if sent.address.ordinal or not any(each.wrote for each in later):
        return None
    if not case.knows_calls and not _replaces(later[0], sent):
        return None
    return tuple(each.site for each in call), any(map(sent.response.get, ("Item", "Count")))


def _replaces(write: Sent, read: Sent) -> bool:
    item = read.response.get("Item")
    return item is not None and any(before.item == item for before, _ in write.changes.values())


def _inquire(case: Case) -> Inquiry:
    call = case.call_in(case.usual, _LENGTH)
    pause = call[call.index(case.sent) + 1]
    twin = Twin(case.usual, call, case.volatile)
    raced = yield Interrupt(call[0].address, pause.address, twin)
    serial, found = None, None
    if _late_writes(case, raced):
        serial = yield Interrupt(call[0].address, call[0].address, twin)
        found = _judge(case, raced, serial)
    if (found and found.confirmed) or not _may_have_limit(case, call):
        return found
    serial = serial or (yield Interrupt(call[0].address, call[0].address, twin))
    if not serial.note or all(each.is_read for each in _of_a(case, serial)):
        return found  # one caller is enough to stop it, so its check is not about a limit
    if any(each.is_refused for each in _of_a(case, raced)) and written(_of_a(case, serial)):
        return found  # its condition fails whenever another call has come in between
    crowd: Rival = Crowd(case.usual, call)
    raced = yield Interrupt(call[0].address, pause.address, crowd)
    if not _late_writes(case, raced):
        return found
    serial = yield Interrupt(call[0].address, call[0].address, crowd)
    outdated = _outdated(case, raced, serial)
    if not outdated or not serial.failed or not all(each.is_read for each in _of_a(case, serial)):
        return found
    text = "A's write still succeeded; A rejects the call if it reads the new state, so nothing but its read enforces the limit"
    return _found(case, raced, serial, outdated[-1], _late_writes(case, raced)[0], text, is_crowd=True)


def _may_have_limit(case: Case, call: Sequence[Sent]) -> bool:
    """Whether the call adds to a number or to a range that it has read. Its check may then fail only after many calls."""
    earlier, later = call[: call.index(case.sent) + 1], call[call.index(case.sent) + 1 :]
    if not case.knows_calls or any(each.wrote for each in earlier):  # it may hold a lock
        return False
    if any(is_relative(part) for each in later for part in each.accesses):
        return any(_replaces(write, read) for read in earlier for write in later)
    tables = {id_.table for id_, (before, _) in changes_of(later).items() if before.item is None}
    return any(
        each.accesses[0].action is Action.SELECT and each.accesses[0].table in tables for each in earlier
    )


def _of_a(case: Case, trace: Trace) -> list[Sent]:
    return [each for each in case.call_in(trace, _LENGTH) if not each.is_replayed]


def _late_writes(case: Case, raced: Trace) -> list[Sent]:
    """Return A's writes after its pause, unless it has given way to a conflict."""
    if not raced.note:
        return []
    call = case.call_in(raced, _LENGTH)
    pause = max((at for at, each in enumerate(call) if each.is_replayed), default=len(call))
    return unnoticed_writes(call[pause + 1 :], case.call_in(case.usual, _LENGTH))


def _outdated(case: Case, raced: Trace, serial: Trace) -> list[Sent]:
    """Return the reads of A before its pause whose responses B has changed."""
    found = []
    for sent in case.call_in(raced, _LENGTH) if serial.note else ():
        if sent.is_replayed:
            break
        same = serial.find(sent.address)
        if (
            sent.is_read
            and same
            and differing(reading_of(sent.answer), reading_of(same.answer), case.volatile)
        ):
            found.append(sent)
    return found


def _judge(case: Case, raced: Trace, serial: Trace) -> Finding | None:
    late, outdated, in_order = _late_writes(case, raced), _outdated(case, raced, serial), _of_a(case, serial)
    if not outdated or (not case.knows_calls and written(in_order) != written(late)):
        return None
    theirs = items_written(each for each in raced.sent if each.is_replayed)
    overwrites = [each for each in late if any(id_ in theirs for id_ in each.changes)]
    read, write = outdated[-1], (overwrites or unguarded(late, in_order) or late)[0]
    verdict = race_verdict(
        read,
        late,
        in_order,
        tables_differ=bool(case.changed_paths(raced, serial, _LENGTH)),
        results_differ=serial.failed and not raced.failed,
        refuses=not case.suite.sources.mentions(write.site.lines, _CACHE),
    )
    return verdict and _found(case, raced, serial, read, write, verdict.text, confirmed=verdict.confirmed)


def _inquire_put(case: Case) -> Inquiry:
    """The same call loses nothing if it puts the same item again, but another call's change would be lost."""
    call = case.call_in(case.usual, _LENGTH)
    reads = list(takewhile(lambda each: each.is_read, call))  # an earlier write may take a lock
    write = call[len(reads)] if case.knows_calls and reads[-1:] == [case.sent] else None
    if write is None or write.request.operation != "PutItem" or compares_values(write.accesses):
        return None
    if (read := next((each for each in reads if _replaces(write, each)), None)) is None:
        return None
    if (editor := next(_editors(case, write), None)) is not None:
        raced = yield Interrupt(call[0].address, write.address, editor)
        serial = yield Interrupt(call[0].address, call[0].address, editor)
        if _late_writes(case, raced) and (found := _judge(case, raced, serial)):
            return found
    if _is_accepted(case, read, write):
        return None
    text = (
        "the call puts the item that it has read without comparing it, so a change in between would be lost"
    )
    return case.found(RACE, text, confirmed=False, blamed=write, related=read.site.lines)


def _editors(case: Case, write: Sent) -> Iterator[Editor]:
    """Yield the changes that the code under test makes elsewhere to items of this kind, in attributes that the write leaves alone."""
    [(id_, (old, new))] = write.changes.items()
    assert old.item is not None
    for sent in (each for trace in case.suite.traces for each in trace.sent if not each.is_test_code):
        for other, (before, after) in sent.changes.items():
            if (
                other.table.name != id_.table.name
                or not before.item
                or not after.item
                or _kind_of(before) != _kind_of(old)
            ):
                continue
            if len(before.item.keys() & old.item.keys()) * 3 < len(before.item.keys() | old.item.keys()) * 2:
                continue
            attributes = {
                name: value
                for name, value in after.item.items()
                if all(
                    differing(
                        facts_of("", {name: value}), facts_of("", {name: item[name]} if name in item else {})
                    )
                    for item in (before.item, old.item)
                )
                and (new.item or {}).get(name) == old.item.get(name)
                and not VERSION.search(name)
            }
            if attributes:
                yield Editor(case.usual, sent, id_, old.key, attributes)


def _kind_of(row: Row) -> list[str]:
    """Return the prefixes by which a table with several kinds of items marks them, as in `USER#id`."""
    return [value["S"].partition("#")[0] for value in row.key.values() if "#" in value.get("S", "")]


def _is_accepted(case: Case, read: Sent, write: Sent) -> bool:
    names = (
        case.suite.sources.accepted([*read.site.lines, *write.site.lines]) | read.accepted | write.accepted
    )
    return bool(names & ACCEPTS_RACE)


def _found(
    case: Case,
    raced: Trace,
    serial: Trace,
    read: Sent,
    write: Sent,
    text: str,
    *,
    confirmed: bool = True,
    is_crowd: bool = False,
) -> Finding | None:
    if _is_accepted(case, read, write):
        return None
    call, in_order = case.call_in(raced, _LENGTH), case.call_in(serial, _LENGTH)
    where = "".join(f" at {line}" for line in read.site.lines[:1])
    who = "many other callers" if is_crowd else "B"
    finding = case.found(
        RACE,
        f"{who} ran after A's {read.request.operation}{where}, and {text}",
        confirmed=confirmed,
        blamed=write,
        related=read.site.lines,
        compared=((), ()) if is_crowd else (in_order, call),
    )
    return attrs.evolve(finding, steps=tuple(_steps(call, is_crowd=is_crowd)))


def _steps(call: Sequence[Sent], *, is_crowd: bool) -> Iterator[Step]:
    for is_b, requests in groupby(call, lambda each: each.is_replayed):
        if is_b and is_crowd:
            yield Step("B", "Many calls like A's run, until the limit is reached")
            continue
        for each in list(requests)[:STEPS_MAX]:
            text = f"{each.request.operation} {summary_of(each.accesses, each.answer)}"
            yield Step("B" if is_b else "A", text, next(iter(each.site.lines), None))


def _inquire_fully(case: Case) -> Inquiry:
    found: Finding | None = yield from _inquire(case)
    return found if found and found.confirmed else (yield from _inquire_put(case)) or found


# -- calls that refuse --------------------------------------------------------------------------------------------


def _refusal_situation(case: Case) -> Hashable:
    """The case is the last request of a call that only reads, although its source has a write that no test reaches."""
    sent, call = case.sent, case.call_in(case.usual)
    if not case.knows_calls or call[-1] is not sent or not all(each.is_read for each in call):
        return None
    has_found = any(map(sent.response.get, ("Item", "Count")))
    is_seeded = has_found and last_write(case.usual.before(sent), sent.accesses[0].name)
    return () if is_seeded and case.may_write and not case.guarded else None


def _inquire_refusal(case: Case) -> Inquiry:
    """Let the call race from the state before the write that may be why it refuses, such as the one that reaches a limit."""
    rewind = Rewind(case.call_in(case.usual)[0].address, case.sent.accesses[0].name)
    usual = yield rewind
    read = usual.find(case.sent.address)
    if read is None or _situation(attrs.evolve(case, usual=usual, sent=read)) is None:
        return None
    inquiry = _inquire(attrs.evolve(case, usual=usual, again=(yield rewind), sent=read))
    try:
        plan = next(inquiry)
        while True:
            trace = yield attrs.evolve(rewind, plan=plan)
            plan = inquiry.send(attrs.evolve(trace, passed=trace.failed))  # this test expects the refusal
    except StopIteration as end:
        found: Finding | None = end.value
        return found


FAMILY: Final = Family(frozenset({RACE}), _situation, _inquire_fully)
REFUSALS: Final = Family(frozenset({RACE}), _refusal_situation, _inquire_refusal)
