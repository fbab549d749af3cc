"""Lets a read miss the latest write: one of the same call, of an earlier call, or of the test itself.

A test that fails proves nothing here, since correct code may return stale data. The harm must be in the writes that follow.
"""

import re
from collections.abc import Collection, Hashable, Sequence
from typing import Final

import attrs

from trinamo.access.accesses import Action, table_of
from trinamo.cli.run.chaos.cases import Case, Family, Inquiry
from trinamo.cli.run.chaos.recorder import Turn
from trinamo.cli.run.chaos.traces import Address, Sent, Trace, changes_of, written
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.behaviours import LAGS, Behaviour, fitting
from trinamo.server.layers.chaos.chaos import Chaos
from trinamo.server.layers.chaos.recent_writes import LAG_S, Write

_WRITES: Final = re.compile(r"\b(put|update|delete|remove|save|insert|transact)\w*\(", re.IGNORECASE)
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
    if not sent.response or sent.address.ordinal > 1 or _kind(case) is None:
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
    return earlier[-1].site if earlier else None, has_found, _next_write(case, case.usual, sent) is None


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
        verdict = "the test failed", False
    if verdict is None:
        return None
    return case.found(
        kind,
        f"the {read.request.operation} missed an earlier {missed.request.operation}, and {verdict[0]}",
        confirmed=verdict[1],
        related=[line for each in (missed, *later) if not each.is_test_code for line in each.site.lines[:1]],
        compared=(usual, call),
    )


def _missed_own_write(case: Case, stale: Trace, call: Sequence[Sent]) -> tuple[str, bool] | None:
    assert stale.hit is not None
    if harm := case.harm(stale):
        return f"that was the call's own write; {harm}", True
    if len(call) > len(case.call_in(case.usual)) or case.sent.accesses[0].attributes is None:
        return None  # it reads again, or it may merge its write into the items
    return "that was the call's own write", False


def _harm(case: Case, stale: Trace, later: Sequence[Sent], *, is_index: bool) -> tuple[str, bool] | None:
    """Say what a read that missed an earlier write has caused, and whether that is certainly a bug."""
    assert stale.missed is not None
    writes, expected = written(case.call_in(stale, 2)), written(case.call_in(case.usual, 2))
    has_changed = bool(case.changed_paths(stale, length=2))
    if not later or writes < expected:
        return None
    if writes > expected:
        if not case.knows_calls and not any(each.site == later[0].site for each in _guards(case)):
            return None  # it may be the cleanup after a failed assertion
        if not has_changed and not stale.failed:
            return None
        # A cache that is filled again looks the same, but its test rarely fails.
        is_certain = is_index or stale.failed or not stale.missed.is_test_code
        return "the code made a write that its check should have prevented", is_certain and has_changed
    if not has_changed or (not case.knows_calls and writes != expected):
        return None
    # Without the missed write's item among its own, it stores what it has read, such as a report.
    overwrites = bool(changes_of(later).keys() & stale.missed.changes.keys())
    collides = any(
        rows[0].item is not None
        and all(each[0].item is None for each in changes_of(case.call_in(case.usual, 2)).values())
        for rows in changes_of(later).values()
    )
    if is_index and not overwrites and not collides:
        return None
    return "the code wrote different data", (overwrites or collides) and writes == expected


def _may_be_own(case: Case, stale: Trace) -> bool:
    """Whether the missed write may be one of the same call, if calls are unknown. A put is usually the test's setup."""
    assert stale.hit is not None
    assert stale.missed is not None
    if case.knows_calls:
        return False
    is_last = stale.before(stale.hit)[-1:] == [stale.missed]
    return not stale.is_isolated or (is_last and stale.missed.accesses[0].action is not Action.PUT)


def _next_write(case: Case, trace: Trace, read: Sent) -> Sent | None:
    later = [each for each in trace.after(read) if each.address.call == read.address.call]
    return next((each for each in (later if case.knows_calls else later[:1]) if each.wrote), None)


def _guards(case: Case) -> list[Sent]:
    """Return the writes that follow a read of this site in any test."""
    writes = (_next_write(case, trace, sent) for trace, sent in case.suite.by_site[case.sent.site])
    return [each for each in writes if each is not None]


def _may_act(case: Case) -> bool:
    """Whether a call without writes may have refused because of what it has read."""
    return bool(_guards(case) or _decides(case) or case.suite.sources.mentions(case.lines, _WRITES))


def _decides(case: Case) -> bool:
    return any(_DECIDES.search(line.function) for line in case.lines)


FAMILY: Final = Family(frozenset(LAGS), _situation, _inquire)
