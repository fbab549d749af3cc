"""A cluster in memory, within the process and the virtual time of a test."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import trio

from trinamo.base import NodeId, PartitionId
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.model.tables.keys import KeyAttribute, KeySchema
from trinamo.model.tables.specs import BillingMode, TableAddress, TableSpec
from trinamo.node.node import Node
from trinamo.partition import Replica
from trinamo.partition.replica.bounds import Bounds
from trinamo.partition.state.size_limits import SizeLimits
from trinamo.server.config import Config, Mode
from trinamo.server.service.cluster import Cluster

LIMIT_S = 60.0  # of virtual time
LOOK_S = 0.01
KEYS = KeySchema(KeyAttribute("pk", "S"))
HERE = TableAddress("000000000000", "us-east-1", "tab")


def spec(name: str = "tab") -> TableSpec:
    return TableSpec(name, KEYS.attributes, KEYS, BillingMode.PAY_PER_REQUEST)


@asynccontextmanager
async def running(
    *,
    nodes: int = 3,
    replicas: int = 3,
    partitions: int = 1,
    mode: Mode = "settled",
    shared: bool = False,
    spread_leaders: bool = False,
    bounds: Bounds = Bounds(),
    split_bytes: int = 10 << 30,
    split_heat: int = 0,
    replace_after_s: float = 300.0,
    s3=None,
    throttling: bool = False,
) -> AsyncIterator[Cluster]:
    """Run a cluster. The test must have the parameter `autojump_clock`; as a mark, `usefixtures` does not set the clock."""
    config = Config(
        nodes=nodes,
        replicas=replicas,
        partitions=partitions,
        mode=mode,
        shared=shared,
        spread_leaders=spread_leaders,
        split_bytes=split_bytes,
        split_heat=split_heat,
        replace_after_s=replace_after_s,
        s3=s3,
        throttling=throttling,
    )
    cluster = Cluster(config, bounds=bounds)
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        yield cluster
        nursery.cancel_scope.cancel()


async def until(cluster: Cluster, holds: Callable[[], bool]) -> None:
    """Let virtual time pass until `holds`."""
    with trio.fail_after(LIMIT_S):
        while not holds():
            await cluster.clock.sleep_until(cluster.clock.monotonic() + LOOK_S)


def node(cluster: Cluster, name: str) -> Node:
    return next(one for one in cluster.nodes if one.id == NodeId(name))


def replica(cluster: Cluster, name: str, partition: PartitionId = SYSTEM_PARTITION) -> Replica:
    return node(cluster, name).host.replicas[partition]


def leads(cluster: Cluster, name: str, partition: PartitionId = SYSTEM_PARTITION) -> bool:
    """Whether the node lives, and leads with an entry of its own term applied."""
    for one in cluster.nodes:
        if one.id == name and partition in one.host.replicas:
            return one.host.replicas[partition].core.committed_in_term
    return False


async def crash(cluster: Cluster, name: str) -> None:
    await cluster.faults.crash(name)


async def restart(cluster: Cluster, name: str) -> None:
    """Start a crashed node. Unlike the control request, this returns before the node has links."""
    nodes = cluster.require_nodes()
    await nodes.start_node(nodes.slot(name))


def limit_sizes(cluster, **sizes):
    """Give the running replicas small `SizeLimits`."""
    for each in cluster.nodes:
        for one in each.host.replica_actors.values():
            one.proposer.limits = one.reads.limits = SizeLimits(**sizes)
