"""Finds a loop over pages that asks for the next page wrongly, or that loses a page.

The tables of tests fit in one page, so the code for the second page has often never run. The rule gives the last page a
cursor, and checks the request that follows. If the code follows cursors, the rule then spreads made-up items (fillers) over
three pages in two ways, which must give the same outcome. A line of code in a docstring shows the bug that its function finds.
"""

from collections.abc import Iterator
from functools import partial
from itertools import pairwise
from typing import Final

from trinamo.access.pages import changed_member, start_of
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.pages.fillers import Likeness
from trinamo.bugs.chaos.pages.growth import graded_by_growth
from trinamo.bugs.chaos.pages.paging import (
    REAL,
    LastCursor,
    Pages,
    cursor_of,
    first_pages,
    graded_by_cursor,
    ignores_cursor,
    pages_of,
)
from trinamo.bugs.chaos.records.facts import shortened
from trinamo.bugs.chaos.records.plans import Plan
from trinamo.bugs.chaos.records.runs import Request, Run, rejected_sites, written
from trinamo.faults.behaviors import LOOP_LIMIT_MIN, RequestBehavior


def checks(call: ExaminedCall) -> Iterator[Check]:
    """Yield a check for the first page of each range.

    `ScannedCount` shows items that a filter has dropped. A situation tells apart the calls with more data, and
    those that already read a second page.
    """
    for read in first_pages(call):
        if read.found or read.response.get("ScannedCount"):
            situation = "loop", read.amount, min(len(pages_of(read.address, call.usual)), 2)
            yield Check(RequestBehavior.SHORT_PAGES, read, partial(_examine, call, read), situation)
        else:
            yield Check(RequestBehavior.SHORT_PAGES, read, partial(_without_items, call, read), "empty loop")


def _without_items(call: ExaminedCall, read: Request) -> Experiment:
    """Give a read of an empty range two empty pages, and check the request for the second one.

    The cursor is made up, and the range may always stay small, so this is advice.
    """
    pages = pages_of(read.address, (yield from call.run(Plan(Pages(read.address, ((), ()))))))
    usual_pages = pages_of(read.address, call.usual)
    if len(pages) <= len(usual_pages) or pages[1].error:
        return None
    is_extra = _starts_there_more_often(pages[1], pages, usual_pages) and not written(call.usual.requests)
    mistake = _mistake(pages[0], pages[1], is_extra=is_extra)
    return Verdict(pages[1], f"a page had a cursor, and {mistake}", confirmed=False) if mistake else None


def _examine(call: ExaminedCall, read: Request) -> Experiment:
    """Give the last page a cursor, as DynamoDB may."""
    run = yield from call.run(Plan(LastCursor(read.address)))
    if verdict := _wrong_request(call, read, run) or _crash(call, read, run):
        return verdict
    if not _wants_all_pages(read, run):
        return None
    # A rerun of a whole test may fail on any filler, so it first gets an experiment without fillers.
    if not call.knows_results and (verdict := (yield from _only_last_page(call, read))):
        return verdict
    return (yield from _lost_page(call, read))


def _wrong_request(call: ExaminedCall, read: Request, run: Run) -> Verdict | None:
    """The request for the next page does not continue the first one.

    page = table.query(**orders, ExclusiveStartKey=cursor)  # the first request also had a filter
    """
    pages, usual_pages = pages_of(read.address, run), pages_of(read.address, call.usual)
    for page, later in pairwise(pages):
        has_more = len(pages) > len(usual_pages) and _starts_there_more_often(later, pages, usual_pages)
        # Code may rightly read the same page again after a write, such as a loop that deletes what it has read.
        is_extra = has_more and not run.before(later.address)[-1].wrote
        mistake = _mistake(page, later, is_extra=is_extra)
        # A site that is rejected in the usual run too does not fail because of the cursor.
        if mistake and later.site not in rejected_sites(call.usual.requests):
            return Verdict(later, f"a page had a cursor, and {mistake}", compared=(call.usual, run))
    return None


def _starts_there_more_often(read: Request, pages: list[Request], usual: list[Request]) -> bool:
    """Whether more of `pages` start where `read` does than of `usual`, the pages of the usual run.

    A repeated request alone is no bug, because two correct loops over one range may run at once:

    await Promise.all([allOrders(), allOrders()])
    """
    start = start_of(read.parameters)
    now, before = ([start_of(each.parameters) for each in reads] for reads in (pages, usual))
    return now.count(start) > before.count(start)


def _mistake(page: Request, later: Request, *, is_extra: bool) -> str | None:
    """Say how a later request fails to continue a page. It `is_extra` if only the cursor, and no write, has caused it."""
    before, after, cursor = page.parameters, later.parameters, cursor_of(page)
    if later.error and later.error.code == "ValidationException" and start_of(after):
        return f"the request with that cursor was rejected: {later.error.message}"
    if not cursor:
        return None
    if start_of(after) == cursor and (member := changed_member(before, after)):
        return f"the request for the next page had a different {member}"
    if after == before and is_extra:
        return "the next request asked for the same page again"
    return None


def _crash(call: ExaminedCall, read: Request, run: Run) -> Verdict | None:
    """No test has run the code for the second page.

    table.query(**orders, StartKey=cursor)  # the SDK rejects this name
    """
    if not call.crashes(run):
        return None
    text = f"a page had a cursor, and the call {shortened(run.result.text)}"
    return Verdict(read, text, compared=(call.usual, run))


def _wants_all_pages(read: Request, run: Run) -> bool:
    """Whether the call follows a cursor. With a small Limit, it may only be filling one page for its caller."""
    pages = pages_of(read.address, run)
    starts = [start_of(each.parameters) for each in pages]
    is_followed = any(cursor_of(each) in starts for each in pages if cursor_of(each))
    has_small_limit = (read.parameters.get("Limit") or LOOP_LIMIT_MIN) < LOOP_LIMIT_MIN
    return is_followed and bool(read.found) and not has_small_limit


def _only_last_page(call: ExaminedCall, read: Request) -> Experiment:
    """Find a lost page without fillers: an empty last page must change nothing.

    This is for a rerun of a whole test, whose assertions may fail on any filler.

    items = page["Items"]  # in a loop, in place of +=
    """
    plan = Plan(LastCursor(read.address))
    if not (yield from call.compare(plan)):
        return None
    # A test may count the pages. It then also notices an empty first page.
    counts_pages = bool((yield from call.compare(Plan(Pages(read.address, ((), (REAL,)))))))
    text = "an empty last page changed the outcome, so earlier pages are lost"
    return Verdict(read, text, not counts_pages, (call.usual, (yield from call.run(plan))))


def _lost_page(call: ExaminedCall, read: Request) -> Experiment:
    """Divide the same items in two ways. Both have three pages, so that the code may count them."""
    # First try fillers with their own keys, and then exact copies of a real item. In a layout, each tuple is a
    # page, and each number is a filler.
    for likeness in Likeness.OTHER_KEY, Likeness.COPY:
        early = Pages(read.address, ((1, 2), (3,), (4,)), likeness)
        late = Pages(read.address, ((1,), (2,), (3, 4)), likeness)
        early_run, late_run = (yield from call.run(Plan(early))), (yield from call.run(Plan(late)))
        if early_run.result.failed or late_run.result.failed:
            continue  # the code rejects these fillers
        # `served` counts the pages that the call has read. The outcomes are comparable only if both runs have read equally many.
        served = early.served(early_run)
        if served is None or served != late.served(late_run):
            return None
        differs = bool((yield from call.compare(Plan(early), Plan(late))))
        if served < len(early.layout):
            return (yield from _stopped_early(call, read, early, served, loses_items=differs))
        text = "the same items in pages of other sizes gave another outcome, so a page is lost"
        return Verdict(read, text) if differs else None
    return None


def _stopped_early(
    call: ExaminedCall, read: Request, pages: Pages, served: int, *, loses_items: bool
) -> Experiment:
    """The code reads a fixed number of pages.

    if "LastEvaluatedKey" in page: ...  # in place of while
    """
    # Without the call's result, lost items may not show in the outcome. That gets advice, unless a Limit suggests
    # that the call wants only some items.
    may_lose_unseen = not call.knows_results and not read.parameters.get("Limit")
    if not (loses_items or may_lose_unseen) or not (yield from ignores_cursor(call, pages)):
        return None
    text = f"the call read {served} of {len(pages.layout)} pages, and did not pass the cursor on"
    # Lower the verdict to advice if the range is unlikely to get so large, or if the code may have stored the cursor.
    verdict = graded_by_growth(call, Verdict(read, text, loses_items), served)
    return (yield from graded_by_cursor(call, verdict, pages))


RULE: Final = Rule(checks)
