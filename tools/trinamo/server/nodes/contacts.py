"""Waits until the other nodes have noticed the start or the crash of a node. Only then is that control request complete."""

from collections.abc import Callable
from typing import Any, Final, NamedTuple

from trinamo.base import NodeId
from trinamo.base.log import Logger
from trinamo.node.node import Node
from trinamo.server.control.live_cluster import LiveCluster, everywhere
from trinamo.server.nodes.deployment import NodeOwner

NOTICED_MAX_S: Final = 5.0  # several elections
CHECK_S: Final = 0.01

_log = Logger("trinamo.node")


class Contacts(NamedTuple):
    """What a live node knows about the others."""

    linked: list[NodeId]
    heard: list[NodeId]
    """The linked nodes whose heartbeats arrive."""
    has_quorum: bool


def _contacts_of(node: Node) -> Contacts:
    system, now = node.system, node.world.clock.monotonic()
    linked = [peer for peer in system.peers if system.linked(peer)]
    heard = [peer for peer in linked if node.host.hears(peer) and not system.suspects(peer, now)]
    return Contacts(linked, heard, node.has_quorum_contact)


async def report_contacts(cluster: LiveCluster, _: dict[str, Any]) -> dict[NodeId, Contacts]:
    """Return the contacts of each live node of this process."""
    return {node.id: _contacts_of(node) for node in cluster.nodes}


async def wait_connected(cluster: NodeOwner, node: NodeId) -> None:
    """Return when a node that has started counts for the others. It does not wait for what an injected fault prevents."""
    faults = cluster.injector.network_faults

    def is_connected(live: dict[NodeId, Contacts]) -> bool:
        if node not in live:
            return True  # it has crashed again
        peers = [peer for peer in live if peer != node and not faults.disturbs(node, peer)]
        if not all(peer in live[node].heard and node in live[peer].heard for peer in peers):
            return False
        voters = cluster.nodes[0].view.topology.system.replicas if cluster.nodes else ()
        has_majority = 2 * sum(voter in live for voter in voters) > len(voters)
        return live[node].has_quorum or faults.active or not has_majority

    await _wait_until(cluster, node, is_connected)


async def wait_disconnected(cluster: NodeOwner, node: NodeId) -> None:
    """Return when no link to a crashed node is left. A write that is sent over such a link has an unknown outcome."""
    faults = cluster.injector.network_faults

    def is_disconnected(live: dict[NodeId, Contacts]) -> bool:
        linked = [peer for peer in live if node in live[peer].linked and not faults.disturbs(node, peer)]
        return node in live or not linked

    await _wait_until(cluster, node, is_disconnected)


async def _wait_until(
    cluster: LiveCluster, node: NodeId, holds: Callable[[dict[NodeId, Contacts]], bool]
) -> None:
    clock = cluster.clock
    deadline = clock.monotonic() + NOTICED_MAX_S
    while clock.monotonic() < deadline:
        reports = await everywhere(cluster, "contacts")
        if holds({name: Contacts(*values) for report in reports for name, values in report.items()}):
            return
        await clock.sleep_until(clock.monotonic() + CHECK_S)
    _log.warning("stopped waiting for the links of a node", node=node, limit_s=NOTICED_MAX_S)
