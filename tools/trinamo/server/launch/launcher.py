"""The launcher of a cluster whose nodes run in processes of their own: `trinamo dev --processes`.

It listens on the ports and gives the sockets to all node processes (`trinamo.server.launch.child`). So each connection is
accepted by any of them, and none is refused while one of them starts again. The launcher itself answers no request.

    start all -> all are READY -> start each again that ends, with growing pauses -> a signal -> all are DRAINED -> end all

There is a process for each node in the catalog: when a node is added, one of the others reports it, and a removed one ends.

A request may need all nodes. Therefore none ends before every process has answered its last request.
"""

import signal
from collections.abc import AsyncIterator, Callable, Sequence
from multiprocessing import get_context
from multiprocessing.connection import Connection
from multiprocessing.context import ForkServerProcess
from typing import Final

import attrs
import trio

from trinamo.actor import Backoff
from trinamo.base import NodeId, StorageDamaged, StorageError
from trinamo.base.log import Logger
from trinamo.cluster.records import NodeRecord, Topology
from trinamo.gateway.connections import STOP_GRACE_S
from trinamo.gateway.http.request_log import Observe
from trinamo.server.config import Config
from trinamo.server.init.tables import InitialTable
from trinamo.server.launch.child import (
    DRAINED,
    GO,
    READY,
    Addresses,
    Failure,
    NodeSettings,
    ServiceSettings,
    run_node,
)
from trinamo.server.launch.serve import (
    DataDamaged,
    StartFailed,
    fail_when_data_is_removed,
    listening,
    single_cause,
)
from trinamo.server.launch.stopping import cuts_stop_short, hangup_blocked, open_stop_signals
from trinamo.server.nodes.directory import new_storage, record_new_stores, storages, topology_of
from trinamo.server.nodes.identity import draw_name
from trinamo.world import SystemClock, new_secret, system_random
from trinamo.world.listener import TcpListener, open_listener
from trinamo.world.timekeeper import ProcessTime, Timekeeper

DRAIN_MAX_S: Final = STOP_GRACE_S + 0.2
END_MAX_S: Final = 1.0  # to close the stores; a process that takes longer is killed

_log = Logger("trinamo.node")


async def serve_processes(
    config: Config,
    hosts: Sequence[str],
    port: int,
    tcp_port: int | None,
    tables: Sequence[InitialTable],
    control_token: str | None,
    ready: Callable[[str], None],
    prepare: Callable[[], None],
    observe: Observe | None = None,
) -> None:
    """Serve a cluster, each node in its own process, until SIGINT, SIGTERM or SIGHUP. Raises `StartFailed`.

    The arguments are those of `trinamo.server.launch.serve.serve`. `prepare` is called in each process, and configures logs.
    Each has a copy of `observe`.
    """
    topology = _prepare_data(config)
    async with listening(hosts, port, tcp_port) as (listener, *call_listeners):
        service = ServiceSettings(
            config=config,
            http=listener,
            calls=call_listeners,
            secret=new_secret(),
            hosts=hosts,
            control_token=control_token,
            observe=observe,
        )
        where = "".join(f", calls at tcp://{calls.addresses[0]}" for calls in call_listeners)

        def report(count: int) -> None:
            summary = f"{config.summary(count)}, in {count} processes"
            ready(f"trinamo ready: http://{listener.addresses[0]} ({summary}{where})")

        launcher = Launcher(service, topology, tables, prepare, report)
        try:
            with open_stop_signals() as signals:
                await launcher.run(signals)
        except BaseExceptionGroup as group:
            raise single_cause(group) from group


def _prepare_data(config: Config) -> Topology:
    """Check the stores of all nodes together, which no process can do alone. Returns the latest topology that they know."""
    if config.data is None:
        return Topology.of_new_cluster(
            map(NodeRecord, config.node_ids), draw_name(system_random()), config.replicas
        )
    opened = {}
    try:
        opened = storages(config, with_items=False)
        record_new_stores(opened)
        return topology_of(opened, config, system_random())
    except StorageDamaged as error:
        raise DataDamaged(str(error)) from error
    except StorageError as error:
        raise StartFailed(str(error)) from error
    finally:
        for storage in opened.values():
            storage.close()


@attrs.frozen(eq=False)
class Child:
    """One run of a node process."""

    process: ForkServerProcess
    connection: Connection
    time: ProcessTime

    async def receive(self) -> object:
        """Return the next message, None when the process has ended."""
        await trio.lowlevel.wait_readable(self.connection.fileno())
        try:
            return self.connection.recv()
        except EOFError, ConnectionResetError:
            return None

    def send(self, message: str | Addresses) -> None:
        """Let the process continue with GO, or tell it where the nodes are."""
        try:
            self.connection.send(message)
        except OSError:
            return  # it has ended, which `receive` reports

    async def end(self) -> None:
        """Wait until the process has ended."""
        await trio.lowlevel.wait_readable(self.process.sentinel)
        self.process.join()
        self.connection.close()


class Launcher:
    """Keeps the processes of all nodes running. One of them creates `tables`. `ready` gets the number of nodes."""

    def __init__(
        self,
        service: ServiceSettings,
        topology: Topology,
        tables: Sequence[InitialTable],
        prepare: Callable[[], None],
        ready: Callable[[int], None],
    ) -> None:
        self._service = service
        self._topology = topology
        self._tables = tables
        self._ports: dict[NodeId, TcpListener] = {}
        self._prepare = prepare
        self._ready = ready
        # A process that has imported everything forks the others, so that one starts in a moment and they share memory.
        self._context = get_context("forkserver")
        self._context.set_forkserver_preload([run_node.__module__])
        self._clock = SystemClock()
        self._timekeeper = Timekeeper()
        self._children: dict[NodeId, Child] = {}
        self._waiting: dict[NodeId, Child] = {}  # those that are READY or DRAINED, and wait for the others
        self._serving = False
        self._stopping = False
        self._arrived = trio.Event()

    def __repr__(self) -> str:
        return f"<Launcher {[child.process.pid for child in self._children.values()]}>"

    async def run(self, signals: AsyncIterator[int]) -> None:
        """Run all processes until a signal. A second signal ends them at once. Raises `StartFailed`."""
        try:
            async with trio.open_nursery() as nursery:
                self._nursery = nursery
                nursery.start_soon(self._timekeeper.run)
                for node in self._topology.node_ids:
                    await self._open_port(node)
                for node in self._topology.node_ids:
                    nursery.start_soon(self._keep_running, node)
                if self._service.config.data is not None:
                    nursery.start_soon(fail_when_data_is_removed, self._service.config.data)
                async for number in signals:
                    if (self._stopping and cuts_stop_short(number)) or not self._serving:
                        nursery.cancel_scope.cancel()
                    elif not self._stopping:
                        self._stopping = True
                        nursery.start_soon(self._stop, nursery.cancel_scope)
        finally:
            for child in self._children.values():
                child.process.kill()
                child.process.join()
            for port in self._ports.values():
                port.close()

    async def _open_port(self, node: NodeId) -> None:
        self._ports[node] = await open_listener(("127.0.0.1",))
        for child in self._children.values():
            child.send(self._addresses)

    @property
    def _addresses(self) -> Addresses:
        return {node: ("127.0.0.1", port.port) for node, port in self._ports.items()}

    def _follow(self, topology: Topology) -> None:
        """Start a process for each new node."""
        if topology.version <= self._topology.version or self._stopping:
            return
        new = [node for node in topology.node_ids if self._topology.find(node) is None]
        self._topology = topology
        for node in new:
            self._nursery.start_soon(self._run_new, node)

    async def _run_new(self, node: NodeId) -> None:
        await self._open_port(node)
        await self._keep_running(node)

    async def _keep_running(self, node: NodeId) -> None:
        """Run the process of a node until the node is removed."""
        backoff, restarted = Backoff(self._clock), self._serving
        while self._topology.find(node) is not None:
            backoff.on_start()
            child = self._children[node] = self._start(node, restarted=restarted)
            if not self._serving:  # later, requests must not wait while a process opens its store
                self._timekeeper.watched[node] = child.time
            failure = await self._attend(node, child)
            self._timekeeper.watched.pop(node, None)
            await child.end()
            del self._children[node]
            self._waiting.pop(node, None)
            if self._stopping:
                self._arrived.set()
                return
            if self._topology.find(node) is None:
                break
            self._check_failure(node, failure, child.process.exitcode)
            start = backoff.next_start()
            _log.warning(
                "node process exited; restarting it",
                node=node,
                pid=child.process.pid,
                reason=_describe(failure, child.process.exitcode),
                note="the least policy lacks the requests that it received",
            )
            await self._clock.sleep_until(start)
            restarted = True
        self._ports.pop(node).close()
        new_storage(self._service.config, node).discard()

    def _start(self, node: NodeId, *, restarted: bool) -> Child:
        settings = NodeSettings(
            service=self._service,
            node=node,
            port=self._ports[node],
            time=ProcessTime(self._timekeeper.time),
            topology=self._topology,
            addresses=self._addresses,
            tables=self._tables,
            is_before_ready=not self._serving,
            restarted=restarted,
        )
        here, there = self._context.Pipe()
        process = self._context.Process(
            target=run_node, args=(settings, there, self._prepare), name=f"trinamo {node}"
        )
        with hangup_blocked():
            process.start()
        there.close()  # so that `here` ends with the process
        return Child(process, here, settings.time)

    async def _attend(self, node: NodeId, child: Child) -> Failure | None:
        """Answer the messages of a process until it ends. Returns the reason if it reported one."""
        failure: Failure | None = None
        while (message := await child.receive()) is not None:
            if isinstance(message, Failure):
                failure = message
            elif isinstance(message, Topology):
                self._follow(message)
            elif message == READY and self._serving:
                _log.warning("node runs", node=node, pid=child.process.pid)
                self._timekeeper.watched[node] = child.time
                child.send(GO)
            elif message == DRAINED and not self._stopping:
                child.send(GO)  # it was removed, or somebody has sent a signal to this process only
            elif message in (READY, DRAINED):
                self._waiting[node] = child
                self._arrived.set()
            self._serve_if_ready()  # the last node that was not ready may also have been removed
        return failure

    def _serve_if_ready(self) -> None:
        if not self._serving and self._waiting.keys() >= {*self._topology.node_ids}:
            self._serving = True
            self._ready(len(self._topology.nodes))
            self._continue()

    def _continue(self) -> None:
        waiting, self._waiting = self._waiting, {}
        for child in waiting.values():
            child.send(GO)

    def _check_failure(self, node: NodeId, failure: Failure | None, code: int | None) -> None:
        """Raise `StartFailed` if a further start would be in vain. A running cluster may regain its quorum, so it goes on."""
        if not self._serving and (failure is not None or (code or 0) > 0):
            raise StartFailed(f"{node} {_describe(failure, code)}")

    async def _stop(self, scope: trio.CancelScope) -> None:
        """End all processes when all have answered their last requests."""
        for child in self._children.values():
            child.process.terminate()
        with trio.move_on_after(DRAIN_MAX_S) as draining:
            while self._children.keys() - self._waiting.keys():
                self._arrived = trio.Event()
                await self._arrived.wait()
        if draining.cancelled_caught:
            busy = sorted(self._children.keys() - self._waiting.keys())
            _log.warning("stopped waiting for the last requests of nodes", nodes=busy, limit_s=DRAIN_MAX_S)
        self._continue()
        with trio.move_on_after(END_MAX_S) as ending:
            while self._children:
                self._arrived = trio.Event()
                await self._arrived.wait()
        if ending.cancelled_caught:
            _log.warning(
                "stopped waiting for nodes to exit; they are killed",
                nodes=sorted(self._children),
                limit_s=END_MAX_S,
            )
        scope.cancel()


def _describe(failure: Failure | None, code: int | None) -> str:
    """Return how a process has ended."""
    if failure is not None:
        return f"did not start: {failure.text}"
    if code is not None and code < 0:
        return f"was terminated by {signal.Signals(-code).name}"
    return f"exited with code {code}"
