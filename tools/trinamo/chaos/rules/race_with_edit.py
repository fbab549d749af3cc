"""Finds a call that writes back attributes which it has only read. Another caller's change of such an attribute is lost."""

from collections.abc import Iterator
from functools import partial
from itertools import islice
from typing import Final

import attrs

from trinamo.access.accesses import Action
from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.chaos.fillers import varied
from trinamo.chaos.kinds import RACE
from trinamo.chaos.rivals import Rival, read_then_written
from trinamo.chaos.runs import Run, Tree, items_written, path_of
from trinamo.chaos.writes import compares_values, tested_attributes

ATTRIBUTES_MAX: Final = 3
NEW_ATTRIBUTE: Final = "another_attribute"


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read, write, before, after in read_then_written(call.usual):
        assert read.schema is not None
        # A real second caller would also raise the version that such a condition compares.
        if compares_values(write) and not tested_attributes(write) <= before.key.keys():
            continue
        old, new = before.item or {}, after.item or {}
        is_put = any(part.action is Action.PUT for part in write.accesses)
        sent = [
            each
            for part in write.accesses
            for each in (part.members.get("ExpressionAttributeValues") or {}).values()
        ]
        kept = [name for name in sorted(old) if old[name] == new.get(name) and name not in read.schema.types]
        edits = {name: varied(old[name], 1) for name in kept if is_put or old[name] in sent}
        edits = {name: value for name, value in edits.items() if value != old[name]}
        if is_put or edits:
            yield Check(
                RACE,
                write,
                partial(_examine, call, Rival.between(read, write, before), edits),
                ("edit", read.site),
            )


def _examine(call: ExaminedCall, rival: Rival, edits: Tree) -> Experiment:
    if verdict := (yield from _lost(call, rival, NEW_ATTRIBUTE, {"S": "set by B"})):
        return verdict
    # An ORM drops attributes that it does not know. One attribute that is carried over may be constant, such as a creation date.
    found = []
    for name, value in islice(edits.items(), ATTRIBUTES_MAX):
        found.append((yield from _lost(call, rival, name, value)))
    lost = [each for each in found if each]
    if len(lost) * 2 <= len(found):
        return None
    return attrs.evolve(lost[-1], confirmed=len(lost) == len(found) > 1)


def _lost(call: ExaminedCall, rival: Rival, name: str, value: Tree) -> Experiment:
    def keeps_edit(run: Run) -> bool:
        changes = [run.changes.get(id_) for id_ in items_written(run.of("B"))]
        return any(rows and (rows[1].item or {}).get(name) == value for rows in changes)

    in_order, between = rival.setting(name, value).plans()
    serial = yield from call.run(in_order)
    if not keeps_edit(serial) or path_of(serial.of("A")) != path_of(call.usual.requests):
        return None
    raced = yield from call.run(between)
    write = raced.find(rival.when)
    if write is None or not write.wrote or keeps_edit(raced):
        return None
    text = f"B changed {name} after A's read, and A's write undid that change"
    return Verdict(write, text, compared=(serial, raced), origin=raced.find(rival.read))


RULE: Final = Rule(checks)
