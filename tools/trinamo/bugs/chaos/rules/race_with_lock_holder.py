"""Finds a lock that is checked with a read, and then taken with a write that has no condition.

    if load(lock): raise Busy
    save(lock); work(); delete(lock)

A caller B that runs from start to end has released the lock before A goes on, so `race.py` sees no harm. Here B only sends
the write that takes the lock. It is a race if that write turns A away when it comes first, but not when it follows A's read.
"""

from collections.abc import Iterator
from functools import partial
from itertools import islice
from typing import Final, Self

import attrs
import orjson

from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.kinds import RACE
from trinamo.bugs.chaos.races.locks import changed_attributes, may_lock
from trinamo.bugs.chaos.races.race_outcomes import Pair, may_read
from trinamo.bugs.chaos.records.plans import Interfere, Perform, Plan, Steps
from trinamo.bugs.chaos.records.runs import Address, ItemId, Request, Run, written

LOCKS_MAX: Final = 2  # of one call; each costs up to four runs

_CURSORS: Final = frozenset({"ExclusiveStartKey", "NextToken"})


@attrs.frozen
class _Holder:
    """A caller B that takes the lock just before A's request `when`, and keeps it. `parameters` are JSON."""

    when: Address
    operation: str
    parameters: bytes

    @classmethod
    def repeating(cls, write: Request, when: Address) -> Self:
        # DynamoDB would take A's transaction for a retry if B's had the same token.
        parameters = {name: value for name, value in write.parameters.items() if name != "ClientRequestToken"}
        return cls(when, write.operation, orjson.dumps(parameters))

    def respond(self, request: Request, run: Run) -> Steps:
        if request.address == self.when:
            yield Interfere(self.operation, orjson.loads(self.parameters))
        return (yield Perform())


def checks(call: ExaminedCall) -> Iterator[Check]:
    for reads, write in islice(_possible_locks(call.usual), LOCKS_MAX):
        yield Check(RACE, write, partial(_examine, call, reads, write), ("lock", reads[0].site))


def _possible_locks(run: Run) -> Iterator[tuple[list[Request], Request]]:
    """Yield each write that a later write of the call may take back, with the earlier reads of its item."""
    for write in run.requests:
        if not write.wrote or write.address.ordinal or may_lock(write):
            continue
        later = run.since(write.address)[1:]
        ids = [id_ for id_ in write.changes if any(_may_release(each, write, id_) for each in later)]
        earlier = (each for each in run.before(write.address) if each.is_read)
        if reads := [read for read in earlier if any(may_read(read, id_) for id_ in ids)]:
            yield reads, write


def _may_release(release: Request, write: Request, id_: ItemId) -> bool:
    """Whether a request deletes the item that `write` has left, or changes one of the same attributes again."""
    if id_ not in release.changes or not write.changes[id_][1].item:
        return False
    return not release.changes[id_][1].item or bool(changed_attributes(release) & changed_attributes(write))


def _examine(call: ExaminedCall, reads: list[Request], write: Request) -> Experiment:
    # A real second call gets to the write, unless a lock that works keeps it out. It also gets there after a whole call,
    # unless the write is for good, and then `race.py` judges it.
    for when in write.address, "before":
        if not (yield from _both_write(call, Pair().plan(when), write)):
            return None
    # This run is None if A waits for the lock.
    serial = yield from call.run_if_it_ends(Plan(_Holder.repeating(write, reads[0].address)))
    waits = serial is None or _reads_again(serial, call.usual, reads)
    under_lock = written(call.usual.since(write.address))
    if serial is not None and not waits and written(serial.of("A")) & under_lock:
        return None  # A does its work anyway, so the item is no lock
    raced = yield from call.run(Plan(_Holder.repeating(write, write.address)))
    late = raced.find(write.address)
    if late is None or not late.wrote or not written(raced.of("B")):
        return None
    read = next((each for each in reversed(reads) if serial and serial.find(each.address)), reads[0])
    text = f"B took the lock after A's {read.label}, and A took it too"
    text += ", although A waits if B takes it first" * waits
    origin = raced.find(read.address)
    verdict = Verdict(late, text, compared=(serial or raced, raced), origin=origin)
    if _has_a_second_guard(call.usual, write):
        return verdict.doubted("This is correct if the condition of A's next write keeps a second caller out")
    if waits or (serial is not None and serial.result.failed):
        return verdict
    return verdict.doubted("This is harmless if the work may be done by two callers at once")


def _has_a_second_guard(usual: Run, write: Request) -> bool:
    """Whether the next write may take the real lock, in another item. B does not send that write."""
    following = next((each for each in usual.since(write.address)[1:] if each.wrote), None)
    return following is not None and may_lock(following) and following.items.isdisjoint(write.items)


def _both_write(call: ExaminedCall, plan: Plan, write: Request) -> Trial[bool]:
    """Whether both callers send the write for the same item. A scratch item with a random key is no lock."""
    run = yield from call.run_if_it_ends(plan)
    writes = [run and run.find(write.address._replace(caller=caller)) for caller in "AB"]
    of_a, of_b = (each.items if each and each.wrote else set() for each in writes)
    return bool(of_a & of_b)


def _reads_again(serial: Run, usual: Run, reads: list[Request]) -> bool:
    """Whether A polls for the lock. It may take it in the end, once it has expired. B's item may also just add a page."""
    sites = {each.site for each in reads}
    here, usually = (
        sum(each.site in sites and _CURSORS.isdisjoint(each.parameters) for each in run.of("A"))
        for run in (serial, usual)
    )
    return here > usually


RULE: Final = Rule(checks)
