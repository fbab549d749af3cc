"""The router with which the nodes under `simulate` choose a replica for each request.

A recorded token must replay the same run in later releases. During a crash or partition, that run depends on which node gets
each message. So this router keeps one fixed rule, even if the database's own `Router` gets better ones.
"""

from functools import cached_property

from trinamo.actor import Request
from trinamo.base import NodeId, OperatingError
from trinamo.cluster import PartitionRecord
from trinamo.cluster.router import ANSWER_MAX_S, R, Router


class ReplayRouter(Router):
    """Avoids a node only after a timeout. That suffices here: each node has all partitions, and outages are short.

    It overrides two methods of `Router`. `_avoids` says which nodes to pass over when choosing a replica, and `_ask`
    sends one message. A node is avoided from its timeout until its next response.
    """

    @cached_property
    def _timed_out(self) -> set[NodeId]:
        return set()

    def _avoids(self, node: NodeId) -> bool:
        return node in self._timed_out

    async def _ask(self, node: NodeId, route: PartitionRecord, request: Request[R], actor: str = "") -> R:
        deadline = self._clock.monotonic() + ANSWER_MAX_S
        try:
            answer = await self._system.call(node, actor or route.partition, request, deadline)
        except OperatingError:
            if self._clock.monotonic() >= deadline and node != self._system.node:
                self._timed_out.add(node)
            raise
        self._timed_out.discard(node)
        return answer
