"""Lets a read miss the latest write: one of the same call, of an earlier call, or of the test itself."""

from collections.abc import Iterator
from functools import partial

import attrs

from trinamo.chaos.behaviours import LAGS, Behaviour
from trinamo.server.layers.chaos.verdicts import StaleCall, Verdict, written
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.repeats import Repeat, Repeater, Scenario, items_of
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
        verdict: Verdict | None = Verdict("the call missed its own write", True)
        missed = missed.call
    else:
        is_seed = not (isinstance(missed, Call) and missed.stack.under_test)
        verdict = _harm(call, stale, usual, read, is_index=behaviour is Behaviour.INDEX_LAG, is_seed=is_seed)
    if verdict is None:
        return None
    found = call.discovery(
        behaviour, stale, read, f"{disturbance.text}, and {verdict.text}", confirmed=verdict.confirmed
    )
    later = (each.place.lines[0] for each in stale.sent[stale.sent.index(read) :] if each.wrote)
    related = [*(missed.stack.lines[:1] if isinstance(missed, Call) else ()), *later]
    return attrs.evolve(found, related=tuple(dict.fromkeys(related)))


def _harm(
    call: Repeater, stale: Repeat, usual: Repeat, read: Sent, *, is_index: bool, is_seed: bool
) -> Verdict | None:
    later, journal = [each for each in stale.sent[stale.sent.index(read) :] if each.wrote], call.stage.journal
    if not later:
        return None
    return StaleCall(
        written(stale.sent),
        written(usual.sent),
        is_index=is_index,
        is_seed=is_seed,
        refuses=stale.ending.failed and not usual.ending.failed,
        was_refused=usual.ending.failed or usual.ending.is_empty,
        tables_differ=bool(call.changed_paths(stale, usual)),
        results_differ=not call.same_result(stale, usual),
        overwrites=bool(items_of(journal, [read]) & items_of(journal, later)),
        replaces_others=any(
            before.item is not None and id_ not in usual.changes for id_, (before, _) in stale.changes.items()
        ),
    ).verdict()
