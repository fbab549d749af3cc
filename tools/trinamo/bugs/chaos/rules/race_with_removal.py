"""Finds a call that checks that an item exists, and then writes it without a condition on that. That brings a deleted item back.

Caller B is a rival that deletes the item. It runs once before A's read, to show that A then does not write. Then it
runs between the read and the write.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.access.accesses import Action, table_of
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import RACE
from trinamo.bugs.chaos.races.rivals import Rival, read_then_edited
from trinamo.bugs.chaos.records.runs import written


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read, write, before, *_ in read_then_edited(call.usual):
        # The rival deletes the item. That is realistic only if the code deletes some item of this table.
        # `writes_to` yields the writes of that kind from all tests.
        is_ever_deleted = any(call.suite.writes_to(table_of(read.accesses[0]).name, Action.DELETE))
        if is_ever_deleted and len(read.found) == 1:
            yield Check(RACE, write, partial(_examine, call, Rival.between(read, write, before)), "removal")


def _examine(call: ExaminedCall, rival: Rival) -> Experiment:
    """This is advice, because no test has shown that the code deletes such an item.

    if "Item" in table.get_item(Key=key): table.update_item(Key=key, UpdateExpression="SET seen = :now", ...)
    """
    in_order, between = rival.plans()
    serial = yield from call.run(in_order)
    if written(serial.of("A")) or call.crashes(serial):
        return None  # the call does not check that the item exists
    raced = yield from call.run(between)
    write = raced.find(rival.when)
    if write is None or not write.wrote:
        return None
    text = "B deleted the item after A's read, and A's write created it again"
    return Verdict(write, text, confirmed=False, compared=(serial, raced), origin=raced.find(rival.read))


RULE: Final = Rule(checks)
