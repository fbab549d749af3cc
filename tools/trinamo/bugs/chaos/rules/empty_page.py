"""Finds code that takes an empty page for the end of a read with a filter.

DynamoDB applies a filter after it has read a page, so a page can have a cursor and no items. The rule puts two such pages
before the real items, and then finds out why the code has not reached them. A line of code in a docstring shows the bug that
its function reports.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.pages.growth import graded_as_unread, graded_by_growth
from trinamo.bugs.chaos.pages.paging import (
    IGNORED,
    REAL,
    Pages,
    first_pages,
    graded_by_cursor,
    ignores_cursor,
    own_items,
    uses_later_items,
)
from trinamo.bugs.chaos.pages.ranges import is_filtered
from trinamo.bugs.chaos.records.facts import shortened
from trinamo.bugs.chaos.records.plans import Plan
from trinamo.bugs.chaos.records.runs import Request
from trinamo.faults.behaviors import RequestBehavior

_EMPTY: Final = "a page had no items and a cursor"


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in first_pages(call):
        if is_filtered(read):
            yield Check(RequestBehavior.EMPTY_PAGES, read, partial(_examine, call, read), read.amount)


def _examine(call: ExaminedCall, read: Request) -> Experiment:
    """Move the items to the third page, and choose the verdict by what the call does then.

    In the layout of `Pages`, each tuple is one page, and `REAL` stands for the items that the read has found.
    """
    pages = Pages(read.address, ((), (), (REAL,)))
    if not (yield from ignores_cursor(call, pages)):
        return (yield from _crash(call, read, pages))
    # The code has stopped at an empty page. Does it follow the cursor of a page with items?
    with_items = Pages(read.address, (own_items(read), ()))
    # `served` counts the pages that the call has read.
    if with_items.served((yield from call.run(Plan(with_items)))) == 2:
        return (yield from _stopped_loop(call, read, pages))
    if not call.knows_results and read.found and not (yield from ignores_cursor(call, with_items)):
        return None  # the test has noticed the cursor
    # The code never follows a cursor. `graded_by_cursor` lowers the verdict to advice if the code may have stored
    # that cursor. Without a Limit, the bug needs 1 MB of items, so `graded_as_unread` also lowers it unless the
    # test has that many.
    if read.parameters.get("Limit"):
        verdict = yield from _limit_before_filter(call, read, pages)
        return (yield from graded_by_cursor(call, verdict, pages))
    verdict = yield from _single_page(call, read, pages)
    return graded_as_unread((yield from graded_by_cursor(call, verdict, pages)))


def _crash(call: ExaminedCall, read: Request, pages: Pages) -> Experiment:
    """The code expects an item on each page that has a cursor.

    if "LastEvaluatedKey" in page: last = page["Items"][-1]
    """
    run = yield from call.run(Plan(pages))
    if pages.served(run) != 1 or not call.crashes(run):
        return None
    return Verdict(read, f"{_EMPTY}, and the call {shortened(run.result.text)}", compared=(call.usual, run))


def _stopped_loop(call: ExaminedCall, read: Request, pages: Pages) -> Trial[Verdict]:
    """The code follows the cursor of a page with items, so it wants all pages. Where the cursor went does not matter.

    if not page["Items"] or "LastEvaluatedKey" not in page: break
    """
    run = yield from call.run(Plan(pages))
    return Verdict(read, f"{_EMPTY}, and the loop over the pages stopped there", compared=(call.usual, run))


def _limit_before_filter(call: ExaminedCall, read: Request, pages: Pages) -> Trial[Verdict]:
    """A few items are enough for this bug, so the growth of the range does not matter.

    table.query(**orders, FilterExpression=Attr("open").eq(True), Limit=1)["Items"]
    """
    run = yield from call.run(Plan(pages))
    text = f"Limit={read.parameters['Limit']} counts items before the filter, so {_EMPTY}; {IGNORED}"
    # Without the call's result, chaos cannot see whether the call returns the cursor, so the verdict is then advice.
    return Verdict(read, text, call.knows_results, (call.usual, run))


def _single_page(call: ExaminedCall, read: Request, pages: Pages) -> Trial[Verdict]:
    """The matching item may come after the first 1 MB.

    table.scan(FilterExpression=Attr("email").eq(email))["Items"]
    """
    run, is_certain = (yield from call.run(Plan(pages))), call.knows_results
    # One value of a GSI's key often stands for one item, and then it never has 1 MB.
    if is_certain and read.operation == "Query" and read.accesses[0].index:
        is_certain = yield from uses_later_items(call, read)
    return graded_by_growth(call, Verdict(read, f"{_EMPTY}; {IGNORED}", is_certain, (call.usual, run)))


RULE: Final = Rule(
    checks,
    {
        RequestBehavior.EMPTY_PAGES: Explanation(
            "a page is empty although more items follow",
            "DynamoDB applies a filter after it has read the page, so a page can be empty.",
            "Continue until the response has no LastEvaluatedKey, even if a page has no items.",
            for_partiql=(
                "DynamoDB applies the WHERE after it has read the page, so a page can be empty.",
                "Continue until the response has no NextToken, even if a page has no items.",
            ),
        ),
    },
)
