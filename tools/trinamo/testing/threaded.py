"""A cluster that runs in a thread, for code that does not use Trio: synchronous code, asyncio, boto3.

All methods block until they are done. They may be called from any thread except the cluster's own.
"""

import os
import threading
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from socket import socket
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar, Unpack

import trio

from trinamo.base.log import Logger
from trinamo.faults import Fault
from trinamo.faults.verbs import VerbMethods
from trinamo.gateway.control_routes import BadControlRequest
from trinamo.model.requests.limits import PARTITION_WRITE_UNITS
from trinamo.s3.choice import StoreChoice
from trinamo.server.config import Config
from trinamo.server.nodes.cluster_faults import ClusterFaults
from trinamo.server.service.cluster import Cluster
from trinamo.server.triggers.invoker import DiscardedRecords, Statistics
from trinamo.server.triggers.trigger import Trigger
from trinamo.server.triggers.triggers import Handler
from trinamo.testing.clusters.exchange import Answer, Exchange, render_request, send_over_tcp
from trinamo.testing.clusters.frozen_time import UnfrozenClock
from trinamo.testing.clusters.memory_connections import ConnectionPool
from trinamo.testing.clusters.moto_s3 import choose_store
from trinamo.testing.control_methods import ControlMethods, ThreadClock
from trinamo.testing.in_process import Mode, TrioCluster, serving
from trinamo.triggers import Settings
from trinamo.usage.meter import RECORDINGS_MAX

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable
    from trinamo.templates import Declared

P = ParamSpec("P")
R = TypeVar("R")

START_SECONDS_MAX = 30.0
STOP_SECONDS_MAX = 10.0

_log = Logger("trinamo.node")


class _Thread:
    """The thread of a cluster. It runs functions for other threads."""

    def __init__(self, options: Mapping[str, Any], address: socket | None) -> None:
        self._options = options
        self._address = address
        self._ready = threading.Event()
        self._stop: trio.Event
        self._token: trio.lowlevel.TrioToken
        self._failure: BaseException | None = None
        self._thread = threading.Thread(target=self._work, name="trinamo", daemon=True)
        self._connections: ConnectionPool | None = None
        self.process = os.getpid()
        self.cluster: TrioCluster

    def start(self) -> None:
        self._thread.start()
        if not self._ready.wait(START_SECONDS_MAX):
            raise TimeoutError("the cluster did not start")
        if self._failure is not None:
            raise RuntimeError("the cluster did not start") from self._failure

    def stop(self) -> None:
        if self._failure is None and self._options.keys() & {"upstream", "compare"}:
            from trinamo.server.init.tables import tell

            tell(self.wait(self.cluster._cluster.engine.finish))  # it may take longer than a stop
        self._token.run_sync_soon(self._stop.set)
        self._thread.join(STOP_SECONDS_MAX)
        if self._thread.is_alive():
            _log.warning(
                "stopped waiting for the cluster's thread; it is still running", limit_s=STOP_SECONDS_MAX
            )
        if self._failure is not None:
            raise RuntimeError("the cluster failed") from self._failure

    def _work(self) -> None:
        try:
            trio.run(self._run, clock=UnfrozenClock())
        except BaseException as error:  # noqa: BLE001  # raised again by `start` or `stop`
            self._failure = error
        finally:
            self._ready.set()

    async def _run(self) -> None:
        self._stop, self._token = trio.Event(), trio.lowlevel.current_trio_token()
        async with (
            serving(Config(**self._options), self._address) as (self.cluster, server),
            trio.open_nursery() as nursery,
        ):
            self._connections = ConnectionPool(server, nursery)
            self._ready.set()
            try:
                await self._stop.wait()
            finally:
                self._connections = None
                nursery.cancel_scope.cancel()

    def submit(self, exchange: Exchange) -> None:
        """Give a request to the HTTP server, without waiting."""
        if threading.current_thread() is self._thread:
            raise RuntimeError("a blocking request in the cluster's own thread would never get a response")
        try:
            self._token.run_sync_soon(self._accept, exchange)
        except trio.RunFinishedError:
            raise ConnectionRefusedError("the cluster has stopped") from None

    def _accept(self, exchange: Exchange) -> None:
        if self._connections is None:
            exchange.end(None)
        else:
            self._connections.begin(exchange)

    def wait(self, work: Callable[P, Awaitable[R]], *args: P.args, **kwargs: P.kwargs) -> R:
        async def run() -> R:
            return await work(*args, **kwargs)

        return self._outside_trio(lambda: trio.from_thread.run(run, trio_token=self._token))

    def call(self, work: Callable[P, R], *args: P.args, **kwargs: P.kwargs) -> R:
        return self._outside_trio(
            lambda: trio.from_thread.run_sync(lambda: work(*args, **kwargs), trio_token=self._token)
        )

    def _outside_trio(self, block: Callable[[], R]) -> R:
        """Trio refuses to block the event loop of a test. The cluster does not need that loop, so another thread waits."""
        if not trio.lowlevel.in_trio_run() or threading.current_thread() is self._thread:
            return block()
        from concurrent.futures import ThreadPoolExecutor

        with ThreadPoolExecutor(1) as pool:
            return pool.submit(block).result()


class ThreadFaults(VerbMethods[Fault]):
    """Injects faults into a cluster that runs in a thread."""

    def __init__(self, thread: _Thread) -> None:
        self._thread = thread

    @property
    def _faults(self) -> ClusterFaults:
        return self._thread.cluster.faults

    def add(self, verb: str, **fields: Any) -> Fault:
        """Add a fault by the name of its verb. Raises `InvalidFault`."""
        return self._thread.call(self._faults.add, verb, **fields)

    def crash(self, node: str) -> dict[str, Any]:
        return self._thread.wait(self._faults.crash, node)

    def restart(self, node: str) -> dict[str, Any]:
        return self._thread.wait(self._faults.restart, node)

    def transfer(self, table: str, to: str, key: dict[str, Any] | None = None) -> dict[str, Any]:
        return self._thread.wait(self._faults.transfer, table, to, key)

    def repair(self) -> list[str]:
        return self._thread.call(self._faults.repair)

    def remove(self, id_: str) -> str:
        return self._thread.call(self._faults.remove, id_)

    def clear(self) -> list[str]:
        return self._thread.call(self._faults.clear)

    def show(self) -> list[dict[str, Any]]:
        return self._thread.call(self._faults.show)


class ThreadTrigger:
    """A trigger of a cluster that runs in a thread."""

    def __init__(self, thread: _Thread, trigger: Trigger) -> None:
        self._thread = thread
        self._trigger = trigger

    def __repr__(self) -> str:
        return repr(self._trigger)

    @property
    def statistics(self) -> Statistics:
        """The numbers of calls and failures, and of records that were processed and discarded."""
        return self._trigger.statistics

    @property
    def discarded(self) -> list[DiscardedRecords]:
        """The last hundred batches that were discarded."""
        return self._trigger.discarded

    def caught_up(self) -> None:
        """Return when everything written before this call has been processed or discarded.

        If the function has a bug, its exception is raised here: see `Trigger.caught_up`.
        """
        self._thread.wait(self._trigger.caught_up)

    def remove(self) -> None:
        """Stop calling the function."""
        self._thread.call(self._thread.cluster.remove_trigger, self._trigger)


class ThreadCluster(ControlMethods):
    """A cluster that runs in a thread. `url` is its HTTP endpoint, and `tcp_url` is for `trinamo.client`."""

    def __init__(self, thread: _Thread) -> None:
        self._thread = thread
        self.url = thread.cluster.url
        self.tcp_url = thread.cluster.tcp_url
        self.clock = ThreadClock(self._control_request)
        self.faults = ThreadFaults(thread)

    def __repr__(self) -> str:
        return f"<ThreadCluster at {self.url}>"

    def request(
        self, operation: str, parameters: Mapping[str, Any], *, region: str | None = None
    ) -> dict[str, Any]:
        """Perform an operation of the API without HTTP, with its JSON parameters and result. Raises `ApiError`."""
        return self._thread.wait(self._thread.cluster.request, operation, parameters, region=region)

    def send(
        self, method: str, target: str, headers: Mapping[str, str], body: bytes, timeout: float | None = None
    ) -> Answer:
        """Perform one HTTP request without a socket. The server treats it like one that is sent to `url`.

        `target` is the path, with the query. Raises `ConnectionResetError` if the response is lost, `TimeoutError` after
        `timeout` seconds, and `ConnectionRefusedError` if the cluster has stopped.
        """
        host = self.url.removeprefix("http://")
        request = render_request(method, target, headers, body, host)
        if os.getpid() != self._thread.process:  # a forked process has no copy of the thread
            return send_over_tcp(host, method, request, timeout)
        exchange = Exchange(request)
        self._thread.submit(exchange)
        return exchange.wait(timeout)

    def load(self, *tables: "Declared", parameters: Mapping[str, str] | None = None) -> None:
        """Create tables, with their items: see `TrioCluster.load`."""
        self._thread.wait(self._thread.cluster.load, *tables, parameters=parameters)

    def trigger(
        self,
        table: str,
        handler: Handler,
        *,
        on_failure: Handler | None = None,
        name: str | None = None,
        region: str | None = None,
        **settings: Unpack[Settings],
    ) -> "ThreadTrigger":
        """Call a function with batches of a table's stream records: see `TrioCluster.trigger`.

        A coroutine function runs in the cluster's thread, under Trio. Any other function runs in a worker thread.
        """

        async def add() -> Trigger:
            return await self._thread.cluster.trigger(
                table, handler, on_failure=on_failure, name=name, region=region, **settings
            )

        return ThreadTrigger(self._thread, self._thread.wait(add))

    def reset(self, snapshot: str | None = None) -> None:
        """Remove all tables, faults, triggers and snapshots, and set the clock back to real time.

        If you pass a snapshot ID, the tables of that snapshot are then restored, and all snapshots are kept.
        """
        self._thread.wait(self._thread.cluster.reset, snapshot)

    def _read_tables(
        self, tables: "Iterable[Declared]", parameters: Mapping[str, str] | None
    ) -> "list[InitialTable]":
        return self._thread.call(self._thread.cluster._read_tables, tables, parameters)

    def _end_faults(self) -> None:
        """Remove the faults of a test and undo its crashes, so that the next one begins with all nodes."""

        async def end(cluster: Cluster) -> None:
            cluster.faults.clear()
            if len(cluster.nodes) < len(cluster.slots):
                for node in (await self._thread.cluster.describe())["nodes"]:
                    if not node["alive"]:
                        await cluster.faults.restart(node["id"])

        self._thread.wait(end, self._thread.cluster._cluster)

    def _read_usage(self, recording: str | None) -> dict[str, Any]:
        try:
            return super()._read_usage(recording)
        except BadControlRequest:  # later recordings have replaced it
            raise RuntimeError(f"at most {RECORDINGS_MAX} usage() blocks can be open at once") from None

    def _control_request(self, method: str, name: str, body: dict[str, Any]) -> dict[str, Any]:
        return self._thread.wait(self._thread.cluster._control_request, method, name, body)


def call_with_cluster(cluster: ThreadCluster, work: Callable[[Cluster], R]) -> R:
    """Call a function with the server's own `Cluster`, in its thread. This is for the plugin."""
    return cluster._thread.call(work, cluster._thread.cluster._cluster)


def continue_in(stopped: ThreadCluster, started: ThreadCluster) -> None:
    """Let a new cluster take the place of one that has stopped, with its checkpoints. Fixtures may still hold the old object."""
    started._thread.call(started._thread.cluster._runs.adopt, stopped._thread.cluster._runs)
    stopped._thread = stopped.faults._thread = started._thread
    stopped.tcp_url = started.tcp_url


@contextmanager
def cluster_in_thread(
    *,
    nodes: int = 3,
    partitions: int = 1,
    mode: Mode = "settled",
    seed: int | None = None,
    shared: bool = False,
    address: socket | None = None,
    account: str | None = None,
    s3: StoreChoice = None,
    throttling: bool = False,
    partition_limit: int = PARTITION_WRITE_UNITS,
    regions: bool = False,
    _settings: Mapping[str, Any] | None = None,
) -> Iterator[ThreadCluster]:
    """Run a cluster in memory, in a thread, until the end of the block. It takes the same arguments as `cluster`.

    `account` is the account ID in the ARNs of a `shared` cluster.
    """
    if account is not None and not shared:
        raise ValueError("account needs shared=True; otherwise an access key of twelve digits is the account")
    chosen: dict[str, Any] = {
        "s3": choose_store(s3),
        **({} if account is None else {"shared_account": account}),
    }
    chosen |= {"throttling": throttling, "partition_limit": partition_limit}
    chosen |= {"shared": shared and not regions, "one_account": shared and regions}
    chosen |= _settings or {}
    thread = _Thread(
        {"nodes": nodes, "partitions": partitions, "mode": mode, "seed": seed, **chosen},
        address,
    )
    thread.start()
    try:
        yield ThreadCluster(thread)
    finally:
        thread.stop()
