"""Disturbances that change the pages of one read, and the experiments that the rules about pages share.

A cursor is ignored if no request continues at it, and the call does the same without it. Code that returns the cursor, keeps it,
or raises an error because of it does something else. `remainders.py` says when an ignored cursor is dropped for certain.
"""

from collections.abc import Generator, Iterator
from typing import Final

import attrs

from trinamo.access.pages import CURSORS, count_of, fixed_attributes, has_cursor, limits_ending_at, start_of
from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import ExaminedCall, Trial, Verdict
from trinamo.bugs.chaos.pages.fillers import Likeness, filler, varied
from trinamo.bugs.chaos.pages.ranges import cursor_attributes, made_up_item, reads_range
from trinamo.bugs.chaos.pages.remainders import graded_by_use
from trinamo.bugs.chaos.records.plans import Ask, Genuine, Perform, Plan, Steps
from trinamo.bugs.chaos.records.runs import Abandoned, Address, Answer, Request, Run, written
from trinamo.faults.behaviors import LIMIT_MAX, RequestBehavior
from trinamo.model.requests.errors import ApiError

REAL: Final = 0
"""Stands for the real items on a page of `Pages`. A number from 1 stands for a filler."""
SAME_PAGE_MAX: Final = 3  # a loop that forgets ExclusiveStartKey would otherwise never end
IGNORED: Final = "the call neither read the next page nor passed the cursor on"


def cursor_of(read: Request) -> object:
    """Return what a request for the next page would start with."""
    return read.response.get("NextToken") or read.response.get("LastEvaluatedKey")


def pages_of(address: Address, run: Run) -> list[Request]:
    """Return a read, the later requests of its site, and those from any line that continue at their cursors."""
    found: list[Request] = []
    for request in run.since(address):
        start = start_of(request.parameters)
        if request.site == address.site or (start and start in map(cursor_of, found)):
            found.append(request)
    return found


def first_pages(call: ExaminedCall) -> Iterator[Request]:
    """Yield one read of a range for each site, if possible one that has found items."""
    requests = call.usual.requests
    cursors = list(filter(None, map(cursor_of, requests)))
    for first in call.first_requests():
        # A comment in the user's code accepts that this read takes only one page.
        if RequestBehavior.SHORT_PAGES in first.sender.accepted:
            continue  # a range that always fits in one page has no empty pages either
        reads = [each for each in requests if each.site == first.site and reads_range(each)]
        # A read that starts at the cursor of another is no first page.
        reads = [each for each in reads if start_of(each.parameters) not in cursors]
        with_items = [each for each in reads if each.found]
        if with_items:
            yield with_items[0]
        elif reads and not call.suite.finds_items_like(reads[0]):  # otherwise another test shows more
            yield reads[0]


def own_items(read: Request) -> tuple[int]:
    """Return one page of a layout: the items that the read has found, or one filler if there are none."""
    return (REAL if read.found else 1,)


@attrs.frozen
class LastCursor(Genuine):
    """Gives the last page of the read at `address` a cursor, as DynamoDB may.

    The cursor is the database's own, so the database can check the request for the next page.
    """

    address: Address

    def respond(self, request: Request, run: Run) -> Steps:
        page, pages = (yield Perform()), pages_of(self.address, run)
        equal_requests = sum(each.parameters == request.parameters for each in pages)
        if isinstance(page, ApiError) or request not in pages or equal_requests > SAME_PAGE_MAX:
            return page
        return page | (yield from _cursor_after(request, page))


@attrs.frozen
class Pages:
    """Answers the read at `address`, and the requests that follow its cursors, with made-up pages.

    `layout` lists the items of each page. `((1, 2), (), (REAL,))` means two fillers, then an empty page, and then the real items.
    Each page but the last has a cursor. The cursors are the same in all layouts, so two layouts differ only in their items.
    """

    address: Address
    layout: tuple[tuple[int, ...], ...]
    likeness: Likeness = Likeness.OTHER_KEY

    def respond(self, request: Request, run: Run) -> Steps:
        # The first request builds all pages from its real response. The run's `memory` keeps them for the later requests.
        if request.address == self.address:
            request.answer = real = yield Perform()
            if isinstance(real, ApiError):
                return real
            cursor = yield from _cursor_after(request, real)
            run.memory["pages"] = list(self._pages(request, cursor))
        number = self._number(request, run)
        return (yield Perform()) if number is None else dict(run.memory["pages"][number])

    def served(self, run: Run) -> int | None:
        """Count the made-up pages that a run has read. Return None if it has read none, or has continued at another cursor."""
        numbers = {each: self._number(each, run) for each in pages_of(self.address, run)}
        if any(number is None and start_of(each.parameters) for each, number in numbers.items()):
            return None
        return len(set(numbers.values()) - {None}) or None

    def last_served(self, run: Run) -> Request:
        """Return the request for the last page that a run has read."""
        return max(pages_of(self.address, run), key=lambda each: self._number(each, run) or 0)

    def _number(self, request: Request, run: Run) -> int | None:
        """Return the position in the layout of the page that a request asks for, or None if it asks for none of them."""
        pages, start = run.memory.get("pages", ()), start_of(request.parameters)
        if pages and request.address == self.address:
            return 0
        # A request that starts at the cursor of one page asks for the page after it.
        return next(
            (at for at, page in enumerate(pages, 1) if start and start in map(page.get, CURSORS)), None
        )

    def _pages(self, read: Request, cursor: Tree) -> Iterator[Tree]:
        key, fixed = cursor_attributes(read), fixed_attributes(read.accesses[0])
        model = read.found[-1] if read.found else made_up_item(read)
        # The database gives no cursor for an empty range, so make one up.
        if not cursor:
            cursor = (
                {"NextToken": "page"}
                if read.operation == "ExecuteStatement"
                else {"LastEvaluatedKey": made_up_item(read)}
            )
        for at, numbers in enumerate(self.layout, 1):
            items: list[Tree] = []
            for number in numbers:
                items += read.found if number == REAL else [filler(model, number, self.likeness, key, fixed)]
            # A page has only the members of the real response, so a read that only counts gets no `Items`.
            members = {"Items": items, "Count": len(items), "ScannedCount": max(len(items), 1)}
            page = {
                name: members.get(name, value) for name, value in read.response.items() if name not in CURSORS
            }
            yield page | (_numbered(cursor, key[-1], at) if at < len(self.layout) else {})


def _numbered(cursor: Tree, attribute: str, number: int) -> Tree:
    """Return a variant of a cursor for the page `number`, so that the next request shows which page it asks for."""
    key, token = map(cursor.get, CURSORS)
    found: Tree = {"NextToken": f"{token}{number}"} if token else {}
    if key:
        found["LastEvaluatedKey"] = key | {attribute: varied(key[attribute], 1_000 + number)}
    return found


def _cursor_after(read: Request, page: Tree) -> Generator[Ask, Answer, Tree]:
    """Return the members of the database's cursor after a page. There are none if the page has read no item.

    A last page has no cursor. The database adds one if the read is repeated with a Limit that ends at the page's last item.
    """
    count = count_of(page)
    for limit in () if has_cursor(page) else limits_ending_at(page):
        limited = yield Ask(read.operation, read.parameters | {"Limit": limit})
        if not isinstance(limited, ApiError) and count_of(limited) >= count:
            page = limited
            break
    return {name: page[name] for name in CURSORS if page.get(name)}


def ignores_cursor(call: ExaminedCall, pages: Pages) -> Trial[bool]:
    """Whether the call stops before the last page, and does the same as if the range ended there."""
    served = pages.served((yield from call.run(Plan(pages))))
    if served is None or served == len(pages.layout):
        return False
    # Without the result, chaos cannot see a returned cursor. `resumed` has the sites that some test has continued at one.
    if not call.knows_results and served == 1 and pages.address.site in call.suite.resumed:
        return False  # some test has got the cursor, and has come back with it
    without_cursor = attrs.evolve(pages, layout=pages.layout[:served])
    return (yield from call.is_unnoticed(Plan(pages), Plan(without_cursor)))


def graded_by_cursor(call: ExaminedCall, verdict: Verdict, pages: Pages) -> Trial[Verdict]:
    """Lower the verdict on an ignored cursor to advice if the code may have kept that cursor."""
    run = yield from call.run(Plan(pages))
    return (yield from graded_by_use(call, verdict, Plan(pages), pages.last_served(run), "the cursor"))


def uses_later_items(call: ExaminedCall, read: Request) -> Trial[bool]:
    """Whether the call needs the items after a full first page.

    It gets the same items twice: split into 100 fillers and a second page, and all on one page. If it does less with the split
    pages, it has lost something. Code that wants only the first item, the top ten or an existence check does the same both
    times. The filler with the largest values is on the second page, so code that looks for a maximum does not.
    """
    first, rest = tuple(range(1, LIMIT_MAX + 1)), (REAL, LIMIT_MAX + 1)
    # Try each kind of filler, from exact copies to those with other values. The answer stays unclear if the call
    # rejects fillers in both layouts, or if a run is given up.
    is_unclear = False
    for likeness in Likeness:
        split, whole = (
            Plan(Pages(read.address, layout, likeness)) for layout in ((first, rest), (first + rest,))
        )
        try:
            split_run, whole_run = (yield from call.run(split)), (yield from call.run(whole))
        except Abandoned:  # it sends too many requests
            is_unclear = True
            break
        is_unclear |= split_run.result.failed and whole_run.result.failed
        if len(split_run.requests) > len(whole_run.requests):  # it continues until it has found what it needs
            return False
        collects_less = split_run.result.state_changes < whole_run.result.state_changes
        does_less = _work(split_run) < _work(whole_run) or collects_less
        # The text of an error may count the items, as in "too many values to unpack (expected 1, got 100)".
        raises_alike = bool(split_run.result.error) and split_run.result.ends_like(whole_run.result)
        if does_less or (not raises_alike and (yield from call.compare(split, whole))):
            return True
    # Its requests may fail for items that do not exist. So it is enough that it sends them.
    return is_unclear and (yield from acts_on_each_item(call, read))


def acts_on_each_item(call: ExaminedCall, read: Request) -> Trial[bool]:
    """Whether one more item on the page makes the call read or write more."""
    # Compare one page without the filler 1 and with it. In an empty range, the filler 2 stands in for the real items.
    first = REAL if read.found else 2
    fewer = call.usual if read.found else (yield from call.run(Plan(Pages(read.address, ((first,),)))))
    return _work((yield from call.run(Plan(Pages(read.address, ((first, 1),)))))) > _work(fewer)


def _work(run: Run) -> int:
    """Count the items and ranges that were asked for or written."""
    return sum(len(each.accesses) for each in run.requests)


def drains(run: Run, address: Address) -> bool:
    """Whether a call changes the items that it has read, and then reads from the start again."""
    requests = run.since(address)
    again = [at for at, each in enumerate(requests) if at and each.parameters == requests[0].parameters]
    return bool(again and written(requests[: again[0]]))
