"""Finds an update that brings a deleted item back with only some of its attributes.

    def finish(id): table.update_item(Key={"id": id}, UpdateExpression="SET done = :yes", ...)
    def remove(id): table.delete_item(Key={"id": id})

Many updates are meant to create their item. So the tests must show that the code deletes such items, and that the lost
attributes do not come from updates. The findings are advice. race_with_removal.py covers the calls that read the item first.
"""

import re
from collections.abc import Iterator, Mapping
from functools import partial
from typing import Final

import attrs

from trinamo.access.accesses import Access, Action, table_of
from trinamo.access.statements import attributes_of
from trinamo.access.writes import is_relative, updated_attributes
from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.records.plans import Interfere, Perform, Plan, Steps
from trinamo.bugs.chaos.records.runs import Address, ItemId, Request, Row, Run
from trinamo.bugs.chaos.records.writes import has_condition

PARTIAL_ITEM: Final = "partial_item"

_ENTITY: Final = re.compile(r"[A-Za-z_]+[#:|]|[A-Z_]+$")
"""The part of a key's value that names the type of its item, as in `USER#17` or `PROFILE`."""


@attrs.frozen
class _Deleted:
    """Deletes the item of one part of a request just before that request."""

    address: Address
    position: int

    def respond(self, request: Request, run: Run) -> Steps:
        if request.address == self.address:
            for part in request.accesses[self.position : self.position + 1]:
                yield Interfere("DeleteItem", {"TableName": part.name, "Key": part.attributes})
        return (yield Perform())


def checks(call: ExaminedCall) -> Iterator[Check]:
    """Yield a check for the first suspect update of each request. In a transaction, any condition may protect it."""
    for write in (each for each in call.first_requests() if each.changes and not has_condition(each)):
        known = {id_ for each in call.usual.before(write.address) for id_ in each.items}
        for part in filter(_expects_its_item, write.accesses):
            id_, row = _target(write, part) or (None, None)
            if id_ is None or row is None or id_ in known or _has_created(call, write, id_):
                continue
            if lost := _attributes_at_stake(call, part, row):
                yield Check(PARTIAL_ITEM, write, partial(_examine, call, write, part, lost))
                break


def _expects_its_item(part: Access) -> bool:
    """Whether a part is an update without a sign that its item may be new, such as ADD or if_not_exists."""
    has_default = "if_not_exists" in str(part.members.get("UpdateExpression"))
    return part.action is Action.UPDATE and not (has_default or is_relative(part))


def _target(write: Request, part: Access) -> tuple[ItemId, Row] | None:
    """Return the item of an update, as it was before."""
    rows = ((id_, before) for id_, (before, _) in write.changes.items() if id_.table == part.table)
    return next(((id_, row) for id_, row in rows if row.key == part.attributes), None)


def _has_created(call: ExaminedCall, write: Request, item: ItemId) -> bool:
    """Whether the same line has created the item earlier in the test."""
    first = next((each for each in call.subject.history if item in each.items), None)
    return first is not None and bool(write.sender.line) and first.sender.line == write.sender.line


def _attributes_at_stake(call: ExaminedCall, update: Access, row: Row) -> set[str]:
    """Return the attributes that an item has from its creation, and that the update lacks, if the code deletes such items."""
    table = table_of(update).name
    others = (row.item or {}).keys() - row.key.keys() - updated_attributes(update)
    deleted = [attributes_of(each) for each in call.suite.writes_to(table, Action.DELETE)]
    puts = (attributes_of(each) for each in call.suite.writes_to(table, Action.PUT))
    created = {name for item in puts if row.key.items() <= item.items() for name in item}
    if created:
        return others & created if any(_is_same_entity(row.key, key) for key in deleted) else set()
    # Only the test has put the item. The application may build it from several updates.
    is_deleted = any(row.key.items() <= key.items() for key in deleted)
    return others - call.suite.usage.edited[table] if is_deleted else set()


def _is_same_entity(key: Tree, other: Mapping[str, Tree]) -> bool:
    """Whether two keys may name items of one type. A table may hold several types, of which only some are deleted."""

    def entity(value: Tree) -> str:
        found = _ENTITY.match(value.get("S", ""))
        return found[0] if found else ""

    return all(name in other and entity(value) == entity(other[name]) for name, value in key.items())


def _examine(call: ExaminedCall, write: Request, part: Access, lost: set[str]) -> Experiment:
    run = yield from call.run(Plan(_Deleted(write.address, part.position)))
    again = run.find(write.address)
    target = again and again.wrote and _target(again, again.accesses[part.position])
    if not target:
        return None
    # The call may notice, and then delete the item or complete it.
    item = run.changes[target[0]][1].item if target[0] in run.changes else None
    if not item or not (missing := sorted(lost - item.keys())):
        return None
    text = f"B deleted the item, and A's update created it again without {', '.join(missing[:3])}"
    return Verdict(write, text + " and more" * (len(missing) > 3), False, (call.usual, run))


RULE: Final = Rule(
    checks,
    {
        PARTIAL_ITEM: Explanation(
            "the item to update has been deleted",
            "An update creates a missing item, with only the key and the updated attributes.",
            "Add the condition attribute_exists on the partition key, and treat its failure as a missing item. If the"
            " update is meant to create its item, accept this finding.",
        )
    },
)
