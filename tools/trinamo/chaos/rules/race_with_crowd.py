"""Finds a limit that only a read enforces, although no test comes near the limit. Caller B stands for many callers."""

from collections.abc import Iterator
from decimal import Decimal
from functools import partial
from typing import Final

from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.chaos.kinds import RACE
from trinamo.chaos.pages.paging import Pages
from trinamo.chaos.pages.ranges import covers, reads_range
from trinamo.chaos.races.locks import Locking, locking_of, versions_of
from trinamo.chaos.races.rivals import Rival, read_then_edited
from trinamo.chaos.records.plans import Plan
from trinamo.chaos.records.runs import Request, Tree, path_of, written
from trinamo.chaos.records.writes import compares_values, has_condition, is_relative

STEPS: Final = 10**12  # more than any stock or balance in a test
ITEMS: Final = 30  # more than most limits on the items of one owner
NUMBERS_MAX: Final = 2  # of one item

_HARM: Final = "A rejects the call if it reads that state, but its write does not check the limit"


def checks(call: ExaminedCall) -> Iterator[Check]:
    yield from _checks_of_numbers(call)
    yield from _checks_of_ranges(call)


def _checks_of_numbers(call: ExaminedCall) -> Iterator[Check]:
    for read, write, before, after in read_then_edited(call.usual):
        # A real second caller would change the version too.
        if not any(map(is_relative, write.accesses)) or versions_of(write):
            continue
        old, new = _numbers(before.item or {}), _numbers(after.item or {})
        changed = {name for name in old.keys() & new.keys() if old[name] != new[name]}
        for name in sorted(changed - call.noise.attributes)[:NUMBERS_MAX]:
            exhausted = old[name] + (new[name] - old[name]) * STEPS
            rival = Rival.between(read, write, before).setting(name, {"N": str(exhausted)})
            yield Check(RACE, write, partial(_exhausted_number, call, rival), ("crowd", name, read.site))


def _numbers(item: Tree) -> dict[str, Decimal]:
    return {name: Decimal(value["N"]) for name, value in item.items() if "N" in value}


def _checks_of_ranges(call: ExaminedCall) -> Iterator[Check]:
    write = next((each for each in call.usual.requests if each.wrote), None)
    if write is None or compares_values(write) or versions_of(write):
        return
    for read in call.usual.before(write.address):
        if reads_range(read) and _adds_to(read, write):
            yield Check(RACE, write, partial(_full_range, call, read, write), "crowd")


def _adds_to(read: Request, write: Request) -> bool:
    rows = (each for id_, each in write.changes.items() if id_.table == read.accesses[0].table)
    return any(after.item and covers(read, after.item) for before, after in rows if not before.item)


def _exhausted_number(call: ExaminedCall, rival: Rival) -> Experiment:
    """The call checks a number, and then changes it without a condition.

    if item["stock"] > 0: table.update_item(Key=key, UpdateExpression="ADD stock :minus_one", ...)
    """
    in_order, between = rival.plans()
    if not (yield from _rejects(call, in_order)):
        return None
    raced = yield from call.run(between)
    write = raced.find(rival.when)
    has_noticed = raced.result.failed or path_of(raced.of("A")) != path_of(call.usual.requests)
    if write is None or has_noticed:
        return None
    if (yield from locking_of(call, write)) is Locking.OBEYED:
        return None
    text = f"many other callers changed {rival.attribute} after A's read; {_HARM}"
    return Verdict(write, text, origin=raced.find(rival.read))


def _full_range(call: ExaminedCall, read: Request, write: Request) -> Experiment:
    """The call counts items, and then adds one.

    if table.query(**seats)["Count"] < 20: table.put_item(Item=seat)
    """
    most = min(ITEMS, read.parameters.get("Limit") or ITEMS)
    many, few = (Plan(Pages(read.address, (tuple(range(1, count + 1)),))) for count in (most, 1))
    if not (yield from _rejects(call, many)):
        return None
    # If one filler is enough, the check is not about a limit, or the code cannot use fillers.
    if not written((yield from call.run(few)).requests):
        return None
    # With numbered slots, the count is part of the new key, and the condition guards that key.
    if has_condition(write) and (yield from call.compare(few)).tables:
        return None
    return Verdict(
        write, f"many other callers can add items after A's {read.operation}; {_HARM}", origin=read
    )


def _rejects(call: ExaminedCall, plan: Plan) -> Trial[bool]:
    """Whether the call writes nothing, and tells its caller so on purpose."""
    run = yield from call.run(plan)
    if not all(each.is_read for each in run.of("A")) or call.crashes(run):
        return False
    return bool((yield from call.compare(plan)).results)


RULE: Final = Rule(checks)
