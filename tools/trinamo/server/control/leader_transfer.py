"""Transfers the leadership of partitions: of those of a table to a given node, or of all that a node leads when it stops."""

from typing import Any, Final

from trinamo.base import NodeId, OperatingError, PartitionId
from trinamo.faults import InvalidFault
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.values.validation import read_attributes
from trinamo.node.node import Node
from trinamo.partition import ReplicaView
from trinamo.server.control.live_cluster import LiveCluster, best_informed_node, everywhere
from trinamo.server.control.majority import majority_node

TRANSFER_MAX_S: Final = 5.0  # the maximum time for one partition
RETRY_INTERVAL_S: Final = 0.05
STOP_MAX_S: Final = 0.3  # after so long, the others elect leaders by themselves
STOP_CHECK_S: Final = 0.005
READ_LATELY_S: Final = 2.0  # a partition that is only read hibernates, but it is in use


async def transfer_leaders(
    cluster: LiveCluster, table: str, target: NodeId, key: dict[str, Any] | None
) -> list[PartitionId]:
    """Make `target` the leader of a table's partitions, or only of the partition with `key`. Raises `InvalidFault`."""
    try:
        view = (await majority_node(cluster, will_write=False)).view
    except OperatingError as error:
        view = best_informed_node(cluster).view  # the table's own replicas may still have a majority
        if not any(record.spec.name == table and record.is_visible for record in view.tables.values()):
            raise InvalidFault(f"the table {table!r} cannot be looked up: {error}") from error
    partitions: list[PartitionId] = []
    for record in list(view.tables.values()):
        if record.spec.name != table or not record.is_visible:
            continue
        routes = record.partitions
        if key is not None:
            attributes = read_attributes(dict(key)).tree
            routes = (view.routes[record.table_id].of(encode_key_parameter(record.spec.keys, attributes)),)
        for route in routes:
            if target not in route.replicas:
                raise InvalidFault(f"{target} has no replica of partition {route.partition}")
            await _transfer(cluster, route.partition, target)
            partitions.append(route.partition)
    if not partitions:
        raise InvalidFault(f"there is no table {table!r}")
    return partitions


async def transfer_all(node: Node) -> None:
    """Transfer the leadership of all partitions in use that a node leads, because it stops.

    Otherwise their requests would wait until the other nodes miss the leader, which takes half a second.
    """
    transferred: list[ReplicaView] = []
    clock, in_use = node.world.clock, set(node.host.in_use)
    for replica in node.host.replicas.values():
        core = replica.core
        if core.leads and (replica in in_use or clock.monotonic() < replica.read_at + READ_LATELY_S):
            voters = core.membership.voters
            peers = [peer for peer in core.status().peers if peer.active and peer.node in voters]
            if peers:
                replica.transfer(max(peers, key=lambda peer: peer.match).node)
                transferred.append(replica)
    deadline = clock.monotonic() + STOP_MAX_S
    while clock.monotonic() < deadline and any(each.core.leader in (None, node.id) for each in transferred):
        await clock.sleep_until(clock.monotonic() + STOP_CHECK_S)


async def _transfer(cluster: LiveCluster, partition: PartitionId, target: NodeId) -> None:
    clock = cluster.clock
    deadline = clock.monotonic() + TRANSFER_MAX_S
    while clock.monotonic() < deadline:
        if any(await everywhere(cluster, "transfer", partition=partition, to=target)):
            return
        await clock.sleep_until(clock.monotonic() + RETRY_INTERVAL_S)
    raise InvalidFault(
        f"{target} did not become the leader of partition {partition} in time: it must reach a majority of the replicas"
    )
