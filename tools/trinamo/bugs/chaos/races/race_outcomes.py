"""Judges a run in which caller B came between a read of caller A and A's later writes.

`judge` compares that raced run with the serial runs. It looks for three harms, from the worst to the least:

1. `_impossible_tables`: no serial order leaves these items.
2. `_extra_message`: both callers send a message that only one should send.
3. `_skipped_check`: A makes a write that it would not have made after B.

The first harm that fits is the verdict. It is only advice if correct code could have done the same, or if A may not be the
caller that needs the fix. The docstring of each case shows code that causes it.

Two more steps surround that comparison. Before it, `_is_unrealistic` drops the callers that would not meet in production.
After it, `_deciding_read` finds the read that the finding names.

Redeeming a code twice and deleting a note twice can have the same requests and results. So a race between two deletes is
confirmed only if it leaves a trace, such as another item or a message. A soft delete counts as a delete.

A race between two different functions is advice if they write different items, or if A's condition compares values. It is
also advice if one deletes, unless A's write brings the item back, B is a real call of the same test, and both serial orders
end without the item.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Any, Final

import attrs

from trinamo.access.accesses import Action
from trinamo.access.writes import assigned_values, is_relative, updated_attributes
from trinamo.bugs.chaos import hints
from trinamo.bugs.chaos.experiments import ExaminedCall, Experiment, Harm, Trial, Verdict
from trinamo.bugs.chaos.outcomes.compare import Difference, only_mixes_times
from trinamo.bugs.chaos.races.served import is_served, stored_by_b
from trinamo.bugs.chaos.races.soft_deletes import deletion_mark, lowered_as_soft_delete, not_found_error
from trinamo.bugs.chaos.records.plans import Edits, Plan, Second
from trinamo.bugs.chaos.records.runs import (
    Abandoned,
    Address,
    ItemId,
    Request,
    Run,
    changes_of,
    items_written,
    rejected_sites,
    written,
)
from trinamo.bugs.chaos.records.times import holds_a_time
from trinamo.bugs.chaos.records.writes import (
    compares_values,
    increments,
    locked_attributes,
    only_delete,
    only_put_blindly,
)

EARLIER_READS_MAX: Final = 4  # each costs a run
EXAMINED_CALL: Final = None


@attrs.frozen(kw_only=True)
class Pair:
    """The two callers of a race. Each is a partner's id, or `EXAMINED_CALL`.

    `position` is an index into `Subject.history`, the list of the writes before the call. The runs then begin with that
    write and all later ones undone. So both callers can pass a check that the test has made fail, such as a limit.
    """

    a: int | None = EXAMINED_CALL
    b: int | None = EXAMINED_CALL
    position: int | None = None
    is_same_function: bool = True
    """Whether A and B run the same code. If not, the two may never meet in production, so fewer races are
    confirmed."""
    arguments: Edits = ()
    """How B's arguments differ from those of its call in the test."""

    def plan(self, when: Any = None) -> Plan:
        """Return the plan in which B runs "before" A, "after" A, or at the address of a pause. By default, A runs alone."""
        second = when and Second(when, self.b, self.arguments)
        return Plan(second=second, first=self.a, position=self.position)

    def serial(self) -> list[Plan]:
        """Return the plans with one caller after the other. For two equal calls, both orders are the same."""
        are_equal = self.a == self.b and not self.arguments
        return [self.plan("before")] if are_equal else [self.plan("before"), self.plan("after")]


@attrs.frozen(eq=False)
class _Race:
    """A run with B at A's pause, and the serial runs that it is compared with. In the first of them, B comes before A."""

    call: ExaminedCall
    pair: Pair
    pause: Address
    raced: Run
    serial: Sequence[Run]
    differences: Sequence[Difference]
    """How the raced run differs from each serial run: in its `tables`, results or messages. An empty one is false."""
    read: Request
    """A's last read that B has made outdated."""
    late: Sequence[Request]
    """A's writes after the pause."""

    @property
    def unguarded(self) -> list[Request]:
        """The writes that A would not have made if it had seen B's change."""
        return [each for each in self.late if each.site not in written(self.serial[0].of("A"))]

    @property
    def overwrites(self) -> list[Request]:
        """A's writes to items that B has written."""
        return [each for each in self.late if each.items & items_written(self.raced.of("B"))]

    @property
    def write(self) -> Request:
        """The write by which the race is graded."""
        return (self.overwrites or self.unguarded or self.late)[0]

    @property
    def wrong_write(self) -> Request:
        """The write that the finding names. Drawing an ID from a counter that A has not read is correct in any order."""
        write = self.write
        is_counter = write.site in self.call.suite.usage.sequences and increments(write) == [1]
        if not is_counter or write.items & self.read.items:
            return write
        others = (each for each in (*self.overwrites, *self.unguarded) if each.site != write.site)
        return next(others, write)


def judge(call: ExaminedCall, pair: Pair, pause: Address, late: Sequence[Request]) -> Experiment:
    """Return the verdict on one pause. `late` are the writes that A has made after the pause without noticing B."""
    raced = yield from call.run(pair.plan(pause))
    serial, differences = [], []
    for plan in pair.serial():
        serial.append((yield from call.run(plan)))
    reads = list(_outdated_reads(raced, pause, serial[0]))
    if not reads or _is_unrealistic(pair, raced, serial):
        return None
    for plan in pair.serial():
        differences.append((yield from call.compare(pair.plan(pause), plan)))
    race = _Race(call, pair, pause, raced, serial, differences, reads[0], late)
    harm = (yield from _impossible_tables(race)) or _extra_message(race) or _skipped_check(race)
    if harm is None:
        return None
    origin = yield from _deciding_read(race, reads[1:])
    # The serial runs show the expected outcome. If one of them has crashed, that is unclear, and the verdict becomes advice.
    return _verdict(race, harm, origin).graded_by_references(*serial)


def _deciding_read(race: _Race, earlier: Sequence[Request]) -> Trial[Request]:
    """Return the read on which A's write is based. `earlier` are the outdated reads before the last, latest first.

    An existence check may come before that read or after it. So B is moved back, read by read, until the race is gone.
    """
    # Keep one read for each other site, and only those of the items that A then writes.
    by_site = {each.site: each for each in earlier if each.items & race.write.items}
    by_site.pop(race.read.site, None)
    read = race.read
    with suppress(Abandoned):  # the race is a fact, even if its place stays inexact
        for previous in islice(by_site.values(), EARLIER_READS_MAX):
            if (yield from _is_correct_with_b_before(race, read)):
                break
            read = previous
    return read


def _is_correct_with_b_before(race: _Race, read: Request) -> Trial[bool]:
    """Whether the race is gone if B runs just before `read`, so that this read shows B's change.

    If it is gone, A's write is based on this read. If it remains, A has used what an earlier read returned.
    """
    plan, after_b = race.pair.plan(read.address), race.serial[0]
    run = yield from race.call.run(plan)
    sites = written(run.of("A"))
    if race.write.site not in sites:
        return True  # the read has stopped the harmful write
    # The race remains if A writes from a site that it skips after B, or if more messages are sent than in that
    # serial run (`sent` counts them). Neither harm need show in the tables.
    if sites.keys() - written(after_b.of("A")).keys() or run.sent > after_b.sent:
        return False
    # Otherwise the race is gone if the tables end as in that serial run.
    return not (yield from race.call.compare(plan, race.pair.plan("before"))).tables


def _impossible_tables(race: _Race) -> Trial[Harm | None]:
    """No order of the two calls leaves these items, as with a lost update.

    balance = load(key)["balance"] + 10; save(key, balance)
    """
    if not all(each.tables for each in race.differences) or only_mixes_times(race.differences):
        return None
    version = _skipped_version(race)
    is_harmless = bool(version) or (yield from _only_derived_values_differ(race))
    text = "the result differs from running the two calls one after the other"
    if _revives_an_item(race):
        text += ": the item that B has deleted exists again"
    if version:
        text += f". {hints.lowered_by(version, 'a version')}, which a soft delete may skip"
    return Harm(text, not is_harmless)


def _revives_an_item(race: _Race) -> bool:
    """Both orders of the calls end without an item, but A's write creates it again after B has deleted it.

    if load(key): update(key, title=title)
    """
    gone_in_order = set.intersection(*(_deleted_by(each.requests) for each in race.serial))
    revived = _deleted_by(race.raced.of("B")) - _deleted_by(race.raced.requests)
    return bool(revived & gone_in_order & items_written(race.late))


def _skipped_version(race: _Race) -> str:
    """Return the name of the item's version, if the only harm is that both callers of a soft delete raise it."""
    names = {path[-1] for each in race.differences for path in each.tables}
    only_versions = all(hints.mentions(name, hints.VERSION) for name in names)
    return min(names) if only_versions and (_is_gone_by_status(race) or _soft_delete_name(race)) else ""


def _only_derived_values_differ(race: _Race) -> Trial[bool]:
    """Whether a condition keeps the item correct, and only a copy is outdated, such as the balance on a receipt."""
    # A's write of the item that it has read has a condition on a value, so DynamoDB checks that item again.
    is_guarded = any(compares_values(each) and each.items & race.read.items for each in race.late)
    if race.unguarded or not is_guarded:
        return False
    # Look for a serial run that leaves that item the same, and changes equally many items.
    for plan, run in zip(race.pair.serial(), race.serial, strict=True):
        of_item = yield from race.call.compare(race.pair.plan(race.pause), plan, only=race.read.address)
        if not of_item.tables and len(race.raced.changes) == len(run.changes):
            return True
    return False


def _extra_message(race: _Race) -> Harm | None:
    """The tables are correct, but an effect happens twice.

    if not load(key)["notified"]: send_email(); save(key, notified=True)
    """
    if not all(race.raced.sent > each.sent for each in race.serial):
        return None
    return Harm("both callers send a message that only one of them sends in either order", is_certain=True)


def _skipped_check(race: _Race) -> Harm | None:
    """The tables are correct, but A makes a write that its check would have stopped after B."""
    if not race.unguarded or _clears_a_range(race):
        return None
    # If the outcome is like that of no serial run, a caller can tell that both have passed. Otherwise only the
    # write shows it.
    return _both_succeed(race) if all(race.differences) else _same_write_twice(race)


def _clears_a_range(race: _Race) -> bool:
    """Whether A deletes a whole range. Unlike a call that takes one job or token, it then claims nothing."""
    # `Action.SELECT` is a read of a range, such as a Query or a Scan.
    is_bulk = len(race.late) > 1 or race.late[0].operation == "BatchWriteItem"
    return is_bulk and only_delete(race.late) and race.read.accesses[0].action is Action.SELECT


def _both_succeed(race: _Race) -> Harm:
    """Both callers are told that they were first.

    if load(coupon)["spent"]: raise Spent
    save(coupon, spent=True)
    """
    text = "both callers pass a check that only one of them passes in either order"
    # Taking a token and deleting a note have the same requests, and both may return the item.
    text_of_delete = f"{text}; this is a bug if the item may be used only once, like a token or a job"
    if only_delete(race.late[:1]) or _both_delete_the_item(race) or _is_gone_by_status(race):
        return Harm(text_of_delete, False)
    if name := _soft_delete_name(race):
        return Harm(f"{text_of_delete}. {lowered_as_soft_delete(name)}", False)
    return Harm(text, _is_rejected(race.call, race.serial[0], race.raced))


def _both_delete_the_item(race: _Race) -> bool:
    """B deletes the item that A has read, and so does A, after other writes or in a transaction with them.

    save(archive, load(key)); delete(key)
    """
    deleted = race.read.items & _deleted_by(race.raced.of("B"))
    writes = (each for each in race.late if each.items & deleted)
    return any(part.action is Action.DELETE for each in writes for part in each.accesses)


def _deleted_by(requests: Sequence[Request]) -> set[ItemId]:
    return {id_ for id_, (_, after) in changes_of(requests).items() if not after.item}


def _edits_what_it_found(race: _Race) -> bool:
    return bool(race.read.found) and any(each.items & race.read.items for each in race.late)


def _is_gone_by_status(race: _Race) -> bool:
    """After B, an HTTP status tells A that its item does not exist. So B's write was a soft delete.

    if load(key).get("hidden"): return 404
    save(key, hidden=True)
    """
    return _edits_what_it_found(race) and race.serial[0].result.status in (404, 410)


def _soft_delete_name(race: _Race) -> str:
    """Return the mark with which B deletes the item that A has read, or the error with which A then misses it, or ""."""
    if not _edits_what_it_found(race):
        return ""
    first = [each for each in race.raced.of("B") if each.items & race.read.items]
    return deletion_mark(first) or not_found_error(race.serial[0].result)


def _same_write_twice(race: _Race) -> Harm | None:
    """Nothing differs here, but a third caller's change between the two writes would be lost.

    if not load(key): save(key, DEFAULTS)
    """
    # Only the same function makes the same write twice. A delete or a mere addition does not set the item back to old values.
    if not race.pair.is_same_function or only_delete(race.late) or _resets_nothing(race):
        return None
    return Harm(
        "both callers pass the check and write, so a change in between would be lost", is_certain=False
    )


def _resets_nothing(race: _Race) -> bool:
    """Whether A's writes only add to the item, and assign no attribute that A would have left alone after B.

    try: update(room, "ADD guests :guest SET seen = :now", if_exists=True)
    except ConditionalCheckFailedException: update(room, "ADD guests :guest SET seen = :now")
    """
    in_order = (part for write in race.serial[0].of("A") if write.wrote for part in write.accesses)
    always_updated = {name for part in in_order for name in updated_attributes(part)}
    return all(
        "UpdateExpression" in part.members
        and is_relative(part)
        and assigned_values(part).keys() <= always_updated
        for write in race.late
        for part in write.accesses
        if part.writes
    )


def _verdict(race: _Race, harm: Harm, origin: Request) -> Verdict:
    """Return the verdict for a harm. `origin` is the read on which A has based its write."""
    write, raced = race.write, race.raced
    name_of_b = "B" if race.pair.is_same_function else _name_of_b(raced)
    text = f"{name_of_b} ran after A's {origin.label}, and {harm.text}"
    is_certain = harm.is_certain and _is_at_fault(race, write)
    if clock := _stopped_clock(write):
        text += f"; the condition on {clock} holds only because the clock has not moved"
        is_certain = False
    writers_of_b = [each.sender for each in raced.of("B") if each.wrote]
    compared = race.serial[0], raced
    return Verdict(
        race.wrong_write,
        text,
        is_certain,
        compared,
        origin,
        related=writers_of_b,
        last_read=race.read,
        first_write=write,
    )


def _is_at_fault(race: _Race, write: Request) -> bool:
    """Whether A certainly needs the fix.

    It does if both callers are one function. Two different functions may never run at once, or B may need the fix.
    """
    if race.pair.is_same_function:
        return True
    if not race.overwrites:  # the two functions write different items
        return False
    if compares_values(write):  # the other function may be the one that breaks the protocol
        return False
    if _revives_an_item(race):
        # Only calls of one test show that the application uses an item and deletes it. Other tests may just share its key.
        # A B from another test is only simulated: the server sends its recorded requests.
        return not race.raced.simulates_b
    # An item is rarely deleted while it is in use.
    return not only_delete([write]) and _deleted_by(race.raced.of("B")).isdisjoint(items_written(race.late))


def _name_of_b(raced: Run) -> str:
    """Name B by its outermost function that A does not have."""
    of_a, of_b = (
        [(line.path, line.function) for each in raced.of(caller) for line in reversed(each.site.lines)]
        for caller in "AB"
    )
    name = next((name for path, name in of_b if name and (path, name) not in of_a), None)
    return f"B, a call of {name}," if name else "B"


def _stopped_clock(write: Request) -> str | None:
    """Return an attribute with a time that a write both compares and sets, as in `updated_at = :seen`.

    That is an optimistic lock. It lets both callers pass only if the clock is frozen or coarse, as it may be in a test.
    """
    assigned = {
        name for part in write.accesses for name in (*updated_attributes(part), *(part.attributes or ()))
    }
    for _, after in write.changes.values():
        item = after.item or {}
        # The locked attributes are those that the condition requires to have a certain value.
        for name in sorted(locked_attributes(write) & assigned - after.key.keys()):
            if holds_a_time(item, name):
                return name
    return None


def _outdated_reads(raced: Run, pause: Address, after_b: Run) -> Iterator[Request]:
    """Yield the reads before the pause whose responses B has changed, latest first."""
    changed = changes_of(raced.of("B"))
    for read in reversed(raced.before(pause)):
        read_after_b = after_b.find(read.address)
        if (
            read_after_b
            and _learns_otherwise(read, read_after_b)
            and any(may_read(read, id_) for id_ in changed)
        ):
            yield read


def _learns_otherwise(read: Request, same: Request) -> bool:
    """Whether a read has another response after B. A rejected write counts if it succeeds after B."""
    if read.is_read:
        return same.found != read.found
    return bool(read.error) and same.wrote


def may_read(read: Request, id_: ItemId) -> bool:
    """Whether a read covers an item. A Query or a Scan may cover any item of its table."""
    part = read.accesses[0]
    return id_ in read.items or (part.action is Action.SELECT and id_.table == part.table)


def _is_unrealistic(pair: Pair, raced: Run, serial: Sequence[Run]) -> bool:
    """Whether the two callers would not meet like this in production."""
    requests_of_b = raced.of("B")
    if rejected_sites(requests_of_b) - rejected_sites(each for run in serial for each in run.requests):
        return True  # B has met A's unfinished work, and has stopped halfway
    if pair.is_same_function:
        return False
    # The calls of two tests may expect different kinds of items under one key.
    crashes = any(each.is_crash for run in serial for each in run.results.values())
    # A blind put, one without a condition, stands for the creation of the item. That would not happen while the item is
    # in use. The exception is an expired item: B may well put a new one while A is about to delete the old one.
    return crashes or (only_put_blindly(requests_of_b) and not renews(raced, serial[0]))


def evicts(run: Run) -> bool:
    """Whether A deletes and returns nothing, as a lookup does with an expired item."""
    writes = [each for each in run.of("A") if each.wrote]
    return run.result.is_blank and bool(writes) and only_delete(writes)


def renews(run: Run, after_b: Run) -> bool:
    """Whether B's put replaces an expired item with a live one.

    The signs are that A deletes the old item in `run`, but in `after_b` writes nothing and returns a value.
    """
    return evicts(run) and not (after_b.result.is_blank or after_b.result.failed or written(after_b.of("A")))


def _is_rejected(call: ExaminedCall, after_b: Run, raced: Run) -> bool:
    """Whether A is turned away if it runs after B.

    An error says so. Another result than in the raced run says so too, with two exceptions: A returns what B has stored,
    as a cache does, or only a count differs.
    """
    # If only whole tests can run again, chaos does not know what a call returns, and cannot compare the results.
    if after_b.result.failed or not call.knows_results:
        return after_b.result.failed
    # A fact is a pair of a path in the result and the value there. `facts_in` lists them (outcomes/compare.py).
    facts_after_b, facts_when_raced = (
        set(call.noise.facts_in((), run.result.value)) for run in (after_b, raced)
    )
    in_both_runs = (value for _, value in facts_after_b & facts_when_raced)
    only_counts = all(type(value) is int for _, value in facts_after_b ^ facts_when_raced)
    return not is_served(in_both_runs, stored_by_b(call, after_b)) and not only_counts
