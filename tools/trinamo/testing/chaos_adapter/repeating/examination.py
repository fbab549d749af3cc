"""Offers the chosen calls of one test to the engine while that test runs again, and makes the calls that the engine orders.

The repeats of a call are made at its entry, before its first line. So they see the mocks, variables and frozen time that the call
itself sees. Afterwards the test goes on as if nothing had happened.

`on_entry` gets each call of the test. Every call is saved, because it may be a partner of a later one. For
a chosen call, `_examine` opens a `Session` of the engine, and waits until that ends. Meanwhile the session calls
`_make_call` for each repeat, and `answer` gives it the requests of the repeats.
"""

import threading
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Hashable, Iterator, Sequence
from contextlib import AbstractContextManager, closing, contextmanager
from functools import partial
from pathlib import Path
from types import FrameType
from typing import Any, Final, NamedTuple

import attrs
import trio

from trinamo.access.operations import changes_tables
from trinamo.bugs.chaos.experiments import Partner, Subject
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Abandoned, Request, Run, path_of
from trinamo.bugs.chaos.suite import Suite
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.repeats.journal import Journal
from trinamo.server.repeats.sessions import Order, Session, uncounted
from trinamo.testing.callers.senders import Calls, SdkCall
from trinamo.testing.callers.stacks import Stack
from trinamo.testing.chaos_adapter.calls.arguments import as_json, opened_batches
from trinamo.testing.chaos_adapter.calls.endings import Endings
from trinamo.testing.chaos_adapter.calls.invocations import (
    ASGI_ENTRY,
    Invocation,
    responds_to_asgi_client,
)
from trinamo.testing.chaos_adapter.calls.selection import Choice
from trinamo.testing.chaos_adapter.calls.visits import Name, Visits, is_about_items, sender_of
from trinamo.testing.chaos_adapter.isolation.gate import Gate
from trinamo.testing.chaos_adapter.isolation.leaks import Leaks
from trinamo.testing.chaos_adapter.isolation.services import Services
from trinamo.testing.chaos_adapter.repeating.callers import RepeatCaller
from trinamo.testing.chaos_adapter.timing.skipped_time import SkippedTime
from trinamo.testing.chaos_adapter.timing.watchdog import REPEAT_MAX_S, Watchdog
from trinamo.testing.side_effects.watch import SideEffects, Stops

TRIES_MAX: Final = 20
"""How many entries are tried for one chosen call. A call's `Name` counts only earlier calls that have sent requests. So in a
loop, the calls without requests have the same name as the next call with requests, and only a control run tells them apart."""
RECORDS_MAX: Final = 200  # partners of one test


class CallRecord(NamedTuple):
    """An earlier call of the test, which can be a caller of a race.

    `position` is the length of the journal when the call began. The engine undoes the later writes to start a race from there.
    That is possible only within the same `epoch`, which ends when a table changes.
    """

    invocation: Invocation
    epoch: int
    position: int
    requests: Sequence[Request] = ()


@attrs.frozen
class ChaosProcess:
    """What the tests of one process share. `wait` runs a coroutine function in the cluster's thread."""

    suite: Suite
    calls: Calls
    effects: SideEffects
    gate: Gate
    watchdog: Watchdog
    wait: Callable[..., Any]
    without_kinesis: Callable[[], AbstractContextManager[None]]
    leaks: Leaks = attrs.Factory(Leaks)

    @contextmanager
    def repeating(self) -> Iterator[None]:
        """Repeat a call in this block. From now on, the watch stops the effects that could send what a repeat has buffered."""
        if (watch := self.effects.watch) is not None and watch.stops is Stops.NOTHING:
            watch.stops = Stops.FLUSHES
        # From now on, any buffer may hold the data of repeats, so the gate is strict too.
        self.gate.history.has_repeated = True
        self.effects.follow_open_files()
        self.watchdog.restart(REPEAT_MAX_S)
        try:
            yield
        finally:
            self.watchdog.restart()

    def begin_repeat(self, order: Order) -> None:
        """Tell the gate if the repeat gets made-up input, and give the repeat its own time limit."""
        self.gate.history.has_made_up |= order.is_made_up
        self.watchdog.restart(REPEAT_MAX_S)


class Examination:
    """One run of a test in which its chosen calls are repeated.

    `subject` has the test and its kinds. `on_pause` is called before and after the test waits for the repeats of a call. It
    keeps that time off the journal's clock, by which the test's earlier writes would grow too old for a stale read.
    """

    def __init__(
        self,
        process: ChaosProcess,
        subject: Subject,
        choice: Choice,
        journal: Journal,
        on_pause: Callable[[], None],
    ) -> None:
        self.journal = journal
        self.folder: Path | None = None
        """The test's temporary folder, once its fixtures exist."""
        self.table_creators: Collection[str] = ()
        """The names of the functions that have created a table. With an empty cache, they would try that again."""
        self.visits = Visits(journal)
        self.examined: set[Name] = set()
        self._process = process
        self._subject = subject
        self._choice = choice
        self._calls = choice.calls
        """The chosen calls by their names, each with its requests in the ordinary run."""
        self._on_pause = on_pause
        self._lock = threading.Lock()
        self._tries: Counter[Name] = Counter()
        self._entered: dict[FrameType, CallRecord] = {}
        """The calls since the last `_record_calls`. At its entry, it is not yet known whether a call writes."""
        self._records: dict[Hashable, CallRecord] = {}
        """The latest call of each path that writes."""
        self._endings = Endings(process.suite)
        self._session: Session | None = None
        """It is set while the engine examines a call."""
        self._run = 0
        """The number of the engine's present run. Both callers of a race have the same one."""
        self._time = SkippedTime()
        self._control = Run()
        """The first control run of the latest session."""
        self._rejects_table_changes = False
        """True while a call is examined that has set up a table. If it does so again, no undo could remove that table."""

    def answer(
        self, call: SdkCall | None, handle: Handle, request: ApiRequest
    ) -> Awaitable[bytes | ApiError]:
        """Respond to a request, in the cluster's thread.

        The test's own requests are only recorded. During a session, those of repeats go to the engine. Any other request then
        comes from another thread of the test, and spoils the run.
        """
        if self._session is None:
            return self.visits.answer(call, handle, request)
        if call is not None and call.caller is not None:
            if self._rejects_table_changes and changes_tables(request.operation):
                call.caller.abandoned = Reason.TABLES
                return handle(attrs.evolve(request, parameters={}))  # the database rejects this as invalid
            # The requests of repeats must not show in the test's `usage()`.
            return self._session.answer(uncounted(handle), request, sender_of(call))
        self._session.abandon(Reason.CONCURRENT)
        return handle(request)

    def on_entry(self, frame: FrameType) -> None:
        """Called before the first line of a function. It examines the call, if that is a chosen one."""
        stack = self._process.calls.sources.stack(frame)
        if (
            stack.entry is not frame or stack.in_trigger
        ):  # an inner call, or one that only a rerun can examine
            return
        name = self.visits.next_name(stack)
        if not self._lock.acquire(blocking=False):  # another thread's call is being examined
            self._skip(name, Reason.CONCURRENT)
            return
        try:
            self._enter(name, frame, stack)
        except Exception as error:  # noqa: BLE001  # it must not look like an error of the code under test
            self._process.suite.coverage.errors.add(f"{stack.lines[0]}: {error!r}")
            self._skip(name, Reason.ERROR)
        finally:
            self._lock.release()

    def close(self) -> None:
        """Withdraw the findings of calls that ended unlike their repeats. Call this when the test has ended."""
        self._endings.settle()
        self._entered.clear()
        self._records.clear()

    def _record_calls(self) -> None:
        """Keep the calls that have written without a side effect, as partners for later calls."""
        records, watch = self._records, self._process.effects.watch
        for frame, record in self._entered.items():
            visit = self.visits.by_entry.get(frame)
            if visit is None or not visit.wrote or _has_changed_tables(visit.requests):
                continue
            forbidden = watch.forbidden if watch else ()
            # A write to an emulator (`is_replayed`) does not count, because a repeat gets a recorded response for it.
            has_effect = any(effect.is_of(visit.first) and not effect.is_replayed for effect in forbidden)
            if not has_effect:
                # Removing it first moves the path to the end, so that the oldest records are dropped first.
                records.pop(path := path_of(visit.requests), None)
                records[path] = record._replace(requests=visit.requests)
        self._entered.clear()
        while len(records) > RECORDS_MAX:
            del records[next(iter(records))]

    def _skip(self, name: Name, reason: Reason | str) -> None:
        """List the sites of a call as not examined, if it is a chosen one."""
        if name in self._calls:
            self._process.suite.coverage.skip((each.site for each in self._calls[name].requests), reason)

    def _enter(self, name: Name, frame: FrameType, stack: Stack) -> None:
        """Save a call, because it may be a partner later. If it is a chosen one, also examine it."""
        if responds_to_asgi_client(frame, self._process.calls.sources):
            self._skip(name, ASGI_ENTRY)
            return
        self._record_calls()
        invocation = Invocation(frame, stack.lines, self._choice.modules, self._process.calls.sources)
        if obstacle := invocation.obstacle:
            self._skip(name, obstacle)
            return
        self._entered[frame] = CallRecord(invocation, self.journal.epoch, len(self.journal.entries))
        if name not in self._calls or self._tries[name] >= TRIES_MAX:
            return
        self._tries[name] += 1
        self.journal.now()  # counts the time until here
        self._on_pause()
        original = self._calls[name].requests
        self._subject = attrs.evolve(self._subject, has_effects=self._calls[name].has_effects)
        try:
            with self._process.repeating(), self._endings.provisionally(frame, original) as ending:
                if self._examine_despite_caches(invocation, original):
                    # The call needs no further try. If it ends unlike its control run, `Endings` takes back its findings,
                    # and its entry in `examined`.
                    self._tries[name], ending.control = TRIES_MAX, self._control.result
                    self.examined.add(name)
                    ending.retractions.append(partial(self.examined.discard, name))
        finally:
            invocation.objects.restore()
            self._on_pause()

    def _examine_despite_caches(self, invocation: Invocation, original: Sequence[Request]) -> bool:
        """Examine a call, and return whether that has succeeded. `original` has its requests in the ordinary run.

        The ordinary run may have filled caches, so that a control run sends other requests. There are up to three tries:

        1. With the caches as they are.
        2. With the project's caches emptied before each repeat.
        3. With the control run in place of `original`, if they differ only in reads. The hidden reads are listed as not examined.
        """
        self._rejects_table_changes = _has_changed_tables(original)
        if self._rejects_table_changes:
            return self._examine_without_setup(invocation, [*filter(is_about_items, original)])
        if self._examine(invocation, original):
            return True
        if self._control.abandoned in (Reason.EFFECTS, Reason.BUDGET):  # no cache is to blame for these
            return False
        # Even without caches of the project, an SDK may just have stored the description of a table.
        has_caches = invocation.objects.include_caches(self.table_creators)
        may_be_cached = has_caches or not all(map(is_about_items, self._control.requests))
        if may_be_cached and self._examine(invocation, original):
            return True
        control = self._control.requests
        return _differs_in_reads(control, original) and self._examine(invocation, control)

    def _examine_without_setup(self, invocation: Invocation, original: Sequence[Request]) -> bool:
        """Examine a call that created a table in the ordinary run, and perhaps its first items.

        An application does that only once. So if the control run only omits requests, the rest of the call is examined.
        """
        if self._examine(invocation, original):
            return True
        control = self._control.requests
        if not _is_rest_of([*filter(is_about_items, control)], original):
            return False
        omitted = {each.site for each in original} - {each.site for each in control}
        self._process.suite.coverage.skip(omitted, Reason.SETUP)
        return self._examine(invocation, control)

    def _examine(self, invocation: Invocation, original: Sequence[Request]) -> bool:
        """Run one session of the engine. Return whether the control runs took the path of `original`, and the call was examined."""
        # A partner that was called under other mocks cannot be made again. The server only replays its requests, as for the
        # calls of other tests.
        records = [
            each for each in reversed(self._records.values()) if each.invocation.patches == invocation.patches
        ]
        partners = [
            Partner(
                id_,
                record.invocation.name,
                record.requests,
                record.position if record.epoch == self.journal.epoch else None,
            )
            for id_, record in enumerate(records)
        ]
        subject = attrs.evolve(
            self._subject,
            entry=invocation.name,
            original=original,
            arguments=as_json(invocation.arguments),
            opened=opened_batches(invocation.arguments),
            partners=partners,
            is_deduplicated=invocation.is_deduplicated,
        )

        async def make_call(order: Order) -> Result:
            wanted = invocation if order.partner is None else records[order.partner].invocation
            return await trio.to_thread.run_sync(partial(self._make_call, order, wanted, services))

        with self._process.without_kinesis(), closing(Services(self.folder)) as services:
            self._session = Session(self._process.suite, subject, self.journal, make_call)
            try:
                is_examined = bool(self._process.wait(self._session.examine))
                call = self._session.call
                # A session makes no run at all if the time budget has ended.
                self._control = call.usual if call.runs else Run(abandoned=Reason.BUDGET)
                return is_examined
            finally:
                self._session = None

    def _make_call(self, order: Order, invocation: Invocation, services: Services) -> Result:
        """Carry out an order of the engine. The first order of a run also resets the clock and the other services."""
        if self._session is None:  # Ctrl-C or a timeout has ended the session
            raise Abandoned(Reason.STOPPED)
        self._process.begin_repeat(order)
        if order.run != self._run:
            self._run, self._time = order.run, SkippedTime(order.late_s)
            services.restore()
        return RepeatCaller(order, invocation, services, self._process.calls, self._time).run()


def _has_changed_tables(requests: Sequence[Request]) -> bool:
    return any(changes_tables(each.operation) and not each.error for each in requests)


def _is_rest_of(control: Sequence[Request], original: Sequence[Request]) -> bool:
    """Whether a repeat only leaves out requests, and follows the original call to its last request."""
    if not control:
        return False
    # Each `in` consumes the generator up to its match, so this tests for a subsequence.
    remaining = (each.site for each in original)
    return control[-1].site == original[-1].site and all(each.site in remaining for each in control)


def _differs_in_reads(one: Sequence[Request], other: Sequence[Request]) -> bool:
    """Whether two runs take different paths to the same writes and the same last request."""
    ends = [path_of([*(each for each in run if each.wrote), *run[-1:]]) for run in (one, other)]
    return ends[0] == ends[1] and path_of(one) != path_of(other)
