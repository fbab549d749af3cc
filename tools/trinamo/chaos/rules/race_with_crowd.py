"""Finds a limit that only a read enforces, although no test comes near the limit. Caller B stands for many callers."""

from collections.abc import Iterator
from decimal import Decimal
from functools import partial
from typing import Final

from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.chaos.kinds import RACE
from trinamo.chaos.paging import Pages
from trinamo.chaos.plans import Plan
from trinamo.chaos.ranges import covers, reads_range
from trinamo.chaos.rivals import Rival, read_then_written
from trinamo.chaos.runs import Request, path_of, written
from trinamo.chaos.writes import (
    compares_values,
    has_condition,
    is_relative,
    locked_attributes,
    updated_attributes,
)

STEPS: Final = 10**12  # more than any stock or balance in a test
ITEMS: Final = 30  # more than most limits on the items of one owner

_HARM: Final = "A rejects the call if it reads that state, but its write does not check the limit"


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read, write, before, after in read_then_written(call.usual):
        old, new = before.item or {}, after.item or {}
        numbers = [
            name for name in old if "N" in old[name] and "N" in new.get(name, ()) and old[name] != new[name]
        ]
        random = call.noise.attributes
        # A real second caller would change the lock too. With a frozen clock, a write sets it to the same value.
        updated = {name for part in write.accesses for name in updated_attributes(part)}
        updated |= {name for name in old if old[name] != new.get(name)}
        if any(map(is_relative, write.accesses)) and not locked_attributes(write) & updated:
            for name in sorted(set(numbers) - random)[:2]:
                start, end = Decimal(old[name]["N"]), Decimal(new[name]["N"])
                rival = Rival.between(read, write, before).setting(
                    name, {"N": str(start + (end - start) * STEPS)}
                )
                yield Check(RACE, write, partial(_exhausted_number, call, rival), ("crowd", name, read.site))
    first = next((each for each in call.usual.requests if each.wrote), None)
    if first is not None and not compares_values(first):
        for read in call.usual.before(first.address):
            added = (
                new.item
                for id_, (old, new) in first.changes.items()
                if not old.item and id_.table == read.accesses[0].table
            )
            if reads_range(read) and any(each and covers(read, each) for each in added):
                yield Check(RACE, first, partial(_full_range, call, read, first), "crowd")


def _exhausted_number(call: ExaminedCall, rival: Rival) -> Experiment:
    in_order, between = rival.plans()
    if not (yield from _rejects(call, in_order)):
        return None
    raced = yield from call.run(between)
    write = raced.find(rival.when)
    if write is None or path_of(raced.of("A")) != path_of(call.usual.requests) or raced.result.failed:
        return None
    text = f"many other callers changed {rival.attribute} after A's read; {_HARM}"
    return Verdict(write, text, origin=raced.find(rival.read))


def _full_range(call: ExaminedCall, read: Request, write: Request) -> Experiment:
    most = min(ITEMS, read.parameters.get("Limit") or ITEMS)
    many, few = (Plan(Pages(read.address, (tuple(range(1, count + 1)),))) for count in (most, 1))
    # If one filler is enough, the check is not about a limit, or the code cannot use fillers.
    if not (yield from _rejects(call, many)) or not written((yield from call.run(few)).requests):
        return None
    has_own_guard = has_condition(write) and bool(
        (yield from call.compare(few)).tables
    )  # as with numbered slots
    text = f"many other callers can add items after A's {read.operation}; {_HARM}"
    return None if has_own_guard else Verdict(write, text, origin=read)


def _rejects(call: ExaminedCall, plan: Plan) -> Trial[bool]:
    run = yield from call.run(plan)
    if not all(each.is_read for each in run.of("A")) or call.crashes(run):
        return False
    return bool((yield from call.compare(plan)).results)


RULE: Final = Rule(checks)
