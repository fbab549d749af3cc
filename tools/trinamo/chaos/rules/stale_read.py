"""Lets a read miss the latest write: one of the same call, of an earlier call, or of the test itself.

A call that only shows stale data, rejects its caller, or leaves work for the next time has done no harm.
"""

from collections.abc import Iterator
from functools import partial
from itertools import product
from typing import Final

import attrs

from trinamo.access.accesses import Action, table_of
from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.chaos.kinds import Explanation
from trinamo.chaos.plans import (
    Genuine,
    Perform,
    Plan,
    Steps,
)
from trinamo.chaos.ranges import covers
from trinamo.chaos.runs import Request, Run, Site, changes_of, path_of, written
from trinamo.faults.behaviours import LAGS, Behaviour, fitting
from trinamo.findings.senders import Sender


@attrs.frozen
class _Lag(Genuine):
    site: Site
    kind: Behaviour

    def respond(self, request: Request, run: Run) -> Steps:
        lags = request.site == self.site and self.kind in fitting(request)
        return (yield Perform(behaviour=self.kind if lags else None))


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in call.first_requests():
        for kind in [each for each in fitting(read) if each in LAGS and not read.error]:
            if (writer := _last_writer(call, read, kind)) is not None:
                author = None if writer.is_test_code else writer.lines[:1]
                situation = path_of(call.usual.requests), read.amount, author, call.usual.result.failed
                yield Check(kind, read, partial(_examine, call, Plan(_Lag(read.site, kind)), kind), situation)


def _last_writer(call: ExaminedCall, read: Request, kind: Behaviour) -> Sender | None:
    """Return who has made the latest write that the reads of a site could miss."""
    reads = [each for each in call.usual.requests if each.site == read.site]
    own = [(each.changes, each.sender) for each in call.usual.before(reads[-1].address)]
    tables = {table_of(part) for part in read.accesses}
    keys = {id_.id for each in reads for id_ in each.items}
    is_range, is_remote = read.accesses[0].action is Action.SELECT, kind is Behaviour.REPLICA_LAG
    for items, sender in reversed([*call.subject.history, *own]):
        for id_, table in product(items, tables):
            is_same_table = id_.table.name == table.name and (id_.table.region != table.region) == is_remote
            if is_same_table and (is_range or id_.id in keys):
                return sender
    return None


def _examine(call: ExaminedCall, plan: Plan, kind: Behaviour) -> Experiment:
    run = yield from call.run(plan)
    read = next((each for each in run.requests if each.missed is not None), None)
    if read is None or read.missed is None:
        return None
    later = [each for each in run.since(read.address) if each.wrote]
    harm: tuple[str, bool] | None
    # Without results, one call may stand for a test's loop, or for all deliveries to a trigger.
    if isinstance(read.missed, Request) and (call.knows_results or not read.address.ordinal):
        writer = read.missed.sender
        harm = ("that was the call's own write", True) if (yield from call.compare(plan)) else None
        if harm is None and not call.knows_results and len(run.requests) == len(call.usual.requests):
            harm = "that was the call's own write; it did not read again", False
    else:
        writer = read.missed.sender if isinstance(read.missed, Request) else read.missed
        acts = bool(later) or run.sent > call.usual.sent
        harm = (
            (yield from _harm(call, plan, read, writer, is_index=kind is Behaviour.INDEX_LAG))
            if acts
            else None
        )
    if harm is None:
        return None
    related = [writer, *(each.sender for each in later)]
    return Verdict(read, f"{read.disturbance}, and {harm[0]}", harm[1], (call.usual, run), read, related)


def _harm(
    call: ExaminedCall, plan: Plan, read: Request, writer: Sender, *, is_index: bool
) -> Trial[tuple[str, bool] | None]:
    """Say what a call has done wrong after it missed an earlier write, and whether that is certain."""
    run, usual = (yield from call.run(plan)), call.usual
    writes, expected = written(run.requests), written(usual.requests)
    if writes < expected or (run.result.failed and not usual.result.failed):
        return None
    difference = yield from call.compare(plan)
    if writes > expected:
        # A cache that is filled again looks the same, except that the usual call has returned the cached value.
        is_certain = is_index or usual.result.failed or usual.result.is_empty or not writer.is_test_code
        is_certain &= not (writer.is_test_code and _is_read_only(call, run, read))
        if not call.knows_results:  # a write elsewhere may only record that the caller was rejected
            is_certain = bool(difference.tables) and _writes_what_it_checked(run, read)
        return (
            ("the call made a write that its check should have prevented", is_certain) if difference else None
        )
    if not difference.tables:
        is_extra = run.sent > usual.sent
        return ("the call sent a message that its check should have prevented", False) if is_extra else None
    overwrites = bool((yield from call.compare(plan, only=read.address)).tables)
    replaced, usually = (
        sum(bool(before.item) for before, _ in each.changes.values()) for each in (run, usual)
    )
    # A call that stores what an index shows, such as a report, could not have read better.
    is_report = is_index and writes == expected and not overwrites and replaced <= usually
    return None if is_report else ("the call wrote different data", overwrites and writes == expected)


def _is_read_only(call: ExaminedCall, run: Run, read: Request) -> bool:
    """Whether the code never writes to a table, as with settings. Its items are then much older in production than in a test."""
    table = table_of(read.accesses[0])
    elsewhere = call.suite.writes_to(table.name, Action.PUT, Action.UPDATE, Action.DELETE)
    return not any(elsewhere) and all(id_.table != table for id_ in run.changes)


def _writes_what_it_checked(run: Run, read: Request) -> bool:
    changes = changes_of(run.since(read.address))
    if read.accesses[0].action is not Action.SELECT:
        return not read.items.isdisjoint(changes)
    return any(after.item and covers(read, after.item) for _, after in changes.values())


RULE: Final = Rule(
    checks,
    {
        Behaviour.STALE_READS: Explanation(
            "a read misses the latest write",
            "Without ConsistentRead, DynamoDB can read from a replica that does not have the latest writes yet.",
            "Set ConsistentRead to true, use the values that the write returns, or add a condition to the next write.",
        ),
        Behaviour.INDEX_LAG: Explanation(
            "a GSI lags behind its table",
            "DynamoDB updates a GSI after it has responded to the write. Reads of a GSI are never strongly consistent.",
            "Do not base a write on a GSI read. For uniqueness, write an item keyed by the value, with the condition"
            " attribute_not_exists. For a limit, update a counter with a condition.",
        ),
        Behaviour.REPLICA_LAG: Explanation(
            "a write has not reached another Region yet",
            "A global table replicates a write after it has responded. ConsistentRead applies only within one Region.",
            "Read in the Region that received the write, or create the table with MultiRegionConsistency STRONG.",
        ),
    },
)
