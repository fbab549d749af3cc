"""Serves one node that is started by hand: `trinamo node`. The other nodes may run on other machines.

    read --auth → listen → become a member of a cluster → start the node → ready → serve as `trinamo dev --processes` does

The node answers requests on its own HTTP port, and the other nodes connect to `listen`.
"""

from collections.abc import Callable

import attrs

from trinamo.base import NodeId, StorageError
from trinamo.cluster.records import Topology
from trinamo.gateway.http.web_pages import is_loopback
from trinamo.server.config import Config
from trinamo.server.control.leader_transfer import transfer_all
from trinamo.server.launch.serve import Service, StartFailed, control_policy, listening, run
from trinamo.server.launch.stopping import open_stop_signals
from trinamo.server.nodes.directory import NODE_NAME, new_storage
from trinamo.server.nodes.joining import Joiner, JoinFailed
from trinamo.server.nodes.single_node import SingleNode
from trinamo.server.service.cluster import Cluster
from trinamo.world import Address, SystemClock, TcpPort, Tls, format_address, system_random
from trinamo.world.listener import TcpListener


@attrs.frozen(kw_only=True)
class NodeOptions:
    """The options of `trinamo node`. `join` is where another node listens, None for the first one of a cluster."""

    config: Config
    node: NodeId
    listen: Address
    http: Address
    join: Address | None
    tls: Tls | None
    control_token: str | None

    def __attrs_post_init__(self) -> None:
        if not NODE_NAME.fullmatch(self.node):
            raise ValueError(f"--id must be n1, n2, …, not {self.node!r}")


async def serve_node(options: NodeOptions, ready: Callable[[str], None]) -> None:
    """Serve a node until SIGINT, SIGTERM or SIGHUP. Raises `StartFailed`.

    `ready` is called with a line that contains the addresses.
    """
    config, node = options.config, options.node
    (http_host, http_port), (host, port_number) = options.http, options.listen
    async with (
        listening([http_host], http_port, None) as (http,),
        listening([host], port_number, None) as (listener,),
    ):
        _check_reachable(options, listener)
        address = host, listener.port
        port = TcpPort({}, b"", options.tls)
        member = Joiner(node=node, address=address, seed=options.join, port=port)
        storage = new_storage(config, node)
        try:
            topology = await member.prepare(storage, SystemClock(), system_random())
            port.listen(listener)

            def follow(latest: Topology) -> None:
                nonlocal topology
                topology = latest
                port.addresses.update(latest.addresses)

            service = Service(
                config=config,
                listener=http,
                policy=control_policy(config, http, [http_host], options.control_token),
                single=SingleNode(
                    node,
                    port,
                    storage,
                    topology,
                    follow=follow,
                    restarted=True,
                    is_joined=True,
                ),
            )

            async def report(_: str) -> None:
                # The number of nodes shows whether this one has joined the others, or begun a cluster by mistake.
                where = f"{node} at {format_address(address)}, {config.summary(len(topology.nodes))}"
                ready(f"trinamo ready: http://{http.addresses[0]} ({where})")

            with open_stop_signals() as signals:
                await run(service, signals, report, _leave)
        except (JoinFailed, StorageError) as error:
            raise StartFailed(str(error)) from error
        finally:
            storage.close()


async def _leave(cluster: Cluster) -> None:
    for node in cluster.nodes:
        await transfer_all(node)


def _check_reachable(options: NodeOptions, listener: TcpListener) -> None:
    """Raise `StartFailed` if other nodes could not connect, or if strangers could."""
    text = format_address(options.listen)
    is_remote = options.join is not None and not is_loopback(options.join[0])
    if options.tls is None and (listener.exposed or is_remote):
        raise StartFailed(
            "nodes on other machines need --tls-cert, --tls-key and --tls-ca; without them, only loopback addresses are used"
        )
    if listener.addresses[0].startswith(("0.0.0.0:", "[::]:")):
        raise StartFailed(f"--listen {text}: the other nodes need an address to which they can connect")
    if is_remote and not listener.exposed:
        raise StartFailed(f"--listen {text}: nodes on other machines cannot connect to a loopback address")
    if not listener.exposed and not is_loopback(options.listen[0]):  # Debian writes 127.0.1.1 into /etc/hosts
        raise StartFailed(
            f"--listen {text}: this name is a loopback address here ({listener.addresses[0]}), to which other machines "
            "cannot connect: use an IP address"
        )
