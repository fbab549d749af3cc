"""The sandboxes in one process: their layer, and the steps that a control request performs in every process."""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Protocol

import attrs
import trio

from trinamo.access.operations import Effect, row_of
from trinamo.base import OperatingError, Stopped
from trinamo.gateway.control_routes import Tree
from trinamo.gateway.http.keyring import AccountSecret, ended_sandbox
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.config import Config
from trinamo.server.control.live_cluster import LiveCluster, elsewhere
from trinamo.server.control.usage import ClusterUsage
from trinamo.server.control.wall_clock import WallClock
from trinamo.server.layers.advice.advising import Advising
from trinamo.server.layers.authorization.permissions import Permissions
from trinamo.server.layers.chain import Layers, Place
from trinamo.server.nodes.cluster_faults import ClusterFaults
from trinamo.server.sandboxes.sandbox import ANYTHING, Purpose, Sandbox, SandboxSpec
from trinamo.world import Random

if TYPE_CHECKING:
    from trinamo.server.layers.advice.watcher import Watcher

_CALL: Final = "sandboxes"


class _Snapshots(Protocol):
    def remove_of(self, account: str) -> None: ...


class SandboxedCluster(LiveCluster, Protocol):
    """The part of `Cluster` that sandboxes use."""

    advising: Advising
    config: Config
    faults: ClusterFaults
    layers: Layers
    permissions: Permissions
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
        self.added = trio.Event()
        """Set when a sandbox is added. Who waits for it replaces it first."""
        self._cluster = cluster
        self._keyring = cluster.permissions.entrance.keyring
        self._steps: dict[str, Callable[..., Awaitable[Any]]] = {
            "add": self.add,
            "list": self._list,
            "hold": self._hold,
            "report": self._report,
            "release": self._release,
            "remove": self._remove,
            "observe": self._observe,
        }
        if cluster.processes is not None:
            cluster.processes.functions[_CALL] = lambda call: self._steps[call.pop("step")](**call)

    async def everywhere(self, step: str, **arguments: Any) -> list[Any]:
        """Perform a step in all processes, and return the results of those that answer."""
        here = await self._steps[step](**arguments)
        return [here, *await elsewhere(self._cluster, _CALL, step=step, **arguments)]

    def answer(self, following: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """This is the `Layer`."""
        if (sandbox := self.by_id.get(request.account)) is not None:
            return sandbox.answer(following, request)
        if self._keyring.has_ended(request.account):
            return _refuse()
        for part in () if row_of(request.operation).effect is Effect.NONE else request.accesses:
            if part.table is not None and (owner := self.by_id.get(part.table.account)) is not None:
                owner.written.add(ANYTHING)  # another key names a table of the sandbox by its ARN
        return following(request)

    async def hold_everywhere(self, id_: str, purpose: Purpose) -> set[str]:
        """Hold back the requests of a sandbox. Return the names of the tables that were written since the last hold."""
        processes = self._cluster.processes
        answers = await self.everywhere("hold", id_=id_, purpose=purpose)
        has_all = processes is None or len(answers) > len(processes.others)
        return {name for names in answers for name in names} if has_all else {ANYTHING}

    async def add(self, spec: Tree) -> None:
        cluster, added = self._cluster, SandboxSpec(**spec)
        if added.id in self.by_id:
            return
        self.by_id[added.id] = Sandbox(added, cluster.clock, self._watcher(added))
        self._keyring.add_sandbox(added.key, AccountSecret(added.secret, account=added.id))
        cluster.layers.set(Place.SANDBOXES, self.answer)
        self.added.set()

    async def _remove(self, id_: str) -> None:
        if (sandbox := self.by_id.pop(id_, None)) is None:
            return
        self._keyring.remove_sandbox(sandbox.spec.key)
        self._cluster.snapshots.remove_of(id_)
        sandbox.has_ended = True
        sandbox.release()
        if not self.by_id:
            self._cluster.layers.set(Place.SANDBOXES, None)

    async def _list(self) -> list[Tree]:
        return [
            {"spec": attrs.asdict(each.spec), "requests": each.requests, "idle_s": each.idle_s}
            for each in self.by_id.values()
        ]

    async def _hold(self, id_: str, purpose: Purpose) -> list[str]:
        if (sandbox := self.by_id.get(id_)) is None:
            return [ANYTHING]  # the process has started again, and has forgotten the writes
        await sandbox.hold(purpose)
        written, sandbox.written = sandbox.written, set()
        return sorted(written)

    async def _release(self, id_: str, **changes: Any) -> None:
        if (sandbox := self.by_id.get(id_)) is None:
            return
        given = {name: value for name, value in changes.items() if value is not None}
        sandbox.spec = attrs.evolve(sandbox.spec, **given)
        if "resets" in given:
            sandbox.requests, sandbox.watcher = 0, self._watcher(sandbox.spec)
        sandbox.release()

    async def _report(self, id_: str, is_final: bool) -> Tree | None:
        if (sandbox := self.by_id.get(id_)) is None:
            return None
        now = () if is_final else (self._cluster.clock.monotonic(),)
        return {
            "requests": sandbox.requests,
            "observations": sandbox.watcher and sandbox.watcher.adviser.observations(*now),
            "faults": [each for each in self._cluster.faults.show() if each.get("account") == id_],
        }

    def _watcher(self, spec: SandboxSpec) -> "Watcher | None":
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
        """Let the first process see all requests, since a follow-up may arrive at another one than its request."""
        processes = self._cluster.processes
        assert processes is not None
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
