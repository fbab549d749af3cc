"""Gives the requests and trigger deliveries of the shared cluster to the recorder that a pass has set.

The tap is a layer of the cluster, so each request passes `_answer` on its way to the database. `handle` sends a request on
through the later layers. In this module, `engine` is the database itself, which chaos uses for its own requests.
"""

from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

from trinamo.access.accesses import writes_items
from trinamo.access.operations import changes_tables
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.suite import Suite
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chain import Place
from trinamo.server.service.cluster import Cluster
from trinamo.testing.callers.senders import Calls, SdkCall
from trinamo.testing.chaos_adapter.calls.visits import Visits, sender_of
from trinamo.testing.chaos_adapter.isolation.lost_tables import LostTables
from trinamo.testing.chaos_adapter.isolation.old_tables import OldTables
from trinamo.testing.chaos_adapter.passes.watched import WatchedTest
from trinamo.testing.chaos_adapter.repeating.examination import Examination
from trinamo.testing.chaos_adapter.repeating.kinesis import discard_later_changes
from trinamo.testing.chaos_adapter.repeating.numbered import Numbered
from trinamo.testing.chaos_adapter.repeating.reruns import Rerun, definition_of
from trinamo.testing.chaos_adapter.timing.waiting import Waiting
from trinamo.testing.shared.cluster import SharedCluster
from trinamo.testing.threaded import ThreadCluster


class Tap:
    """The chaos layer of the shared cluster. A request goes to the first of `whole`, `examination` and `visits` that is set."""

    def __init__(self, suite: Suite, shared: SharedCluster, calls: Calls) -> None:
        self._suite = suite
        self.shared = shared
        self._calls = calls
        self.test: WatchedTest | None = None
        """The test whose ordinary run is in progress."""
        self.whole: Rerun | Numbered | None = None
        """The recorder of a run in which the test's own calls are disturbed."""
        self.visits: Visits | None = None
        """The recorder of an ordinary run."""
        self.examination: Examination | None = None
        """The recorder of a hidden run in which calls are repeated."""
        self.cluster: Cluster | None = None
        self.old_tables = OldTables()
        self.lost_tables = LostTables()
        shared.extensions.on_start.append(self._attach)

    def seconds(self, waiting: Waiting) -> float:
        """Return how long the test has waited, by the cluster's clocks. A stale read cannot miss a write that is old enough."""
        assert self.cluster is not None
        return waiting.seconds(self.cluster.wall_clock.now(), self.cluster.machine_clock.monotonic())

    def wait(self, work: Callable[..., Awaitable[Any]], *arguments: Any) -> Any:
        """Run a coroutine function in the cluster's thread, and return its result."""
        assert isinstance(self.shared.cluster, ThreadCluster)
        return self.shared.cluster._thread.wait(work, *arguments)

    @contextmanager
    def without_kinesis(self) -> Iterator[None]:
        """The changes of this block reach no Kinesis stream."""
        self.wait(discard_later_changes, self.cluster, True)
        try:
            yield
        finally:
            self.wait(discard_later_changes, self.cluster, False)

    # -- in the cluster's thread ------------------------------------------------------------------------------

    def _attach(self, cluster: Cluster) -> None:
        self.cluster = cluster
        cluster.layers.set(Place.CHAOS, partial(self._answer, cluster))
        cluster.triggers.around = self._deliver

    def _answer(self, cluster: Cluster, handle: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """Note what a request tells about the test, restore the tables that the second pass needs, and pass the request on."""
        config, test = cluster.config, self.test
        if test is not None:
            test.sends = True
            # A large request is not analyzed here, so it may be a write.
            if request.large or changes_tables(request.operation) or writes_items(request.accesses):
                test.note_write(request.operation, [each.name for each in request.accesses])
            test.obstacle = _obstacle_to_undoing(cluster) or test.obstacle
            # `slots` also has the nodes that the test has stopped.
            if config.throttling or cluster.faults.show() or len(cluster.nodes) < len(cluster.slots):
                test.has_faults = True
        if request.background:  # the server's own request, as for a trigger's polling
            return handle(request)
        call, engine = self._calls.find(request.operation, request.parameters), cluster.layers.engine
        if config.upstream or config.compare:  # chaos must not delete or create tables in another database
            return self._record(cluster, call, handle, request)
        # Each helper below wraps `handle`. `old_tables` lets a fixture create its table again in the second pass.
        # `lost_tables` records how tables were set up, and brings back one that the application creates only once.
        lines = sender_of(call).lines
        if request.operation == "CreateTable":
            handle = partial(self.old_tables.create, lines, engine, handle)
        if test is not None:
            handle = partial(self.lost_tables.record, test.item.nodeid, lines, handle)
        respond = partial(self._record, cluster, call, handle, request)
        if self._calls.repeating and self.lost_tables.must_check(lines, request):
            return self.lost_tables.restore(lines, engine, request, respond)
        return respond()

    def _record(
        self, cluster: Cluster, call: SdkCall | None, handle: Handle, request: ApiRequest
    ) -> Awaitable[bytes | ApiError]:
        """Give a request to the present recorder. In an ordinary run, also describe its tables to the audit of the deployment."""
        config, test = cluster.config, self.test
        if (recorder := self.whole or self.examination or self.visits) is None:
            return handle(request)
        uses_other_database = config.upstream or config.compare
        # The audit has `kinds` only if the run checks a deployment. Its requests for schemas would use up a test's own faults.
        if test is not None and self._suite.audit.kinds and not (test.has_faults or uses_other_database):
            handle = partial(test.tables.answer, self._suite.audit, cluster.layers.engine, handle)
        if isinstance(recorder, Examination | Rerun):
            recorder.journal.engine = cluster.layers.engine
        if call is not None and call.caller is not None:
            # This is a request of a repeat. If the repeat has moved the cluster's clock, that counts as time that it has waited.
            call.caller.see_clock(cluster.wall_clock.now() - cluster.machine_clock.monotonic())
        return recorder.answer(call, handle, request)

    def _deliver(self, handler: Any, deliver: Callable[[], Awaitable[Any]]) -> Awaitable[Any]:
        """Wrap the delivery of stream records to a trigger's function, if the project defines that function."""
        test, whole = self.test, self.whole
        if (defined := definition_of(handler, self._calls.sources)) is None:
            return deliver()
        if test is not None and not defined.in_test:
            test.has_trigger_under_test = True
        return deliver() if whole is None else whole.deliver(defined, deliver)


def _obstacle_to_undoing(cluster: Cluster) -> Reason | None:
    """Return why writes cannot be undone unnoticed. An undo would reach a trigger or another database, or miss a lagging replica."""
    if cluster.config.upstream:
        return Reason.UPSTREAM
    if cluster.config.compare:
        return Reason.COMPARISON
    if cluster.triggers._all:
        return Reason.TRIGGER
    return None if cluster.config.mode == "settled" else Reason.REALISTIC
