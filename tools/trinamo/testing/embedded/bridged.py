"""The methods of `TrioCluster` for a cluster that runs in another thread than its user's event loop.

1. A coroutine method never blocks the user's loop. A plain method waits for one turn of the cluster's loop, which never
   waits for the user's loop.
2. A canceled request is canceled in the cluster too. A canceled control operation runs to its end.
3. Coroutine functions of triggers run in the loop that added them.

Each method passes its work to the `ClusterThread`: a plain one with `call`, a request with `run`, and a control
operation with `finish`, which a cancellation does not end.
"""

import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from concurrent.futures import Future
from functools import partial
from socket import socket
from typing import TYPE_CHECKING, Any, Unpack

from trinamo.faults import Fault
from trinamo.server.config import Config
from trinamo.server.triggers.call_hold import as_caller, current_caller
from trinamo.server.triggers.functions import _is_async, name_of
from trinamo.server.triggers.trigger import Trigger
from trinamo.server.triggers.triggers import Handler
from trinamo.testing.clusters.permissions import PrincipalOptions
from trinamo.testing.control_methods import AsyncControlMethods, TestClock
from trinamo.testing.embedded.loops import (
    current_loop,
    start_thread,
    wait_shielded,
    wait_until_done,
)
from trinamo.testing.embedded.node_target import NodeTarget
from trinamo.testing.embedded.thread import ClusterThread, FaultsOfThread, TriggerOfThread
from trinamo.triggers import Settings

if TYPE_CHECKING:
    from trinamo.templates import Declared
    from trinamo.templates.homes import Home
    from trinamo.templates.policy_files import GivenPolicy
    from trinamo.testing.clusters.used import Usage


class BridgedFaults(FaultsOfThread):
    """Injects faults, with the methods of `TrioCluster.faults`."""

    @property
    def active(self) -> list[Fault]:
        """The active faults, in the order in which they were added."""
        return self._thread.call(lambda: self._faults.active)

    async def request(self, body: dict[str, Any]) -> dict[str, Any]:
        """Perform a request `POST /_trinamo/faults` with this body. Raises `InvalidFault`."""
        return await self._thread.finish(partial(self._faults.request, body))

    async def crash(self, node: str) -> dict[str, Any]:
        return await self._thread.finish(partial(self._faults.crash, node))

    async def restart(self, node: str) -> dict[str, Any]:
        return await self._thread.finish(partial(self._faults.restart, node))

    async def transfer(self, table: str, to: str, key: dict[str, Any] | None = None) -> dict[str, Any]:
        return await self._thread.finish(partial(self._faults.transfer, table, to, key))


class BridgedTrigger(TriggerOfThread):
    """A trigger, with the methods of `Trigger`."""

    def __init__(self, thread: ClusterThread, trigger: Trigger) -> None:
        super().__init__(thread, trigger)
        self.name = trigger.name
        self.table = trigger.table
        self.mapping = trigger.mapping

    @property
    def is_idle(self) -> bool:
        """Whether it only waits for new records."""
        return self._thread.call(lambda: self._trigger.is_idle)

    def show(self) -> dict[str, Any]:
        """Return the name, the table, the counts and the last error of the function, as JSON."""
        return self._thread.call(self._trigger.show)

    def stop(self) -> None:
        """Stop calling the function. A call in progress is canceled."""
        self._thread.call(self._trigger.stop)

    async def wait_positioned(self) -> None:
        """Return when the trigger is certain to read all later writes."""
        await self._thread.run(self._trigger.wait_positioned)

    async def caught_up(self, timeout: float | None = None, *, allow_discards: bool = False) -> None:
        """Return when everything written before this call has been processed or discarded: see `Trigger.caught_up`."""
        await self._thread.run(partial(self._trigger.caught_up, timeout, allow_discards=allow_discards))

    async def replay(self) -> int:
        """Give the function each discarded record again, and return their number: see `Trigger.replay`."""
        return await self._thread.run(self._trigger.replay)


class BridgedCluster(AsyncControlMethods):
    """A running cluster with the methods of `TrioCluster`, for asyncio and Trio. Its nodes run in a thread."""

    def __init__(self, thread: ClusterThread) -> None:
        self._thread = thread
        self._cluster = thread.cluster
        self._handlers: set[Future[Any]] = set()  # the calls in progress
        self.url = thread.cluster.url
        self.tcp_url = thread.cluster.tcp_url
        self.clock = TestClock(self._control_request)
        self.faults = BridgedFaults(thread)

    def __repr__(self) -> str:
        return f"<BridgedCluster at {self.url}>"

    async def stop(self) -> None:
        """Stop the cluster, and release its ports and its directory. This also completes if the caller is canceled."""
        await wait_shielded(start_thread(self._thread.stop))
        for handler in list(self._handlers):  # they are canceled
            await wait_until_done(handler)

    async def request(
        self, operation: str, parameters: Mapping[str, Any], *, region: str | None = None
    ) -> dict[str, Any]:
        """Perform an operation of the API without HTTP, with its JSON parameters and result. Raises `ApiError`."""
        return await self._thread.run(partial(self._cluster.request, operation, parameters, region=region))

    async def call(
        self, operation: str, body: bytes, *, key: str = "", region: str = ""
    ) -> tuple[int, bytes] | None:
        """Perform an operation, for `trinamo.client`."""
        return await self._thread.run(partial(self._cluster.call, operation, body, key=key, region=region))

    def seed_for_client(self) -> str | None:
        return None  # no seed replays real time

    def via(self, node: str) -> NodeTarget:
        """Return a target for `connect` whose requests go only to this node: see `TrioCluster.via`."""
        target = self._thread.call(self._cluster.via, node)

        async def call(operation: str, body: bytes, **caller: str) -> tuple[int, bytes] | None:
            return await self._thread.run(partial(target.call, operation, body, **caller))

        return NodeTarget(node, call)

    async def load(
        self,
        *tables: "Declared",
        parameters: Mapping[str, str] | None = None,
        types: Mapping[str, str] | None = None,
    ) -> None:
        """Create tables, with their items: see `TrioCluster.load`."""
        await self._thread.finish(partial(self._cluster.load, *tables, parameters=parameters, types=types))

    def _home(self) -> "Home":
        return self._cluster._home()

    async def trigger(
        self,
        table: str,
        handler: Handler,
        *,
        on_failure: Handler | None = None,
        name: str | None = None,
        region: str | None = None,
        **settings: Unpack[Settings],
    ) -> BridgedTrigger:
        """Call a function with batches of a table's stream records: see `TrioCluster.trigger`."""
        function = self._in_this_loop(handler)
        destination = None if on_failure is None else self._in_this_loop(on_failure)

        async def add() -> Trigger:
            return await self._cluster.trigger(
                table, function, on_failure=destination, name=name, region=region, **settings
            )

        return BridgedTrigger(self._thread, await self._thread.finish(add))

    def _in_this_loop(self, handler: Handler) -> Handler:
        """Wrap a coroutine function, so that the cluster's thread can call it and it runs in the present loop (rule 3)."""
        if isinstance(handler, str) or not _is_async(handler):
            return handler
        loop = current_loop()

        async def call(*arguments: Any) -> Any:
            work = partial(handler, *arguments)
            # `current_caller` names the trigger whose function is running. It does not follow a task into another loop
            # by itself, so `as_caller` sets it there.
            outcome, cancel = loop.start(partial(as_caller, current_caller.get(), work))
            self._handlers.add(outcome)
            outcome.add_done_callback(self._handlers.discard)
            try:
                await wait_until_done(outcome)
            finally:
                cancel()
            return outcome.result()

        call.__name__ = name_of(handler)
        call.__dict__["__wrapped__"] = handler  # its signature says whether it takes a context
        return call

    def remove_trigger(self, trigger: BridgedTrigger) -> None:
        """Stop calling the function of a trigger."""
        self._thread.call(self._cluster.remove_trigger, trigger._trigger)

    async def reset(self, snapshot: str | None = None) -> None:
        """Remove all tables, faults, triggers and snapshots: see `TrioCluster.reset`."""
        await self._thread.finish(partial(self._cluster.reset, snapshot))

    def remove_snapshot(self, id_: str) -> None:
        """Free the memory of a snapshot."""
        self._thread.call(self._cluster.remove_snapshot, id_)

    def usage(self) -> "Usage":
        """Count the requests of a block: `with cluster.usage() as used`, then `used.read_units`, `used.cost` and more."""
        from trinamo.testing.clusters.used import Usage

        meter, call = self._cluster._cluster.usage, self._thread.call
        return Usage(lambda body: call(meter.record, body), lambda name: call(meter.report_here, name))

    @contextlib.asynccontextmanager
    async def acting_as(
        self, policy: "GivenPolicy", **options: Unpack[PrincipalOptions]
    ) -> AsyncIterator[None]:
        """Authorize the requests of all clients against a policy in this block."""
        # The cluster's own `acting_as` must be entered and left in the cluster's thread, so each step is sent there.
        block = contextlib.AsyncExitStack()
        try:
            await self._shielded(
                partial(block.enter_async_context, self._cluster.acting_as(policy, **options))
            )
            yield
        except Exception as error:
            await self._shielded(partial(block.__aexit__, type(error), error, error.__traceback__))
            raise
        finally:
            await self._shielded(block.aclose)

    async def _shielded[R](self, work: Callable[[], Awaitable[R]]) -> R:
        """Run a task in the cluster's thread, and wait for its end even if the caller is canceled."""
        outcome, _ = self._thread.loop.start(work)
        return await wait_shielded(outcome)

    async def _control_request(self, method: str, name: str, body: dict[str, Any]) -> dict[str, Any]:
        # If a trigger's function sends the request, the cluster must know that, or it could wait for that same trigger.
        work = partial(self._cluster._control_request, method, name, body)
        return await self._thread.finish(partial(as_caller, current_caller.get(), work))


async def start_bridged(configure: Callable[[], Config], address: socket | None) -> BridgedCluster:
    """Start a cluster in a thread. If this is canceled, nothing stays running."""

    def start() -> BridgedCluster:
        thread = ClusterThread(configure(), address)
        thread.start()
        return BridgedCluster(thread)

    # The start cannot be interrupted. So this waits for it, and then stops the cluster.
    def discard() -> None:
        if started.exception() is None:
            started.result()._thread.stop()

    started = start_thread(start)
    try:
        await wait_until_done(started)
    except BaseException:
        await wait_shielded(start_thread(discard))
        raise
    return started.result()
