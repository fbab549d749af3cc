"""The health of a node: whether every partition has a leader that commits and that the node reaches, and what is wrong
otherwise.

The check writes no log entry. It relies on what the leaders already know:

1. If a leader has a valid lease, a majority has just answered it.
2. If an idle leader hibernates, it has committed all entries. It wakes when another node becomes silent.
3. Entries that are not committed when the check begins must be committed before it ends.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import trio

from trinamo.base import NodeId, OperatingError, PartitionId
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.cluster.catalog import CATALOG_FOLLOWER
from trinamo.cluster.records import TopologyRequest
from trinamo.model.tables.specs import TableStatus
from trinamo.server.control.live_cluster import live_node
from trinamo.server.nodes.node_report import NodeReport, find_leader, report_of

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster

LIMIT_S: Final = 0.5  # the health check of a container may take 1 s
PAUSE_S: Final = 0.05  # between two looks at all partitions
PROBE_MAX_S: Final = 1.0  # a node that is silent for this long counts as failed
SHOWN_MAX: Final = 10  # problems


class HealthCheck:
    """One check of a cluster. `read_others` returns the reports of other processes."""

    def __init__(
        self, cluster: "Cluster", read_others: Callable[[], Awaitable[Sequence[NodeReport]]]
    ) -> None:
        self._cluster = cluster
        self._read_others = read_others
        self._waiting: dict[PartitionId, int] = {}
        """The entry of each partition that must be committed when the check ends."""

    async def run(self) -> dict[str, Any]:
        """Return the health as a tree for JSON."""
        clock = self._cluster.clock
        until = clock.monotonic() + LIMIT_S
        while True:
            reports = [*map(report_of, self._cluster.slots), *await self._read_others()]
            alive = [report for report in reports if report.alive]
            problems = list(self._problems(alive)) or await self._unreached(alive)
            if not problems:
                return {"status": "ok", "nodes": len(alive)}
            if clock.monotonic() >= until:
                more = [f"and {len(problems) - SHOWN_MAX} more"] if len(problems) > SHOWN_MAX else []
                return {"status": "failing", "nodes": len(alive), "problems": [*problems[:SHOWN_MAX], *more]}
            await clock.sleep_until(clock.monotonic() + PAUSE_S)

    async def _unreached(self, reports: Sequence[NodeReport]) -> list[str]:
        """Send a message to each node that leads partitions, on the route of a request. Return a problem for each failure."""
        if not self._cluster.nodes:
            return ["the node of this process is not alive"]
        gateway, clock = live_node(self._cluster), self._cluster.clock
        partitions = (SYSTEM_PARTITION, *gateway.view.partitions)
        leaders = {found[0] for each in partitions if (found := find_leader(reports, each))}
        # `gateway` is the node through which this process performs requests. Each probe that gets a response removes
        # its leader from this set. Any request would do, so it only asks for the topology.
        unreached = leaders - {gateway.id}

        async def probe(leader: str) -> None:
            deadline = gateway.world.clock.monotonic() + PROBE_MAX_S
            with suppress(OperatingError):
                await gateway.system.call(NodeId(leader), CATALOG_FOLLOWER, TopologyRequest(), deadline)
                unreached.remove(leader)

        with clock.cancel_scope(clock.monotonic() + PROBE_MAX_S):  # a paused node has no timers
            async with trio.open_nursery() as nursery:
                for leader in sorted(unreached):
                    nursery.start_soon(probe, leader)
        return [
            f"{gateway.id} does not reach {leader}, which leads partitions" for leader in sorted(unreached)
        ]

    def _problems(self, reports: Sequence[NodeReport]) -> Iterator[str]:
        """Yield the problems that the nodes report themselves, and one for each partition that does not commit."""
        if not reports:
            yield "no node is alive"
            return
        for report in reports:
            yield from report.problems
        views = [node.view for node in self._cluster.nodes]
        view = max(views, key=lambda view: view.version, default=None)
        for partition in (SYSTEM_PARTITION, *(view.partitions if view is not None else ())):
            table = None if view is None else view.tables_of.get(partition)
            # Skip the tables that clients cannot use, such as backups and those that are being deleted.
            if table is not None and (not table.is_visible or table.status is TableStatus.DELETING):
                continue
            problem = self._problem(reports, partition)
            if problem is not None:
                name = "the catalog" if table is None else f"table {table.spec.name}, partition {partition}"
                reasons = [
                    f"{report.node}: {report.failures[partition]}"
                    for report in reports
                    if partition in report.failures
                ]
                yield f"{name}: {problem}" + (f" ({'; '.join(reasons)})" if reasons else "")

    def _problem(self, reports: Sequence[NodeReport], partition: PartitionId) -> str | None:
        """Return why a partition does not commit, None if it does."""
        found = find_leader(reports, partition)
        if found is None:
            return "there is no leader"
        node, leader = found
        if leader.hibernates:
            return None
        if not leader.has_lease:
            return f"no majority responds to the leader {node}"
        # The first look fixes the entry to wait for (rule 3). Under steady writes, the latest entry might never be
        # committed at the moment of a look.
        commits = leader.commit >= self._waiting.setdefault(partition, leader.last_index)
        return None if commits else f"the leader {node} cannot commit"
