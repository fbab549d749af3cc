"""Finds a create that replaces an existing item.

Many puts are meant to replace. So there must be a sign that this one is not: the call responds with 201, other code creates the
same kind of item with a condition, or other code adds attributes to the item that this put would erase.
"""

from collections.abc import Iterator
from functools import partial
from itertools import product
from typing import Final

from trinamo.access.accesses import Access, Action, table_of
from trinamo.access.writes import updated_attributes
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import OVERWRITTEN_ITEM, Explanation
from trinamo.bugs.chaos.records.arguments import scalars
from trinamo.bugs.chaos.records.facts import untyped
from trinamo.bugs.chaos.records.plans import Plan, Second
from trinamo.bugs.chaos.records.runs import (
    Request,
    Row,
)
from trinamo.bugs.findings import fixes

ITEMS_MAX: Final = 3  # of one transaction


def checks(call: ExaminedCall) -> Iterator[Check]:
    """Yield a check for each *blind* put, one without a condition, that creates an item which the call has not read."""
    if not call.knows_results:
        return
    for write in call.first_requests():
        reads_the_item = any(each.is_read and each.items & write.items for each in call.usual.requests)
        if reads_the_item or write.operation == "BatchWriteItem":  # a batch cannot have a condition
            continue
        created = [after for before, after in write.changes.values() if after.item and not before.item]
        for part, row in product(write.accesses, created[:ITEMS_MAX]):
            is_blind = part.action is Action.PUT and not part.members.get("ConditionExpression")
            # A transaction has several parts and several rows, so match them by the key.
            is_its_row = all((part.attributes or {}).get(name) == value for name, value in row.key.items())
            if is_blind and is_its_row and (sign := _sign(call, part, row)):
                yield Check(OVERWRITTEN_ITEM, write, partial(_examine, call, write, row, sign))


def _sign(call: ExaminedCall, put: Access, row: Row) -> str | None:
    """Return a sign that a put is meant only to create its item, in words for the finding.

    Return None if there is none.
    """
    if call.usual.result.status == 201:
        return "the call responds with 201"
    # The other signs come from the writes of the same key that the code sends in any test.
    names = (row.item or {}).keys()
    for other in call.suite.writes_to(table_of(put).name, Action.PUT, Action.UPDATE):
        attributes = other.attributes or {}
        if not all(attributes.get(name) == value for name, value in row.key.items()):
            continue
        condition = str(other.members.get("ConditionExpression"))
        if other.action is Action.PUT and "attribute_not_exists" in condition and attributes.keys() == names:
            return "other code creates this item with a condition"
        if erased := updated_attributes(other, "SET", "ADD") - names:
            return f"that erases {min(erased)}, which other code writes"
    return None


def _examine(call: ExaminedCall, write: Request, row: Row, sign: str) -> Experiment:
    """Let caller B make the same call first, and see whether A's put replaces B's item without an error."""
    run = yield from call.run(Plan(second=Second("before")))
    second_put = run.find(write.address)
    if second_put is None or run.result.failed:
        return None
    # The key must come from an argument. A key from the clock or from a mocked generator would be new in production.
    key_text = str(list(untyped(row.key).values()))
    # An argument of one character would be part of the key by chance.
    is_key_from_arguments = any(
        len(each) > 1 and each in key_text for each in scalars(call.subject.arguments)
    )
    replaces = any(before.item and before.key == row.key for before, _ in second_put.changes.values())
    text = f"a second call with the same key replaced the item; {sign}"
    return Verdict(write, text, confirmed=False) if replaces and is_key_from_arguments else None


RULE: Final = Rule(
    checks,
    {
        OVERWRITTEN_ITEM: Explanation(
            "the item to create already exists",
            "PutItem replaces an existing item without an error.",
            fixes.CREATE_OR_UPDATE,
        )
    },
)
