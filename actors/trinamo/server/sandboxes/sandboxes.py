"""Creates, resets and ends the sandboxes of a cluster.

1. Every process has all sandboxes, and counts their requests there. A process that starts again asks the others.
2. A sandbox is known before it has tables, and its keys end before its tables are removed. If that removal fails, `run`
   repeats it. Tables from before a restart are never removed, since they may belong to an ordinary account.
3. Accounts are counted up and keys are random, so a late request never reaches a later sandbox.
4. The layer is in place only while there are sandboxes.
"""

import base64
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Protocol

import attrs
import trio

from trinamo.access.namespaces import SANDBOX_PREFIX, is_sandbox
from trinamo.access.operations import Effect, row_of
from trinamo.base import OperatingError, Stopped
from trinamo.base.log import Logger
from trinamo.gateway.control_routes import BadControlRequest, Tree
from trinamo.gateway.http.keyring import SANDBOX_KEY_PREFIX, AccountSecret, ended_sandbox
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.config import Config
from trinamo.server.control.live_cluster import LiveCluster, elsewhere
from trinamo.server.control.snapshots import reset_catalog
from trinamo.server.control.usage import ClusterUsage
from trinamo.server.control.wall_clock import WallClock
from trinamo.server.layers.advice.advising import Advising
from trinamo.server.layers.authorization.permissions import Permissions
from trinamo.server.layers.chain import Layers, Place
from trinamo.server.nodes.cluster_faults import ClusterFaults
from trinamo.server.sandboxes.contents import Contents
from trinamo.server.sandboxes.sandbox import HOLD_S, Purpose, Sandbox, SandboxSpec
from trinamo.world import Random, system_random

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable
    from trinamo.server.layers.advice.watcher import Watcher

SANDBOXES_MAX: Final = 256  # four for each core of a large machine; each table costs memory on three nodes
TTL_S: Final = 900.0  # longer than a pause in a debugger
SWEEP_S: Final = 1.0
SWEEP_MAX_S: Final = 10.0
_ACCOUNTS: Final = 10 ** (12 - len(SANDBOX_PREFIX)) - 1  # the first one is `NO_SANDBOX`
_CALL: Final = "sandboxes"

_log = Logger("trinamo.sandboxes")


class NoSandbox(BadControlRequest):
    """The sandbox has ended, or has never existed."""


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


class Sandboxes:
    """The sandboxes of a process. Its public methods act on all processes, and raise `BadControlRequest`."""

    def __init__(self, cluster: SandboxedCluster) -> None:
        self.initial_tables: Sequence[InitialTable] = ()
        self.on_report: list[Callable[[Tree], None]] = []
        """Called with the report of each sandbox that is reset or ends."""
        self._cluster = cluster
        self._keyring = cluster.permissions.entrance.keyring
        # A seed must not tell secrets, or give two processes the same keys.
        is_repeatable = cluster.config.auth is None and cluster.processes is None
        self._random = cluster.random if is_repeatable else system_random()
        self._number: int | None = None
        self._sandboxes: dict[str, Sandbox] = {}
        self._contents: dict[str, Contents] = {}
        self._needs_sweep = trio.Event()
        self._steps: dict[str, Callable[..., Awaitable[Any]]] = {
            "add": self._add_here,
            "list": self._list_here,
            "hold": self._hold_here,
            "report": self._report_here,
            "release": self._release_here,
            "remove": self._remove_here,
            "observe": self._observe_here,
        }
        if cluster.processes is not None:
            cluster.processes.functions[_CALL] = lambda call: self._steps[call.pop("step")](**call)

    def __repr__(self) -> str:
        return f"<Sandboxes {len(self._sandboxes)}>"

    def __contains__(self, id_: str) -> bool:
        return id_ in self._sandboxes

    async def create(
        self, *, name: str = "", ttl_s: float = TTL_S, advice: bool = True, region: str | None = None
    ) -> SandboxSpec:
        """Create a sandbox with a copy of the initial tables. It expires after `ttl_s` seconds without a request."""
        config = self._cluster.config
        if config.is_remote:
            raise BadControlRequest(
                "sandboxes do not work with --upstream or --compare, whose endpoint has one account"
            )
        if len(self._sandboxes) >= SANDBOXES_MAX:
            raise BadControlRequest(
                f"there are {SANDBOXES_MAX} sandboxes already; remove each after its test, with DELETE /_trinamo/sandboxes/ID"
            )
        spec = SandboxSpec(
            id=self._next_account(),
            key=SANDBOX_KEY_PREFIX + base64.b32encode(self._random.randbytes(10)).decode()[:10],
            secret=base64.b64encode(self._random.randbytes(30)).decode(),
            name=name,
            ttl_s=ttl_s,
            advice=advice,
            region=region or config.region,
        )
        await self._everywhere("add", spec=attrs.asdict(spec))
        try:
            async with self._held(spec.id, "create") as contents:
                await contents.create()
        except BadControlRequest:
            await self._everywhere("remove", id_=spec.id)
            raise
        self._find(spec.id)  # the cluster may have been reset meanwhile
        return spec

    async def show(self) -> list[Tree]:
        """Return the `spec`, the number of `requests` and the `idle_s` of each sandbox, the oldest first."""
        found: dict[str, Tree] = {}
        for each in [each for process in await self._everywhere("list") for each in process]:
            if (known := found.setdefault(each["spec"]["id"], each)) is not each:
                known["requests"] += each["requests"]
                known["idle_s"] = min(known["idle_s"], each["idle_s"])
        return list(found.values())

    async def report(
        self, id_: str, *, is_final: bool = False, outcome: str | None = None, test: str | None = None
    ) -> Tree:
        """Return what has happened since the last reset. In a final report, follow-ups that are still missing are findings.

        `outcome` and `test` are what the client says about the test that has ended.
        """
        from trinamo.advice.adviser import conclude

        spec, usage = self._find(id_).spec, self._cluster.usage
        parts = list(filter(None, await self._everywhere("report", id_=id_, is_final=is_final)))
        faults = [fault for part in parts for fault in part["faults"]]
        counts: Counter[tuple[str, str]] = Counter()
        for fault in faults:
            counts.update({(fault["id"], name): fault[name] for name in ("matched", "fired")})
        await usage.wait_for_replication(id_)
        used = await usage.snapshot(("counts", "minutes", "keys"), account=id_)
        report = {
            "id": id_,
            "name": spec.name,
            "test": test or spec.name,
            "outcome": outcome,
            "requests": sum(part["requests"] for part in parts),
            "usage": usage.report(used, account=id_),
            "findings": conclude(filter(None, (part["observations"] for part in parts)), usage.prices)[
                "findings"
            ],
            "faults": [
                fault | {name: counts[key, name] for name in ("matched", "fired")}
                for key, fault in {each["id"]: each for each in faults}.items()
            ],
        }
        if is_final:
            self._cluster.advising.end_tests(id_)
            for callback in self.on_report:
                callback(report)
        return report

    async def checkpoint(self, id_: str) -> int:
        """Keep the present tables for later resets, and return the number of this checkpoint."""
        async with self._held(id_, "checkpoint") as contents:
            if contents.last != self._find(id_).spec.checkpoint:
                raise _lost()
            await contents.push()
            await self._everywhere("release", id_=id_, checkpoint=contents.last)
            return contents.last

    async def reset(
        self,
        id_: str,
        checkpoint: int | None = None,
        name: str | None = None,
        outcome: str | None = None,
        test: str | None = None,
    ) -> Tree:
        """Return to a checkpoint, by default the last one. Returns the report. Faults, usage and findings begin again."""
        async with self._held(id_, "reset") as contents:
            last = self._find(id_).spec.checkpoint
            number = last if checkpoint is None else checkpoint
            if number > last:
                raise BadControlRequest(
                    f"the last checkpoint of the sandbox is {last}, so there is no {number}"
                )
            if number and contents.last != last:
                raise _lost()
            report = await self.report(id_, is_final=True, outcome=outcome, test=test)
            await self._clear(id_)
            if self._cluster.config.throttling:  # reads have spent capacity
                contents.mark_changed()
            await contents.return_to(number)
            await self._everywhere("release", id_=id_, checkpoint=number, name=name, begins_again=True)
            return report

    async def delete(self, id_: str, outcome: str | None = None, test: str | None = None) -> Tree:
        """End a sandbox and its keys, and return its report."""
        async with self._held(id_, "end"):
            report = await self.report(id_, is_final=True, outcome=outcome, test=test)
            await self._everywhere("remove", id_=id_)
        with suppress(BadControlRequest):  # the next sweep tries again
            await self._remove_remains(id_)
        return report

    async def end_all(self) -> None:
        """End all sandboxes, for a reset of the cluster. That removes their tables, faults and usage."""
        for id_ in list(self._sandboxes):
            with suppress(NoSandbox):
                if self.on_report:
                    await self.report(id_, is_final=True)
                await self._everywhere("remove", id_=id_)

    async def catch_up(self) -> None:
        """Take the sandboxes of the other processes."""
        for each in await self.show():
            await self._add_here(each["spec"])

    async def run(self) -> None:
        """Let idle sandboxes expire, and remove tables that were left over, until cancelled."""
        clock = self._cluster.clock
        while True:
            if not self._sandboxes and not self._left_over():
                self._needs_sweep = trio.Event()
                await self._needs_sweep.wait()
            await clock.sleep_until(clock.monotonic() + SWEEP_S)
            # After a failure, the next sweep tries again. A call to a node that crashes may never return.
            with suppress(BadControlRequest), clock.cancel_scope(clock.monotonic() + SWEEP_MAX_S):
                await self._sweep()

    def answer(self, following: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """This is the `Layer`."""
        if (sandbox := self._sandboxes.get(request.account)) is not None:
            return sandbox.answer(following, request)
        if self._keyring.has_ended(request.account):
            return _refuse()
        for part in request.accesses:  # another key may name a table of a sandbox by its ARN
            if part.table is not None and (owner := self._sandboxes.get(part.table.account)) is not None:
                owner.was_written |= row_of(request.operation).effect is not Effect.NONE
        return following(request)

    async def _sweep(self) -> None:
        if not self._cluster.can_perform:
            return
        left_over = self._left_over()
        shown = {each["spec"]["id"]: each for each in await self.show()}
        for id_, each in shown.items():
            if id_ in self._sandboxes and each["idle_s"] >= each["spec"]["ttl_s"]:
                await self.delete(id_)
                _log.info("sandbox expired", sandbox=id_, name=each["spec"]["name"])
        for account in sorted(left_over - shown.keys()):
            await self._remove_remains(account)

    def _left_over(self) -> set[str]:
        return set(filter(self._keyring.has_ended, self._accounts_with_tables()))

    def _accounts_with_tables(self) -> set[str]:
        records = (each for node in self._cluster.nodes for each in node.view.tables.values())
        return {each.owner for each in records if is_sandbox(each.owner)}

    def _next_account(self) -> str:
        taken = self._sandboxes.keys() | self._accounts_with_tables()
        number = self._random.getrandbits(32) if self._number is None else self._number + 1
        while (account := f"{SANDBOX_PREFIX}{number % _ACCOUNTS + 1:0{12 - len(SANDBOX_PREFIX)}}") in taken:
            number += 1
        self._number = number
        return account

    def _find(self, id_: str) -> Sandbox:
        if id_ not in self._sandboxes:
            raise NoSandbox(f"there is no sandbox {id_!r}")
        return self._sandboxes[id_]

    @asynccontextmanager
    async def _held(self, id_: str, purpose: Purpose) -> AsyncIterator[Contents]:
        """Hold back the requests of a sandbox, and other control requests for it."""
        self._find(id_)
        contents, clock = self._contents[id_], self._cluster.clock
        async with contents.lock:
            self._find(id_)
            try:
                with clock.cancel_scope(clock.monotonic() + HOLD_S) as limit:
                    if any(await self._everywhere("hold", id_=id_, purpose=purpose)):
                        contents.mark_changed()
                    yield contents
                if limit.cancelled_caught:
                    raise BadControlRequest(f"the sandbox {id_} was not ready within {HOLD_S:.0f} seconds")
            finally:
                with trio.CancelScope(shield=True):
                    await self._everywhere("release", id_=id_)

    async def _clear(self, id_: str) -> None:
        """Remove the faults and the usage of a sandbox."""
        faults = self._cluster.faults
        if [faults.remove(each.id) for each in faults.active if each.fields.get("account") == id_]:
            await faults.share()
        await self._cluster.usage.clear(id_)

    async def _remove_remains(self, id_: str) -> None:
        await self._clear(id_)
        await self._cluster.permissions.reset(id_, keep_keys=False)
        await self._cluster.permissions.stop_acting(id_)
        await reset_catalog(self._cluster, id_)

    # -- in each process ----------------------------------------------------------------------------------------

    async def _everywhere(self, step: str, **arguments: Any) -> list[Any]:
        here = await self._steps[step](**arguments)
        return [here, *await elsewhere(self._cluster, _CALL, step=step, **arguments)]

    async def _add_here(self, spec: Tree) -> None:
        cluster, added = self._cluster, SandboxSpec(**spec)
        if added.id in self._sandboxes:
            return
        self._sandboxes[added.id] = Sandbox(added, cluster.clock, self._watcher(added))
        self._contents[added.id] = Contents(cluster, added, self.initial_tables, cluster.config.data)
        self._keyring.add_sandbox(added.key, AccountSecret(added.secret, account=added.id))
        cluster.layers.set(Place.SANDBOXES, self.answer)
        self._needs_sweep.set()

    async def _remove_here(self, id_: str) -> None:
        if (sandbox := self._sandboxes.pop(id_, None)) is None:
            return
        del self._contents[id_]
        self._keyring.remove_sandbox(sandbox.spec.key)
        self._cluster.snapshots.remove_of(id_)
        sandbox.has_ended = True
        sandbox.release()
        if not self._sandboxes:
            self._cluster.layers.set(Place.SANDBOXES, None)

    async def _list_here(self) -> list[Tree]:
        return [
            {"spec": attrs.asdict(each.spec), "requests": each.requests, "idle_s": each.idle_s}
            for each in self._sandboxes.values()
        ]

    async def _hold_here(self, id_: str, purpose: Purpose) -> bool:
        """Return whether the sandbox was written since the last hold."""
        if (sandbox := self._sandboxes.get(id_)) is None:
            return False
        await sandbox.hold(purpose)
        was_written, sandbox.was_written = sandbox.was_written, False
        return was_written

    async def _release_here(self, id_: str, begins_again: bool = False, **changes: Any) -> None:
        if (sandbox := self._sandboxes.get(id_)) is None:
            return
        given = {name: value for name, value in changes.items() if value is not None}
        sandbox.spec = attrs.evolve(sandbox.spec, **given)
        if begins_again:
            sandbox.requests, sandbox.watcher = 0, self._watcher(sandbox.spec)
        sandbox.release()

    async def _report_here(self, id_: str, is_final: bool) -> Tree | None:
        if (sandbox := self._sandboxes.get(id_)) is None:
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

    async def _observe_here(self, id_: str, seen: Tree) -> None:
        if not self._cluster.can_perform:
            raise Stopped("the node of this process has no contact to a quorum")
        if (sandbox := self._sandboxes.get(id_)) is not None and sandbox.watcher is not None:
            await sandbox.watcher.observe(seen)


def _lost() -> BadControlRequest:
    return BadControlRequest(
        "the checkpoints were lost with the process that took them; reset to checkpoint 0"
    )


async def _refuse() -> ApiError:
    return ended_sandbox()
