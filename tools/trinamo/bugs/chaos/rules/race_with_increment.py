"""Finds a call that increments a counter, reads it back, and uses the number as its own.

    add(counter, 1); number = load(counter)["n"]; save(f"invoice#{number}", invoice)

If caller B runs between the increment and the read, both callers get B's number. `race.py` has no pause there, since it
begins at a call's first read. A call that only returns the number gets no check: a count of likes may include later likes.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.access.statements import attributes_of
from trinamo.access.writes import is_relative
from trinamo.bugs.chaos import hints
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import RACE
from trinamo.bugs.chaos.races.locks import changed_attributes
from trinamo.bugs.chaos.races.race_outcomes import Pair
from trinamo.bugs.chaos.records.runs import ItemId, Request, Run, items_written, path_of


def checks(call: ExaminedCall) -> Iterator[Check]:
    counters: set[ItemId] = set()
    for request in call.usual.requests:
        if request.is_read and request.items & counters:
            counters -= request.items
            write = next((each for each in call.usual.since(request.address) if each.wrote), None)
            if write is not None and not request.address.ordinal:
                yield Check(RACE, write, partial(_examine, call, request), ("increment", request.site))
        elif any(map(is_relative, request.accesses)):
            counters.update(_with_new_numbers(request))


def _with_new_numbers(write: Request) -> Iterator[ItemId]:
    for id_, (before, after) in write.changes.items():
        old, new = before.item or before.key, after.item or after.key
        if any("N" in value and value != old.get(name) for name, value in new.items()):
            yield id_


def _examine(call: ExaminedCall, read: Request) -> Experiment:
    between, in_order = Pair().plan(read.address), Pair().plan("before")
    raced = yield from call.run_if_it_ends(between)
    # On another path, a caller has noticed the other one, for example by a condition or at a lock.
    if raced is None or any(path_of(raced.of(caller)) != path_of(call.usual.requests) for caller in "AB"):
        return None
    read, *later = raced.since(read.address)
    late = [each for each in later if each.wrote]
    if not (late and read.items & items_written(raced.of("B"))):
        return None
    serial = yield from call.run(in_order)
    if not (yield from call.compare(between, in_order)).tables:
        return None
    increments = [each for each in raced.before(read.address) if each.changes.keys() & read.items]
    # The item of a generation, as in a cache, is outdated by the next one anyway.
    names = {name for each in increments for name in changed_attributes(each)}
    generation = next((name for name in sorted(names) if hints.is_named(name, hints.GENERATION)), "")
    replacing = _replacing_write(raced, serial, late)
    text = f"B ran between A's increment and A's {read.label}, so both callers got the same number"
    verdict = Verdict(
        late[0] if generation else replacing or late[0],
        f"{text}, and A replaced B's item" if replacing else text,
        compared=(serial, raced),
        origin=read,
        related=[each.sender for each in increments],
    )
    if replacing and not generation:
        return verdict
    verdict = verdict.doubted("This is harmless if the number need not be unique")
    return verdict.doubted(hints.lowered_by(generation, "a generation")) if replacing else verdict


def _replacing_write(raced: Run, serial: Run, late: list[Request]) -> Request | None:
    """Return a write with which A overwrites B's new item, although it creates an item of its own in serial order."""
    for write in late:
        in_order = serial.find(write.address)
        creates_fewer = in_order is not None and len(_created([write])) < len(_created([in_order]))
        if creates_fewer and (write.items - _added_to(write)) & _created(raced.of("B")):
            return write
    return None


def _added_to(write: Request) -> set[ItemId]:
    """Return the items that a write only adds to, so that B's data stays."""
    return {
        id_
        for part in filter(is_relative, write.accesses)
        for id_, (before, _) in write.changes.items()
        if id_.table == part.table and before.key.items() <= attributes_of(part).items()
    }


def _created(requests: list[Request]) -> set[ItemId]:
    changes = (change for each in requests for change in each.changes.items())
    return {id_ for id_, (before, after) in changes if after.item and not before.item}


RULE: Final = Rule(checks)
