"""Finds code that reads only the first page of a range, although it uses all items. One item in the test is enough, or none."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.chaos.fillers import Likeness
from trinamo.chaos.kinds import Explanation
from trinamo.chaos.paging import (
    IGNORED,
    REAL,
    Pages,
    acts_on_each_item,
    drains,
    first_pages,
    graded_by_growth,
    ignores_cursor,
    uses_later_items,
)
from trinamo.chaos.plans import Plan
from trinamo.chaos.results import Result
from trinamo.chaos.runs import (
    Request,
)
from trinamo.faults.behaviours import LIMIT_MAX, Behaviour


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in first_pages(call):
        if call.suite.is_proven(Behaviour.EMPTY_PAGES, read.site):
            continue
        is_long = (read.parameters.get("Limit") or LIMIT_MAX + 1) > LIMIT_MAX
        if is_long:
            yield Check(Behaviour.SHORT_PAGES, read, partial(_unread, call, read), ("unread", read.amount))
        elif read.found and _empty_fields(call.usual.result):
            yield Check(Behaviour.SHORT_PAGES, read, partial(_empty_cursor, call, read), "empty cursor")


def _unread(call: ExaminedCall, read: Request) -> Experiment:
    pages = Pages(read.address, ((REAL if read.found else 1,), ()))
    if not (yield from ignores_cursor(call, pages)):
        call.suite.attentive.add(read.site)
        return None
    if drains((yield from call.run(Plan(pages))), read.address):
        return None
    if call.knows_results:
        short = Pages(read.address, ((1,), ()))
        if len(read.found) > 1 and short.served((yield from call.run(Plan(short)))) == 2:
            return None  # it continues until it has enough items
        if not (yield from uses_later_items(call, read)):
            return None
        is_certain = True
    else:
        longer = yield from call.compare(Plan(Pages(read.address, ((REAL, 1),))))
        is_certain = bool(longer.tables) or (yield from acts_on_each_item(call, read))
        if not (is_certain or longer) or not (read.found or (yield from acts_on_each_item(call, read))):
            return None
    verdict = Verdict(read, f"the page had a cursor, and {IGNORED}", is_certain and bool(read.found))
    return graded_by_growth(call, verdict)


def _empty_cursor(call: ExaminedCall, read: Request) -> Experiment:
    """A small Limit is correct, unless the result has a field beside its list that stays empty after a full page."""
    pages = Pages(read.address, (tuple(range(1, read.parameters["Limit"] + 1)), (REAL,)), Likeness.COPY)
    full = (yield from call.run(Plan(pages))).result
    names = _empty_fields(full)
    if (
        full.failed
        or names != _empty_fields(call.usual.result)
        or not (yield from ignores_cursor(call, pages))
    ):
        return None
    if not (yield from call.compare(Plan(pages))):
        return None  # the list is not the page
    return Verdict(
        read, f"a full page had a cursor, but {names[0]} in the result stayed empty", confirmed=False
    )


def _empty_fields(result: Result) -> list[str]:
    maps = [result.value, *result.value.values()] if isinstance(result.value, dict) else []
    pages = (each for each in maps if isinstance(each, dict) and list in map(type, each.values()))
    return [name for page in pages for name, value in page.items() if value is None]


RULE: Final = Rule(
    checks,
    {
        Behaviour.SHORT_PAGES: Explanation(
            "a result has more than one page",
            "DynamoDB ends a page after 1 MB of items. Tables in tests are rarely that large.",
            "Repeat the request with ExclusiveStartKey until the response has no LastEvaluatedKey, or use a paginator.",
        ),
    },
)
