"""Turns the adviser on and off, and answers `/_trinamo/advice`.

A follow-up may arrive at another process than the request before it. So all processes pass what they see to the first one
that can perform requests, which is also the one that answers control requests.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Protocol

from trinamo.base import OperatingError, Stopped
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.server.control.live_cluster import LiveCluster, elsewhere
from trinamo.server.control.usage import ClusterUsage
from trinamo.server.control.wall_clock import WallClock
from trinamo.server.layers.chain import Layers, Place

if TYPE_CHECKING:
    from trinamo.server.layers.advice.watcher import Watcher


class WatchedCluster(LiveCluster, Protocol):
    """The part of `Cluster` that the adviser needs."""

    layers: Layers
    usage: ClusterUsage
    wall_clock: WallClock

    @property
    def can_perform(self) -> bool: ...


class Advising:
    """The adviser of a process. It outlasts resets, since a suite resets between its tests."""

    def __init__(self, cluster: WatchedCluster) -> None:
        self.chaos_findings: Callable[[], list[dict[str, Any]]] | None = None
        """Set by `trinamo run`, so that the console shows these too."""
        self._cluster = cluster
        self._watcher: Watcher | None = None
        self._last_advice: dict[str, Any] = {"requests": 0, "dropped": 0, "findings": []}
        if cluster.processes is not None:
            cluster.processes.functions |= {"switch adviser": self._switch, "observe": self._observe}

    def routes(self) -> list[Route]:
        """One adviser watches all accounts, and a start discards their findings."""
        return [
            Route(
                "GET",
                "advice",
                self._show,
                Scope.OWN_ACCOUNT,
                summary="Returns the adviser's findings. Under `trinamo run --chaos`, the field `chaos` has those of chaos.",
            ),
            Route(
                "POST",
                "advice",
                self._start_everywhere,
                Scope.WHOLE_CLUSTER,
                summary="Starts the adviser, and discards earlier findings.",
            ),
            Route(
                "DELETE",
                "advice",
                self._stop_everywhere,
                Scope.WHOLE_CLUSTER,
                summary="Stops the adviser, and keeps its findings.",
            ),
        ]

    def start(self) -> None:
        """Begin to watch in this process, without earlier findings."""
        from trinamo.server.layers.advice.watcher import Watcher

        cluster = self._cluster
        self._watcher = Watcher(cluster.layers.engine, cluster.clock, cluster.usage.prices)
        self._watcher.wall = cluster.wall_clock.now
        if cluster.processes is not None:
            self._watcher.pass_on = self._pass_on
        cluster.layers.set(Place.ADVISER, self._watcher.layer)

    def end_tests(self, sandbox: str) -> None:
        """Note that a sandbox is reset or ends, and with it its test."""
        if self._watcher is not None:
            self._watcher.end_tests(sandbox)

    def final_advice(self) -> dict[str, Any] | None:
        """Return the advice of this process once its clients have ended. None if the adviser is off."""
        return None if self._watcher is None else self._watcher.advice(is_final=True)

    async def _show(self, request: ControlRequest) -> dict[str, Any]:
        # The findings of chaos have items of all accounts.
        if self.chaos_findings is None or request.confined_to is not None:
            return self._advice(request)
        return self._advice(request) | {"chaos": self.chaos_findings()}

    def _advice(self, request: ControlRequest) -> dict[str, Any]:
        query = request.parameters
        if self._watcher is None:
            advice = dict(self._last_advice)
        else:
            advice = self._watcher.advice(is_final=str(query.get("final")) == "1")
        if "account" in query:
            advice["findings"] = [each for each in advice["findings"] if each["account"] == query["account"]]
        return {"watching": self._watcher is not None, **advice}

    async def _start_everywhere(self, request: ControlRequest) -> dict[str, Any]:
        if body := request.parameters:
            raise BadControlRequest(f"advice takes no fields, but got {', '.join(body)}")
        return await self._switch_everywhere(on=True)

    async def _stop_everywhere(self, _: ControlRequest) -> dict[str, Any]:
        return await self._switch_everywhere(on=False)

    async def _switch_everywhere(self, *, on: bool) -> dict[str, Any]:
        await self._switch({"on": on})
        await elsewhere(self._cluster, "switch adviser", on=on)
        return {"watching": on}

    async def _switch(self, parameters: dict[str, Any]) -> None:
        if parameters["on"]:
            self.start()
        elif self._watcher is not None:
            self._last_advice, self._watcher = self._watcher.advice(), None
            self._cluster.layers.set(Place.ADVISER, None)

    async def _pass_on(self, seen: dict[str, Any]) -> bool:
        processes = self._cluster.processes
        assert processes is not None
        nodes = processes.before if self._cluster.can_perform else processes.others
        try:
            await processes.call_first(nodes, "observe", **seen)
        except OperatingError:
            return False
        return True

    async def _observe(self, seen: dict[str, Any]) -> None:
        if not self._cluster.can_perform:
            raise Stopped("the node of this process cannot reach a quorum")
        if self._watcher is None:  # this process was started again meanwhile
            self.start()
        assert self._watcher is not None
        await self._watcher.observe(seen)
