"""The interface of a cluster for `Snapshots` and `WallClock`: its live nodes, a clock, and a barrier for requests."""

from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from trinamo.faults import InvalidFault
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.node.node import Node
from trinamo.server.control.request_barrier import RequestBarrier
from trinamo.server.rpc import Function, Processes
from trinamo.world import Clock


class NeedsNodes(BadControlRequest, InvalidFault):
    """The service runs on another engine, and so cannot do this."""


def needs_nodes(what: str = "this") -> NeedsNodes:
    return NeedsNodes(f"{what} needs Trinamo's own nodes, which do not run with an upstream")


class LiveCluster(Protocol):
    """A cluster whose nodes may crash and restart. Some may run in other processes."""

    @property
    def nodes(self) -> Sequence[Node]:
        """The nodes of this process that are alive, in order."""
        ...

    @property
    def processes(self) -> Processes | None:
        """The processes of the other nodes, None if all nodes run in this one."""
        ...

    @property
    def functions(self) -> Mapping[str, Function]:
        """What each process does for a control request (`trinamo.server.nodes.rpc_methods`)."""
        ...

    @property
    def clock(self) -> Clock:
        """The clock of the process, which users cannot advance."""
        ...

    @property
    def barrier(self) -> RequestBarrier:
        """The barrier that every request enters."""
        ...

    def without_nodes(self) -> BadControlRequest:
        """Return the error of a control request that finds no live node."""
        ...


def live_node(cluster: LiveCluster) -> Node:
    """Return the first node in contact with a quorum, or else `best_informed_node`.

    That node may be cut off without knowing it yet. So a control request uses `trinamo.server.control.majority`.
    """
    return next((node for node in cluster.nodes if node.has_quorum_contact), None) or best_informed_node(
        cluster
    )


def best_informed_node(cluster: LiveCluster) -> Node:
    """Return the live node with the newest catalog. Raises `BadControlRequest` if no node is alive."""
    if not (nodes := cluster.nodes):
        raise cluster.without_nodes()
    return max(nodes, key=lambda node: (node.view.version, node.view.counters is not None))


def has_quorum_contact(cluster: LiveCluster) -> bool:
    """Whether a node of this process is alive and has contact to a quorum."""
    return any(node.has_quorum_contact for node in cluster.nodes)


async def everywhere(cluster: LiveCluster, function: str, /, **parameters: Any) -> list[Any]:
    """Call a function in this process and in all others, and return the results of those that answer."""
    here = await cluster.functions[function](parameters)
    return [here, *await elsewhere(cluster, function, **parameters)]


async def elsewhere(cluster: LiveCluster, function: str, /, **parameters: Any) -> list[Any]:
    """Call a function in all other processes, and return the results of those that answer."""
    return [] if cluster.processes is None else await cluster.processes.call_others(function, **parameters)
