"""Finds a write that depends on an empty result of a GSI, although no test has an item in that range.

    if not table.query(IndexName="by_email", ...)["Items"]: table.put_item(Item=user)

stale_read.py needs an item that the GSI can miss. Without one, this rule answers the read with a filler. If the call then
stops writing, it uses the GSI as a check. That is advice, because no run has shown a wrong outcome.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.chaos.pages.paging import Pages
from trinamo.chaos.pages.ranges import reads_range
from trinamo.chaos.records.plans import Plan
from trinamo.chaos.records.runs import Request, written
from trinamo.faults.behaviours import Behaviour


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in call.first_requests():
        index = read.schema and read.schema.indexes.get(read.accesses[0].index or "")
        # `finds_items_like` says whether such a read finds items in any test that chaos examines.
        is_always_empty = reads_range(read) and not (read.found or call.suite.finds_items_like(read))
        if index and index.is_global and is_always_empty and written(call.usual.since(read.address)):
            # The situation "made-up item" keeps this check apart from that of stale_read.py, which has the same
            # kind and site.
            yield Check(Behaviour.INDEX_LAG, read, partial(_examine, call, read), "made-up item")


def _examine(call: ExaminedCall, read: Request) -> Experiment:
    run = yield from call.run(Plan(Pages(read.address, ((1,),))))  # one page with one filler
    # A crash on a made-up item proves nothing. A call that still writes does not use the GSI as a check.
    if call.crashes(run) or not all(each.is_read for each in run.since(read.address)):
        return None
    writes = [each.sender for each in call.usual.since(read.address) if each.wrote]
    text = "the call writes only if the GSI has no item, but the GSI can miss an item that was just written"
    return Verdict(read, text, confirmed=False, origin=read, related=writes)


RULE: Final = Rule(checks)
