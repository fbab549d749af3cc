"""The process of one node, which a launcher has started (`trinamo.server.launch.launcher`).

    start -> READY ... GO -> accept connections -> SIGTERM -> answer the requests in progress -> DRAINED ... GO -> end

The launcher answers READY and DRAINED with GO when all other processes are as far. The process also sends it each new
topology, so that it runs a process for each node, and gets the addresses of all nodes when there is a new one.

1. It accepts connections from the same sockets as the other processes.
2. It ends when the launcher ends, however that happens.
3. SIGINT is ignored: a terminal sends it to all processes, and the launcher decides in which order they end.
"""

import gc
import signal
from collections.abc import Callable, Sequence
from contextlib import suppress
from multiprocessing.connection import Connection
from typing import Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.base.log import Logger
from trinamo.cluster.records import NodeState, Topology, node_number
from trinamo.gateway.http.request_log import Observe
from trinamo.lsm.row_memory import ROW_MEMORY
from trinamo.server.config import Config
from trinamo.server.init.tables import InitialTable
from trinamo.server.launch.serve import Service, StartFailed, control_policy, run, single_cause
from trinamo.server.nodes.directory import new_storage
from trinamo.server.nodes.single_node import SingleNode
from trinamo.world import Address, TcpPort
from trinamo.world.connection_counts import ConnectionCounts, new_counts
from trinamo.world.listener import TcpListener
from trinamo.world.stalls import Numbers
from trinamo.world.timekeeper import MachineClock, ProcessTime

READY: Final = "ready"
DRAINED: Final = "drained"
GO: Final = "go"


Addresses = dict[NodeId, Address]


@attrs.frozen(kw_only=True)
class ServiceSettings:
    """What all processes of a cluster share. The sockets listen already."""

    config: Config
    http: TcpListener
    calls: Sequence[TcpListener]
    secret: bytes
    hosts: Sequence[str]
    control_token: str | None
    observe: Observe | None = None
    connection_counts: Numbers = attrs.Factory(new_counts)


@attrs.frozen(kw_only=True)
class NodeSettings:
    """What a node process gets from its launcher."""

    service: ServiceSettings
    node: NodeId
    port: TcpListener
    """For connections from other nodes. It listens already."""
    time: ProcessTime
    topology: Topology
    addresses: Addresses
    tables: Sequence[InitialTable]
    is_before_ready: bool
    """Whether the launcher has not printed its ready line yet. One such process creates the `tables`."""
    restarted: bool
    """Whether the cluster runs already."""


@attrs.frozen
class Failure:
    """Why a process has ended, for the user."""

    text: str


def run_node(settings: NodeSettings, launcher: Connection, prepare: Callable[[], None]) -> None:
    """Run a node until the launcher ends it. `prepare` is called first, and configures logs."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    gc.disable()  # as in `trinamo dev`
    prepare()
    try:
        trio.run(_serve, settings, launcher, clock=MachineClock())
    except Exception as error:  # noqa: BLE001 - the launcher starts the process again
        if isinstance(cause := single_cause(error), StartFailed):
            launcher.send(Failure(str(cause)))
            return
        Logger("trinamo.node").error("process failed", node=settings.node, exc_info=error)
        raise SystemExit(1) from None


async def _serve(settings: NodeSettings, launcher: Connection) -> None:
    common = settings.service

    latest = settings.topology
    ROW_MEMORY.share(len(latest.nodes))

    def creates_tables(_: object) -> bool:
        """A leaving node may end at any moment. All have read the catalog, and no request can change its nodes yet."""
        staying = (each.node for each in latest.nodes if each.state is not NodeState.LEAVING)
        return settings.is_before_ready and next(staying, None) == settings.node

    def report(topology: Topology) -> None:
        nonlocal latest
        latest = topology
        ROW_MEMORY.share(len(latest.nodes))
        with suppress(OSError):  # the launcher has ended, which `receive` notices
            launcher.send(topology)

    counts = ConnectionCounts(common.connection_counts, node_number(settings.node))
    for listener in (common.http, *common.calls):
        listener.counts = counts
    counts.add(0)  # the first burst may arrive before this process has begun to accept

    port = TcpPort(settings.addresses, common.secret, one_machine=True)
    port.listen(settings.port)
    service = Service(
        config=common.config,
        listener=common.http,
        call_listeners=common.calls,
        policy=control_policy(common.config, common.http, common.hosts, common.control_token),
        tables=settings.tables,
        creates_tables=creates_tables,
        observe=common.observe,
        watches_data=False,  # the launcher does
        single=SingleNode(
            settings.node,
            port,
            new_storage(common.config, settings.node),
            settings.topology,
            follow=report,
            restarted=settings.restarted,
            clock=settings.time.make_clock(),
        ),
    )

    answers, answer = trio.open_memory_channel[object](1)

    async def synchronize(state: str) -> None:
        launcher.send(state)
        await answer.receive()

    async def receive(scope: trio.CancelScope) -> None:
        """Receive what the launcher sends, and end when it has ended."""
        while True:
            await trio.lowlevel.wait_readable(launcher.fileno())
            try:
                message = launcher.recv()
            except EOFError, ConnectionResetError:
                scope.cancel()
                return
            if message == GO:
                answers.send_nowait(message)
            else:
                port.addresses.update(message)

    async with trio.open_nursery() as nursery:
        nursery.start_soon(receive, nursery.cancel_scope)
        with trio.open_signal_receiver(signal.SIGTERM) as signals:
            await run(service, signals, lambda _: synchronize(READY), lambda _: synchronize(DRAINED))
        nursery.cancel_scope.cancel()
