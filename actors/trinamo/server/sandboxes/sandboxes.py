"""Creates, resets and ends the sandboxes of a cluster.

1. Every process has all sandboxes (`local`). A process that starts again asks the others.
2. A sandbox is known before it has tables, and its keys end before its tables are removed. If that removal fails, `run`
   repeats it. Tables from before a restart are never removed, since they may belong to an ordinary account.
3. Accounts are counted up and keys are random, so a late request never reaches a later sandbox.
"""

import base64
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary

import attrs
import trio

from trinamo.access.namespaces import SANDBOX_PREFIX
from trinamo.base.log import Logger
from trinamo.gateway.control_routes import BadControlRequest, Tree
from trinamo.gateway.http.keyring import SANDBOX_KEY_PREFIX
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.control.snapshots import reset_catalog
from trinamo.server.sandboxes.contents import Contents
from trinamo.server.sandboxes.local import LocalSandboxes, SandboxedCluster
from trinamo.server.sandboxes.reports import report_of
from trinamo.server.sandboxes.sandbox import ANYTHING, HOLD_S, Purpose, Sandbox, SandboxSpec
from trinamo.world import system_random

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable

SANDBOXES_MAX: Final = 256  # four for each core of a large machine; each table costs memory on three nodes
TTL_S: Final = 900.0  # longer than a pause in a debugger
SWEEP_S: Final = 1.0
SWEEP_MAX_S: Final = 10.0
_ACCOUNTS: Final = 10 ** (12 - len(SANDBOX_PREFIX)) - 1

_log = Logger("trinamo.sandboxes")


class NoSandbox(BadControlRequest):
    """The sandbox has ended, or has never existed."""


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
        self._local = LocalSandboxes(cluster)
        self._everywhere = self._local.everywhere
        self._sandboxes = self._local.by_id
        self._contents: WeakKeyDictionary[Sandbox, Contents] = WeakKeyDictionary()

    def __repr__(self) -> str:
        return f"<Sandboxes {len(self._sandboxes)}>"

    def __contains__(self, id_: object) -> bool:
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
                f"there are already {SANDBOXES_MAX} sandboxes; remove each after its test, with DELETE "
                "/_trinamo/sandboxes/ID"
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
        self,
        id_: str,
        *,
        is_final: bool = False,
        outcome: str | None = None,
        test: str | None = None,
        keep: bool = False,
    ) -> Tree:
        """Return what has happened since the last reset. In a final report, follow-ups that are still missing are findings.

        `outcome` and `test` are what the client says about the test that has ended.
        """
        name = self._find(id_).spec.name
        parts = list(filter(None, await self._everywhere("report", id_=id_, is_final=is_final)))
        report = {"id": id_, "name": name, "test": test or name, "outcome": outcome}
        report |= await report_of(id_, parts, self._cluster.usage)
        if keep:
            report["keep"] = True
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
        *,
        keep: bool = False,
    ) -> Tree:
        """Return to a checkpoint, by default the last one. Returns the report. Faults, usage and findings begin again.

        With `keep`, the tables stay as they are.
        """
        if keep and checkpoint is not None:
            raise BadControlRequest("a reset takes either keep or checkpoint, not both")
        async with self._held(id_, "reset") as contents:
            last = self._find(id_).spec.checkpoint
            number = last if checkpoint is None else checkpoint
            if number > last:
                raise BadControlRequest(
                    f"the last checkpoint of the sandbox is {last}, so there is no {number}"
                )
            if number and contents.last != last:
                raise _lost()
            report = await self.report(id_, is_final=True, outcome=outcome, test=test, keep=keep)
            if contents.last != last or self._leaves_traces():
                contents.mark_changed()
            await self._clear(id_)
            if not keep:
                await contents.return_to(number)
            resets = self._find(id_).spec.resets + 1
            await self._everywhere("release", id_=id_, checkpoint=number, name=name, resets=resets)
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
            await self._local.add(each["spec"])
            self._sandboxes[each["spec"]["id"]].written.add(ANYTHING)  # this process has forgotten the writes

    async def run(self) -> None:
        """Let idle sandboxes expire, and remove tables that were left over, until cancelled."""
        clock = self._cluster.clock
        while True:
            if not self._sandboxes and not self._left_over():
                self._local.added = trio.Event()
                await self._local.added.wait()
            await clock.sleep_until(clock.monotonic() + SWEEP_S)
            # After a failure, the next sweep tries again. A call to a node that crashes may never return.
            with suppress(BadControlRequest), clock.cancel_scope(clock.monotonic() + SWEEP_MAX_S):
                await self._sweep()

    def answer(self, following: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """Pass a request through the layer of sandboxes alone."""
        return self._local.answer(following, request)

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
        return {each.owner for each in records if each.owner.startswith(SANDBOX_PREFIX)}

    def _next_account(self) -> str:
        taken = {*self._sandboxes, *self._accounts_with_tables(), *self._keyring.accounts.values()}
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
        sandbox, cluster, clock = self._find(id_), self._cluster, self._cluster.clock
        if (contents := self._contents.get(sandbox)) is None:
            contents = Contents(cluster, sandbox.spec, self.initial_tables, cluster.config.data)
            self._contents[sandbox] = contents
        async with contents.lock:
            self._find(id_)
            try:
                with clock.cancel_scope(clock.monotonic() + HOLD_S) as limit:
                    contents.mark_changed(await self._local.hold_everywhere(id_, purpose))
                    yield contents
                if limit.cancelled_caught:
                    raise BadControlRequest(f"the sandbox {id_} was not ready within {HOLD_S:.0f} seconds")
            finally:
                with trio.CancelScope(shield=True):
                    await self._everywhere("release", id_=id_)

    def _leaves_traces(self) -> bool:
        """Whether tables keep more of a test than its items: spent capacity, values for stale reads, or entries of a lagging GSI."""
        return self._cluster.config.throttling or any(
            each.name == "stale_reads" or (each.name == "index_lag" and "account" not in each.fields)
            for each in self._cluster.faults.active
        )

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


def _lost() -> BadControlRequest:
    return BadControlRequest(
        "the checkpoints were lost with the process that took them; reset to checkpoint 0"
    )
