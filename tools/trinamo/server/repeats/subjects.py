"""The layer that examines the calls of adapters in other processes, such as those for Vitest and Jest.

1. A call first runs as its test has made it. The layer records its requests, and the sandbox's journal logs its writes.
2. The adapter then offers the call. If it opens new checks, the layer undoes it, examines it, and applies its writes again.
3. Meanwhile, all other requests of that sandbox wait. Sandboxes do not wait for each other.

A sandbox is the account with its own tables in which a test runs. The adapter reaches `take_offer`, `next_order`
and `take_result` through the control routes (orders.py). Calls with a mocked SDK go to `mocked`.
"""

import functools
from collections.abc import Callable, Collection, Container, Mapping
from itertools import count
from typing import Final, NamedTuple

import attrs
import trio

from trinamo.base import Tree
from trinamo.bugs.chaos.coverage import name_of
from trinamo.bugs.chaos.experiments import Partner, Subject
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Request, path_of
from trinamo.bugs.chaos.selection.turns import Demand
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.names import event_names
from trinamo.bugs.findings.senders import Sender
from trinamo.bugs.sources.sources import Sources
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_members import member
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError, validation
from trinamo.server.layers.behaviors.recent_writes import LAG_S, WRITES_MAX
from trinamo.server.layers.callers import declared_sender
from trinamo.server.repeats.effects import EffectLog, ReportedEffect
from trinamo.server.repeats.journal import Journal, JournalEntry
from trinamo.server.repeats.mocked.offers import MockedOffers
from trinamo.server.repeats.orders import Offer, Orders, ending_of, offer_of
from trinamo.server.repeats.performer import Performer
from trinamo.server.repeats.sessions import FIRST_REQUESTS_MAX, Session, uncounted
from trinamo.world.clock import Clock

PARTNERS_MAX: Final = 200  # an adapter keeps at least so many of its latest calls
OPEN_CALLS_MAX: Final = 32  # of one sandbox; a call that the adapter cannot repeat is never offered


@functools.lru_cache(1_000)  # each repeat sends the same lines
def _located(lines: tuple[Location, ...], sources: Sources) -> tuple[Location, ...]:
    return tuple(map(sources.located, lines))


def with_sources(sender: Sender, sources: Sources) -> Sender:
    """Add what the source files say to a declared sender: the code of its lines, and their accept comments."""
    # The kinds that the adapter exempts for the whole test count as accepted too. `event_names` resolves aliases.
    accepted = sender.exempt_kinds.union(sources.accepted(sender.lines), *map(event_names, sender.accepted))
    return sender._replace(lines=_located(sender.lines, sources), accepted=accepted)


def only_creates(write: JournalEntry) -> bool:
    """Whether a write has only created items. It is right for a stale read to miss such a write even if a reset has
    undone it."""
    return all(row.item is None for row in write.before.values())


@attrs.define(eq=False)
class _OpenCall:
    """A call of a test, recorded by `performer`. It is open from its first request until the adapter offers it.

    `epoch` and `position` are those of the journal before its first request. It `is_alone` if no request from outside the
    call has come since.
    """

    id: str
    test: str
    performer: Performer
    epoch: int
    position: int
    is_alone: bool = True
    entry: str = ""

    @property
    def requests(self) -> list[Request]:
        return self.performer.run.requests


class _Repeating(NamedTuple):
    """The examination that is in progress in a sandbox."""

    session: Session
    orders: Orders


class _Sandbox:
    """What the layer knows of one sandbox.

    The journal's time, `paused_s`, counts only the pauses of at least `LAG_S` between requests. So a slow machine does
    not make a write look too old for a stale read, and changes no verdict.
    """

    def __init__(self, engine: Handle) -> None:
        self.paused_s = 0.0
        self.idle_since: float | None = None
        self.journal = Journal(lambda: self.paused_s)
        self.journal.engine = engine
        self.seeds = 0
        """How many entries of the journal come from setup code that all tests share."""
        self.open: dict[str, _OpenCall] = {}
        """The open calls, by the adapter's id."""
        self.offered: list[_OpenCall] = []
        """The latest offered calls, which can be the partners of later ones."""
        self.in_flight = 0
        self.repeating: _Repeating | None = None
        self.examination: trio.CancelScope | None = None
        self.is_free = trio.Event()
        """It is set when the `examination` has ended."""


@attrs.define(eq=False)
class Subjects:
    """A `Layer`. Only the calls of `tests` are examined, each for the kinds of bugs that its test maps to.

    `has_faults` tells whether a fault affects an account. For a test with side effects, `safe_sites` names the first
    sites of the calls that may be repeated. The tests `before_allowed_effects` get no made-up input, because an allowed
    side effect follows them and might send it.
    """

    suite: Suite
    tests: Mapping[str, Collection[str]]
    _sources: Sources
    _engine: Handle
    _clock: Clock
    _nursery: trio.Nursery
    _has_faults: Callable[[str], bool]
    _safe_sites: Mapping[str, Container[str]] = attrs.Factory(dict)
    _before_allowed_effects: Container[str] = ()
    orders: dict[str, Orders] = attrs.field(factory=dict, init=False)
    """Those of the examinations in progress, by the id of their subject."""
    mocked: MockedOffers | None = attrs.field(default=None, init=False)
    effects: EffectLog = attrs.field(factory=EffectLog, init=False)
    repeated: set[str] = attrs.field(factory=set, init=False)
    """The tests that have waited for an examination."""
    warning: str = attrs.field(default="", init=False)
    """The first warning that an adapter has sent."""
    _sandboxes: dict[str, _Sandbox] = attrs.field(factory=dict, init=False)
    _numbers: "count[int]" = attrs.field(factory=lambda: count(1), init=False)

    async def __call__(self, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        """Give a request of a repeat to its session. Record any other request, once no examination is in progress."""
        # A background request comes from the server itself or from its console, and belongs to no call.
        if request.background:
            return await handle(request)
        if request.account not in self._sandboxes:
            self._sandboxes[request.account] = _Sandbox(self._engine)
        box = self._sandboxes[request.account]
        sender = with_sources(declared_sender(request), self._sources)
        self.warning = self.warning or sender.warning
        # `sender.run` is the number of a repeat, or 0 for the test's own call.
        if sender.run:
            if box.repeating is None or not box.repeating.orders.is_running(sender.run, sender.caller):
                return validation("The repeat of this call has ended")
            return await box.repeating.session.answer(uncounted(handle), request, sender)
        while box.examination is not None:
            await box.is_free.wait()
        if self._has_faults(request.account):  # the journal's reads would use up the test's injected faults
            box.open.clear()
            box.journal.begin_epoch()
            return await handle(request)
        return await self._record(box, sender, handle, request)

    def take_offer(self, body: Tree) -> Tree:
        sandbox, offered = member(body, "sandbox", str), offer_of(body)
        if "mocked" in body and self.mocked:
            return {"id": self.mocked.offer(member(body, "mocked", list), offered)}
        return {"id": self.offer(sandbox, offered)}

    async def next_order(self, subject: str) -> Tree:
        orders = self.orders.get(subject)
        return {"order": orders and await orders.next()}

    def take_result(self, subject: str, body: Tree) -> None:
        orders = self.orders.get(subject)
        run, caller, ending = member(body, "run", int), member(body, "caller", str), ending_of(body)
        if orders is None or not orders.report(run, caller, ending):
            raise BadControlRequest(f"no order waits for a result of the caller {caller!r:.64} in run {run}")

    async def respond_for_mock(self, subject: str, body: Tree) -> Tree:
        if self.mocked is None:
            raise BadControlRequest("no mocked call is being repeated")
        return await self.mocked.respond(subject, body)

    def offer(self, sandbox: str, offer: Offer) -> str | None:
        """Begin to examine a call that has just ended, and return the id of its subject. Return None if it is left out."""
        box = self._sandboxes.get(sandbox)
        if box is None or (call := box.open.pop(offer.call, None)) is None:
            return None
        call.entry = offer.entry
        if offer.effect is not None:
            self._skip_for_effect(call, offer.effect)
            return None
        if obstacle := offer.obstacle or _obstacle_of(box, call) or self._hazard_of(call):
            self._skip(call, obstacle)
            return None
        # A call of another test would run without the patches and fixtures of that test.
        same_test_calls = (each for each in reversed(box.offered) if each.test == call.test)
        writers = [each for each in same_test_calls if any(request.wrote for request in each.requests)]
        box.offered = [*box.offered, call][-PARTNERS_MAX:]
        if call.test not in self.tests:
            return None
        kinds, last_writer = frozenset(self.tests[call.test]), writers[0].entry if writers else None
        has_effects = offer.has_effects or call.test in self._before_allowed_effects
        # `writers` has the latest call first. Of the calls with one path, only the latest becomes a partner.
        latest_of_each_path = {path_of(each.requests): each for each in reversed(writers)}.values()
        writers = [each for each in writers if each in latest_of_each_path]
        # A call that rejects its caller opens other checks than one that returns, also with the same requests.
        ending = offer.ending and (offer.ending.failed, offer.ending.is_blank)
        context = last_writer, has_effects, ending
        # The demand is what an examination of this call would add. It gets no turn if enough other calls have covered that.
        demand = self.suite.demand_of(call.requests, context, (each.requests for each in writers))
        if not self.suite.turns.take(demand, kinds):
            return None
        # A partner's position in the journal lets a race undo its writes. A position from an earlier epoch is invalid.
        partners = [
            Partner(number, each.entry, each.requests, each.position if each.epoch == call.epoch else None)
            for number, each in enumerate(writers)
        ]
        subject = Subject(
            call.test,
            call.entry,
            kinds,
            "call",
            call.requests,
            offer.arguments,
            partners=partners,
            ending=offer.ending,
            has_effects=has_effects,
        )
        by_id = {each.id: each for each in (*writers, call)}
        id_ = str(next(self._numbers))
        self.orders[id_] = Orders(
            self._clock,
            call.id,
            [each.id for each in writers],
            lambda stopped, effect: self._skip_for_effect(by_id[stopped], effect),
        )
        self.repeated.add(call.test)
        box.examination, box.is_free = trio.CancelScope(), trio.Event()
        self._nursery.start_soon(self._examine, id_, box, subject, call.position, demand)
        return id_

    def on_report(self, report: Tree) -> None:
        """Take the report of a sandbox that is reset or ends, and start its journal afresh.

        The writes by which shared setup code has created items stay in the journal, so that the next test's reads can
        miss them. A report without an outcome comes from such setup code, and not from a test.
        """
        if (box := self._sandboxes.get(report["id"])) is None:
            return
        if box.examination is not None:
            box.examination.cancel()
        # After a test, keep only the earlier seeds. After setup code, all its entries may become seeds.
        entries = box.journal.entries[: box.seeds if report["outcome"] else None]
        seeds = list(filter(only_creates, entries))[-WRITES_MAX:]
        box.journal.begin_epoch()
        box.journal.entries += [each._replace(at=box.paused_s) for each in seeds]
        box.seeds, box.idle_since = len(seeds), None
        for call in box.open.values():
            # The adapter has never offered this call.
            self._skip(call, Reason.ENTRY)
        box.open.clear()

    def forget_ended(self, live: Container[str]) -> None:
        self._sandboxes = {id_: box for id_, box in self._sandboxes.items() if id_ in live}

    def _hazard_of(self, call: _OpenCall) -> Reason | None:
        """Return a reason if the side effects of a call's test forbid repeating that call.

        A test without side effects has no entry in `_safe_sites`.
        """
        if (safe := self._safe_sites.get(call.test)) is None:
            return None
        # A call is known by the site of its first request.
        is_safe = all(name_of(each.site) in safe for each in call.requests[:1])
        return None if is_safe else Reason.BESIDE_EFFECTS

    def _skip(self, call: _OpenCall, reason: Reason | str) -> None:
        if call.test in self.tests:
            self.suite.coverage.skip((each.site for each in call.requests if each.schema), reason)

    def _skip_for_effect(self, call: _OpenCall, effect: ReportedEffect) -> None:
        effect = effect._replace(call=call.id, entry=call.entry)
        self.effects.add(call.test, [effect])
        if call.test in self.tests:
            sites = (each.site for each in call.requests if each.schema)
            self.suite.coverage.skip_for_effect(effect.subject(call.test), effect.text, sites)

    async def _record(
        self, box: _Sandbox, sender: Sender, handle: Handle, request: ApiRequest
    ) -> bytes | ApiError:
        """Perform an ordinary request, as part of its call if it has one."""
        if box.idle_since is not None and (idle_s := self._clock.monotonic() - box.idle_since) >= LAG_S:
            box.paused_s += idle_s
        box.idle_since = None
        call = _call_of(box, sender)
        box.in_flight += 1
        try:
            if call is None or len(call.requests) > FIRST_REQUESTS_MAX:
                return await box.journal.record(sender, handle, request)
            return await call.performer.answer(handle, request, sender)
        finally:
            box.in_flight -= 1
            box.idle_since = self._clock.monotonic()
            for other in box.open.values():
                other.is_alone &= other is call

    async def _examine(
        self, id_: str, box: _Sandbox, subject: Subject, position: int, demand: Demand
    ) -> None:
        """Undo a call back to the journal's `position`, examine it, and apply its writes again."""
        assert box.examination is not None
        orders, is_examined = self.orders[id_], False
        try:
            with box.examination:
                async with box.journal.undone(position):
                    box.repeating = _Repeating(
                        Session(self.suite, subject, box.journal, orders.make_call), orders
                    )
                    is_examined = await box.repeating.session.examine()
        except Exception as error:  # noqa: BLE001  # the other calls can still be examined
            self.suite.coverage.errors.add(f"{subject.entry}: {error!r}")
        finally:
            if not is_examined:
                self.suite.turns.give_back(demand, subject.kinds)
            box.examination, box.repeating, box.idle_since = None, None, self._clock.monotonic()
            box.is_free.set()
            self.orders.pop(id_).close()


def _call_of(box: _Sandbox, sender: Sender) -> _OpenCall | None:
    """Return the open call of a request, which may be a new one. Return None if the request belongs to no call."""
    if sender.is_test_code or not sender.call:
        return None
    if sender.call not in box.open:
        if len(box.open) >= OPEN_CALLS_MAX:
            del box.open[next(iter(box.open))]
        journal = box.journal
        box.open[sender.call] = _OpenCall(
            sender.call, sender.test, Performer(journal), journal.epoch, len(journal.entries)
        )
    return box.open[sender.call]


def _obstacle_of(box: _Sandbox, call: _OpenCall) -> Reason | None:
    """Return why a call cannot be undone and repeated, or None if it can."""
    if box.in_flight or box.examination or not call.is_alone:
        return Reason.CONCURRENT
    if len(call.requests) > FIRST_REQUESTS_MAX:
        return Reason.BLOCKED
    return None if call.epoch == box.journal.epoch else Reason.TABLES
