"""Gives the requests and trigger deliveries of the shared cluster to the recorder that a pass has set."""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from trinamo.access.accesses import writes_items
from trinamo.access.operations import changes_tables
from trinamo.chaos.suite import Suite
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chain import Place
from trinamo.server.service.cluster import Cluster
from trinamo.testing.callers.senders import Calls
from trinamo.testing.chaos.calls.visits import Visits, sender_of
from trinamo.testing.chaos.isolation.old_tables import OldTables
from trinamo.testing.chaos.passes.watched import WatchedTest
from trinamo.testing.chaos.repeating.examination import Examination
from trinamo.testing.chaos.repeating.numbered import Numbered
from trinamo.testing.chaos.repeating.reruns import Rerun, definition_of
from trinamo.testing.chaos.timing.waiting import Waiting
from trinamo.testing.shared.cluster import SharedCluster
from trinamo.testing.threaded import ThreadCluster


class Tap:
    def __init__(self, suite: Suite, shared: SharedCluster, calls: Calls) -> None:
        self._suite = suite
        self.shared = shared
        self._calls = calls
        self.test: WatchedTest | None = None
        self.whole: Rerun | Numbered | None = None
        self.visits: Visits | None = None
        self.examination: Examination | None = None
        self.cluster: Cluster | None = None
        self.old_tables = OldTables()
        shared.extensions.on_start.append(self._attach)

    def seconds(self, waiting: Waiting) -> float:
        assert self.cluster is not None
        return waiting.seconds(self.cluster.wall_clock.now(), self.cluster.machine_clock.monotonic())

    def wait(self, work: Callable[..., Awaitable[Any]], *arguments: Any) -> Any:
        assert isinstance(self.shared.cluster, ThreadCluster)
        return self.shared.cluster._thread.wait(work, *arguments)

    # -- in the cluster's thread ------------------------------------------------------------------------------

    def _attach(self, cluster: Cluster) -> None:
        self.cluster = cluster
        cluster.layers.set(Place.CHAOS, partial(self._answer, cluster))
        cluster.triggers.around = self._deliver

    def _answer(self, cluster: Cluster, handle: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        config, test, examination = cluster.config, self.test, self.examination
        if test is not None:
            test.sends = True
            test.writes |= (
                request.large or changes_tables(request.operation) or writes_items(request.accesses)
            )
            # An undo would reach triggers and other engines, and a lagging replica could miss it.
            if cluster.triggers._all or config.mode != "settled" or config.upstream or config.compare:
                test.can_repeat_calls = False
            if config.throttling or cluster.faults.show() or len(cluster.nodes) < len(cluster.slots):
                test.has_faults = True
        if request.operation == "CreateTable" and not (config.upstream or config.compare):
            creator = sender_of(self._calls.find(request.operation, request.parameters))
            handle = partial(self.old_tables.create, creator.lines, cluster.layers.engine, handle)
        if (recorder := self.whole or examination or self.visits) is None or request.background:
            return handle(request)
        if (
            test is not None
            and self._suite.audit.kinds
            and not (test.has_faults or config.upstream or config.compare)
        ):
            handle = partial(test.tables.answer, self._suite.audit, cluster.layers.engine, handle)
        if isinstance(recorder, Examination | Rerun):
            recorder.journal.engine = cluster.layers.engine
        call = self._calls.find(request.operation, request.parameters)
        if call is not None and call.caller is not None:
            call.caller.see_clock(cluster.wall_clock.now() - cluster.machine_clock.monotonic())
        return recorder.answer(call, handle, request)

    def _deliver(self, handler: Any, deliver: Callable[[], Awaitable[Any]]) -> Awaitable[Any]:
        test, whole = self.test, self.whole
        if (defined := definition_of(handler, self._calls.sources)) is None:
            return deliver()
        if test is not None and not defined.in_test:
            test.has_trigger_under_test = True
        return deliver() if whole is None else whole.deliver(defined, deliver)
