"""Finds code that reads only the first page of a range, although it needs all items.

The rule gives the page a cursor. If the code ignores it, made-up items (fillers) show whether later items would change the
outcome. So one item in the test is enough, or even none. A line of code in a docstring shows what its function looks for.

A cursor is *ignored* if no request continues at it, and the call does the same without it. That is a bug if the read has a
filter, or if items after the first 100 change the outcome. It is confirmed only if the code never took the cursor
(`pages/remainders.py`), and one of these holds too:

* The read has both a `Limit` and a filter.
* The code follows a cursor but stops early, it adds items to the range, and fewer than 10,000 of them fill a page.
* The test's own items fill 1 MB, or its SELECT lists more than the ten keys that a page reads.
"""

from collections.abc import Iterator
from enum import Enum, auto
from functools import partial
from typing import Final

from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.pages.fillers import Likeness
from trinamo.bugs.chaos.pages.growth import graded_as_unread, graded_by_growth
from trinamo.bugs.chaos.pages.key_lists import has_unread_keys
from trinamo.bugs.chaos.pages.paging import (
    IGNORED,
    REAL,
    Pages,
    acts_on_each_item,
    cursor_of,
    drains,
    first_pages,
    graded_by_cursor,
    ignores_cursor,
    own_items,
    uses_later_items,
)
from trinamo.bugs.chaos.records.plans import Plan
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Request
from trinamo.faults.behaviors import LIMIT_MAX, RequestBehavior


class _Need(Enum):
    """Whether a call needs the items after the first page."""

    NONE = auto()
    LIKELY = auto()
    CERTAIN = auto()


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in first_pages(call):
        # empty_page.py has already reported this read.
        if call.suite.has_wrong_outcome(RequestBehavior.EMPTY_PAGES, read.site):
            continue  # one loop fixes both
        # A small Limit is usually intended. It is no excuse if the page has ended because a SELECT lists too many keys.
        if has_unread_keys(read) or not _has_small_limit(read):
            situation = "unread", read.amount, bool(cursor_of(read))
            yield Check(RequestBehavior.SHORT_PAGES, read, partial(_unread, call, read), situation)
        elif read.found and _empty_fields(call.usual.result):
            yield Check(RequestBehavior.SHORT_PAGES, read, partial(_empty_cursor, call, read), "empty cursor")


def _has_small_limit(read: Request) -> bool:
    """Whether a read asks only for the top items, or for one page of a list."""
    return 0 < (read.parameters.get("Limit") or 0) <= LIMIT_MAX


def _unread(call: ExaminedCall, read: Request) -> Experiment:
    """The call ignores the cursor, although it needs the later items.

    return sum(each["price"] for each in table.query(**orders)["Items"])
    """
    # Each tuple of a layout is a page. It has `REAL` for the real items, and a number for each filler.
    pages = Pages(read.address, (own_items(read), ()))
    if not (yield from ignores_cursor(call, pages)):
        # This call handles the cursor. If another call through the same helper drops it, the helper is not to blame.
        call.suite.reading_remainders.add(read.site)
        return None
    # A call that changes the items and then reads from the start again needs no cursor.
    if drains((yield from call.run(Plan(pages))), read.address):
        return None
    judge = _need_in_the_result if call.knows_results else _need_in_the_requests
    need = yield from judge(call, read)
    if need is _Need.NONE:
        return None
    # Without a real item to imitate, a filler has only keys, and shows little.
    is_certain = need is _Need.CERTAIN and bool(read.found)
    # Three steps may lower the verdict to advice: the range is unlikely to fill a page, the code may have stored
    # the cursor, or no test has filled a page.
    verdict = graded_by_growth(call, Verdict(read, f"the page had a cursor, and {IGNORED}", is_certain))
    return graded_as_unread((yield from graded_by_cursor(call, verdict, pages)))


def _need_in_the_result(call: ExaminedCall, read: Request) -> Trial[_Need]:
    """Judge a call whose result chaos can see, by what more items do to that result."""
    if (yield from _reads_until_it_has_enough(call, read)):
        return _Need.NONE
    return _Need.CERTAIN if (yield from uses_later_items(call, read)) else _Need.NONE


def _reads_until_it_has_enough(call: ExaminedCall, read: Request) -> Trial[bool]:
    """The call stops only because the test's items are enough.

    while len(items) < 2 and "LastEvaluatedKey" in page: ...
    """
    if len(read.found) <= 1:
        return False
    short = Pages(read.address, ((1,), ()))
    # With only one item on the first page, such a call reads both pages.
    return short.served((yield from call.run(Plan(short)))) == 2


def _need_in_the_requests(call: ExaminedCall, read: Request) -> Trial[_Need]:
    """Judge a rerun, which has no result, by what one more item does to the requests and to the test."""
    difference = yield from call.compare(Plan(Pages(read.address, ((REAL, 1),))))
    if read.found and difference.tables:
        return _Need.CERTAIN
    if (yield from acts_on_each_item(call, read)):
        return _Need.CERTAIN
    return _Need.LIKELY if read.found and difference else _Need.NONE


def _empty_cursor(call: ExaminedCall, read: Request) -> Experiment:
    """A small Limit is correct, unless the result has a field beside its list that stays empty after a full page.

    return {"items": page["Items"], "next": page.get("NextToken")}  # a Query has a LastEvaluatedKey
    """
    pages = Pages(read.address, (tuple(range(1, read.parameters["Limit"] + 1)), (REAL,)), Likeness.COPY)
    full = (yield from call.run(Plan(pages))).result
    names = _empty_fields(full)
    stays_empty = not full.failed and names == _empty_fields(call.usual.result)
    if not stays_empty or not (yield from ignores_cursor(call, pages)):
        return None
    if not (yield from call.compare(Plan(pages))):
        return None  # the list is not the page
    text = f"a full page had a cursor, but {names[0]} in the result stayed empty"
    return Verdict(read, text, confirmed=False)


def _empty_fields(result: Result) -> list[str]:
    """Return the fields that are null beside a list, in the result or in one of its members, such as an HTTP body."""
    if not isinstance(result.value, dict):
        return []
    maps = [each for each in (result.value, *result.value.values()) if isinstance(each, dict)]
    pages = [each for each in maps if list in map(type, each.values())]
    return [name for page in pages for name, value in page.items() if value is None]


RULE: Final = Rule(
    checks,
    {
        RequestBehavior.SHORT_PAGES: Explanation(
            "a result has more than one page",
            "DynamoDB ends a page after 1 MB of items. Tables in tests are rarely that large.",
            "Repeat the request with ExclusiveStartKey until the response has no LastEvaluatedKey, or use a paginator.",
            for_partiql=(
                "DynamoDB ends a page of a SELECT after 10 keys, or after 1 MB of items.",
                "Repeat the statement with NextToken until the response has no NextToken.",
            ),
        ),
    },
)
