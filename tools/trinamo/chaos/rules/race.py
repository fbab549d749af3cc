"""Runs a second caller between two requests of a call, and looks for an outcome that no serial order of the two gives.

Calls with several writes are rarely atomic, and mostly need not be. So an outcome is a race only if it has this cause: caller B
changes what caller A has read, and A then writes without noticing. A caller whose condition fails has noticed, and may pass the
conflict on.
"""

from collections.abc import Hashable, Iterator, Sequence
from functools import partial
from itertools import chain, islice, pairwise
from typing import Any, Final

import attrs

from trinamo.access.accesses import Action
from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.chaos.facts import untyped
from trinamo.chaos.fillers import aged
from trinamo.chaos.kinds import MAY_HOLD_LOCK, RACE, Explanation
from trinamo.chaos.plans import (
    Plan,
    Second,
)
from trinamo.chaos.runs import (
    UNFIT,
    Abandoned,
    Address,
    Request,
    Run,
    changes_of,
    items_written,
    path_of,
    rejected_sites,
    written,
)
from trinamo.chaos.writes import (
    compares_values,
    has_condition,
    locked_attributes,
    only_delete,
    updated_attributes,
    writes_any_item_of,
)

PAUSES_MAX: Final = 4
PAIRS_MAX: Final = 4  # that are tried for one call, besides the call with itself


@attrs.frozen
class _Pair:
    """Two callers, as partners or as None for the examined call. `position` is where they begin in the history."""

    first: int | None = None
    second: int | None = None
    position: int | None = None
    is_same_function: bool = True

    def plan(self, when: Any = None) -> Plan:
        return Plan(second=when and Second(when, self.second), first=self.first, position=self.position)

    def serial(self) -> list[Plan]:
        """For a call with itself, both orders are the same."""
        return [self.plan("before")] + [self.plan("after")] * (self.first != self.second)


def checks(call: ExaminedCall) -> Iterator[Check]:
    requests = call.usual.requests
    situation = path_of(requests), frozenset(each.amount for each in requests)
    if _pauses(requests):
        yield Check(RACE, _last_write(requests), partial(_examine, call, _Pair()), situation)
    elif not written(requests) and (position := _before_rejection(call)) is not None:
        yield Check(RACE, requests[-1], partial(_examine, call, _Pair(position=position)), situation)
    pairs = chain(_with_partners(call), _with_replays(call))
    is_new = (each for each in pairs if not call.suite.tried[each.key])
    yield from islice(
        (each for each in is_new if not call.suite.is_proven(RACE, each.request.site)), PAIRS_MAX
    )


def _last_write(requests: Sequence[Request]) -> Request:
    return next((each for each in reversed(requests) if each.wrote), requests[-1])


def _pauses(requests: Sequence[Request]) -> list[Address]:
    """Return the requests that follow a read, and that are or precede a write. Writes come first.

    A rejected write counts as a read, since it tells the call about the item.
    """
    first_read = next((at for at, each in enumerate(requests) if each.is_read or each.error), len(requests))
    last_write = max((at for at, each in enumerate(requests) if each.wrote), default=0)
    found: dict[Hashable, Request] = {}
    for previous, request in pairwise(requests[first_read : last_write + 1]):
        found.setdefault((previous.site, request.site), request)
    return [each.address for each in sorted(found.values(), key=lambda each: not each.wrote)][:PAUSES_MAX]


def _before_rejection(call: ExaminedCall) -> int | None:
    """Return the position of the write that may be why a call rejects its caller, such as the write that reaches a limit."""
    result = call.usual.result
    if call.knows_results and not (result.failed or result.is_empty):
        return None
    tables = {each.accesses[0].table for each in call.usual.requests if each.found}
    history = enumerate(call.subject.history)
    return max((at for at, write in history if any(id_.table in tables for id_ in write.items)), default=None)


def _with_partners(call: ExaminedCall) -> Iterator[Check]:
    own = call.usual.requests
    own_items, own_writes = {id_ for each in own for id_ in each.items}, items_written(own)
    ranges = {part.table for each in own for part in each.accesses if part.action is Action.SELECT}
    may_reject = call.usual.result.failed or call.usual.result.is_empty
    for partner in (each for each in call.subject.partners if not each.is_replayed):
        theirs, is_near = items_written(partner.requests), partner.position is not None
        overlaps = theirs & own_items or any(each.items & own_writes for each in partner.requests)
        if not theirs or not (overlaps or (is_near and any(id_.table in ranges for id_ in theirs))):
            continue
        # A decorator or a router is the entry of many functions.
        shares_a_site = not {each.site for each in own}.isdisjoint(each.site for each in partner.requests)
        is_same = partner.entry == call.subject.entry and shares_a_site
        # The earlier call may be why this call rejects its caller, or may have passed a check that it would now fail.
        for position in [partner.position] * is_near + [None] * bool(own_writes):
            for pair, first, second in (
                (_Pair(None, partner.id, position, is_same), own, partner.requests),
                (_Pair(partner.id, None, position, is_same), partner.requests, own),
            ):
                may_write = bool(_pauses(first)) or (first is own and not own_writes)
                if may_write and (own_writes or may_reject or is_same):
                    situation = path_of(first), path_of(second), is_near, position is None
                    yield Check(RACE, _last_write(first), partial(_examine, call, pair), situation)


def _with_replays(call: ExaminedCall) -> Iterator[Check]:
    """Yield the races with the calls of other tests. The opposite order is tried when that other call is examined."""
    own = call.usual.requests
    for partner in call.subject.partners if _pauses(own) else ():
        if partner.is_replayed and writes_any_item_of(partner.requests, own):
            pair = _Pair(second=partner.id, is_same_function=False)
            situation = path_of(own), path_of(partner.requests), "replayed"
            yield Check(RACE, _last_write(own), partial(_examine_with_replay, call, pair), situation)


def _examine_with_replay(call: ExaminedCall, pair: _Pair) -> Experiment:
    try:
        verdict = yield from _examine(call, pair)
    except Abandoned as reason:
        if str(reason) != UNFIT:
            raise
        return None
    if verdict is None or verdict.compared is None:
        return None
    raced = verdict.compared[1]
    if raced.doubts_b:
        doubt = "B's requests are from another test, in which B read other values"
        return attrs.evolve(verdict, text=f"{verdict.text}. {doubt}", confirmed=False)
    # A real second call of A shows whether A holds a lock at that pause.
    pause = raced.requests[raced.requests.index(raced.of("B")[-1]) + 1].address
    twin = yield from call.run_if_it_ends(_Pair().plan(pause))
    if twin is None or not twin.of("B"):
        return attrs.evolve(verdict, text=f"{verdict.text}. {MAY_HOLD_LOCK}", confirmed=False)
    return verdict


def _examine(call: ExaminedCall, pair: _Pair) -> Experiment:
    alone = (yield from call.run(pair.plan(), 0)).requests
    if any(call.suite.is_proven(RACE, each.site) for each in alone):
        return None
    for pause in _pauses(alone):
        raced = yield from call.run_if_it_ends(pair.plan(pause))
        if raced is None:
            return None  # B waits for a lock that A holds
        late = _unnoticed_writes(raced.since(pause), alone)
        if late and written(raced.of("B")) and (verdict := (yield from _judge(call, pair, pause, late))):
            return verdict
    return None


def _unnoticed_writes(late: Sequence[Request], alone: Sequence[Request]) -> list[Request]:
    """Return A's writes after its pause. After a conflict, other writes may be cleanup, so only the retry is judged."""
    conflicts = rejected_sites(late) - rejected_sites(alone)
    gave_way = conflicts and not written(late).keys() <= conflicts
    return [] if gave_way else [each for each in late if each.wrote]


def _judge(call: ExaminedCall, pair: _Pair, pause: Address, late: list[Request]) -> Experiment:
    raced, serial = (yield from call.run(pair.plan(pause))), []
    for plan in pair.serial():
        serial.append((yield from call.run(plan)))
    read = _outdated_read(raced, pause, serial[0])
    if read is None or _is_unrealistic(pair, raced, serial):
        return None
    differences = []
    for plan in pair.serial():
        differences.append((yield from call.compare(pair.plan(pause), plan)))
    unguarded = [each for each in late if each.site not in written(serial[0].of("A"))]
    if all(each.tables for each in differences):
        text = "the tables end in a state that neither order of the two calls produces"
        # If a condition keeps the item that was read correct, only a value derived from it is out of date.
        is_guarded = not unguarded and any(compares_values(each) and each.items & read.items for each in late)
        is_certain = True
        for plan, run in zip(pair.serial(), serial, strict=True) if is_guarded else ():
            of_item = yield from call.compare(pair.plan(pause), plan, only=read.address)
            is_certain &= bool(of_item.tables) or len(raced.changes) != len(run.changes)
    elif all(raced.sent > each.sent for each in serial):
        text, is_certain = "both callers send a message that only one of them sends in either order", True
    elif not unguarded or _clears_a_range(read, late):
        return None
    elif all(differences):
        text = "both callers pass a check that only one of them passes in either order"
        # To delete an item twice is usually harmless, and so is work that is done twice with the same effect.
        is_certain = not only_delete(late[:1]) and _is_rejected(call, serial[0], raced)
        if only_delete(late[:1]):
            text += "; this is a bug if the item may be used only once, like a token or a job"
    elif pair.is_same_function and not only_delete(late):
        text, is_certain = (
            "both callers pass the check and write, so a change in between would be lost",
            False,
        )
    else:
        return None
    overwrites = [each for each in late if each.items & items_written(raced.of("B"))]
    write = (overwrites or unguarded or late)[0]
    # If a condition compares values, the other function may be the one that breaks the protocol.
    is_at_fault = pair.is_same_function or (bool(overwrites) and not compares_values(write))
    # An item is rarely deleted while it is in use.
    is_revived = any(
        id_ in items_written(late) and not new.item for id_, (_, new) in changes_of(raced.of("B")).items()
    )
    is_certain &= pair.is_same_function or not (is_revived or only_delete([write]))
    if clock := _stopped_clock(write):
        text += f"; the condition on {clock} holds only because the clock has not moved"
        is_certain = False
    others = [each.sender for each in raced.of("B") if each.wrote]
    rival = "B" if pair.is_same_function else _name_of_b(raced)
    text = f"{rival} ran after A's {read.label}, and {text}"
    return Verdict(write, text, is_certain and is_at_fault, (serial[0], raced), read, others)


def _name_of_b(raced: Run) -> str:
    """Name B by its outermost function that A does not have."""
    of_a, of_b = (
        [(line.path, line.function) for each in raced.of(caller) for line in reversed(each.site.lines)]
        for caller in "AB"
    )
    name = next((name for path, name in of_b if name and (path, name) not in of_a), None)
    return f"B, a call of {name}," if name else "B"


def _stopped_clock(write: Request) -> str | None:
    """Return a time that a write both compares and sets. It is a lock, unless the clock is frozen or coarse."""
    assigned = {
        name for part in write.accesses for name in (*updated_attributes(part), *(part.attributes or ()))
    }
    for _, after in write.changes.values():
        item = after.item or {}
        for name in sorted(locked_attributes(write) & assigned - after.key.keys()):
            if aged(item, 0).get(name) != aged(item, 1).get(name):
                return name
    return None


def _outdated_read(raced: Run, pause: Address, after_b: Run) -> Request | None:
    """Return the last read before the pause whose response B has changed."""
    changed = changes_of(raced.of("B"))
    for read in reversed(raced.before(pause)):
        same = after_b.find(read.address)
        if same is None:
            continue
        is_outdated = same.found != read.found if read.is_read else bool(read.error) and same.wrote
        if is_outdated:
            is_range = read.accesses[0].action is Action.SELECT
            if any(
                id_ in read.items or (is_range and id_.table == read.accesses[0].table) for id_ in changed
            ):
                return read
    return None


def _is_unrealistic(pair: _Pair, raced: Run, serial: Sequence[Run]) -> bool:
    second = raced.of("B")
    if rejected_sites(second) - rejected_sites(each for run in serial for each in run.requests):
        return True  # B has met A's unfinished work, and has stopped halfway
    if pair.is_same_function:
        return False
    # The calls of two tests may expect different kinds of items under one key.
    crashes = any(each.is_crash for run in serial for each in run.results.values())
    # A blind put stands for the creation of the item, which would not happen while the item is in use.
    creates = all(part.action is Action.PUT for each in second for part in each.accesses)
    return crashes or (creates and not any(map(has_condition, second)))


def _clears_a_range(read: Request, late: Sequence[Request]) -> bool:
    """Unlike a call that takes one job or token, a call that deletes a whole range claims nothing."""
    is_bulk = len(late) > 1 or late[0].operation == "BatchWriteItem"
    return is_bulk and only_delete(late) and read.accesses[0].action is Action.SELECT


def _is_rejected(call: ExaminedCall, after_b: Run, raced: Run) -> bool:
    """Whether A is turned away if it runs after B. It is not if it gets what B has stored, or if only a count differs."""
    if after_b.result.failed or not call.knows_results:
        return after_b.result.failed
    told, usual = (set(call.noise.facts_in((), run.result.value)) for run in (after_b, raced))
    stored: set[object] = set()
    for before, after in changes_of(after_b.of("B")).values():
        old, new = (
            {value for _, value in call.noise.facts_in((), untyped(row.item or row.key))}
            for row in (before, after)
        )
        stored |= new - old
    is_served = any(value in stored and not isinstance(value, bool | None) for _, value in told & usual)
    only_counts = all(type(value) is int for _, value in told ^ usual)
    return not is_served and not only_counts


RULE: Final = Rule(
    checks,
    {
        RACE: Explanation(
            "a second caller runs between a read and a write",
            "DynamoDB does not lock what a caller has read, so another caller can change it before the write.",
            "Give the write a ConditionExpression on what was read, or compute the value in an UpdateExpression."
            " If the decision depends on several items, keep a count or a marker item, and write it in the same transaction.",
        ),
    },
)
