"""Chooses the fix for a write that depends on an outdated read.

The same call runs twice in a row. A second call that writes nothing has a check, and one that writes another value
computes it from what it has read.
"""

from collections.abc import Mapping

from trinamo.access.accesses import Action
from trinamo.access.writes import is_relative
from trinamo.bugs.chaos.experiments import ExaminedCall, Trial, Verdict
from trinamo.bugs.chaos.pages.ranges import is_filtered
from trinamo.bugs.chaos.races.locks import changed_attributes
from trinamo.bugs.chaos.records.plans import Plan, Second
from trinamo.bugs.chaos.records.runs import (
    Abandoned,
    ItemId,
    Request,
    Run,
    changes_of,
    items_written,
    written,
)
from trinamo.bugs.chaos.records.writes import increments
from trinamo.bugs.chaos.remedies.changes import Change, classified_changes, uses_a_value
from trinamo.bugs.findings import fixes


def for_race(call: ExaminedCall, verdict: Verdict, read: Request, write: Request) -> Trial[str]:
    """Return the fix for a write that is based on `read`. Both are requests of the run that shows the bug."""
    if _reads_back_an_increment(call.usual, read):
        return fixes.NEW_VALUE
    if read.accesses[0].action is Action.SELECT and read.items.isdisjoint(write.items):
        fix = _for_range(verdict, read, write)
    elif _revives_an_item(verdict, write) and written(call.usual.requests).total() == 1:
        fix = fixes.CHECK
    else:
        fix = yield from _for_item(call, verdict, read, write)
    return f"{fix} {fixes.MESSAGES_LAST}" if call.usual.sent else fix


def _reads_back_an_increment(usual: Run, read: Request) -> bool:
    earlier = usual.before(read.address) if usual.find(read.address) else []
    own_writes = (each for each in earlier if each.wrote and each.items & read.items)
    return any(any(map(is_relative, each.accesses)) and increments(each) for each in own_writes)


def _is_prevented(verdict: Verdict, write: Request) -> bool:
    """Whether the call does not make the write if it reads the latest state. Only a check leads to a verdict without runs."""
    return verdict.compared is None or write.site not in written(verdict.compared[0].of("A"))


def _for_range(verdict: Verdict, read: Request, write: Request) -> str:
    if read.accesses[0].index:  # a GSI cannot be read consistently, so a version of its range would not help
        return fixes.INDEX_AS_GUARD
    # Without runs to compare, made-up items have filled the range. A plain range may be checked for anything, such as overlaps.
    counts = verdict.compared is None or read.parameters.get("Select") == "COUNT"
    is_guard = _is_prevented(verdict, write) and (counts or is_filtered(read))
    return fixes.INDEX_AS_GUARD if is_guard else fixes.VERSION_OF_RANGE


def _revives_an_item(verdict: Verdict, write: Request) -> bool:
    """Whether caller B deletes the item, and the write of a call that checks for the item creates it again."""
    changes_of_b = changes_of(verdict.compared[1].of("B")) if verdict.compared else {}
    deleted = {id_ for id_, (_, after) in changes_of_b.items() if not after.item}
    created = {id_ for id_, (_, after) in write.changes.items() if after.item}
    return bool(deleted & created) and _is_prevented(verdict, write)


def _for_item(call: ExaminedCall, verdict: Verdict, read: Request, write: Request) -> Trial[str]:
    usual = call.usual
    own_writes = (each for each in usual.requests if each.site == write.site)
    id_ = next((id_ for each in own_writes for id_ in changes_of([each]) if id_ in read.items), None)
    if id_ is None or not call.knows_results:
        return fixes.OPTIMISTIC_LOCK
    try:
        twice = yield from call.run(Plan(second=Second("before")), 0)
    except Abandoned:
        return fixes.OPTIMISTIC_LOCK
    if id_ not in usual.changes or _is_released(twice, write, id_):
        return fixes.TAKE_LOCK
    before, after = usual.changes[id_]
    is_only_write = written(usual.requests).total() == 1
    has_check = _is_prevented(verdict, write) or _tells_the_second_caller(twice)
    if not after.item:
        return fixes.OPTIMISTIC_LOCK
    if not before.item and _is_prevented(verdict, write):
        return fixes.CHECK if is_only_write else fixes.OPTIMISTIC_LOCK

    # The first of the two calls has made the same change as the usual run, so the changes of both end with the second's.
    changed = classified_changes(call, before, after, twice.changes.get(id_, (before, before))[1])
    computed = {name: change for name, change in changed.items() if change is not Change.ASSIGNMENT}
    kinds = set(computed.values())
    if kinds == {Change.ACCUMULATION}:
        return fixes.OPTIMISTIC_LOCK if uses_a_value(usual, id_, computed) else fixes.NUMBER
    if not is_only_write or kinds - {Change.ELEMENT}:
        return fixes.OPTIMISTIC_LOCK
    if not computed and has_check:
        return fixes.CHECK
    is_in_place = computed or (before.item and _loses_another_attribute(verdict, changed))
    return fixes.IN_PLACE if is_in_place else fixes.OPTIMISTIC_LOCK


def _is_released(twice: Run, write: Request, id_: ItemId) -> bool:
    """Whether the call changes the write's attributes again, so that a second call can make the same write, as with a lock."""
    writes = [each for each in twice.of("A") if id_ in changes_of([each])]
    if len(writes) < 2 or writes[0].site != write.site:
        return False
    return any(changed_attributes(each) & changed_attributes(writes[0]) for each in writes[1:])


def _tells_the_second_caller(twice: Run) -> bool:
    """Whether the later of two equal calls writes nothing, and ends in another way than the earlier call."""
    return not items_written(twice.of("A")) and twice.results["A"].text != twice.results["B"].text


def _loses_another_attribute(verdict: Verdict, changed: Mapping[str, Change]) -> bool:
    """Whether caller B changes only attributes that the call does not mean to change."""
    changes_of_b = changes_of(verdict.compared[1].of("B")) if verdict.compared else {}
    items = [(before.item or {}, after.item or {}) for before, after in changes_of_b.values()]
    return not any(old.get(name) != new.get(name) for old, new in items for name in changed)
