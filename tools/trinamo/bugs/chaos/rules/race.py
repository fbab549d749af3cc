"""Runs a second caller between two requests of a call, and looks for an outcome that no serial order of the two gives.

Calls with several writes are rarely atomic, and mostly need not be. So an outcome is a race only if it has this cause:
caller B changes what caller A has read, and A then writes without noticing. A caller whose condition fails has noticed,
and may pass the conflict on. This file chooses the callers and the pauses, and `race_outcomes.py` judges the runs.

The examined call meets these other callers:

1. Itself. If it writes nothing, an earlier write may have reached a limit. That write is undone first, so that both callers
   can pass the check.
2. An earlier call of the same test that shares an item with it. Each of the two is caller A once.
3. A call of another test that writes one of its items. Such a call can only be replayed, as caller B.
4. A renewal. If the call deletes an item and returns nothing, as a lookup does with an expired item, B puts a live one.

A write is proven once a race has been confirmed at its site. It needs no further check.

A replay is dropped if it overwrites an item only because a counter gave it another number in its own test.

A call runs only under the patches, environment and fixtures of its own test. So a call whose patches have ended is replayed
too.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import partial
from itertools import chain, pairwise
from typing import Final, NamedTuple

from trinamo.access.accesses import Action
from trinamo.access.writes import is_relative, updated_attributes
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Partner, Rule, Verdict
from trinamo.bugs.chaos.kinds import MAY_HOLD_LOCK, RACE, Explanation
from trinamo.bugs.chaos.races.race_outcomes import EXAMINED_CALL, Pair, evicts, judge, renews
from trinamo.bugs.chaos.records.runs import (
    UNFIT,
    Abandoned,
    Address,
    Request,
    items_written,
    path_of,
    rejected_sites,
    written,
)
from trinamo.bugs.chaos.records.writes import only_put_blindly, tested_values, writes_any_item_of
from trinamo.bugs.chaos.selection.turns import BOUND
from trinamo.bugs.chaos.selection.variants import first_new
from trinamo.bugs.findings import blame, fixes
from trinamo.bugs.findings.model import Finding

PAUSES_MAX: Final = 4  # of one pair of callers; each costs a run
PAIRS_MAX: Final = 4  # that are tried for one call, besides the call with itself
FITTINGS_MAX: Final = 8  # replayed callers of one path; each that does not fit costs a run


def checks(call: ExaminedCall) -> Iterator[Check]:
    requests = call.usual.requests
    # `amount` says roughly how many items a request has. A call with other amounts may race differently.
    situation = path_of(requests), frozenset(each.amount for each in requests)
    if _pauses(requests):
        yield from _with_itself(call, situation)
    elif not written(requests) and (position := _before_rejection(call)) is not None:
        yield Check(RACE, requests[-1], partial(_examine, call, Pair(position=position)), situation)
    # `first_new` skips the checks that other calls have made, and stops at the limit.
    yield from first_new(call, chain(_with_partners(call), _with_replays(call)), PAIRS_MAX)
    if _pauses(requests) and evicts(call.usual):
        yield Check(
            RACE, _last_write(call, requests), partial(_examine_with_renewal, call), (situation, "renewal")
        )


def _with_itself(call: ExaminedCall, situation: Hashable) -> Iterator[Check]:
    """Yield the races of a call with itself. A check ends at its first race, so the other writes then get another check."""
    requests, checked_sites = call.usual.requests, None
    # The consumer makes each check before this generator goes on. So the loop repeats as long as a check proves another write.
    while (unproven_sites := frozenset(each.site for each in _unproven(call, requests))) != checked_sites:
        yield Check(
            RACE, _last_write(call, requests), partial(_examine, call, Pair()), (situation, unproven_sites)
        )
        checked_sites = unproven_sites


def _last_write(call: ExaminedCall, requests: Sequence[Request]) -> Request:
    """Return the request that names a check: if possible, the last write without a confirmed race."""
    writes = [each for each in requests if each.wrote]
    return (_unproven(call, writes) or writes or requests)[-1]


def _unproven(call: ExaminedCall, requests: Sequence[Request]) -> list[Request]:
    """Return the writes at whose sites no race has been confirmed yet."""
    return [each for each in requests if each.wrote and not call.suite.is_proven(RACE, each.site)]


def _pauses(requests: Sequence[Request]) -> list[Address]:
    """Return the requests at which to hold A: those that follow a read, and that are or precede a write. Writes come first.

    A rejected write counts as a read, since it tells the call about the item. A loop gets one pause for each two sites
    that follow each other, and not one for each iteration.
    """
    first_read = next((at for at, each in enumerate(requests) if each.is_read or each.error), len(requests))
    last_write = max((at for at, each in enumerate(requests) if each.wrote), default=0)
    by_sites: dict[Hashable, Request] = {}
    for previous, request in pairwise(requests[first_read : last_write + 1]):
        by_sites.setdefault((previous.site, request.site), request)
    return [each.address for each in sorted(by_sites.values(), key=lambda each: not each.wrote)][:PAUSES_MAX]


def _before_rejection(call: ExaminedCall) -> int | None:
    """Return the position of the write that may be why a call rejects its caller, such as the write that reaches a limit.

    The guess is the latest write to a table in which the call has found items. Return None if the call does not reject.
    """
    result = call.usual.result
    if call.knows_results and not (result.failed or result.is_blank):
        return None
    tables = {each.accesses[0].table for each in call.usual.requests if each.found}
    history = enumerate(call.subject.history)
    return max((at for at, write in history if any(id_.table in tables for id_ in write.items)), default=None)


def _with_partners(call: ExaminedCall) -> Iterator[Check]:
    """Yield the races with the earlier calls of the same test, in both orders."""
    for partner in call.subject.partners:
        if not partner.is_replayed and _shares_items(call.usual.requests, partner):
            yield from _with_partner(call, partner)


def _shares_items(own: Sequence[Request], partner: Partner) -> bool:
    """Whether the partner writes, and one of the two calls writes what the other reads."""
    written_by_partner = items_written(partner.requests)
    if not written_by_partner:
        return False
    if any(each.items & written_by_partner for each in own):
        return True
    if any(each.items & items_written(own) for each in partner.requests):
        return True
    tables_of_ranges = {part.table for each in own for part in each.accesses if part.action is Action.SELECT}
    # A range may also cover an item that the partner has written. That counts only if the partner's writes can be
    # undone, for which it needs a `position`: the index of its first write among the writes before the examined call.
    return partner.position is not None and any(id_.table in tables_of_ranges for id_ in written_by_partner)


def _with_partner(call: ExaminedCall, partner: Partner) -> Iterator[Check]:
    """Yield the races with one earlier call: from the state before that call, and from the state after it."""
    requests, result = call.usual.requests, call.usual.result
    does_write, can_undo_partner = bool(items_written(requests)), partner.position is not None
    # An equal entry does not prove an equal function, because a decorator or a router is the entry of many functions.
    shares_a_site = not {each.site for each in requests}.isdisjoint(each.site for each in partner.requests)
    is_same_function = partner.entry == call.subject.entry and shares_a_site
    may_reject = result.failed or result.is_blank
    if not (does_write or may_reject or is_same_function):
        return  # it only shows data
    # The earlier call may be why this call rejects its caller, or may have passed a check that it would now fail.
    # `partner.position` is where its writes begin in the test's history. A pair with that position starts with them undone.
    positions = [partner.position] if can_undo_partner else []
    if does_write:
        positions.append(None)  # no write is undone
    for position in positions:
        pair_of = partial(Pair, position=position, is_same_function=is_same_function)
        for pair, requests_of_a, requests_of_b in (
            (pair_of(a=EXAMINED_CALL, b=partner.id), requests, partner.requests),
            (pair_of(a=partner.id, b=EXAMINED_CALL), partner.requests, requests),
        ):
            # A call without a write has no pause in its usual run. It may get one when the partner's writes are undone.
            may_begin_to_write = requests_of_a is requests and not does_write
            if _pauses(requests_of_a) or may_begin_to_write:
                situation = path_of(requests_of_a), path_of(requests_of_b), can_undo_partner, position is None
                yield Check(RACE, _last_write(call, requests_of_a), partial(_examine, call, pair), situation)


def _with_replays(call: ExaminedCall) -> Iterator[Check]:
    """Yield the races with the calls of other tests. The opposite order is tried when that other call is examined."""
    requests = call.usual.requests
    if not _pauses(requests):
        return
    # Group the partners by their path. Of those that expect the same items, one is enough.
    by_path: defaultdict[Hashable, dict[Hashable, Partner]] = defaultdict(dict)
    paths_of_own_test = {path_of(each.requests) for each in call.subject.partners if not each.is_replayed}
    for partner in call.subject.partners:
        if only_put_blindly(partner.requests) and path_of(partner.requests) in paths_of_own_test:
            continue  # it matters only as a renewal
        if partner.is_replayed and writes_any_item_of(partner.requests, requests):
            by_path[path_of(partner.requests)].setdefault(_expectations(partner.requests), partner)
    # Only a few pairs are tried, so the updates that the call may overwrite come first.
    for path in sorted(by_path, key=lambda each: _risk(requests, by_path[each].values()), reverse=True):
        experiment = partial(_examine_with_replays, call, [*by_path[path].values()])
        yield Check(RACE, _last_write(call, requests), experiment, (path_of(requests), path, "replayed"))


class _Risk(NamedTuple):
    """How likely a call is to overwrite an update of caller B. A higher risk compares as greater."""

    may_overwrite_relative_update: bool
    """Whether it may overwrite a counter or an append."""
    updates_same_attribute: bool


def _risk(own: Sequence[Request], partners: Iterable[Partner]) -> _Risk:
    """Return the risk that the examined call's `own` requests overwrite an update of the partners."""
    writes = [part for each in own if each.wrote for part in each.accesses]
    updated = {name for part in writes for name in updated_attributes(part)}
    writes_of_b = [
        part for other in partners for each in other.requests if each.wrote for part in each.accesses
    ]
    shared = [part for part in writes_of_b if updated & updated_attributes(part)]
    replaces_item = any(part.action is Action.PUT for part in writes)
    overwritten = writes_of_b if replaces_item else shared
    return _Risk(any(map(is_relative, overwritten)), updates_same_attribute=bool(shared))


def _expectations(requests: Sequence[Request]) -> Hashable:
    """Return what is equal for recorded calls that fit the same items: what they have asked for, and what they have found."""
    return frozenset((each.site, bool(each.error), len(each.found), tested_values(each)) for each in requests)


def _examine_with_replays(call: ExaminedCall, partners: Sequence[Partner]) -> Experiment:
    """Examine a race with the first partner that fits the items of this test. All partners have one path."""
    for partner in partners[:FITTINGS_MAX]:
        try:
            return (yield from _examine_with_replay(call, Pair(b=partner.id, is_same_function=False)))
        except Abandoned as reason:
            if str(reason) != UNFIT:
                raise
    # `BOUND` lists the check as unfinished, because some partners were not tried. `UNFIT` leaves it to another test.
    raise Abandoned(BOUND if len(partners) > FITTINGS_MAX else UNFIT)


def _examine_with_renewal(call: ExaminedCall) -> Experiment:
    """The test's own put has stored an expired item, so only the put of another test can renew it.

    if load(key)["ends"] < now: delete(key); return None
    """
    puts = (each for each in call.subject.partners if each.is_replayed and only_put_blindly(each.requests))
    of_item = [each for each in puts if writes_any_item_of(each.requests, call.usual.requests)]
    for partner in of_item[:FITTINGS_MAX]:
        pair = Pair(b=partner.id, is_same_function=False)
        try:
            if renews(call.usual, (yield from call.run(pair.plan("before")))):
                return (yield from _examine_with_replay(call, pair))
        except Abandoned as reason:
            if str(reason) != UNFIT:
                raise
    return None


def _examine_with_replay(call: ExaminedCall, pair: Pair) -> Experiment:
    """Examine a race with a replayed caller B, and lower it to advice if a real call might not have sent those requests.

    A replay cannot react to the values that it reads, and does not wait for a lock outside DynamoDB.
    """
    verdict = yield from _examine(call, pair)
    if verdict is None or verdict.compared is None:
        return None
    raced = verdict.compared[1]
    # `doubts_b` says that B has read other values here than in its own test.
    if raced.doubts_b:
        return verdict.doubted("B's requests are from another test, in which B read other values")
    # The pause is the request that follows B's last one. A real second call of A shows whether A holds a lock there: that
    # call then waits, or sends nothing.
    pause = raced.requests[raced.requests.index(raced.of("B")[-1]) + 1].address
    with_real_b = yield from call.run_if_it_ends(Pair().plan(pause))
    if with_real_b is None or not with_real_b.of("B"):
        return verdict.doubted(MAY_HOLD_LOCK)
    return verdict


def _examine(call: ExaminedCall, pair: Pair) -> Experiment:
    """Try each pause of caller A, and return the first race that is not already known."""
    # Let A run alone. This run only shows the pauses, so all rounds share that of round 0.
    run = yield from call.run(pair.plan(), 0)
    alone = run.requests
    known = [each for each in call.suite.findings({each.site for each in alone}) if _is_confirmed_race(each)]
    for pause in (each for each in _pauses(alone) if _unproven(call, run.since(each))):
        raced = yield from call.run_if_it_ends(pair.plan(pause))
        if raced is None:
            return None  # B waits for a lock that A holds
        late = _unnoticed_writes(raced.since(pause), alone)
        verdict = (yield from judge(call, pair, pause, late)) if late and written(raced.of("B")) else None
        if verdict and (not known or _is_another_bug(call, verdict, known)):
            return verdict
    return None


def _is_confirmed_race(finding: Finding) -> bool:
    return finding.kind == RACE and finding.confirmed


def _is_another_bug(call: ExaminedCall, verdict: Verdict, known: Sequence[Finding]) -> bool:
    """Whether a race has both another read and another write than the known races of its call.

    Advice does not count, since it is mostly an effect of a known race.
    """
    assert verdict.last_read is not None
    # `blame.own` keeps the lines of a stack that are in the code under test, and `blame.places` makes them comparable.
    reads = {blame.places(blame.own(each.last_read or each.origin)) for each in known}
    has_own_read = blame.places(blame.own(verdict.last_read.sender.lines)) not in reads
    return verdict.confirmed and has_own_read and not call.suite.is_proven(RACE, verdict.request.site)


def _unnoticed_writes(late: Sequence[Request], alone: Sequence[Request]) -> list[Request]:
    """Return the writes among `late`, A's requests from its pause on, that A has made without noticing B.

    `alone` has A's requests without a caller B. A request that is rejected only in the race is a conflict, so A has
    noticed B. Its writes then count only if they all retry a rejected request, because any other write may be cleanup.
    """
    conflicts = rejected_sites(late) - rejected_sites(alone)
    gave_way = conflicts and not written(late).keys() <= conflicts
    return [] if gave_way else [each for each in late if each.wrote]


RULE: Final = Rule(
    checks,
    {
        RACE: Explanation(
            "a second caller runs between a read and a write",
            "DynamoDB does not lock what a caller has read, so another caller can change it before the write.",
            fixes.NUMBER,
        ),
    },
)
