"""One run of a test, as the cluster sees it. The usual run only finds out which behaviours are worth a run, and where.

A *place* is an operation with the lines that led to it. A *visit* is one call from a test into the code under test.
All of this runs in the cluster's thread.
"""

import functools
import inspect
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Hashable, Sequence
from types import CodeType, FrameType
from typing import Any, Final, NamedTuple

import attrs
import orjson

from trinamo.access.accesses import Access, Action, table_of
from trinamo.chaos.behaviours import BATCHES, LAGS, PAGES, Behaviour, fitting
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos import pages
from trinamo.server.layers.chaos.chaos import Chaos
from trinamo.server.layers.chaos.engine import can_be_copied
from trinamo.server.layers.chaos.writes import is_relative
from trinamo.server.service.cluster import Cluster
from trinamo.server.triggers.functions import reports_failures
from trinamo.testing.chaos.waiting import Waiting
from trinamo.testing.senders import Call, Calls
from trinamo.testing.stacks import Line

_ONCE: Final = frozenset({Behaviour.LOST_ANSWER, Behaviour.THROTTLE, Behaviour.TRANSACTION_CONFLICT})
"""These happen once in a place, so that any loop of retries absorbs them."""
_SAME_PAGE_MAX: Final = 5
"""So often a page is cut short. A loop that forgets ExclusiveStartKey would otherwise never end."""
_DELIVERY: Final = "a batch of stream records"


class Place(NamedTuple):
    operation: str
    lines: tuple[Line, ...]

    @property
    def site(self) -> tuple[Line, ...]:
        """The lines that are under test. They are the same whichever test makes the call."""
        return tuple(line for line in self.lines if not line.in_test)


class TrialPlan(NamedTuple):
    """To show a behaviour in a place."""

    behaviour: Behaviour
    place: Place


@attrs.define(eq=False)
class Visit:
    """`name` is the same in each run: the lines of the test, the function, and how often they have called it before."""

    function: CodeType
    name: tuple[Hashable, int]
    written: Counter[Line] = attrs.Factory(Counter)
    """The items that each line has written."""


@attrs.define(eq=False)
class Sent:
    """A request of the code under test. A retry is another one."""

    call: Call
    accesses: Sequence[Access]
    place: Place
    visit: Visit
    wrote: bool = False
    fits: Sequence[Behaviour] = ()
    answer: bytes | ApiError | None = None

    @property
    def site(self) -> tuple[Line, ...]:
        return self.place.site

    @property
    def operation(self) -> str:
        return self.call.operation

    @property
    def parameters(self) -> dict[str, Any]:
        return self.call.parameters

    @property
    def caller(self) -> str | None:
        return None if self.call.caller is None else self.call.caller.name

    @property
    def response(self) -> dict[str, Any]:
        """Empty for an error."""
        return orjson.loads(self.answer) if self.answer and isinstance(self.answer, bytes) else {}


@attrs.frozen(eq=False)
class Disturbance:
    """`sent` is None for a delivery of records."""

    plan: TrialPlan
    text: str
    sent: Sent | None = None
    author: object = None
    """Who has made the write that a stale read did not see."""

    @property
    def missed(self) -> Sent | None:
        return self.author if isinstance(self.author, Sent) else None


class Trial:
    """Follows some `plans`, or the one that has a behaviour and a number. Without either it only watches."""

    def __init__(
        self,
        calls: Calls,
        plans: Collection[TrialPlan] = (),
        *,
        numbered: tuple[Behaviour, int] | None = None,
        skips_back_off: bool = False,
    ) -> None:
        self.behaviours = {plan.behaviour for plan in plans} if numbered is None else {numbered[0]}
        self.candidates: dict[TrialPlan, CodeType | None] = {}
        """The plans that could have an effect, each with the function that the test has called."""
        self.numbers: dict[TrialPlan, int] = {}
        """Counts the places that the behaviours fit, from 1."""
        self.sent: list[Sent] = []
        self.disturbances: list[Disturbance] = []
        self.visits: dict[FrameType, Visit] = {}
        self.has_faults = False
        """Whether the test has disturbed the cluster itself."""
        self.counts_requests = False
        """Whether the test has read a `Usage`."""
        self.waiting = Waiting(calls.sources, skips_back_off=skips_back_off)
        self._calls = calls
        self._plans = plans
        self._number = None if numbered is None else numbered[1]
        self._chaos: Chaos | None = None
        self._visited: Counter[Hashable] = Counter()
        self._recent: dict[str, list[Access]] = {}  # the tested code's writes, by the name of the table
        self._lost: dict[Hashable, bytes] = {}
        self._paged: dict[Visit, TrialPlan] = {}
        self._cut: Counter[Hashable] = Counter()

    def _is_chosen(self, plan: TrialPlan) -> bool:
        if plan.behaviour not in self.behaviours:
            return False
        return self.numbers.setdefault(plan, len(self.numbers) + 1) == self._number or plan in self._plans

    # -- requests ---------------------------------------------------------------------------------------------

    async def answer(self, cluster: Cluster, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        wall, clock = cluster.wall_clock, cluster.clock
        chaos = self._chaos = self._chaos or Chaos(
            lambda: self.waiting.seconds(wall.now(), clock.monotonic())
        )
        call = self._calls.find(request.operation, request.parameters)
        if call is None or not call.stack.under_test or not can_be_copied(call.parameters):
            for part in request.accesses if self._recent else ():
                if part.writes and part.table is not None:  # what a test arranges has long been there
                    self._recent.pop(part.table.name, None)
            return (await chaos.perform(handle, request)).answer
        # The operation may change the items of the request, but not those of the call.
        accesses = attrs.evolve(request, parameters=call.parameters).accesses
        sent = Sent(call, accesses, Place(call.operation, call.stack.lines), self._visit(call))
        self.sent.append(sent)
        sent.fits = fits = [each for each in fitting(request) if _is_worth_showing(each, sent)]
        plan = next(filter(None, (self._plan_for(each, sent) for each in fits)), None)
        result = await chaos.perform(
            handle,
            request,
            None if plan is None else plan.behaviour,
            author=sent if self.behaviours & LAGS else None,
            reader=sent.visit.name[0],
        )
        sent.answer = answer = self._unless_repeated(sent, result.answer, result.lost)
        if plan is not None and result.disturbance is not None:
            self.disturbances.append(Disturbance(plan, result.disturbance, sent, result.author))
            if plan.behaviour in PAGES:
                self._paged[sent.visit] = plan
                self._cut[_page_of(sent)] += 1
            else:
                call.may_back_off = True
        self._record(sent, fits, answer)
        return answer

    def _visit(self, call: Call) -> Visit:
        entry = call.stack.entry
        assert entry is not None
        if entry not in self.visits:
            name = tuple(line for line in call.stack.lines if line.in_test), entry.f_code
            self._visited[name] += 1
            self.visits[entry] = Visit(entry.f_code, (name, self._visited[name]))
        return self.visits[entry]

    def _plan_for(self, behaviour: Behaviour, sent: Sent) -> TrialPlan | None:
        """Return the plan by which a request meets a behaviour. Later pages follow that of the first."""
        if behaviour in PAGES and self._cut[_page_of(sent)] >= _SAME_PAGE_MAX:
            return None
        first = self._paged.get(sent.visit)
        if first is not None and first.behaviour is behaviour and is_later_page(sent.call.parameters):
            return first
        plan = TrialPlan(behaviour, sent.place)
        if not self._is_chosen(plan):
            return None
        return None if behaviour in _ONCE and any(each.plan == plan for each in self.disturbances) else plan

    def _unless_repeated(self, sent: Sent, answer: bytes | ApiError, lost: bytes | None) -> bytes | ApiError:
        """Return the lost answer if a condition refuses the repeat. The code has then guarded its write, and cannot do better."""
        if Behaviour.LOST_ANSWER not in self.behaviours:
            return answer
        write = sent.place, orjson.dumps(sent.call.parameters.get("Key"))
        if lost is not None:
            self._lost[write] = lost
            return answer
        first = self._lost.pop(write, None)
        return first if first is not None and isinstance(answer, ApiError) else answer

    def _record(self, sent: Sent, fits: list[Behaviour], answer: bytes | ApiError) -> None:
        if isinstance(answer, ApiError):
            canceled = answer.code == "TransactionCanceledException"
            fits = [each for each in fits if canceled and each is Behaviour.TRANSACTION_CONFLICT]
        elif writes := [part for part in sent.accesses if part.writes]:
            sent.wrote = True
            sent.visit.written[sent.place.lines[0]] += len(writes)
            for part in writes:
                if part.table is not None and part.statement is None:  # no read misses a statement
                    self._recent.setdefault(part.table.name, []).append(part)
        if not self.behaviours:
            for each in fits:
                if self._could_change(each, sent, answer):
                    self.candidates[TrialPlan(each, sent.place)] = sent.visit.function

    def _could_change(self, behaviour: Behaviour, sent: Sent, answer: bytes | ApiError) -> bool:
        if behaviour in PAGES and isinstance(answer, bytes):
            can_be = pages.can_be_short if behaviour is Behaviour.SHORT_PAGES else pages.can_be_empty
            return can_be(orjson.loads(answer))
        if behaviour in BATCHES:
            return len(sent.accesses) > 1
        if behaviour in LAGS:
            return any(
                _may_miss(behaviour, read, write)
                for read in sent.accesses
                for write in reversed(self._recent.get(table_of(read).name, ()))
            )
        return True

    # -- triggers ---------------------------------------------------------------------------------------------

    async def deliver(self, handler: Any, deliver: Callable[[], Awaitable[Any]]) -> Any:
        """Call a trigger's function. One that is test code, and calls nothing under test, gets each record once."""
        defined, before = self._definition(handler), len(self.sent)
        reply = await deliver()
        sent = [each for each in self.sent[before:] if each.call.stack.in_trigger]
        if defined is None or (defined.in_test and not sent) or reports_failures(reply):
            return reply
        plan = TrialPlan(Behaviour.DUPLICATE_RECORDS, Place(_DELIVERY, (defined,)))
        lines = [defined, *(line for each in sent for line in each.place.lines)]
        if any(Behaviour.DUPLICATE_RECORDS in line.accepted for line in lines):
            return reply
        if not self.behaviours:
            self.candidates[plan] = None
        if not self._is_chosen(plan):
            return reply
        write = next((each for each in sent if each.wrote), None)
        text = f"{defined.function} ({defined}) was called twice with the same records"
        self.disturbances.append(Disturbance(plan, text, write))
        return await deliver()

    def _definition(self, handler: Any) -> Line | None:
        while isinstance(handler, functools.partial):
            handler = handler.func
        function = inspect.unwrap(handler if inspect.isroutine(handler) else type(handler).__call__)
        code = getattr(function, "__code__", None)
        return (
            None
            if code is None
            else self._calls.sources.line(code, code.co_firstlineno, function.__globals__)
        )


def is_later_page(parameters: dict[str, Any]) -> bool:
    return bool(parameters.get("ExclusiveStartKey") or parameters.get("NextToken"))


def _page_of(sent: Sent) -> Hashable:
    return sent.place, orjson.dumps(sent.call.parameters)


def _is_worth_showing(behaviour: Behaviour, sent: Sent) -> bool:
    """An SDK's retry hides a throttle, and also a lost answer unless the write has an effect each time."""
    call = sent.call
    if any(behaviour in line.accepted for line in call.stack.lines):
        return False
    if behaviour is Behaviour.THROTTLE:
        return call.retries_off
    if behaviour is Behaviour.TRANSACTION_CONFLICT:
        return not _claims_keys(sent.accesses)
    return behaviour is not Behaviour.LOST_ANSWER or is_relative(sent.accesses[0])


def _claims_keys(parts: Sequence[Access]) -> bool:
    """Whether a transaction only puts new items. Whoever is in its way is taking the same key, so it would fail anyway."""
    return all(part.action is Action.PUT for part in parts) and any(
        part.statement or "attribute_not_exists" in str(part.members.get("ConditionExpression"))
        for part in parts
    )


def _may_miss(lag: Behaviour, read: Access, write: Access) -> bool:
    if (table_of(read).region != table_of(write).region) != (lag is Behaviour.REPLICA_LAG):
        return False
    key, written = read.attributes, write.attributes or {}
    return key is None or all(written.get(name) == value for name, value in key.items())
