"""One run of a whole test, split into its calls. At most one call, the `Target`, meets a plan.

The engine examines calls, but a rerun shows only a stream of requests. If the adapter names the call of each request, the
split is exact. Otherwise, as for a request from a thread or a future, it is a guess:

1. The request belongs to the latest call, unless test code has sent a request in between.
2. A read after a successful write begins a new call, unless it continues a page or a batch. If two calls were taken for
   one, chaos would blame a caller for missing its own write.

A call has the same `Address` in every run of the test: the site of its first request, and the number of earlier calls
that began there.
"""

from collections import Counter
from collections.abc import Awaitable, Callable, Hashable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, Literal, NamedTuple

import attrs
import trio

from trinamo.access.accesses import writes_items
from trinamo.access.operations import Trait, row_of
from trinamo.access.pages import CURSORS, start_of
from trinamo.base import Tree
from trinamo.bugs.chaos.records import held_locks
from trinamo.bugs.chaos.records.plans import USUAL, Plan
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import DELIVERY, Address, Request, Run, Site
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.behaviors.recent_writes import WRITES_MAX
from trinamo.server.repeats.journal import Journal, JournalEntry
from trinamo.server.repeats.performer import Performer, request_of, translate_statements
from trinamo.server.repeats.replay import Replay
from trinamo.server.repeats.sessions import EXTRA_REQUESTS_MAX
from trinamo.server.triggers.functions import reports_failures

REQUESTS_MAX: Final = 2_000  # of one test


class Target(NamedTuple):
    """A plan for one call. Caller B replays that call as `model` has recorded it."""

    call: Address
    plan: Plan
    model: Trace
    is_minor: bool = False
    """Whether the run can only lead to advice."""
    stage: int = 0
    """The index of its stage of the time budget (bugs/chaos/selection/budget.py)."""


@attrs.define(eq=False)
class TracedCall:
    """`history` has the latest writes before the call. It `is_guessed` if some of its requests did not name it."""

    performer: Performer
    history: Sequence[JournalEntry]
    began_at: float
    requests_max: int = REQUESTS_MAX
    is_guessed: bool = False

    @property
    def requests(self) -> list[Request]:
        return self.performer.run.of("A")

    def is_continued_by(self, request: Request) -> bool:
        """Guess whether a request that names no call belongs to this one."""
        requests = self.requests
        has_ended = any(each.wrote and not each.error for each in requests[-1:])
        if not has_ended or not request.is_read or start_of(request.parameters):
            return True
        return any(each.site == request.site and _is_unfinished(each) for each in requests)


class Trace:
    """Responds to the requests of one run of a test, and records them.

    The name of a table may be random. So `labels` give each table that a test creates its name in the `usual` run.
    """

    def __init__(
        self,
        journal: Journal,
        target: Target | None = None,
        usual: Trace | None = None,
        labels: dict[str, str] | None = None,
    ) -> None:
        self.journal = journal
        self.name = ""
        self.passed: bool | None = None
        self.flaw: Reason | Literal[""] = ""
        """Why the trace can give no verdict, or ""."""
        self.has_effects = False
        """Whether the test has side effects that the user has allowed."""
        self.wrapper_errors: frozenset[str] = frozenset()
        """The errors that the test's wrappers of a client have raised by themselves."""
        self.watches_effects = False
        """Whether the test's adapter reports its side effects."""
        self.exempt_kinds: frozenset[str] = frozenset()
        """The behaviors that the test's adapter has excluded."""
        self.calls: dict[Address, TracedCall] = {}
        """By the site of the first request, and the number of earlier calls that began there."""
        self.sites: set[Site] = set()
        """The sites of the code under test, also if a flaw has ended the recording."""
        self.requests: list[Request] = []
        """The requests of all calls, in the order of their arrival."""
        self.writes: list[held_locks.OrdinaryWrite] = []
        """The writes of all calls and of the test's own code, in their order."""
        self.writes_of_test: set[tuple[str, str]] = set(usual.writes_of_test if usual else ())
        """The operation and table of each write without a caller header that no trigger's function has sent."""
        self.labels = {} if labels is None else labels
        self._tables: list[str] = []
        """The tables that the test has created, in that order."""
        self._usual_tables: list[str] = usual._tables if usual else []
        self._target = target
        self._sent: dict[Address, Tree] = {}
        """The parameters of all requests, including those of test code. A replay learns generated IDs from them."""
        self._counts: Counter[Hashable] = Counter()
        self._named: dict[Hashable, TracedCall] = {}
        self._latest: TracedCall | None = None
        self._turn = trio.Lock()

    @classmethod
    def of_flaw(cls, flaw: Reason) -> Trace:
        """Return the trace of a run that was not made, with the reason."""
        # `float()` is a clock that always shows 0.
        trace = cls(Journal(float))
        trace.flaw = flaw
        return trace

    @property
    def named_calls(self) -> Mapping[Hashable, TracedCall]:
        """The calls by the name that their adapter has given them."""
        return self._named

    @property
    def delivery_calls(self) -> list[TracedCall]:
        """The calls that stand for the deliveries to a trigger's function."""
        return [call for address, call in self.calls.items() if address.site.operation == DELIVERY]

    @property
    def invites_retry(self) -> bool:
        """Whether the latest response has given the disturbed call a reason to back off.

        That is an error, a stale read (which has `missed` a write), a cursor, or unprocessed items.
        """
        call = self._target and self.calls.get(self._target.call)
        latest = call.requests[-1:] if call and call is self._latest else []
        return any(each.error or each.missed or _is_unfinished(each) for each in latest)

    def run_of(self, call: Address) -> Run:
        """Return the run of a call, with the outcome of the test as its result."""
        if self.flaw or call not in self.calls:
            return Run(abandoned=self.flaw or Reason.UNREACHED)
        result = Result(passed=bool(self.passed), wrapper_errors=self.wrapper_errors)
        return attrs.evolve(self.calls[call].performer.run, results={"A": result})

    async def answer(
        self, handle: Handle, sent: ApiRequest, sender: Sender, name: Hashable
    ) -> bytes | ApiError:
        """Respond to any request of the test. `name` is the same for the requests of one call, or empty if that is unknown."""
        if sent.operation == "CreateTable":
            self._label(str(sent.parameters.get("TableName")))
        if Trait.ITEMS not in row_of(sent.operation).traits:
            return await self.journal.record(sender, handle, sent)
        if len(self._sent) >= REQUESTS_MAX:
            self.flaw = Reason.SIZE
        request = request_of(sent, sender, self.labels)
        # A part has a `problem` if its table cannot be told. DynamoDB then rejects the request, so it is not
        # recorded. In a batch of statements, the other statements still take effect.
        problems = [part.problem for part in request.accesses]
        is_rejected = all(problems) if sent.operation == "BatchExecuteStatement" else any(problems)
        if is_rejected:
            return await handle(sent)
        if not sender.is_test_code and len(self.sites) < REQUESTS_MAX:
            self.sites.add(request.site)
        if self.flaw:
            return await handle(sent)
        # One request at a time, so that the split into calls sees them in order.
        async with self._turn:
            await translate_statements(request, self.journal.schema_of)
            call = self._latest = (
                None if sender.is_test_code else await self._call_of(handle, sent, request, name)
            )
            self._sent[Address(request.site, self._next(request.site))] = request.parameters
            # Test code and an abandoned call are not disturbed. The journal still logs their writes.
            if call is None or call.performer.run.abandoned:
                answer = await self.journal.record(sender, handle, sent)
            else:
                if len(call.performer.run.requests) >= call.requests_max:
                    call.performer.run.abandoned = Reason.BLOCKED
                answer = await call.performer.answer(
                    handle, sent, sender._replace(waited_s=self.journal.now() - call.began_at)
                )
                self.requests += call.performer.run.requests[-1:]
            if not isinstance(answer, ApiError):
                self._record_write(request, call)
            return answer

    def _record_write(self, request: Request, call: TracedCall | None) -> None:
        """Keep a write, so that `held_locks` can tell which writes the test makes while it holds a lock item.

        Of test code, only the writes that may take or release a lock are needed.
        """
        is_needed = writes_items if call else held_locks.may_concern_a_lock
        if is_needed(request.accesses) and len(self.writes) < held_locks.WRITES_MAX:
            self.writes.append(held_locks.OrdinaryWrite(request, call))

    async def deliver(self, name: Hashable, delivery: Request, deliver: Callable[[], Awaitable[Any]]) -> Any:
        """Deliver records to a trigger's function, and once more if the plan asks for duplicates. Return the reply.

        Timing decides how records are batched, so all deliveries to a function are one call, which `delivery` begins. The
        function's requests have the same `name`.
        """
        address, target = delivery.address, self._target
        plan = target.plan if target and target.call == address else USUAL
        if name not in self._named:
            self._named[name] = self._open(address, plan)
            self._named[name].performer.run.requests.append(delivery)
        run = self._named[name].performer.run
        earlier, has_failed = len(run.requests), True
        try:
            reply = await deliver()
            has_failed = reports_failures(reply)
        finally:
            run.fails_delivery |= has_failed and any(each.error for each in run.requests[earlier:])
        # A batch for which the function reports failures is delivered again anyway.
        return await deliver() if plan.redelivers and not has_failed else reply

    def _label(self, table: str) -> None:
        """Give a new table the name of the table that the usual run has created at the same position."""
        if table not in self._tables:
            usual_names_left = self._usual_tables[len(self._tables) :]
            self.labels[table] = (
                usual_names_left[0] if usual_names_left and table not in self._usual_tables else table
            )
            self._tables.append(table)

    def _next(self, counter: Hashable) -> int:
        """Return how often this was called with `counter` before."""
        self._counts[counter] += 1
        return self._counts[counter] - 1

    async def _call_of(
        self, handle: Handle, sent: ApiRequest, request: Request, name: Hashable
    ) -> TracedCall:
        if name not in ("", None):
            if name not in self._named:
                self._named[name] = await self._begin(handle, sent, request)
            return self._named[name]
        call = self._latest
        if call is None or not call.is_continued_by(request):
            call = await self._begin(handle, sent, request)
        call.is_guessed = True
        return call

    async def _begin(self, handle: Handle, sent: ApiRequest, first: Request) -> TracedCall:
        """Begin the call whose `first` request has come. If it is the target, set up its plan and its caller B."""
        address, target = Address(first.site, self._next(("calls", first.site))), self._target
        if target is None or target.call != address:
            return self._open(address, USUAL)
        plan, replay = target.plan, Replay(handle, sent, target.model.calls[address].requests)
        self._teach(replay, target.model, first)
        if plan.position is not None:
            with suppress(ApiError):  # the table is gone
                # The plan's position counts within the call's history, which has the last `WRITES_MAX` entries.
                await self.journal.rewind(max(len(self.journal.entries) - WRITES_MAX, 0) + plan.position)
        call: TracedCall = self._open(address, plan, lambda: replay.play(call.performer))
        # A disturbed call that sends far more requests than usual is probably polling for a lock, and is abandoned.
        call.requests_max = 4 * len(replay.requests) + EXTRA_REQUESTS_MAX
        if plan.second and plan.second.when == "before":
            await replay.play(call.performer)
        return call

    def _open(
        self, address: Address, plan: Plan, on_pause: Callable[[], Awaitable[None]] | None = None
    ) -> TracedCall:
        now = self.journal.now()
        performer = Performer(self.journal, plan, began_at=now, on_pause=on_pause)
        performer.run.labels = self.labels
        self.calls[address] = TracedCall(performer, self.journal.entries[-WRITES_MAX:], now)
        return self.calls[address]

    def _teach(self, replay: Replay, model: Trace, first: Request) -> None:
        """Tell caller B the present values of what the test has generated before the call."""
        recorded_tables, present_tables = (
            {label: name for name, label in each.labels.items()} for each in (model, self)
        )
        replay.learn(recorded_tables, present_tables)
        replay.learn(model._sent, self._sent)
        # The values in a first read come from the test too. Those in a write may be the call's own, and B keeps its
        # recorded ones.
        if first.is_read:
            replay.learn(replay.requests[0].parameters, first.parameters)


def _is_unfinished(request: Request) -> bool:
    """Whether a response has a cursor or unprocessed items."""
    return any(map(request.response.get, (*CURSORS, "UnprocessedKeys", "UnprocessedItems")))
