"""Lets a read miss the latest write: one of the same call, of an earlier call, or of the test itself.

A call that only shows stale data, refuses, or leaves work for the next time has done no harm. Nor has one whose condition
catches the stale read.
"""

from collections.abc import Iterator
from functools import partial

import attrs

from trinamo.server.layers.chaos.behaviours import LAGS, Behaviour
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.repeats import Repeat, Repeater, Scenario, items_of, written
from trinamo.testing.chaos.trial import Sent
from trinamo.testing.senders import Call


def examine(call: Repeater) -> Iterator[Discovery]:
    usual, journal = call.usual, call.stage.journal
    tables = {id_.table for entry in journal.entries for id_ in entry.before}
    tables |= {part.table for sent in usual.sent if sent.wrote for part in sent.accesses if part.table}
    for plan, sent in call.plans(LAGS):
        is_remote = plan.behaviour is Behaviour.REPLICA_LAG
        if any(
            part.table and table.name == part.table.name and (table.region != part.table.region) == is_remote
            for part in sent.accesses
            for table in tables
        ) and (found := call.verdict(partial(_judge, call), Scenario(plan), Scenario())):
            yield found


def _judge(call: Repeater, stale: Repeat, usual: Repeat) -> Discovery | None:
    if not stale.trial.disturbances or call.same(stale, usual):
        return None
    disturbance = stale.trial.disturbances[0]
    read, missed, behaviour = disturbance.sent, disturbance.author, disturbance.plan.behaviour
    assert read is not None
    if isinstance(missed, Sent):
        verdict: tuple[str, bool] | None = "the call missed its own write", True
        missed = missed.call
    else:
        is_seed = not (isinstance(missed, Call) and missed.stack.under_test)
        verdict = _harm(call, stale, usual, read, is_index=behaviour is Behaviour.INDEX_LAG, is_seed=is_seed)
    if verdict is None:
        return None
    found = call.discovery(
        behaviour, stale, read, f"{disturbance.text}, and {verdict[0]}", confirmed=verdict[1]
    )
    later = (each.place.lines[0] for each in stale.sent[stale.sent.index(read) :] if each.wrote)
    related = [*(missed.stack.lines[:1] if isinstance(missed, Call) else ()), *later]
    return attrs.evolve(found, related=tuple(dict.fromkeys(related)))


def _harm(
    call: Repeater, stale: Repeat, usual: Repeat, read: Sent, *, is_index: bool, is_seed: bool
) -> tuple[str, bool] | None:
    """Say what a read that missed an earlier write has caused, and whether that is certainly a bug."""
    later = [each for each in stale.sent[stale.sent.index(read) :] if each.wrote]
    writes, expected = written(stale.sent), written(usual.sent)
    if not later or writes < expected or (stale.ending.failed and not usual.ending.failed):
        return None
    journal = call.stage.journal
    if writes > expected:
        if not call.changed_paths(stale, usual) and call.same_result(stale, usual):
            return None
        # A cache that is filled again looks the same, except that the usual call has returned the cached value.
        was_refused = usual.ending.failed or usual.ending.is_empty
        return (
            "the call made a write that its check should have prevented",
            is_index or was_refused or not is_seed,
        )
    if not call.changed_paths(stale, usual):
        return None
    overwrites = bool(items_of(journal, [read]) & items_of(journal, later))
    if is_index and not overwrites and writes == expected and _loses_nothing(stale, usual):
        return None  # it stores what an index shows, such as a report, and could not have read better
    return "the call wrote different data", overwrites and writes == expected


def _loses_nothing(stale: Repeat, usual: Repeat) -> bool:
    """Whether the stale call has replaced no item that the usual call leaves alone."""
    return all(id_ in usual.changes for id_, (before, _) in stale.changes.items() if before.item is not None)
