"""Finds code that drops a cursor, or continues at it wrongly. One item in the test is enough.

1. The whole page first gets a cursor. If the test then fails although the code does not read on, the code has passed the cursor on.
2. A cursor is dropped if no request continues at it, and the source does not show that it is passed on.
3. That is a bug if the read has a filter, which can leave a page empty, or if the code uses more than its first items.
"""

import re
from collections.abc import Callable, Hashable, Sequence
from typing import Final

import attrs
import orjson

from trinamo.access.pages import CURSORS, fixed_attributes, has_cursor, has_filter, start_of
from trinamo.chaos.behaviours import LIMIT_MAX, LOOP_LIMIT_MIN, PAGES, Behaviour
from trinamo.chaos.fillers import Likeness, filler
from trinamo.cli.run.chaos.cases import Case, Family, Inquiry, amount
from trinamo.cli.run.chaos.recorder import Turn
from trinamo.cli.run.chaos.traces import Address, Sent, Trace
from trinamo.findings.model import Finding, Location
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.engine import Tree
from trinamo.server.layers.chaos.pages import items_in, made_up_cursor, page_with, with_cursor
from trinamo.server.layers.chaos.verdicts import (
    cursor_of,
    drains,
    empty_page_text,
    has_read_a_page,
    is_index_lookup,
    work,
    wrong_next_page,
)

_CURSOR: Final = re.compile(
    r"cursor|token|last_?\w*key|start_?key|paginat|has_?(more|next)|next_?(page|key)|\bnext\b(?!\()|\blek\b|truncated",
    re.IGNORECASE,
)
_FIRST_ITEMS: Final = re.compile(
    r"\[0\]|\.at\(0\)|\.get\(0\)|(\[\w+\]|\(\w+,\))\s*=[^=]|findFirst|slice\(0|\[:\w+\]"
)
_EXISTENCE: Final = re.compile(
    r"(length|count|len\(.*\))[^\n;]{0,8}(>|>=|[!=]==?)\s*[01]\b|isEmpty|\bif\b.*(length|count)\)",
    re.IGNORECASE,
)

Filler = Callable[[int], Tree]
Layout = Callable[[list[Tree], Filler], Sequence[Sequence[Tree]]]
"""Divides the items of a real page, and fillers, into pages."""


@attrs.frozen
class _LastCursor:
    """Gives a last page the engine's own cursor, so that the engine checks the next request."""

    target: Address

    async def answer(self, turn: Turn) -> bytes | ApiError:
        if not turn.is_hit:
            return await turn.handle(turn.request)
        page = await turn.engine.perform_part(turn.request.parameters)
        longer = page if has_cursor(page) else await with_cursor(turn.engine, page)
        turn.trace.note = "the page had a cursor" if longer else ""
        return orjson.dumps(page | {name: longer[name] for name in CURSORS if longer and name in longer})


@attrs.frozen
class _Script:
    """Responds with made-up pages, which have made-up cursors. The last one ends where the real page ends."""

    target: Address
    layout: Layout

    async def answer(self, turn: Turn) -> bytes | ApiError:
        hit, start = turn.trace.hit, start_of(turn.request.parameters)
        assert hit is not None
        served = [each for each in (hit, *turn.trace.after(hit)) if isinstance(each.answer, bytes)]
        if not turn.is_hit and not (start and start in map(cursor_of, served)):
            return await turn.handle(turn.request)
        first = attrs.evolve(turn, request=hit.request).engine
        real = await first.perform_part(hit.parameters)
        model = real if has_cursor(real) else await with_cursor(first, real) or {}
        items, key = items_in(real), model.get("LastEvaluatedKey", ())
        fixed = fixed_attributes(hit.accesses[0])
        pages = self.layout(
            items, lambda number: filler((items or [{}])[-1], number, Likeness.OTHER_KEY, key, fixed)
        )
        cursors = [made_up_cursor(model, number) for number in range(len(pages) - 1)]
        number = next((at + 1 for at, each in enumerate(cursors) if start in each.values()), 0)
        if not model or not (number or turn.is_hit):
            return await turn.handle(turn.request)
        turn.trace.note = "the pages were made up"
        ends: list[Tree] = [*cursors, {name: real[name] for name in CURSORS if name in real}]
        return orjson.dumps(page_with(model, pages[number]) | ends[number])


def _situation(case: Case) -> Hashable:
    sent = case.sent
    if (
        not has_read_a_page(sent)
        or sent.has_one_item
        or start_of(sent.parameters)
        or sent.address.ordinal > 1
    ):
        return None
    limit = sent.parameters.get("Limit") or LIMIT_MAX + 1
    return (
        None
        if limit < LOOP_LIMIT_MIN and not has_filter(sent.parameters)
        else (amount(len(items_in(sent.response))),)
    )


def _inquire(case: Case) -> Inquiry:
    cut = yield _LastCursor(case.sent.address)
    if not cut.note:
        return None
    if Behaviour.SHORT_PAGES in case.kinds and (found := _wrong_request(case, cut)):
        return found
    pages = _pages(cut)
    if len(pages) > 1:
        is_own_loop = pages[1].address.call == case.sent.address.call
        return (yield from _examine_loop(case, cut)) if is_own_loop else None
    if cut.failed or drains(case.sent, case.call_in(case.usual)):
        return None
    dropped = case.suite.sources.dropped_at(case.lines, _CURSOR)
    is_resumed = any(
        start_of(each.parameters)
        for trace, each in case.suite.by_site[case.sent.site]
        if case.lines or trace is case.usual
    )
    if not dropped or is_resumed:
        return None
    return (yield from _examine_drop(case, dropped if isinstance(dropped, Location) else None))


def _examine_loop(case: Case, cut: Trace) -> Inquiry:
    sent = case.sent
    count, limit = len(items_in(sent.response)), sent.parameters.get("Limit") or LOOP_LIMIT_MIN
    if has_filter(sent.parameters) and Behaviour.EMPTY_PAGES in case.kinds and count:
        empty = yield _Script(sent.address, lambda items, _: [[], items])
        if empty.note and len(_pages(empty)) == 1:
            return case.found(
                Behaviour.EMPTY_PAGES,
                "the code continues at a cursor, but stopped at a page that had no items",
            )
    if Behaviour.SHORT_PAGES not in case.kinds or limit < LOOP_LIMIT_MIN or not count:
        return None
    if harm := case.harm(cut):
        return case.found(
            Behaviour.SHORT_PAGES,
            f"the code read a last page that had no items, and {harm}, so it loses earlier pages",
        )
    if count > 1:
        split = yield _Script(
            sent.address, lambda items, _: [each for each in (items[:1], items[1:2], items[2:]) if each]
        )
        if split.note and (harm := case.harm(split)):
            return case.found(
                Behaviour.SHORT_PAGES, f"the same items came in {min(count, 3)} pages, and {harm}"
            )
    if count < 3 and not _writes_later(case):  # requests for fillers could fail and end the loop
        longer = yield _Script(sent.address, lambda items, more: [items, [more(1)], [more(2)]])
        if longer.note and len(_pages(longer)) == 2 and "Limit" not in sent.parameters:
            return case.found(Behaviour.SHORT_PAGES, "the code read only 2 of 3 pages", confirmed=False)
    return None


def _examine_drop(case: Case, line: Location | None) -> Inquiry:
    """`line` drops the cursor. Without it the source is unknown, and only a failed test shows that the cursor is not passed on."""
    sent, limit = case.sent, case.sent.parameters.get("Limit")
    is_short = limit is not None and limit <= LIMIT_MAX
    advice = None
    if has_filter(sent.parameters) and Behaviour.EMPTY_PAGES in case.kinds:
        empty = yield _Script(sent.address, lambda items, _: [[], items])
        if not empty.note or len(_pages(empty)) > 1:  # it reads on until it has found what it needs
            return None
        text = f"{empty_page_text(sent)}; {_ignored(case, line, empty)}"
        # A caller may well want only the first page of a function that returns pages.
        is_sender = line is not None and not case.suite.sources.mentions(case.lines, _CURSOR)
        is_certain = not is_index_lookup(sent) and (is_sender or not is_short or limit == 1)
        if line is not None or case.harm(empty):
            advice = case.found(Behaviour.EMPTY_PAGES, text, confirmed=is_certain)
    if (
        (advice and advice.confirmed)
        or is_short
        or Behaviour.SHORT_PAGES not in case.kinds
        or not items_in(sent.response)
    ):
        return advice
    found: Finding | None = yield from _examine_unread_items(case, line)
    return found or advice


def _examine_unread_items(case: Case, line: Location | None) -> Inquiry:
    sent, sources = case.sent, case.suite.sources
    count = len(items_in(sent.response))
    callers = case.lines[: case.lines.index(line) + 1] if line else ()
    takes_first = sources.mentions(callers, _FIRST_ITEMS)
    if count > 1:
        short = yield _Script(sent.address, lambda items, _: [items[: count // 2], items[count // 2 :]])
        if not short.note or len(_pages(short)) > 1:
            return None
        if case.harm(short):
            text = f"the page had {count // 2} of {count} items and a cursor; {_ignored(case, line, short)}"
            return case.found(Behaviour.SHORT_PAGES, text, confirmed=not takes_first)
    longer = yield _Script(sent.address, lambda items, more: [[*items, more(1)]])
    text = f"the page had a cursor; {_ignored(case, line)}"
    if case.knows_calls and work(case.call_in(longer)) > work(case.call_in(case.usual)):
        return case.found(
            Behaviour.SHORT_PAGES,
            f"{text}, although it sends a request for every item",
            confirmed=not takes_first,
        )
    if case.harm(longer):
        return case.found(
            Behaviour.SHORT_PAGES,
            f"{text}, although one more item changes the outcome",
            confirmed=line is not None and not takes_first,
        )
    if line is None or takes_first or sources.mentions(callers, _EXISTENCE):
        return None
    return case.found(Behaviour.SHORT_PAGES, text, confirmed=False)


def _ignored(case: Case, line: Location | None, trace: Trace | None = None) -> str:
    if line is None:
        return f"the {case.sent.request.operation} was not continued" + (
            f", and {case.harm(trace)}" if trace else ""
        )
    return f"the call did not read the next page, and the code at {line} does not pass the cursor on"


def _wrong_request(case: Case, cut: Trace) -> Finding | None:
    hit, has_written = cut.hit, False
    assert hit is not None
    for later in (each for each in cut.after(hit) if each.address.call == hit.address.call):
        usual, has_written = case.usual.find(later.address), has_written or later.wrote
        if usual is not None and usual.is_refused:  # the test sends a bad cursor on purpose
            continue
        if text := wrong_next_page(hit, later, is_extra=usual is None and not has_written):
            return case.found(Behaviour.SHORT_PAGES, text, blamed=later)
        if start_of(later.parameters) == cursor_of(hit):
            break
    return None


def _pages(trace: Trace) -> list[Sent]:
    """Return the disturbed read, and the requests that continue it. Some code makes its own cursor from the last item."""
    assert trace.hit is not None
    pages = [trace.hit]
    for sent in trace.after(trace.hit):
        start, is_same_site = start_of(sent.parameters), sent.address[:2] == trace.hit.address[:2]
        if is_same_site and not start:
            break
        if start and (is_same_site or start == cursor_of(pages[-1])):
            pages.append(sent)
    return pages


def _writes_later(case: Case) -> bool:
    call = case.call_in(case.usual)
    return any(each.wrote for each in call[call.index(case.sent) :])


FAMILY: Final = Family(frozenset(PAGES), _situation, _inquire)
