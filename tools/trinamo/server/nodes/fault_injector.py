"""Applies injected faults to the nodes of the process, and removes faults when they end.

Each node gets two hooks when it starts: `network_faults` is part of its World, and `lag_faults` delays indexes and
reads. Faults of requests are applied in `perform`, which calls the gateway.
"""

from collections.abc import Callable, Sequence
from typing import Any, Final

import trio

from trinamo.base import NodeId
from trinamo.faults import Fault, Faults, Kind, Verb
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.gateway.request_faults import perform_with_faults
from trinamo.model.requests.errors import service_unavailable
from trinamo.node.lag_faults import LagFaults
from trinamo.node.network_faults import InjectedNetworkFaults
from trinamo.node.node import Node
from trinamo.server.nodes.step_crashes import StepCrashes, has_crashed_at_step
from trinamo.world import Clock, Random, seeded_random

EXPIRY_INTERVAL_S: Final = 0.05  # how often faults with a duration are checked
NOTICED_MAX_S: Final = 1.0  # a node that is cut off notices later


class FaultInjector:
    """Applies the active faults to the nodes of a cluster."""

    def __init__(
        self,
        clock: Clock,
        random: Random,
        nodes: Callable[[], Sequence[Node]],
        has_sandboxes: Callable[[], bool],
    ) -> None:
        self.has_sandboxes = has_sandboxes
        """`nodes` returns those that are alive."""
        self._clock = clock
        self._nodes = nodes
        self.faults = Faults(clock.monotonic, seeded_random, lambda: random.getrandbits(32))
        self.network_faults = InjectedNetworkFaults(self.faults)
        self.lag_faults = LagFaults(self.faults)
        self.affects_requests = False
        """Whether requests must use `perform`; read for every request."""
        self._changed = trio.Event()
        self._step_crashes: dict[NodeId, StepCrashes] = {}

    def __repr__(self) -> str:
        return f"<FaultInjector {self.faults!r}>"

    def new_failpoints(self, node: NodeId) -> StepCrashes:
        """Return the failpoints for the next run of a node."""
        self._step_crashes[node] = StepCrashes(self.faults, self._nodes, self.has_sandboxes)
        return self._step_crashes[node]

    async def wait_noticed(self, node: Node) -> None:
        """If a node has crashed at a step, wait until its links have ended.

        Otherwise the caller's next write could be sent on such a link, and its outcome would be unknown too.
        """
        if has_crashed_at_step(node):
            with self._clock.cancel_scope(self._clock.monotonic() + NOTICED_MAX_S):
                while any(each.system.linked(node.id) for each in self._nodes()):
                    await self._clock.sleep_until(self._clock.monotonic() + EXPIRY_INTERVAL_S)

    def add(self, verb: Verb, fields: dict[str, Any]) -> Fault:
        """Add a fault. Raises `InvalidFault`."""
        fault = self.faults.add(verb, fields)
        self._update()
        return fault

    def remove(self, id_: str) -> Fault:
        """Remove a fault. Raises `InvalidFault` if there is none with this id."""
        fault = self.faults.remove(id_)
        self._update()
        return fault

    def clear(self, kind: Kind | None = None) -> list[Fault]:
        """Remove all faults, or those of one kind, and return them."""
        removed = self.faults.clear(kind)
        self._update()
        return removed

    def put_back(self, removed: Sequence[Fault]) -> None:
        """Make faults active again that `clear` has returned."""
        self.faults.put_back(removed)
        self._update()

    def adopt(self, exported: list[Any]) -> None:
        """Have the same faults as another process."""
        self.faults.adopt(exported)
        self._update()

    @property
    def affects_operations(self) -> bool:
        """Whether there are faults of requests, which count what they affect."""
        return self.faults.affect_requests

    async def run(self) -> None:
        """Remove faults when their duration has ended, until cancelled."""
        clock = self._clock
        while True:
            if any(fault.ends is not None for fault in self.faults):
                await clock.sleep_until(clock.monotonic() + EXPIRY_INTERVAL_S)
                if self.faults.remove_ended():
                    self._update()
            else:
                await self._changed.wait()

    def _update(self) -> None:
        """Update the nodes after faults were added or removed."""
        self.network_faults.update()
        for crashes in self._step_crashes.values():
            crashes.update()
        regions = self.lag_faults.regions
        regions.update()
        self.affects_requests = (
            self.faults.affect_requests or self.network_faults.active or bool(regions.down)
        )
        for node in self._nodes():
            node.lags_changed(self.lag_faults)
        changed, self._changed = self._changed, trio.Event()
        changed.set()

    async def perform(self, node: Node, request: ApiRequest) -> bytes:
        """Perform a request at the gateway of a node, with its faults. Raises `ApiError`, `ReplyDropped`."""
        if self.network_faults.active:
            await self.network_faults.wait_awake(node.id)
        outage = self.lag_faults.regions.outage(request.region)
        if outage is not None and outage.fires():
            raise service_unavailable()
        if not self.faults.affect_requests:
            return await node.handle(request)
        return await perform_with_faults(self.faults, node.world.clock, node.database, request, node.handle)
