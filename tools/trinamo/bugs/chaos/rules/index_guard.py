"""Finds a write that depends on an empty result of a GSI, although no test has an item in that range.

    if not table.query(IndexName="by_email", ...)["Items"]: table.put_item(Item=user)

stale_read.py needs an item that the GSI can miss. Without one, this rule answers the read with a filler. If the call then
stops writing, it uses the GSI as a check. That is advice, because no run has shown a wrong outcome.

A call whose transaction also checks a marker item is correct. Its read of the GSI only saves a failed transaction.
"""

from collections.abc import Iterator
from functools import partial
from itertools import product
from typing import Final

from trinamo.access.accesses import Access, Action
from trinamo.access.operations import Trait, row_of
from trinamo.access.statements import attributes_of
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.pages.paging import Pages
from trinamo.bugs.chaos.pages.ranges import covers, made_up_item, reads_range
from trinamo.bugs.chaos.records.arguments import scalars
from trinamo.bugs.chaos.records.plans import Plan
from trinamo.bugs.chaos.records.runs import Request, items_written
from trinamo.faults.behaviors import RequestBehavior


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in call.first_requests():
        index = read.schema and read.schema.indexes.get(read.accesses[0].index or "")
        # `finds_items_like` says whether such a read finds items in any test that chaos examines.
        is_always_empty = reads_range(read) and not (read.found or call.suite.finds_items_like(read))
        writes = [each for each in call.usual.since(read.address) if each.wrote]
        if index and index.is_global and is_always_empty and writes:
            # The situation "made-up item" keeps this check apart from that of stale_read.py, which has the same
            # kind and site.
            yield Check(RequestBehavior.INDEX_LAG, read, partial(_examine, call, read), "made-up item")


def writes_a_marker(call: ExaminedCall, plan: Plan, read: Request) -> Trial[bool]:
    """Whether a later transaction has a condition on a separate item that stands for the value which `read` has looked up.

    The key of that item contains the value. Or it is a hash of the value: neither random, nor made of another argument.
    """
    later = (each for each in (yield from call.run(plan, 0)).since(read.address) if each.wrote)
    transactions = [each for each in later if Trait.TRANSACTION in row_of(each.operation).traits]
    if not transactions or read.schema is None:
        return False
    steady_keys = {id_.id for id_ in items_written((yield from call.run(plan, 1)).requests)}
    item = made_up_item(read)
    values = _texts([item[name] for name in read.schema.partition_key(read.accesses[0].index) or ()])
    arguments = _texts(call.subject.arguments)
    for write in transactions:
        for part, (id_, (row, _)) in product(
            filter(_claims_or_limits, write.accesses), write.changes.items()
        ):
            attributes = attributes_of(part)
            is_of_part = id_.table == part.table and row.key.items() <= attributes.items()
            if is_of_part and id_.id in steady_keys and not covers(read, dict(attributes)):
                key = " ".join(_texts(row.key))
                may_be_hash = part.action is Action.PUT and not any(each in key for each in arguments)
                if may_be_hash or any(each in key for each in values):
                    return True
    return False


def _claims_or_limits(part: Access) -> bool:
    """Whether a write needs its item to be new, or updates it under a condition on a value, as for a counter's limit."""
    condition = str(part.members.get("ConditionExpression"))
    return "attribute_not_exists" in condition or (part.action is Action.UPDATE and ":" in condition)


def _texts(value: object) -> set[str]:
    return {each.casefold() for each in scalars(value)}


def _examine(call: ExaminedCall, read: Request) -> Experiment:
    if (yield from writes_a_marker(call, Plan(), read)):
        return None
    run = yield from call.run(Plan(Pages(read.address, ((1,),))))  # one page with one filler
    # A crash on a made-up item proves nothing. A call that still writes does not use the GSI as a check.
    if call.crashes(run) or not all(each.is_read for each in run.since(read.address)):
        return None
    writes = [each.sender for each in call.usual.since(read.address) if each.wrote]
    text = "the call writes only if the GSI has no item, but the GSI can miss an item that was just written"
    return Verdict(read, text, confirmed=False, origin=read, related=writes)


RULE: Final = Rule(checks)
