"""Finds a limit that only a read enforces, although no test comes near the limit.

Two calls that each take one item from a stock of 100 show no race. So caller B stands for a *crowd*: as many callers as
it takes to reach the limit. There are two kinds of limits:

* A number, such as a stock, that A's write adds to or subtracts from. A rival moves it far in the same direction.
* The count of the items in a range, such as booked seats, to which A's write adds an item. Fillers make the range full.

If A rejects the call when it reads that state, the code has a limit. It is a race if A's write does not check that
limit too.
"""

from collections.abc import Iterator
from decimal import Decimal
from functools import partial
from typing import Final

from trinamo.access.writes import is_relative
from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.kinds import RACE
from trinamo.bugs.chaos.pages.paging import Pages
from trinamo.bugs.chaos.pages.ranges import covers, reads_range
from trinamo.bugs.chaos.races.locks import Locking, locking_of, versions_of
from trinamo.bugs.chaos.races.rivals import Rival, read_then_edited
from trinamo.bugs.chaos.records.plans import Plan
from trinamo.bugs.chaos.records.runs import Request, path_of, written
from trinamo.bugs.chaos.records.writes import compares_values, has_condition

STEPS: Final = 10**12
"""How often the crowd makes the call's change of a number. That uses up any stock or balance in a test."""
ITEMS: Final = 30
"""How many fillers make a range full. That is more than most limits on the items of one owner."""
NUMBERS_MAX: Final = 2
"""How many numbers of one item get a check."""

_HARM: Final = "A rejects the call if it reads that state, but its write does not check the limit"


def checks(call: ExaminedCall) -> Iterator[Check]:
    yield from _checks_of_numbers(call)
    yield from _checks_of_ranges(call)


def _checks_of_numbers(call: ExaminedCall) -> Iterator[Check]:
    """Yield a check for each number that the call reads, and then changes with a relative update such as ADD."""
    for read, write, before, after, _ in read_then_edited(call.usual):
        # A write that tests a version is left out: a real crowd would change that version too, and A's write would fail.
        if not any(map(is_relative, write.accesses)) or versions_of(write):
            continue
        old, new = _numbers(before.item or {}), _numbers(after.item or {})
        changed = {name for name in old.keys() & new.keys() if old[name] != new[name]}
        # A number that differs between control runs is a time or an ID, and has no limit.
        for name in sorted(changed - call.noise.attributes)[:NUMBERS_MAX]:
            exhausted = old[name] + (new[name] - old[name]) * STEPS
            rival = Rival.between(read, write, before).setting(name, {"N": str(exhausted)})
            yield Check(RACE, write, partial(_exhausted_number, call, rival), ("crowd", name, read.site))


def _numbers(item: Tree) -> dict[str, Decimal]:
    return {name: Decimal(value["N"]) for name, value in item.items() if "N" in value}


def _checks_of_ranges(call: ExaminedCall) -> Iterator[Check]:
    """Yield a check for each range that the call reads before its first write adds an item to it."""
    write = next((each for each in call.usual.requests if each.wrote), None)
    # A condition on a value or a version may enforce the limit. Fillers exist only in responses, so it would not see them.
    if write is None or compares_values(write) or versions_of(write):
        return
    for read in call.usual.before(write.address):
        if reads_range(read) and _adds_to(read, write):
            yield Check(RACE, write, partial(_full_range, call, read, write), "crowd")


def _adds_to(read: Request, write: Request) -> bool:
    """Whether a write creates an item in the range of a read."""
    changes_in_table = (
        change for id_, change in write.changes.items() if id_.table == read.accesses[0].table
    )
    return any(
        after.item and covers(read, after.item) for before, after in changes_in_table if not before.item
    )


def _exhausted_number(call: ExaminedCall, rival: Rival) -> Experiment:
    """The call checks a number, and then changes it without a condition.

    if item["stock"] > 0: table.update_item(Key=key, UpdateExpression="ADD stock :minus_one", ...)
    """
    # The rival runs before A's read in the first plan, and between the read and the write in the second.
    in_order, between = rival.plans()
    if not (yield from _rejects(call, in_order)):
        return None
    raced = yield from call.run(between)
    write = raced.find(rival.when)
    has_noticed = raced.result.failed or path_of(raced.of("A")) != path_of(call.usual.requests)
    if write is None or has_noticed:
        return None
    # The write has an optimistic lock that all writers obey, so real callers would have made it fail.
    if (yield from locking_of(call, write)) is Locking.OBEYED:
        return None
    text = f"many other callers changed {rival.attribute} after A's read; {_HARM}"
    return Verdict(write, text, origin=raced.find(rival.read))


def _full_range(call: ExaminedCall, read: Request, write: Request) -> Experiment:
    """The call counts items, and then adds one.

    if table.query(**seats)["Count"] < 20: table.put_item(Item=seat)
    """
    full_count = min(ITEMS, read.parameters.get("Limit") or ITEMS)
    # Each plan answers the read with one page of fillers, which are numbered from 1.
    full_range, one_filler = (
        Plan(Pages(read.address, (tuple(range(1, count + 1)),))) for count in (full_count, 1)
    )
    if not (yield from _rejects(call, full_range)):
        return None
    # If one filler is enough, the check is not about a limit, or the code cannot use fillers.
    if not written((yield from call.run(one_filler)).requests):
        return None
    # If the count changes what is stored, it may be part of the new key, as with numbered seats. Concurrent callers then
    # choose the same key, and the condition lets only one of them pass.
    if has_condition(write) and (yield from call.compare(one_filler)).tables:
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
