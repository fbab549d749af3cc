"""How a node that is started by hand becomes a member of a cluster (docs/design/processes.md).

    store with a topology       the node continues with the members that it knows
    empty store, no --join      the node begins a new cluster, of which it is the only member
    empty store, --join         the node asks any member to add it:

    new node                               any member
    JoinRequest: name and address    ->    connects to the address, and adds the node to the catalog
    records both in its store        <-    Joined: the topology, and the last partition

1. The topology is in the store before the node starts. So a node that is killed at any time continues, or asks again.
2. A node that asks again under its old name has lost its data, so its replicas rejoin (`trinamo.partition.host.rejoining`). It must
   have its old address as well: the port can be taken only once, so no other process runs under this name.
3. Each cluster draws a name, which is part of the names of its networks. So if the first node loses its data and begins a new
   cluster, the nodes of the old one do not connect to it.
"""

from functools import partial
from typing import Final

import attrs
import cbor2

from trinamo.base import LinkDown, NodeId, OperatingError, PartitionId, StorageDamaged
from trinamo.base.log import Logger
from trinamo.cluster.records import NodeRecord, Topology, encode_record
from trinamo.cluster.topology import NodeRefused, with_joining_node
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http.web_pages import is_loopback
from trinamo.lsm import DirectoryStorage, MemoryStorage, Store
from trinamo.server.control.live_cluster import LiveCluster, has_quorum_contact, live_node
from trinamo.server.nodes.identity import draw_name
from trinamo.supervisor.placement.replica_assignment import known_topology
from trinamo.wire import Message, decode_frame, decode_payload, encode_frame, from_wire, to_wire
from trinamo.world import (
    Address,
    Channel,
    Clock,
    Family,
    Random,
    TcpNetwork,
    TcpPort,
    format_address,
    move_on_at,
    parse_address,
)

SERVICE: Final = "/join"  # the name of this service behind the port of every member
ANY_MEMBER: Final = NodeId("")  # a new node does not know the name of the one that it asks
ANSWER_MAX_S: Final = 10.0  # longer than the member waits for the leader of the catalog
RETRY_INTERVAL_S: Final = 0.1

_log = Logger("trinamo.node")


class JoinFailed(Exception):
    """The node cannot become a member. `str(error)` is one line for the user."""


@attrs.frozen
class JoinRequest(Message):
    """Ask a member to add a node to the cluster."""

    WIRE = "node.join_request"
    node: NodeId
    address: str


@attrs.frozen
class Joined(Message):
    """The node is a member. Partitions up to `last_partition` may have had replicas on it, if it has lost its data."""

    WIRE = "node.joined"
    topology: Topology
    last_partition: PartitionId


@attrs.frozen
class JoinRefused(Message):
    """The node is no member. `reason` is one line for the user."""

    WIRE = "node.join_refused"
    reason: str


@attrs.frozen(kw_only=True, eq=False)
class Joiner:
    """A node that is started by hand. Others reach it at `address`, and `seed` is the address of the member that it asks."""

    node: NodeId
    address: Address
    seed: Address | None
    port: TcpPort
    connect_max_s: float = 5.0  # the seed may be starting as well

    async def prepare(
        self, storage: MemoryStorage | DirectoryStorage, clock: Clock, random: Random
    ) -> Topology:
        """Make the node a member, if its store does not say that it is one. Returns the latest topology that it knows.

        Raises `JoinFailed` and `StorageError`.
        """
        store = self._open(storage)
        topology = known_topology(store)
        if topology is not None:
            self._check_known(topology)
            return topology
        joined = self._begin_cluster(random) if self.seed is None else await self._join(self.seed, clock)
        store.record_older_partitions(joined.last_partition)
        batch = store.engine.batch(Family.LOG)
        store.put_topology(batch, encode_record(joined.topology))
        store.write_log(batch)
        return joined.topology

    def _open(self, storage: MemoryStorage | DirectoryStorage) -> Store:
        try:
            return Store.open(storage)
        except StorageDamaged as error:
            if self.seed is None:
                raise JoinFailed(
                    f"{error}: start {self.node} with --join, and it copies its data from the other nodes"
                ) from error
            _log.warning("damaged data replaced; it is copied from the other nodes", reason=str(error))
            storage.replace()
            return Store.open(storage)

    def _check_known(self, topology: Topology) -> None:
        """Raise `JoinFailed` if the node cannot continue with its data."""
        record, address = topology.find(self.node), format_address(self.address)
        if self.node in topology.removed:
            raise JoinFailed(f"{self.node} was removed from its cluster: its data can be deleted")
        if record is None:
            raise JoinFailed(
                f"the data of {self.node} belongs to one of {', '.join(topology.node_ids)}: give its directory and --id "
                "that name, or move the directory away to join as a new node"
            )
        if record.address is None:
            raise JoinFailed("this is the data of `trinamo dev`, whose nodes have no addresses")
        if record.address != address:
            raise JoinFailed(
                f"the other nodes know {self.node} at {record.address}: start it with --listen {record.address}"
            )
        if self.seed is not None and len(topology.nodes) == 1:
            raise JoinFailed(
                f"{self.node} has started its own cluster: start it without --join, or delete its data to join "
                "another"
            )

    def _begin_cluster(self, random: Random) -> Joined:
        record = NodeRecord(self.node, address=format_address(self.address))
        return Joined(Topology.of_new_cluster([record], draw_name(random)), PartitionId(0))

    async def _join(self, seed: Address, clock: Clock) -> Joined:
        """Ask the member at `seed` until it answers."""
        if seed == self.address:
            raise JoinFailed(
                f"--join {format_address(seed)} is the address of {self.node} itself: give the address of another "
                "node, or omit --join to start a new cluster"
            )
        deadline = clock.monotonic() + self.connect_max_s
        while True:
            try:
                answer = await self._ask(seed, clock)
            except OperatingError as error:
                if clock.monotonic() >= deadline:
                    raise JoinFailed(f"--join {error}") from error
                await clock.sleep_until(clock.monotonic() + RETRY_INTERVAL_S)
            else:
                if isinstance(answer, JoinRefused):
                    raise JoinFailed(answer.reason)
                return answer

    async def _ask(self, seed: Address, clock: Clock) -> Joined | JoinRefused:
        answer: Message | None = None
        self.port.addresses[ANY_MEMBER] = seed
        channel = await TcpNetwork(self.node, self.port, SERVICE).connect(ANY_MEMBER)

        async def exchange() -> None:
            nonlocal answer
            await _send(channel, JoinRequest(self.node, format_address(self.address)))
            answer = await _receive(channel)

        try:
            await move_on_at(clock, clock.monotonic() + ANSWER_MAX_S, exchange)
        finally:
            await channel.aclose()
        if not isinstance(answer, Joined | JoinRefused):
            raise LinkDown(f"{format_address(seed)} is not responding: timed out")
        return answer


async def answer_join_requests(cluster: LiveCluster, port: TcpPort) -> None:
    """Add nodes that ask for it, until cancelled."""

    async def accept(channel: Channel) -> None:
        request = await _receive(channel)
        if isinstance(request, JoinRequest):
            await _send(channel, await _add(cluster, port, request))

    await TcpNetwork(ANY_MEMBER, port, SERVICE).serve(accept)


async def _add(cluster: LiveCluster, port: TcpPort, request: JoinRequest) -> Joined | JoinRefused:
    node, address = request.node, request.address
    try:
        await port.check_listening(parse_address(address))
        catalog = live_node(cluster).catalog
        topology = await catalog.change_topology(partial(with_member, node=node, address=address))
    except (NodeRefused, BadControlRequest) as error:
        return JoinRefused(str(error))
    except OperatingError as error:
        reason = str(error) if has_quorum_contact(cluster) else "most nodes of the cluster are not responding"
        return JoinRefused(f"{node} was not added: {reason}")
    counters = catalog.view.counters
    assert counters is not None, "the catalog was read"
    return Joined(topology, PartitionId(counters.partition - 1))


def with_member(topology: Topology, node: NodeId, address: str) -> Topology:
    """Return the topology with a joining node. Raises `NodeRefused`, also if some nodes could not connect to others."""
    for record in topology.nodes:
        if record.address is not None and _is_local(record.address) != _is_local(address):
            raise NodeRefused(
                f"{node} listens on {address}, and {record.node} on {record.address}: other machines cannot connect to "
                "loopback addresses, so either all nodes of a cluster use them or none"
            )
    return with_joining_node(topology, node, address)


def _is_local(address: str) -> bool:
    host, _ = parse_address(address)
    return is_loopback(host)


async def _send(channel: Channel, message: Message) -> None:
    await channel.send(encode_frame(cbor2.dumps(to_wire(message))))


async def _receive(channel: Channel) -> Message:
    return from_wire(decode_payload(decode_frame(await channel.receive())))
