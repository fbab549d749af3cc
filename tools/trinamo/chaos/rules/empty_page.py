"""Finds code that takes an empty page for the end of a read with a filter."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.chaos.facts import shortened
from trinamo.chaos.kinds import Explanation
from trinamo.chaos.paging import (
    IGNORED,
    REAL,
    Pages,
    first_pages,
    graded_by_growth,
    ignores_cursor,
    uses_later_items,
)
from trinamo.chaos.plans import Plan
from trinamo.chaos.ranges import is_filtered
from trinamo.chaos.runs import (
    Request,
)
from trinamo.faults.behaviours import Behaviour


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in first_pages(call):
        if is_filtered(read):
            yield Check(Behaviour.EMPTY_PAGES, read, partial(_examine, call, read), read.amount)


def _examine(call: ExaminedCall, read: Request) -> Experiment:
    pages, limit = Pages(read.address, ((), (), (REAL,))), read.parameters.get("Limit")
    run = yield from call.run(Plan(pages))
    text, compared = "a page had no items and a cursor", (call.usual, run)
    if not (yield from ignores_cursor(call, pages)):
        crashes = pages.served(run) == 1 and call.crashes(run)
        return (
            Verdict(read, f"{text}, and the call {shortened(run.result.text)}", compared=compared)
            if crashes
            else None
        )
    with_items = Pages(read.address, ((REAL if read.found else 1,), ()))
    if with_items.served((yield from call.run(Plan(with_items)))) == 2:
        return Verdict(read, f"{text}, and the loop over the pages stopped there", compared=compared)
    if not call.knows_results and read.found and not (yield from ignores_cursor(call, with_items)):
        return None  # the test has noticed the cursor
    is_certain = call.knows_results or bool((yield from call.compare(Plan(pages))).tables)
    if limit:
        text = f"Limit={limit} counts items before the filter, so {text}; {IGNORED}"
        return Verdict(read, text, is_certain, compared)
    # One value of a GSI's key often stands for one item, and then it never has 1 MB.
    if is_certain and read.operation == "Query" and read.accesses[0].index:
        is_certain = yield from uses_later_items(call, read)
    return graded_by_growth(call, Verdict(read, f"{text}; {IGNORED}", is_certain, compared))


RULE: Final = Rule(
    checks,
    {
        Behaviour.EMPTY_PAGES: Explanation(
            "a page is empty although more items follow",
            "DynamoDB applies a filter after it has read the page, so a page can be empty.",
            "Continue until the response has no LastEvaluatedKey, even if a page has no items.",
        ),
    },
)
