"""The layer that records the requests of one execution by test, and disturbs each test as its plan says."""

from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Final, Protocol

import attrs
import orjson

from trinamo.access.accesses import Action, table_of, writes_items
from trinamo.access.operations import Trait, row_of
from trinamo.access.pages import reads_one_item
from trinamo.cli.run.chaos.traces import Address, Sent, Site, TestId, Trace, masked, shape_of
from trinamo.findings.testcode import TestCode
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.callers import Caller, declared_caller
from trinamo.server.layers.chaos.engine import Downstream, Tree, can_be_copied, copied
from trinamo.server.layers.chaos.expiry import times_in
from trinamo.server.layers.chaos.journal import Journal
from trinamo.server.layers.chaos.recent_writes import LAG_S
from trinamo.server.sandboxes.sandboxes import Sandboxes

REQUESTS_MAX: Final = 2_000  # of one test
BYTES_MAX: Final = 64 << 20  # the JSON of the requests and responses of one execution
SEEDS_MAX: Final = 32  # of one sandbox


@attrs.frozen
class Turn:
    """One request of a test that has a plan."""

    trace: Trace
    sent: Sent
    request: ApiRequest
    following: Handle
    as_other: Handle
    """Performs the request of a second caller. A reset restores only the tables that its sandbox has seen written."""
    journal: Journal
    seeds: list[Sent]
    """The writes by which setup code outside the test has created items."""

    @property
    def is_hit(self) -> bool:
        return self.sent is self.trace.hit

    @property
    def handle(self) -> Handle:
        return partial(perform, self.journal, self.following, self.sent)

    @property
    def engine(self) -> Downstream:
        return Downstream(self.handle, self.request)


class Plan(Protocol):
    """Disturbs one test. It keeps no state, since it may run several times. What has happened so far is in the trace."""

    @property
    def target(self) -> Address: ...

    async def answer(self, turn: Turn) -> bytes | ApiError:
        """Answer the request at `target`, or a later one of the code under test. May raise `ApiError`."""


async def perform(journal: Journal, following: Handle, sent: Sent, request: ApiRequest) -> bytes | ApiError:
    """Perform a request, and note in `sent` what it changes."""
    try:
        answer = await journal.record(None, following, request)
    except ApiError as error:
        return error
    if isinstance(answer, bytes) and writes_items(request.accesses):
        sent.wrote = True
        with suppress(ApiError):  # the table is gone
            sent.changes |= await journal.changes_of(journal.entries.pop()) if journal.entries else {}
    return answer


@attrs.define
class _Account:
    journal: Journal
    traces: dict[str, Trace] = attrs.Factory(dict)
    seeds: list[Sent] = attrs.Factory(list)
    idle_since: float | None = None
    paused_s: float = 0.0


class Recorder:
    """A `Layer`. With `plans`, only those tests are recorded. `has_faults` tells whether a fault affects an account."""

    def __init__(
        self,
        engine: Handle,
        now: Callable[[], float],
        has_faults: Callable[[str], bool],
        sandboxes: Sandboxes,
        plans: Mapping[TestId, Plan | None] | None = None,
        test_code: TestCode = TestCode(),
    ) -> None:
        self._test_code = test_code
        self.traces: dict[TestId, Trace] = {}
        self._engine = engine
        self._now = now
        self._has_faults = has_faults
        self._sandboxes = sandboxes
        self._plans = plans
        self._accounts: dict[str, _Account] = {}
        self._occurrences: Counter[TestId] = Counter()
        self._bytes = 0

    async def __call__(self, following: Handle, request: ApiRequest) -> bytes | ApiError:
        if request.background:
            return await following(request)
        account = self._account(request.account)
        if Trait.ITEMS not in row_of(request.operation).traits:
            return await account.journal.record(None, following, request)  # it may change a table's keys
        if not can_be_copied(request.parameters) or any(part.problem for part in request.accesses):
            return await following(request)
        caller = declared_caller(request)
        trace = self._trace(account, caller, request)
        if self._has_faults(request.account):  # the reads of chaos would use them up
            trace.flaw = "faults"
        elif len(trace.sent) >= REQUESTS_MAX or self._bytes > BYTES_MAX:
            trace.flaw = "size"
        is_wanted = self._plans is None or trace.test in self._plans or caller.test_code
        if trace.flaw or not is_wanted:
            return await following(request)
        sent = self._note(account, trace, caller, request)
        as_other = partial(self._sandboxes.answer, following)
        turn = Turn(trace, sent, request, following, as_other, account.journal, account.seeds)
        try:
            sent.answer = answer = await self._answer(turn)
            if self._plans is None and sent.is_read and not sent.is_refused:
                await _describe(account.journal, sent)
        finally:
            account.idle_since = self._now()
        self._bytes += len(orjson.dumps(sent.parameters)) + (len(answer) if isinstance(answer, bytes) else 0)
        return answer

    def close(self, report: Tree) -> None:
        """Take the report of a sandbox that was reset or has ended."""
        if (account := self._accounts.get(report["id"])) is None:
            return
        traces, account.traces, account.idle_since = list(account.traces.values()), {}, None
        own = [each for each in traces if each.name == report["test"]]
        own = own or [each for each in traces if not all(sent.is_test_code for sent in each.sent)]
        for trace in traces:
            if trace not in own or not report["outcome"]:  # such as beforeAll, whose items a checkpoint keeps
                account.seeds = [*account.seeds, *filter(_only_creates, trace.sent)][-SEEDS_MAX:]
            if own == [trace]:
                trace.name = trace.name or report["test"]
                trace.passed = {"passed": True, "failed": False}.get(report["outcome"])
                trace.flaw = "skipped" if report["outcome"] == "skipped" else trace.flaw

    async def _answer(self, turn: Turn) -> bytes | ApiError:
        trace, sent = turn.trace, turn.sent
        plan = None if self._plans is None or sent.is_test_code else self._plans.get(trace.test)
        if plan is not None and sent.address == plan.target:
            trace.hit = sent
        if plan is None or trace.hit is None:
            return await turn.handle(turn.request)
        try:
            return await plan.answer(turn)
        except ApiError as error:
            return error

    def _account(self, number: str) -> _Account:
        if number not in self._accounts:
            self._accounts[number] = account = _Account(Journal(self._now))
            account.journal.engine = self._engine
        return self._accounts[number]

    def _trace(self, account: _Account, caller: Caller, request: ApiRequest) -> Trace:
        if caller.test not in account.traces:
            is_isolated = request.account in self._sandboxes
            first = masked(orjson.dumps(request.parameters, option=orjson.OPT_SORT_KEYS).decode())[:500]
            test = TestId(caller.test, "" if caller.test or not is_isolated else first)
            self._occurrences[test] += 1
            test = test._replace(occurrence=self._occurrences[test] - 1)
            account.traces[caller.test] = self.traces[test] = Trace(test, is_isolated, caller.test)
        return account.traces[caller.test]

    def _note(self, account: _Account, trace: Trace, caller: Caller, request: ApiRequest) -> Sent:
        if account.idle_since is not None and (idle_s := self._now() - account.idle_since) >= LAG_S:
            account.paused_s += idle_s
        account.idle_since = None
        copy = attrs.evolve(request, parameters=copied(request.parameters))
        lines = tuple(each for each in caller.lines if each.path not in self._test_code)
        site = Site(lines or caller.lines[:1], request.operation, shape_of(copy))
        address = Address(caller.call, site, trace.counts[caller.call, site])
        trace.counts[caller.call, site] += 1
        trace.sent.append(Sent(address, copy, caller.test_code, caller.accepted, at=account.paused_s))
        return trace.sent[-1]


async def _describe(journal: Journal, read: Sent) -> None:
    """Note what the settings of its table mean for a read."""
    part = read.accesses[0]
    with suppress(ApiError):  # the table is gone
        if part.action is Action.SELECT:
            read.has_one_item = reads_one_item(part, await journal.schema_of(table_of(part)))
        if (times := times_in(read)) and (name := await journal.expiry_of(table_of(part))) in times:
            read.expiry = name


def _only_creates(sent: Sent) -> bool:
    """To miss such a write is right even if a reset has undone it."""
    return bool(sent.changes) and all(before.item is None for before, _ in sent.changes.values())
