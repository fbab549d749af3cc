"""Lets a read miss the latest write: one of the same call, of an earlier call, or of the test itself.

A test that fails proves nothing here, since correct code may return stale data. The harm must be in the writes that follow.
"""

import re
from collections.abc import Collection, Hashable, Sequence
from typing import Final

import attrs

from trinamo.access.accesses import Action, table_of
from trinamo.chaos.behaviours import LAGS, Behaviour, fitting
from trinamo.cli.run.chaos.cases import Case, Family, Inquiry
from trinamo.cli.run.chaos.recorder import Turn
from trinamo.cli.run.chaos.traces import Address, Sent, Trace, changes_of
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.chaos import Chaos
from trinamo.server.layers.chaos.recent_writes import LAG_S, Write
from trinamo.server.layers.chaos.verdicts import StaleCall, Verdict, written

_DECIDES: Final = re.compile(
    r"auth(?!or(?!i[sz]))|revo[kc]|valid|verif|permi|allow|access|(^|\.)can[A-Z_]", re.IGNORECASE
)
"""Matches the name of a function that grants access, for which a stale read is a risk."""


@attrs.frozen
class _Lag:
    target: Address
    kind: Behaviour
    settled: Collection[Address]
    """The requests after which the test waits for longer than DynamoDB lags."""

    async def answer(self, turn: Turn) -> bytes | ApiError:
        if not turn.is_hit:
            return await turn.handle(turn.request)
        chaos = Chaos(lambda: 0.0)
        recent = [each for each in turn.trace.sent if each.address not in self.settled]
        for sent in recent if self.settled else (*turn.seeds, *recent):
            for table in dict.fromkeys(id_.table for id_ in sent.changes):
                before = {id_.id: rows[0].item for id_, rows in sent.changes.items() if id_.table == table}
                chaos.remember(Write(table, before, 0.0, sent))
        result = await chaos.perform(turn.handle, turn.request, self.kind)
        if isinstance(result.author, Sent):
            turn.trace.note, turn.trace.missed = result.disturbance or "", result.author
        return result.answer


def _kind(case: Case) -> Behaviour | None:
    sent = case.sent
    table = table_of(sent.accesses[0])
    regions = {
        id_.table.region
        for each in case.usual.before(sent)
        for id_ in each.changes
        if id_.table.name == table.name
    }
    kinds = [each for each in fitting(sent.request) if each in LAGS and each in case.kinds]
    if regions - {table.region} and Behaviour.REPLICA_LAG in kinds:
        return Behaviour.REPLICA_LAG
    return next((each for each in kinds if each is not Behaviour.REPLICA_LAG), None)


def _settled(case: Case) -> set[Address]:
    """A pause counts only if both undisturbed runs have it, since a busy machine causes pauses too."""
    found = []
    for trace in case.usual, case.again:
        read = trace.find(case.sent.address)
        found.append({each.address for each in trace.sent if read and read.at - each.at >= LAG_S})
    return found[0] & found[1]


def _situation(case: Case) -> Hashable:
    sent = case.sent
    if sent.is_refused or sent.address.ordinal > 1 or _kind(case) is None:
        return None
    call = case.call_in(case.usual)
    if case.knows_calls and not any(each.wrote for each in call) and not _may_act(case):
        return None
    tables = {part.table.name for part in sent.accesses if part.table}
    earlier = [
        each for each in case.usual.before(sent) if any(id_.table.name in tables for id_ in each.changes)
    ]
    has_found = any(map(sent.response.get, ("Item", "Count", "Responses")))
    if not has_found and not any(rows[0].item for each in earlier for rows in each.changes.values()):
        return None  # nothing was there before either
    return earlier[-1].site if earlier else None, has_found, case.next_write(case.usual, sent) is None


def _inquire(case: Case) -> Inquiry:
    kind = _kind(case)
    assert kind is not None
    stale = yield _Lag(case.sent.address, kind, _settled(case))
    read, missed = stale.hit, stale.missed
    if read is None or missed is None:
        return None
    call, usual = case.call_in(stale, 2), case.call_in(case.usual, 2)
    later = [each for each in call[call.index(read) :] if each.wrote]
    # Some adapters give one name to all calls of a loop in the test.
    if case.knows_calls and missed in call and not read.address.ordinal:
        verdict = _missed_own_write(case, stale, call)
    else:
        verdict = _harm(case, stale, later, is_index=kind is Behaviour.INDEX_LAG)
    if verdict is None and stale.failed and not later and (_decides(case) or _may_be_own(case, stale)):
        verdict = Verdict("the test failed", False)
    if verdict is None:
        return None
    return case.found(
        kind,
        f"the {read.request.operation} missed an earlier {missed.request.operation}, and {verdict.text}",
        confirmed=verdict.confirmed,
        related=[line for each in (missed, *later) if not each.is_test_code for line in each.site.lines[:1]],
        compared=(usual, call),
    )


def _missed_own_write(case: Case, stale: Trace, call: Sequence[Sent]) -> Verdict | None:
    assert stale.hit is not None
    if harm := case.harm(stale):
        return Verdict(f"that was the call's own write; {harm}", True)
    if len(call) > len(case.call_in(case.usual)) or case.sent.accesses[0].attributes is None:
        return None  # it reads again, or it may merge its write into the items
    return Verdict("that was the call's own write", False)


def _harm(case: Case, stale: Trace, later: Sequence[Sent], *, is_index: bool) -> Verdict | None:
    assert stale.missed is not None
    usual, changes = case.call_in(case.usual, 2), changes_of(later)
    writes, expected = written(case.call_in(stale, 2)), written(usual)
    if not later:
        return None
    is_guarded = writes > expected and any(each.site == later[0].site for each in case.guarded)
    if not case.knows_calls and writes != expected and not is_guarded:
        return None  # it may be the cleanup after a failed assertion
    only_creates = all(before.item is None for before, _ in changes_of(usual).values())
    collides = only_creates and any(before.item is not None for before, _ in changes.values())
    tables_differ = bool(case.changed_paths(stale, length=2))
    verdict = StaleCall(
        writes,
        expected,
        is_index=is_index,
        is_seed=stale.missed.is_test_code,
        refuses=stale.failed and case.suite.sources.fails_after(later[-1].site.lines),
        was_refused=stale.failed,
        tables_differ=tables_differ,
        results_differ=stale.failed,
        overwrites=collides or bool(changes.keys() & stale.missed.changes.keys()),
    ).verdict()
    return verdict and verdict._replace(confirmed=verdict.confirmed and tables_differ)


def _may_be_own(case: Case, stale: Trace) -> bool:
    """Whether the missed write may be one of the same call, if calls are unknown. A put is usually the test's setup."""
    assert stale.hit is not None
    assert stale.missed is not None
    if case.knows_calls:
        return False
    is_last = stale.before(stale.hit)[-1:] == [stale.missed]
    return not stale.is_isolated or (is_last and stale.missed.accesses[0].action is not Action.PUT)


def _may_act(case: Case) -> bool:
    """Whether a call without writes may have refused because of what it has read."""
    return bool(case.guarded or _decides(case) or case.may_write)


def _decides(case: Case) -> bool:
    return any(_DECIDES.search(line.function) for line in case.lines)


FAMILY: Final = Family(frozenset(LAGS), _situation, _inquire)
