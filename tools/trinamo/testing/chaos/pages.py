"""Finds code that drops a cursor, or continues at it wrongly. One item in the test is enough.

Each verdict compares two repeats that differ in one thing, so the code may have any form:

1. A cursor is *ignored* if no request continues at it, and the call does the same without it. Code that returns the cursor,
   keeps it, or raises an error because of it does something else.
2. That is a bug if the read has a filter, which can leave a page empty. Without a filter it is a bug only if the call uses more
   than the first `LIMIT_MAX` items. So the first item, the top ten and an existence check are correct.
3. A loop over pages is wrong if the same items in other pages give another outcome.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import pairwise
from typing import Final

import attrs

from trinamo.access.accesses import table_of
from trinamo.access.pages import (
    fixed_attributes,
    has_cursor,
    has_filter,
    reads_one_item,
    start_of,
)
from trinamo.chaos.behaviours import LIMIT_MAX, LOOP_LIMIT_MIN, Behaviour
from trinamo.chaos.fillers import Likeness, filler
from trinamo.server.layers.chaos.engine import Tree
from trinamo.server.layers.chaos.pages import items_in
from trinamo.server.layers.chaos.verdicts import (
    cursor_of,
    drains,
    empty_page_text,
    has_read_a_page,
    is_index_lookup,
    work,
    wrong_next_page,
)
from trinamo.testing.chaos.callers import Abandoned
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.page_layers import LastCursor, Script, pages_at
from trinamo.testing.chaos.probes import alike, crash_of, differ
from trinamo.testing.chaos.repeats import Repeat, Repeater, Scenario
from trinamo.testing.chaos.trial import Sent

_KINDS: Final = (Behaviour.SHORT_PAGES, Behaviour.EMPTY_PAGES)
_CURSOR_NAME: Final = re.compile(
    r"cursor|^next(_?(page|token|key))*$|page_?token|^last_?\w*key$|has_?(more|next)", re.IGNORECASE
)


def examine(call: Repeater) -> Iterator[Discovery]:
    allowed = {kind: [sent.place for sent in call.places(kind)] for kind in _KINDS}
    requests = call.usual.sent
    cursors = list(
        filter(None, map(cursor_of, requests))
    )  # a later page belongs to the read that it continues
    for place in dict.fromkeys(place for places in allowed.values() for place in places):
        reads = [sent for sent in requests if sent.place == place and _may_have_pages(call, sent)]
        reads = [sent for sent in reads if start_of(sent.call.parameters) not in cursors]
        # Who accepts short pages says that the result is small.
        if not reads or any(Behaviour.SHORT_PAGES in line.accepted for line in place.lines):
            continue
        first = next((sent for sent in reads if items_in(sent.response)), reads[0])
        with suppress(Abandoned):
            if found := _Read(call, first, {kind for kind in _KINDS if place in allowed[kind]}).examine():
                yield found


def _may_have_pages(call: Repeater, sent: Sent) -> bool:
    if not has_read_a_page(sent):
        return False
    part = sent.accesses[0]
    return not reads_one_item(part, call.stage.wait(call.stage.journal.schema_of, table_of(part)))


class _Read:
    """The examination of one Query, Scan or SELECT, which has read at least one item."""

    def __init__(self, call: Repeater, sent: Sent, kinds: set[str]) -> None:
        self._call = call
        self._sent = sent
        self._kinds = kinds
        self._items = items_in(sent.response)
        self._limit = sent.call.parameters.get("Limit")
        self._with_cursor = Scenario(layer=LastCursor(call.stage, sent.place))
        self._model: Tree = {}

    def examine(self) -> Discovery | None:
        """Raises `Abandoned`."""
        cut = self._call.repeat(self._with_cursor)
        pages = pages_at(self._sent.place, cut.sent)
        self._model = next((each.response for each in pages if has_cursor(each.response)), {})
        if not self._model:
            return None
        starts = [start_of(each.call.parameters) for each in pages]
        is_followed = any(cursor_of(each) in starts for each in pages if cursor_of(each))
        if self._shows(Behaviour.SHORT_PAGES) and (found := self._wrong_request()):
            return found
        may_be_empty = has_filter(self._sent.call.parameters) and self._shows(Behaviour.EMPTY_PAGES)
        if may_be_empty and (found := self._stop_at_empty_page()):
            return found
        if not self._items or not self._shows(Behaviour.SHORT_PAGES):
            return None
        if is_followed:
            return self._wrong_loop() if (self._limit or LOOP_LIMIT_MIN) >= LOOP_LIMIT_MIN else None
        return self._unread_page() if (self._limit or LIMIT_MAX + 1) > LIMIT_MAX else self._empty_cursor()

    def _shows(self, kind: str) -> bool:
        self._call.stage.shown |= {str(kind)} & self._kinds
        return kind in self._kinds

    # -- the request for the next page ------------------------------------------------------------------------

    def _wrong_request(self) -> Discovery | None:
        call = self._call
        if found := call.verdict(self._judge_requests, self._with_cursor):
            return found
        if crash := crash_of(call, self._with_cursor):
            return self._found(
                Behaviour.SHORT_PAGES, self._with_cursor, f"the page had a cursor, and the call {crash}"
            )
        return None

    def _judge_requests(self, cut: Repeat) -> Discovery | None:
        pages, usual = (pages_at(self._sent.place, each.sent) for each in (cut, self._call.usual))
        for earlier, later in pairwise(pages):
            is_extra = len(pages) > len(usual) and not cut.sent[cut.sent.index(later) - 1].wrote
            if text := wrong_next_page(earlier, later, is_extra=is_extra):
                return self._call.discovery(Behaviour.SHORT_PAGES, cut, later, text)
        return None

    # -- cursors that are ignored -----------------------------------------------------------------------------

    def _stop_at_empty_page(self) -> Discovery | None:
        script = self._script([], [], self._items)
        scenario = Scenario(layer=script)
        if not self._ignores_cursor(script):
            crash = (
                crash_of(self._call, scenario)
                if script.served(self._call.repeat(scenario).sent) == 1
                else None
            )
            text = f"a page had no items and a cursor, and the call {crash}"
            return self._found(Behaviour.EMPTY_PAGES, scenario, text) if crash else None
        text = f"{empty_page_text(self._sent)}; the call did not read on, and did not pass the cursor on"
        is_certain = not is_index_lookup(self._sent) or bool(self._items and self._unread_page())
        return self._found(Behaviour.EMPTY_PAGES, scenario, text, confirmed=is_certain)

    def _unread_page(self) -> Discovery | None:
        call = self._call
        without = Scenario(layer=LastCursor(call.stage, self._sent.place, tells=False))
        without = without if has_cursor(self._sent.response) else Scenario()
        is_draining = drains(self._sent, call.usual.sent)
        if is_draining or not alike(call, self._with_cursor, without) or not self._uses_later_items():
            return None
        text = "the page had a cursor; the call did not read on, and did not pass the cursor on"
        return self._found(Behaviour.SHORT_PAGES, self._with_cursor, text, shows_outcomes=False)

    def _empty_cursor(self) -> Discovery | None:
        """A small Limit is correct, unless the result has a field for the cursor that stays empty after a full page."""
        if not self._empty_fields(self._call.usual):
            return None
        script = self._script(self._fillers(self._limit or 1, Likeness.COPY), self._items)
        scenario = Scenario(layer=script)
        full = self._call.repeat(scenario)
        names = self._empty_fields(full)
        if not names or full.ending.failed or not self._ignores_cursor(script):
            return None
        text = f"a full page had a cursor, but {names[0]} in the result said that there is no next page"
        return self._found(Behaviour.SHORT_PAGES, scenario, text, confirmed=False, shows_outcomes=False)

    def _empty_fields(self, repeat: Repeat) -> list[str]:
        """Return the fields of a result that are named like a cursor, unless one of them is set."""
        fields = [
            (name, value)
            for path, value in repeat.results
            for name in path
            if _CURSOR_NAME.search(name) and name not in self._items[-1]
        ]
        return (
            [name for name, _ in fields] if all(value in ("None", "False", "") for _, value in fields) else []
        )

    def _uses_later_items(self) -> bool:
        """Whether the call loses something if the first page has only fillers. The last filler is the largest."""
        call, is_unclear = self._call, False
        for likeness in Likeness:
            *first, last = self._fillers(LIMIT_MAX + 1, likeness)
            rest = [*self._items, last]
            split, whole = (Scenario(layer=self._script(*each)) for each in ([first, rest], [first + rest]))
            try:
                one, other = call.repeat(split), call.repeat(whole)
            except Abandoned:  # it sends too many requests
                is_unclear = True
                break
            is_unclear |= one.ending.failed and other.ending.failed
            if len(one.sent) > len(other.sent):  # it reads on until it has found what it needs
                return False
            if work(one.sent) < work(other.sent) or one.kept < other.kept or differ(call, split, whole):
                return True
        if not is_unclear:
            return False
        # Its requests fail for items that do not exist. So it is enough that it sends them.
        longer = self._script([*self._items, *self._fillers(1, Likeness.OTHER_KEY)])
        return work(call.repeat(Scenario(layer=longer)).sent) > work(call.usual.sent)

    def _ignores_cursor(self, script: Script) -> bool:
        scenario = Scenario(layer=script)
        served = script.served(self._call.repeat(scenario).sent)
        if served is None or served == len(script.pages):
            return False
        return alike(self._call, scenario, Scenario(layer=script.cut(served)))

    # -- loops ------------------------------------------------------------------------------------------------

    def _wrong_loop(self) -> Discovery | None:
        """Both scripts have three pages, so that code may count them."""
        call = self._call
        for likeness in Likeness.OTHER_KEY, Likeness.COPY:
            items = [*self._fillers(3, likeness), self._items[-1]]
            scripts = (
                self._script(items[:2], items[2:3], items[3:]),
                self._script(items[:1], items[1:2], items[2:]),
            )
            early, late = (Scenario(layer=each) for each in scripts)
            if call.repeat(early).ending.failed or call.repeat(late).ending.failed:
                continue
            served = [each.served(call.repeat(Scenario(layer=each)).sent) for each in scripts]
            if None in served or not differ(call, early, late):
                return None
            if served == [3, 3]:
                text = (
                    "the same items, split into three pages of different sizes, gave a different outcome, so a "
                    "page is lost"
                )
            elif served[0] == served[1] and all(map(self._ignores_cursor, scripts)):
                text = f"the call read {served[0]} of 3 pages, and did not pass the cursor on"
            else:
                return None
            return self._found(Behaviour.SHORT_PAGES, late, text, shows_outcomes=False)
        return None

    def _script(self, *pages: Sequence[Tree]) -> Script:
        return Script(self._call.stage, self._call.usual.sent.index(self._sent), self._model, pages)

    def _fillers(self, count: int, likeness: Likeness) -> list[Tree]:
        key, fixed = self._model.get("LastEvaluatedKey", ()), fixed_attributes(self._sent.accesses[0])
        make = partial(filler, self._items[-1], likeness=likeness, key=key, fixed=fixed)
        return [make(number) for number in range(1, count + 1)]

    def _found(
        self, kind: str, scenario: Scenario, text: str, *, confirmed: bool = True, shows_outcomes: bool = True
    ) -> Discovery:
        """Outcomes with fillers would only puzzle the reader."""
        found = self._call.discovery(kind, self._call.repeat(scenario), self._sent, text, confirmed=confirmed)
        is_telling = shows_outcomes and found.expected != found.actual
        return found if is_telling else attrs.evolve(found, expected=(), actual=())
