"""Finds a loop over pages that asks for the next page wrongly, or that loses a page."""

from collections.abc import Iterator
from functools import partial
from itertools import pairwise
from typing import Final

from trinamo.access.pages import changed_member, start_of
from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.chaos.facts import shortened
from trinamo.chaos.fillers import Likeness
from trinamo.chaos.paging import REAL, LastCursor, Pages, cursor_of, first_pages, ignores_cursor, pages_of
from trinamo.chaos.plans import Plan
from trinamo.chaos.runs import (
    Request,
    rejected_sites,
    written,
)
from trinamo.faults.behaviours import LOOP_LIMIT_MIN, Behaviour


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in first_pages(call):
        if read.found or read.response.get("ScannedCount"):
            situation = "loop", read.amount, min(len(pages_of(read.address, call.usual)), 2)
            yield Check(Behaviour.SHORT_PAGES, read, partial(_examine, call, read), situation)
        else:
            yield Check(Behaviour.SHORT_PAGES, read, partial(_without_items, call, read), "empty loop")


def _without_items(call: ExaminedCall, read: Request) -> Experiment:
    """The cursor is made up, and the range may always stay small, so this is advice."""
    pages = pages_of(read.address, (yield from call.run(Plan(Pages(read.address, ((), ()))))))
    if len(pages) <= len(pages_of(read.address, call.usual)) or pages[1].error:
        return None
    mistake = _mistake(pages[0], pages[1], is_extra=not written(call.usual.requests))
    return Verdict(pages[1], f"a page had a cursor, and {mistake}", confirmed=False) if mistake else None


def _examine(call: ExaminedCall, read: Request) -> Experiment:
    plan = Plan(LastCursor(read.address))
    run = yield from call.run(plan)
    pages, compared = pages_of(read.address, run), (call.usual, run)
    has_more = len(pages) > len(pages_of(read.address, call.usual))
    for page, later in pairwise(pages):
        is_extra = has_more and not run.before(later.address)[-1].wrote
        mistake = _mistake(page, later, is_extra=is_extra)
        if mistake and later.site not in rejected_sites(call.usual.requests):
            return Verdict(later, f"a page had a cursor, and {mistake}", compared=compared)
    if call.crashes(run):
        return Verdict(
            read, f"a page had a cursor, and the call {shortened(run.result.text)}", compared=compared
        )
    starts = [start_of(each.parameters) for each in pages]
    is_followed = any(cursor_of(each) in starts for each in pages if cursor_of(each))
    may_stop_early = (read.parameters.get("Limit") or LOOP_LIMIT_MIN) < LOOP_LIMIT_MIN
    if not is_followed or may_stop_early or not read.found:
        return None
    if not call.knows_results and (yield from call.compare(plan)):
        # A test may count the pages. It then also notices an empty first page.
        is_certain = not (yield from call.compare(Plan(Pages(read.address, ((), (REAL,))))))
        return Verdict(
            read, "an empty last page changed the outcome, so earlier pages are lost", is_certain, compared
        )
    return (yield from _lost_page(call, read))


def _mistake(page: Request, later: Request, *, is_extra: bool) -> str | None:
    """Say how a later request fails to continue a page. It `is_extra` if only the cursor, and no write, has caused it."""
    before, after, cursor = page.parameters, later.parameters, cursor_of(page)
    if later.error and later.error.code == "ValidationException" and start_of(after):
        return f"the request with that cursor was rejected: {later.error.message}"
    if cursor and start_of(after) == cursor and (member := changed_member(before, after)):
        return f"the request for the next page had a different {member}"
    return (
        "the next request asked for the same page again" if cursor and after == before and is_extra else None
    )


def _lost_page(call: ExaminedCall, read: Request) -> Experiment:
    """Divide the same items in two ways. Both have three pages, so that the code may count them."""
    for likeness in Likeness.OTHER_KEY, Likeness.COPY:
        early = Pages(read.address, ((1, 2), (3,), (4,)), likeness)
        late = Pages(read.address, ((1,), (2,), (3, 4)), likeness)
        one, other = (yield from call.run(Plan(early))), (yield from call.run(Plan(late)))
        if one.result.failed or other.result.failed:
            continue
        served = early.served(one)
        if served is None or served != late.served(other):
            return None
        differs = bool((yield from call.compare(Plan(early), Plan(late))))
        if served == 3:
            text = "the same items in pages of other sizes gave another outcome, so a page is lost"
            return Verdict(read, text) if differs else None
        may_differ = differs or not (call.knows_results or read.parameters.get("Limit"))
        if may_differ and (yield from ignores_cursor(call, early)):
            return Verdict(
                read, f"the call read {served} of 3 pages, and did not pass the cursor on", differs
            )
        return None
    return None


RULE: Final = Rule(checks)
