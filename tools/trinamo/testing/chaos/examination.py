"""Examines the chosen calls of one test while that test runs again.

The repeats of a call are made at its entry, before its first line. So they see the mocks, variables and frozen time that the call
itself sees. Afterwards the test goes on as if nothing had happened.
"""

import inspect
import threading
import warnings
from collections import Counter
from collections.abc import Callable, Hashable, Iterator
from contextlib import suppress
from itertools import islice, product
from types import FrameType
from typing import Final, NamedTuple

import trio

from trinamo.access.accesses import Action
from trinamo.chaos.behaviours import Behaviour
from trinamo.chaos.reports import RACE
from trinamo.server.layers.chaos.journal import ItemId
from trinamo.testing.chaos import batches, expiry, failures, pages, races, stale_data
from trinamo.testing.chaos.callers import Abandoned
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.invocations import Invocation
from trinamo.testing.chaos.repeats import Repeater, Stage, items_of
from trinamo.testing.chaos.selection import Choice
from trinamo.testing.chaos.trial import Sent, Trial, shape_of
from trinamo.testing.stacks import Line

TRIES_MAX: Final = 4  # of the calls that one line of a test makes
PAIRS_MAX: Final = 4  # that are tried for one call, besides the call with itself
RECORDS_MAX: Final = 200


class Record(NamedTuple):
    """A call that has written, and can be the second caller of a race. `start` is the journal's epoch and position before it."""

    invocation: Invocation
    start: tuple[int, int]
    items: set[ItemId]
    written: set[ItemId]
    shape: Hashable
    sites: set[tuple[Line, ...]]
    is_exposed: bool
    """Whether it writes after a read."""


class Partners:
    """The calls of all tests, by their shapes, and the pairs that have raced."""

    def __init__(self) -> None:
        self.records: dict[Hashable, Record] = {}
        self.raced: set[Hashable] = set()

    def add(self, record: Record) -> None:
        self.records.pop(record.shape, None)
        self.records[record.shape] = record
        if len(self.records) > RECORDS_MAX:
            del self.records[next(iter(self.records))]


class Examination:
    """`usual` watches the test's own requests. `now` reads its time, and `on_call` is called before each examined call."""

    def __init__(
        self,
        stage: Stage,
        choice: Choice,
        usual: Trial,
        partners: Partners,
        now: Callable[[], float],
        on_call: Callable[[], None],
    ) -> None:
        self.discoveries: list[tuple[Hashable, Discovery]] = []
        """Each with the shape of its call."""
        self.calls = 0
        self.sites: set[tuple[Line, ...]] = set()
        self.skipped: Counter[str] = Counter()
        self._error: Exception | None = None
        self._stage = stage
        self._choice = choice
        self._usual = usual
        self._partners = partners
        self._now = now
        self._on_call = on_call
        self._lock = threading.Lock()
        self._tries: Counter[Hashable] = Counter()
        self._done: set[Hashable] = set()
        self._failed: dict[Hashable, str] = {}
        self._entered: list[tuple[FrameType, Invocation, tuple[int, int]]] = []
        self._own: set[Invocation] = set()

    def on_entry(self, frame: FrameType) -> None:
        stack = self._stage.calls.sources.stack(frame)
        if stack.entry is not frame or not stack.under_test or stack.in_trigger:
            return
        if self._lock.acquire(blocking=False):  # otherwise the test has threads of its own
            try:
                self._enter(
                    frame, Invocation(frame, stack.lines[1:], self._modules, self._stage.calls.sources)
                )
            except Exception as error:  # noqa: BLE001  # it must not look like an error of the code under test
                self._error = error
            finally:
                self._lock.release()

    @property
    def _modules(self) -> list[object]:
        return list(self._choice.modules.values())

    def finish(self) -> None:
        """Record the last calls, and count the chosen ones that were not examined."""
        if self._error is not None:
            self.skipped["error"] += 1
            warnings.warn(f"chaos could not examine a call: {self._error!r}", RuntimeWarning, stacklevel=1)
        self._record_calls()
        # A GSI that is used as a guard also allows a race. That is one bug with one fix.
        lagging = {
            each.lines[0]
            for _, each in self.discoveries
            if each.kind == Behaviour.INDEX_LAG and each.confirmed
        }
        self.discoveries = [
            (shape, each)
            for shape, each in self.discoveries
            if each.kind != RACE or lagging.isdisjoint(each.related)
        ]
        for name, shapes in self._choice.paths.items():
            if missing := sum((name, shape) not in self._done for shape in shapes):
                self.skipped[self._failed.get(name, "different")] += missing

    def _enter(self, frame: FrameType, invocation: Invocation) -> None:
        journal = self._stage.journal
        self._record_calls()
        self._entered.append((frame, invocation, (journal.epoch, len(journal.entries))))
        name = tuple(line for line in invocation.outer if line.in_test), invocation.code
        shapes = {each for each in self._choice.paths.get(name, ()) if (name, each) not in self._done}
        if not shapes or self._tries[name] >= TRIES_MAX:
            return
        self._tries[name] += 1
        if invocation.code.co_flags & inspect.CO_COROUTINE and trio.lowlevel.in_trio_run():
            self._failed[name] = "entry"
            return
        self._on_call()
        call = Repeater(self._stage, invocation, max(map(len, shapes)), self._now())
        try:
            if (shape := shape_of(call.usual.sent)) in shapes:
                self._done.add((name, shape))
                self._examine(call, shape)
        except Abandoned as reason:
            self._failed[name] = str(reason)
        finally:
            self._usual.waiting.resume()

    def _examine(self, call: Repeater, shape: Hashable) -> None:
        self.calls += 1
        proven, sites = self._stage.proven, {sent.site for sent in call.usual.sent}
        self.sites |= sites
        self.discoveries += [(shape, found) for (_, site), found in proven.items() if site in sites]
        for each in (
            pages.examine,
            batches.examine,
            expiry.examine,
            stale_data.examine,
            failures.examine,
            self._race,
        ):
            with suppress(Abandoned):
                for found in each(call):
                    self.discoveries.append((shape, found))
                    if found.confirmed:
                        proven[found.kind, tuple(line for line in found.lines if not line.in_test)] = found

    def _race(self, call: Repeater) -> Iterator[Discovery]:
        if RACE not in self._stage.kinds:
            return
        own = self._record_of(call.invocation, (0, 0), call.usual.sent)
        yield from races.examine(call, own.invocation, own.invocation)
        if not own.written and (position := self._before_refusal(call)) is not None:
            yield from races.examine(call, own.invocation, own.invocation, position)
        for first, second, position in islice(self._new_pairs(own, call.usual.sent), PAIRS_MAX):
            yield from races.examine(call, first.invocation, second.invocation, position)

    def _before_refusal(self, call: Repeater) -> int | None:
        """Return the position before the write that may be why a call refuses, such as the one that reaches a limit."""
        ending, entries = call.usual.ending, self._stage.journal.entries
        if not (ending.failed or ending.is_empty):
            return None
        responses = [(sent, sent.response) for sent in call.usual.sent]
        tables = {
            sent.accesses[0].table for sent, found in responses if found.get("Item") or found.get("Count")
        }
        found = (at for at, entry in enumerate(entries) if any(id_.table in tables for id_ in entry.before))
        return max(found, default=None)

    def _new_pairs(self, own: Record, requests: list[Sent]) -> Iterator[tuple[Record, Record, int | None]]:
        """Yield the first and second callers that have not raced yet, each with the position from which they begin."""
        ranges = {part.table for sent in requests for part in sent.accesses if part.action is Action.SELECT}
        for other in reversed(self._partners.records.values()):
            is_near = other.invocation in self._own and other.start[0] == self._stage.journal.epoch
            overlaps = other.written & own.items or own.written & other.items
            if not (overlaps or (is_near and any(id_.table in ranges for id_ in other.written))):
                continue
            # The earlier call may be why this one refuses, or may have passed a check that it would now fail.
            positions = [other.start[1]] * is_near + [None] * bool(own.written)
            for position, (first, second) in product(positions, [(own, other), (other, own)]):
                may_write = first.is_exposed or (first is own and not own.written and position is not None)
                pair = first.shape, second.shape, is_near, position is None
                is_proven = any((RACE, site) in self._stage.proven for site in first.sites)
                if may_write and not is_proven and pair not in self._partners.raced:
                    self._partners.raced.add(pair)
                    yield first, second, position

    def _record_calls(self) -> None:
        for frame, invocation, start in self._entered:
            visit = self._usual.visits.get(frame)
            if visit is not None and visit.written:
                requests = [sent for sent in self._usual.sent if sent.visit is visit]
                self._partners.add(self._record_of(invocation, start, requests))
                self._own.add(invocation)
        self._entered.clear()

    def _record_of(self, invocation: Invocation, start: tuple[int, int], requests: list[Sent]) -> Record:
        journal, writes = self._stage.journal, [sent for sent in requests if sent.wrote]
        items, written = items_of(journal, requests), items_of(journal, writes)
        sites, is_exposed = {sent.site for sent in writes}, bool(races.boundaries(requests))
        return Record(invocation, start, items, written, shape_of(requests), sites, is_exposed)
