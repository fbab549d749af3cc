"""The layer that sorts the requests of one execution by test."""

from collections import Counter
from collections.abc import Hashable, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

import attrs
import click
import orjson

from trinamo.base.text import printable
from trinamo.chaos.records.reasons import Reason
from trinamo.chaos.records.runs import Tree
from trinamo.findings.senders import Sender
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.repeats.effects import EffectLog
from trinamo.repeats.journal import Entry, Journal
from trinamo.repeats.mocked.sites import MockedSites
from trinamo.repeats.subjects import only_creates, with_sources
from trinamo.repeats.traces import Target, Trace
from trinamo.reporting.sources import Sources
from trinamo.server.layers.callers import declared_sender
from trinamo.server.layers.chaos.engine import can_be_copied
from trinamo.server.layers.chaos.recent_writes import LAG_S, WRITES_MAX

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster

BYTES_MAX: Final = 64 << 20  # the JSON of the requests and responses of one execution


class TestId(NamedTuple):
    """`first_request` tells apart tests without a name. `occurrence` counts earlier tests that are otherwise the same."""

    name: str
    has_sandbox: bool
    first_request: Hashable = None
    occurrence: int = 0


@attrs.define
class _Account:
    """Its time counts only the pauses of a test, so that a slow machine changes no verdict."""

    tests: dict[str, TestId] = attrs.Factory(dict)
    seeds: list[Entry] = attrs.Factory(list)
    """The writes by which setup code outside the tests has created items."""
    labels: dict[str, str] = attrs.Factory(dict)
    idle_since: float | None = None
    paused_s: float = 0.0
    restores: int = 0


class Recorder:
    """A `Layer`. With `targets`, only those tests are recorded. `usual` are the traces of the first execution."""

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
        self.repeating_tests: set[str] = set()
        """The tests whose adapter can repeat single calls."""
        self.chains: dict[TestId, tuple[str, int]] = {}
        """Tests that build on each other's items have the same value."""
        self.warning = ""
        """The adapter's line that the user has seen."""
        self._cluster = cluster
        self._sources = sources
        self._targets = targets
        self._usual = usual
        self._accounts: dict[str, _Account] = {}
        self._occurrences: Counter[TestId] = Counter()
        self._bytes = 0

    async def __call__(self, following: Handle, request: ApiRequest) -> bytes | ApiError:
        if request.background or not can_be_copied(request.parameters):
            return await following(request)
        account, caller = self._accounts.setdefault(request.account, _Account()), declared_sender(request)
        test, now = self._test_of(account, caller, request), self._cluster.clock.monotonic
        trace = self.traces[test]
        trace.exempt_kinds |= caller.exempt_kinds
        trace.watches_effects |= caller.watches_effects
        self.marks_test_code |= caller.is_test_code
        if caller.repeats_calls:
            self.repeating_tests.add(caller.test)
        if caller.warning and not self.warning and self._targets is None:
            self.warning = caller.warning
            click.echo(f"trinamo: {printable(caller.warning)}", err=True)
        is_setup = caller.is_test_code or request.operation == "CreateTable"
        if not (self._targets is None or test in self._targets or is_setup):
            return await following(request)
        if has_faults(self._cluster, request.account):  # the reads of chaos would use them up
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
        if report.get("keep"):
            self.chains |= dict.fromkeys(account.tests.values(), (report["id"], account.restores))
        else:
            account.restores += 1
        account.tests, account.idle_since = {}, None
        own = [each for each in traces if each.name == report["test"]] or [
            each for each in traces if each.calls
        ]
        for trace in traces:
            if trace not in own or not report["outcome"]:  # such as beforeAll, whose items a checkpoint keeps
                account.seeds = list(filter(only_creates, trace.journal.entries))[-WRITES_MAX:]
            if own == [trace]:
                trace.name = trace.name or report["test"]
                trace.passed = {"passed": True, "failed": False}.get(report["outcome"])
                trace.flaw = Reason.SKIPPED if report["outcome"] == "skipped" else trace.flaw

    def _test_of(self, account: _Account, caller: Sender, request: ApiRequest) -> TestId:
        if caller.test not in account.tests:
            kind = TestId(caller.test, request.account in self._cluster.sandboxes)
            if kind.has_sandbox and not kind.name:
                names = frozenset(name for part in request.accesses for name in part.attributes or ())
                kind = kind._replace(first_request=(request.operation, caller.lines, names))
            test = account.tests[caller.test] = kind._replace(occurrence=self._occurrences[kind])
            self._occurrences[kind] += 1
            journal = Journal(lambda: account.paused_s)
            journal.engine = self._cluster.layers.engine
            journal.entries += [each._replace(at=account.paused_s) for each in account.seeds]
            self.traces[test] = Trace(
                journal, (self._targets or {}).get(test), self._usual.get(test), account.labels
            )
            self.traces[test].name = caller.test
        return account.tests[caller.test]


def has_faults(cluster: "Cluster", account: str) -> bool:
    owners = (each.fields.get("account") for each in cluster.faults.active)
    return any(each == account or (each or "") not in cluster.sandboxes for each in owners)
