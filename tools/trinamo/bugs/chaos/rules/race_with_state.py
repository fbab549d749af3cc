"""Finds a call that checks a text, such as a status, and then replaces it without a condition on that text.

A second call of the same function shows this bug only if the new text fails the check. So a rival sets a text that other
updates of the code set, such as "canceled". The attribute's name plays no part: if the call does not write when the rival
comes first, that shows that it checks the attribute.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from trinamo.access.accesses import Action, table_of
from trinamo.access.writes import assigned_texts
from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import RACE
from trinamo.bugs.chaos.races.locks import Locking, guard_of
from trinamo.bugs.chaos.races.rivals import ReadAndWrite, read_then_edited
from trinamo.bugs.chaos.records.facts import shortened
from trinamo.bugs.chaos.records.runs import Request, written
from trinamo.bugs.chaos.records.times import holds_a_time

TEXTS_MAX: Final = 6  # of one write; each costs a run


def checks(call: ExaminedCall) -> Iterator[Check]:
    for found in read_then_edited(call.usual):
        read, write, before, after, _ = found
        # A read of several items is no check of one item.
        if len(read.found) == 1 and (
            states := _other_states(call, read, write, before.item or {}, after.item or {})
        ):
            yield Check(RACE, write, partial(_examine, call, found, states), ("state", read.site))


def _other_states(
    call: ExaminedCall, read: Request, write: Request, old: Tree, new: Tree
) -> list[tuple[str, str]]:
    """Return attributes that the write replaces, with texts that other updates give them.

    A state has few values, unlike a title. So the attributes with the fewest come first.
    """
    replaced = {
        name for part in write.accesses for name in assigned_texts(part) if old.get(name) != new.get(name)
    }
    # A time is no state.
    times = {name for name in new if holds_a_time(new, name)}
    texts: dict[str, set[str]] = {name: set() for name in sorted(replaced - times)}
    # Collect the texts from the updates of this table in all tests.
    for part in call.suite.writes_to(table_of(read.accesses[0]).name, Action.UPDATE) if texts else ():
        for name, text in assigned_texts(part).items():
            if name in texts and {"S": text} not in (old.get(name), new.get(name)):
                texts[name].add(text)
    names = sorted(texts, key=lambda name: len(texts[name]))
    return [(name, text) for name in names for text in sorted(texts[name])][:TEXTS_MAX]


def _examine(call: ExaminedCall, found: ReadAndWrite, states: Sequence[tuple[str, str]]) -> Experiment:
    """This is advice, because no test has shown that both updates can meet at one item.

    if load(order)["status"] != "canceled": table.update_item(Key=order, UpdateExpression="SET #status = :shipped", ...)
    """
    if (yield from guard_of(call, found)) is Locking.OBEYED:  # a real B would have broken that lock
        return None
    for name, text in states:
        in_order, between = found.rival().setting(name, {"S": text}).plans()
        serial = yield from call.run(in_order)
        if written(serial.of("A")) or call.crashes(serial):
            continue  # the call does not check for that text
        raced = yield from call.run(between)
        write = raced.find(found.write.address)
        if write is None or not write.wrote:
            return None
        harm = "A does not write if it reads that value, but its write replaced it"
        evidence = f"B set {name} to {shortened(repr(text))} after A's read, as another update does. {harm}"
        return Verdict(
            write, evidence, confirmed=False, compared=(serial, raced), origin=raced.find(found.read.address)
        )
    return None


RULE: Final = Rule(checks)
