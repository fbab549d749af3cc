"""The sandboxes in one process: their layer, and the steps that a control request performs in every process.

The layer (`answer`) gives each request to the `Sandbox` of its account, and rejects the keys of sandboxes that have
ended. `sandboxes.Sandboxes` decides which steps to perform, and `everywhere` performs each of them here and in the other
processes.
"""

from collections.abc import Awaitable, Callable, Iterable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Protocol

import attrs
import trio

from trinamo.access.namespaces import SANDBOX_PREFIX
from trinamo.base import OperatingError, Stopped, Tree
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.http.keyring import AccountSecret, ended_sandbox
from trinamo.gateway.http.protocol import ApiRequest, Done, Handle
from trinamo.gateway.large_requests import run_in_turn
from trinamo.model.requests.errors import ApiError
from trinamo.node.node import NodeConfig
from trinamo.server.checkpoints.contents import ANYTHING, Contents
from trinamo.server.checkpoints.losses import Losses
from trinamo.server.checkpoints.rewinds import Rewinds
from trinamo.server.checkpoints.seeds import Seeds
from trinamo.server.config import Config
from trinamo.server.control.live_cluster import LiveCluster, elsewhere
from trinamo.server.control.open_requests import OpenRequests, is_write
from trinamo.server.control.usage import ClusterUsage
from trinamo.server.control.wall_clock import WallClock
from trinamo.server.layers.advice.advising import Advising
from trinamo.server.layers.authorization.permissions import Permissions
from trinamo.server.layers.chain import Layer, Layers, Place
from trinamo.server.nodes.cluster_faults import ClusterFaults
from trinamo.server.sandboxes.generation import Generation
from trinamo.server.sandboxes.known_tables import DeletedTables
from trinamo.server.sandboxes.running_triggers import RunningTriggers
from trinamo.server.sandboxes.sandbox import Purpose, Sandbox, SandboxSpec
from trinamo.server.sandboxes.template_arns import TemplateArns
from trinamo.server.triggers.local_handlers import LocalHandlers
from trinamo.server.triggers.triggers import Triggers
from trinamo.world import Random

if TYPE_CHECKING:
    from trinamo.server.layers.advice.watcher import Watcher

_CALL: Final = "sandboxes"


class _Snapshots(Protocol):
    def remove_of(self, account: str) -> None: ...

    async def is_of(self, id_: str, account: str) -> bool: ...


class SandboxedCluster(LiveCluster, Protocol):
    """The part of `Cluster` that sandboxes use."""

    account: str
    advising: Advising
    config: Config
    faults: ClusterFaults
    layers: Layers
    local_handlers: LocalHandlers
    losses: Losses
    node_config: NodeConfig
    open_requests: OpenRequests
    permissions: Permissions
    rewinds: Rewinds
    triggers: Triggers
    usage: ClusterUsage
    wall_clock: WallClock

    @property
    def random(self) -> Random: ...

    @property
    def snapshots(self) -> _Snapshots: ...

    @property
    def can_perform(self) -> bool: ...


class LocalSandboxes:
    """Every process has all sandboxes, and counts their requests there. The layer is in place only while there are sandboxes."""

    def __init__(self, cluster: SandboxedCluster) -> None:
        self.by_id: dict[str, Sandbox] = {}
        self.seeds = Seeds()
        self.added = trio.Event()
        """Set when a sandbox is added. The task that waits for it first puts a new event here."""
        self._cluster = cluster
        self._keyring = cluster.permissions.entrance.keyring
        self.steps: dict[str, Callable[..., Awaitable[Any]]] = {
            "add": self.add,
            "list": self._list,
            "hold": self._hold,
            "report": self._report,
            "deleted tables": self._deleted_tables,
            "release": self._release,
            "remove": self._remove,
            "observe": self._observe,
        }
        if cluster.processes is not None:
            cluster.processes.functions[_CALL] = lambda call: self.steps[call.pop("step")](**call)

    async def everywhere(self, step: str, **arguments: Any) -> list[Any]:
        """Perform a step in all processes, and return the results of those that answer."""
        here = await self.steps[step](**arguments)
        return [here, *await elsewhere(self._cluster, _CALL, step=step, **arguments)]

    def answer(self, following: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """Pass a request to its sandbox, if it has one. This method is the `Layer`, and `following` is the next layer."""
        if (sandbox := self.by_id.get(request.account)) is not None:
            return sandbox.answer(self._cluster.layers.engine, following, request)
        if self._keyring.has_ended(request.account):
            return _refuse()
        return self._answer_outsider(following, request)

    def around_engine(self, engine: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """Layers also send requests of their own to the engine. These need their tables too, and a reset must know of them."""
        sandbox = self.by_id.get(request.account)
        return engine(request) if sandbox is None else sandbox.perform(engine, request)

    async def _answer_outsider(self, following: Handle, request: ApiRequest) -> bytes | ApiError:
        """Answer a request from outside all sandboxes. It may still name the table of a sandbox by its ARN, and so need it."""
        parts = await run_in_turn(lambda: request.accesses) if request.large else request.accesses
        for account in sorted({part.table.account for part in parts if part.table is not None}):
            if (owner := self.by_id.get(account)) is not None:
                following = partial(owner.perform, following)
        return await following(request)

    def _screen(self, requests: Iterable[tuple[ApiRequest, Done]]) -> Iterator[tuple[ApiRequest, Done]]:
        """Yield the requests that may take the fast path, and send the others to `answer`. This is the layer's `Screen`."""
        for request, done in requests:
            if (tracked := self._begin_fast(request, done)) is None:
                done(None)
            else:
                yield request, tracked

    def _begin_fast(self, request: ApiRequest, done: Done) -> Done | None:
        """Return the callback for the result of a request on the fast path, or None if the request must pass the layer.

        `done` takes the response of the request. Calling it with None sends the request through the layers instead.
        """
        is_statement = request.operation == "ExecuteStatement"
        table = request.accesses[0].name if is_statement else request.parameters.get("TableName")
        if not isinstance(table, str) or self._keyring.has_ended(request.account):
            return None
        if (sandbox := self.by_id.get(request.account)) is not None:
            return sandbox.begin_fast(request, table, done)
        return None if f":{SANDBOX_PREFIX}" in table else done  # the ARN of a sandbox's table

    def for_each_generation(self, make: Callable[[], Layer]) -> Layer:
        """Return a layer that has one instance for each generation of each sandbox, and one for all other requests."""
        outside = make()

        def layer(following: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
            if (sandbox := self.by_id.get(request.account)) is None:
                return outside(following, request)
            if make not in (instances := sandbox.generation.layers):
                instances[make] = make()
            return instances[make](following, request)

        return layer

    async def hold_everywhere(self, id_: str, purpose: Purpose) -> set[str]:
        """Hold back the requests of a sandbox. Return the names of the tables that a write may still reach."""
        processes = self._cluster.processes
        answers = await self.everywhere("hold", id_=id_, purpose=purpose)
        # A process that has not answered may have a write to any table in progress.
        has_all = processes is None or len(answers) > len(processes.others)
        return {name for names in answers for name in names} if has_all else {ANYTHING}

    async def add(self, spec: Tree) -> None:
        """Make a sandbox known in this process, unless it is known already. This creates no table."""
        cluster, added = self._cluster, SandboxSpec(**spec)
        if added.id in self.by_id:
            return
        contents = Contents(cluster, added.id, added.region, self.seeds)
        # The server's own initial tables may be in any of these accounts, so their ARNs get translated.
        accounts = {
            DEFAULT_ACCOUNT,
            cluster.account,
            *filter(None, (each.account for each in self.seeds.tables)),
        }
        # An alias is a second address of an initial table, for clients that name no Region. The sandbox gets its own.
        aliases = cluster.node_config.table_aliases
        aliases.add(added.id, added.region, aliases.of_sandboxes.values())
        arns = TemplateArns(accounts, self.seeds, added.id, added.region, aliases.of_sandboxes)
        triggers = RunningTriggers(added, cluster.triggers, cluster.local_handlers, cluster.clock)
        self.by_id[added.id] = Sandbox(added, contents, cluster.clock, self._watcher(added), arns, triggers)
        self._keyring.add_sandbox(added.key, AccountSecret(added.secret, account=added.id))
        cluster.layers.set(Place.SANDBOXES, self.answer, self._screen)
        self.added.set()

    async def _remove(self, id_: str) -> None:
        if (sandbox := self.by_id.pop(id_, None)) is None:
            return
        self._keyring.remove_sandbox(sandbox.spec.key)
        self._cluster.snapshots.remove_of(id_)
        self._cluster.node_config.table_aliases.remove(id_)
        sandbox.has_ended = True
        sandbox.triggers.cancel()
        sandbox.contents.pending.clear()
        sandbox.release()
        if not self.by_id:
            self._cluster.layers.set(Place.SANDBOXES, None)

    async def _list(self) -> list[Tree]:
        return [
            {"spec": attrs.asdict(sandbox.spec), "requests": sandbox.requests, "idle_s": sandbox.idle_s}
            for sandbox in self.by_id.values()
        ]

    async def _hold(self, id_: str, purpose: Purpose) -> list[str]:
        """Hold a sandbox in this process, and return the tables that a write may still reach."""
        if (sandbox := self.by_id.get(id_)) is None:
            return [ANYTHING]  # the process has started again, and has forgotten the writes
        # Let the sandbox's reads skip what remains of their injected delays, so that the hold need not wait for those.
        self._cluster.open_requests.end_delays(
            lambda request: request.account == id_ and not is_write(request)
        )
        await sandbox.hold(purpose)
        return sorted(sandbox.generation.unsettled)

    async def _release(self, id_: str, is_reset: bool = False, **changes: Any) -> None:
        """End a hold, and apply `changes` to the sandbox's spec. This is also how all processes learn of a changed spec.

        A change with the value None is ignored. A new `generation` replaces what the sandbox remembers, and `is_reset`
        also restarts its count of requests, its adviser and its list of deleted tables.
        """
        if (sandbox := self.by_id.get(id_)) is None:
            return
        given = {name: value for name, value in changes.items() if value is not None}
        sandbox.spec = attrs.evolve(sandbox.spec, **given)
        if "generation" in given:
            sandbox.generation = Generation(sandbox.spec.generation)
        if is_reset:
            sandbox.requests, sandbox.watcher = 0, self._watcher(sandbox.spec)
            sandbox.deleted_tables = DeletedTables()
        sandbox.release()

    async def _deleted_tables(self, id_: str) -> Tree | None:
        sandbox = self.by_id.get(id_)
        return None if sandbox is None else sandbox.deleted_tables.show()

    async def _report(self, id_: str, is_final: bool) -> Tree | None:
        """Return this process's part of a sandbox's report."""
        if (sandbox := self.by_id.get(id_)) is None:
            return None
        # Given the present time, the adviser allows for follow-ups that may still come. A final report expects none.
        now = () if is_final else (self._cluster.clock.monotonic(),)
        return {
            "requests": sandbox.requests,
            "observations": sandbox.watcher and sandbox.watcher.adviser.observations(*now),
            "faults": [each for each in self._cluster.faults.show() if each.get("account") == id_],
            **sandbox.triggers.report(is_final=is_final),
        }

    def _watcher(self, spec: SandboxSpec) -> "Watcher | None":
        """Return a new adviser for a sandbox, in the `Watcher` that shows it the requests. Return None without `advice`."""
        if not spec.advice:
            return None
        from trinamo.server.layers.advice.watcher import Watcher

        cluster = self._cluster
        watcher = Watcher(cluster.layers.engine, cluster.clock, cluster.usage.prices)
        watcher.wall = cluster.wall_clock.now
        if cluster.processes is not None:
            watcher.pass_on = partial(self._pass_on, spec.id)
        return watcher

    async def _pass_on(self, id_: str, seen: Tree) -> bool:
        """Send what this process has seen of a request to the adviser of the first process. Return whether one has taken it.

        One adviser must see all requests. A follow-up, such as the request for a next page, may arrive at another
        process.
        """
        processes = self._cluster.processes
        assert processes is not None
        # The first process that reaches a quorum (`can_perform`) has the adviser. If this one does, only earlier
        # processes come before it.
        nodes = processes.before if self._cluster.can_perform else processes.others
        try:
            await processes.call_first(nodes, _CALL, step="observe", id_=id_, seen=seen)
        except OperatingError:
            return False
        return True

    async def _observe(self, id_: str, seen: Tree) -> None:
        if not self._cluster.can_perform:
            raise Stopped("the node of this process cannot reach a quorum")
        if (sandbox := self.by_id.get(id_)) is not None and sandbox.watcher is not None:
            await sandbox.watcher.observe(seen)


async def _refuse() -> ApiError:
    return ended_sandbox()
