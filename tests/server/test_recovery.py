"""Claims about the process of a node that returns without its data. Here all are in this process, connected by their ports."""

import pytest
import trio

from cluster.clusters import until
from trinamo.base import NodeId
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.cluster.records import NodeRecord, Topology
from trinamo.lsm import MemoryStorage
from trinamo.server.config import Config
from trinamo.server.nodes.single_node import SingleNode
from trinamo.server.service.cluster import Cluster
from trinamo.world import TcpPort

N1, N2, N3 = Config(processes=True).node_ids
TOPOLOGY = Topology.of_new_cluster(map(NodeRecord, (N1, N2, N3)))


@pytest.mark.slow
async def test_a_process_returns_although_the_catalog_needs_the_vote_that_it_has_lost() -> None:
    ports = {node: TcpPort({}, b"secret") for node in (N1, N2, N3)}
    addresses = {node: ("127.0.0.1", await port.bind()) for node, port in ports.items()}
    clusters: dict[NodeId, Cluster] = {}
    scopes = {node: trio.CancelScope() for node in ports}
    ended = {node: trio.Event() for node in ports}

    async def run(node: NodeId, restarted: bool, task_status: trio.TaskStatus[None]) -> None:
        ports[node].addresses.update(addresses)
        single = SingleNode(node, ports[node], MemoryStorage(), TOPOLOGY, lambda _: None, restarted)
        clusters[node] = Cluster(Config(processes=True), single=single)
        with trio.CancelScope() as scopes[node]:
            await clusters[node].run(task_status=task_status)
        ended[node].set()

    async with trio.open_nursery() as nursery:
        async with trio.open_nursery() as starting:
            for node in ports:
                starting.start_soon(nursery.start, run, node, False)
        first = clusters[N1]
        await first.nodes[0].catalog.advance_clock(60)
        replica = first.nodes[0].host.replicas[SYSTEM_PARTITION]
        await until(first, lambda: replica.core.committed_in_term)
        scopes[N3].cancel()
        await ended[N3].wait()
        await until(
            first, lambda: not any(peer.active and peer.node == N3 for peer in replica.core.status().peers)
        )
        replica.core.propose_membership(replica.core.membership.with_learner(N3))  # as when it asks to rejoin
        replica.drain_ready()
        await until(first, lambda: replica.core.membership_committed)
        scopes[N2].cancel()
        await ended[N2].wait()

        ports[N2] = TcpPort({}, b"secret")
        addresses[N2] = ports[N1].addresses[N2] = "127.0.0.1", await ports[N2].bind()
        await nursery.start(run, N2, True)
        assert clusters[N2].wall_clock.offset_s == 60
        await until(first, lambda: {*replica.core.membership.voters} == {N1, N2})
        nursery.cancel_scope.cancel()
