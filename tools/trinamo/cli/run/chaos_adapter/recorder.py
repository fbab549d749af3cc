"""The layer that sorts the requests of one execution by test, and gives each to the `Trace` of its test.

A request belongs to a test by its account, which is a sandbox if the tests use those, and by the test's name in its
caller header. When the sandbox is reset or deleted, its report ends the test, and gives the outcome.
"""

from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Hashable, Mapping
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import attrs
import click
import orjson

from trinamo.base import Tree
from trinamo.base.text import printable
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.findings.senders import Sender
from trinamo.bugs.sources.sources import Sources
from trinamo.cli.run.chaos_adapter.deliveries import Deliveries
from trinamo.cli.run.chaos_adapter.hidden import watching
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.behaviors.engine import can_be_copied
from trinamo.server.layers.behaviors.recent_writes import LAG_S, WRITES_MAX
from trinamo.server.layers.callers import declared_sender
from trinamo.server.repeats.effects import EffectLog
from trinamo.server.repeats.journal import Journal, JournalEntry
from trinamo.server.repeats.mocked.sites import MockedSites
from trinamo.server.repeats.subjects import only_creates, with_sources
from trinamo.server.repeats.traces import Target, Trace
from trinamo.server.triggers.call_hold import current_caller

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster

BYTES_MAX: Final = 64 << 20  # the JSON of the requests and responses of one execution
FUNCTION_WAIT_S: Final = 10.0  # after an execution; the function may be in a debugger


class TestId(NamedTuple):
    """Identifies a test in every execution.

    `first_request` tells apart tests without a name. `occurrence` counts earlier tests that are otherwise the same.
    """

    name: str
    has_sandbox: bool
    first_request: Hashable = None
    occurrence: int = 0


@attrs.define
class _Account:
    """What the recorder knows of one account or sandbox."""

    tests: dict[str, TestId] = attrs.Factory(dict)
    """The tests that have sent requests since the last report, by name."""
    seeds: list[JournalEntry] = attrs.Factory(list)
    """The writes by which setup code outside the tests has created items. A stale read in a later test can miss them."""
    labels: dict[str, str] = attrs.Factory(dict)
    """For each of its tables, the name that it had in the ordinary execution. A test may give its tables random names."""
    idle_since: float | None = None
    """When its latest request ended. It is None during a request, and before the first request of a test."""
    paused_s: float = 0.0
    """The clock of its *journals*, the logs of each test's writes, which decides whether a stale read can still miss a write.
    It counts only the pauses of at least `LAG_S` between requests, so that a slow machine changes no verdict."""
    restores: int = 0
    """Counts the reports after which its items were not kept."""
    deliveries: Deliveries = attrs.Factory(Deliveries)


class Recorder:
    """The layer for the ordinary execution, and for each execution with reruns.

    For the ordinary execution, `targets` is None, and all tests are recorded. Otherwise it has the tests to record, each with
    its target, or with None for a control run. `usual` are the traces of the ordinary execution.
    """

    def __init__(
        self,
        cluster: "Cluster",
        sources: Sources,
        targets: Mapping[TestId, Target | None] | None,
        usual: Mapping[TestId, Trace],
    ) -> None:
        self.traces: dict[TestId, Trace] = {}
        self.effects = EffectLog()
        self.mocked_sites = MockedSites(lambda sender: with_sources(sender, sources))
        self.marks_test_code = False
        """Whether any request was marked as test code."""
        self.repeating_tests: set[str] = set()
        """The tests whose adapter can repeat single calls."""
        self.chains: dict[TestId, tuple[str, int]] = {}
        """A sandbox and its count of `restores` for each test whose items were kept. Tests that build on each other's
        items have the same value."""
        self.warning = ""
        """The adapter's warning that was printed."""
        self._cluster = cluster
        self._sources = sources
        self._targets = targets
        self._usual = usual
        self._wanted: set[Trace] = set()
        """The traces of the tests to record."""
        self._accounts: dict[str, _Account] = {}
        self._occurrences: Counter[TestId] = Counter()
        self._bytes = 0

    @asynccontextmanager
    async def recording(self) -> AsyncIterator[None]:
        """Take the requests, the reports of sandboxes and the deliveries of triggers during one execution."""
        cluster, clock = self._cluster, self._cluster.clock
        cluster.triggers.around = self._deliver
        try:
            with watching(cluster, self, self.close):
                yield
                with clock.cancel_scope(clock.monotonic() + FUNCTION_WAIT_S):
                    for account in list(self._accounts.values()):
                        await account.deliveries.wait_for_function()
        finally:
            cluster.triggers.around = None

    def _deliver(self, _: object, deliver: Callable[[], Awaitable[Any]]) -> Awaitable[Any]:
        caller, sandboxes = current_caller.get(), self._cluster.sandboxes
        assert caller is not None
        id_, name = caller.account or self._cluster.account, caller.trigger
        if (account := self._accounts.get(id_)) is None:
            return deliver()
        added = sandboxes.added_triggers(id_) if id_ in sandboxes else {}
        if name not in added:
            return account.deliveries.deliver(name, name, deliver, is_polled=False)
        # The name of an added trigger counts those of earlier tests, which a rerun may skip.
        table = added[name]["Table"]
        position = [each for each in added if added[each]["Table"] == table].index(name)
        label = f"on {account.labels.get(table, table)}" + f" (number {position + 1})" * bool(position)
        return account.deliveries.deliver(name, label, deliver, is_polled="Function" not in added[name])

    async def __call__(self, following: Handle, request: ApiRequest) -> bytes | ApiError:
        # Neither the server's own requests nor those that are nested too deeply to be copied are recorded.
        if request.background or not can_be_copied(request.parameters):
            return await following(request)
        account, caller = self._accounts.setdefault(request.account, _Account()), declared_sender(request)
        now = self._cluster.clock.monotonic
        if function := account.deliveries.function_of(request, caller):
            trace, caller = function
        elif caller.trigger:  # its records are not those of a test, but seeds, for example
            return await following(request)
        else:
            trace = self.traces[self._test_of(account, caller, request)]
            account.deliveries.note_test(request, trace)
        # The caller header also says which kinds the test excludes, and what its adapter can do.
        trace.exempt_kinds |= caller.exempt_kinds
        trace.watches_effects |= caller.watches_effects
        self.marks_test_code |= caller.is_test_code
        if caller.repeats_calls:
            self.repeating_tests.add(caller.test)
        if caller.warning and not self.warning and self._targets is None:
            self.warning = caller.warning
            click.echo(f"trinamo: {printable(caller.warning)}", err=True)
        # The setup of any test is recorded, because a target may need its `seeds` and its `labels`.
        is_setup = caller.is_test_code or request.operation == "CreateTable"
        if not (trace in self._wanted or is_setup):
            return await following(request)
        if has_faults(self._cluster, request.account):  # the reads of chaos would use them up
            # A flaw is the reason why a trace can give no verdict.
            trace.flaw = Reason.FAULTS
        elif self._bytes > BYTES_MAX:
            trace.flaw = Reason.SIZE
        if account.idle_since is not None and (idle_s := now() - account.idle_since) >= LAG_S:
            account.paused_s += idle_s
        account.idle_since = None
        self._bytes += len(orjson.dumps(request.parameters))
        try:
            answer = await trace.answer(following, request, with_sources(caller, self._sources), caller.call)
        finally:
            account.idle_since = now()
        self._bytes += len(answer) if isinstance(answer, bytes) else 0
        return answer

    def close(self, report: Tree) -> None:
        """Take the report of a sandbox that was reset or has ended."""
        if (account := self._accounts.get(report["id"])) is None:
            return
        traces = [self.traces[each] for each in account.tests.values()]
        if report.get("keep"):  # the sandbox keeps its items for the next test
            self.chains |= dict.fromkeys(account.tests.values(), (report["id"], account.restores))
        else:
            account.restores += 1
        account.tests, account.idle_since, account.deliveries.trace = {}, None, None
        # The report is about the trace with its test's name. If none has that name, it is about the one that has calls.
        reported_traces = [each for each in traces if each.name == report["test"]] or [
            each for each in traces if each.calls
        ]
        for trace in traces:
            # A trace without an outcome is that of setup code, such as beforeAll, whose items later tests begin with.
            if trace not in reported_traces or not report["outcome"]:
                account.seeds = list(filter(only_creates, trace.journal.entries))[-WRITES_MAX:]
            if reported_traces == [trace]:  # with several candidates, the outcome cannot be assigned
                trace.name = trace.name or report["test"]
                trace.passed = {"passed": True, "failed": False}.get(report["outcome"])
                trace.flaw = Reason.SKIPPED if report["outcome"] == "skipped" else trace.flaw

    def _test_of(self, account: _Account, caller: Sender, request: ApiRequest) -> TestId:
        """Return the test of a request. Its first request begins its trace."""
        if caller.test not in account.tests:
            unnumbered = TestId(caller.test, request.account in self._cluster.sandboxes)
            if unnumbered.has_sandbox and not unnumbered.name:
                # Such a test is known by the operation, the lines and the attribute names of its first request.
                names = frozenset(name for part in request.accesses for name in part.attributes or ())
                unnumbered = unnumbered._replace(first_request=(request.operation, caller.lines, names))
            test = account.tests[caller.test] = unnumbered._replace(occurrence=self._occurrences[unnumbered])
            self._occurrences[unnumbered] += 1
            journal = Journal(lambda: account.paused_s)
            journal.engine = self._cluster.layers.engine
            journal.entries += [each._replace(at=account.paused_s) for each in account.seeds]
            self.traces[test] = Trace(
                journal, (self._targets or {}).get(test), self._usual.get(test), account.labels
            )
            self.traces[test].name = caller.test
            if self._targets is None or test in self._targets:
                self._wanted.add(self.traces[test])
        return account.tests[caller.test]


def has_faults(cluster: "Cluster", account: str) -> bool:
    """Whether an injected fault may affect an account: it is that account's own, or it is not limited to a sandbox."""
    owners = (each.fields.get("account") for each in cluster.faults.active)
    return any(each == account or (each or "") not in cluster.sandboxes for each in owners)
