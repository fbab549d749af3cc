"""Creates, resets and ends the sandboxes of a cluster.

1. Every process has all sandboxes (`local`). A process that starts again asks the others.
2. A sandbox is known before it has tables, and its keys end before its tables are removed. If that removal fails, `run`
   repeats it. Tables from before a restart are never removed, since they may belong to an ordinary account.
3. Accounts are counted up and keys are random, so a late request never reaches a later sandbox.

The table in `service/runs.py` says what the reset and the deletion of a sandbox end.

A control request changes a sandbox inside `_held`, which holds its requests in all processes. This module also runs the
*sweep*, which once a second deletes the sandboxes that have been idle for their `ttl_s`.
"""

import base64
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING, Final

import attrs
import trio

from trinamo.access.namespaces import SANDBOX_PREFIX
from trinamo.actor import keep_running
from trinamo.base import OperatingError, Tree
from trinamo.base.log import Logger
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http.keyring import SANDBOX_KEY_PREFIX
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.checkpoints.contents import ANYTHING, Contents
from trinamo.server.checkpoints.saved import Checkpoint
from trinamo.server.checkpoints.seeds import Seeds
from trinamo.server.control.live_cluster import live_node
from trinamo.server.control.majority import majority_node
from trinamo.server.control.snapshots import reset_catalog
from trinamo.server.copies import needed_tables
from trinamo.server.sandboxes.expiry import expire_items
from trinamo.server.sandboxes.known_tables import index_names, known_tables
from trinamo.server.sandboxes.local import LocalSandboxes, SandboxedCluster
from trinamo.server.sandboxes.reports import report_of
from trinamo.server.sandboxes.sandbox import HOLD_S, Purpose, Sandbox, SandboxSpec
from trinamo.server.sandboxes.sandbox_triggers import SandboxTriggers
from trinamo.usage.charges import Resource
from trinamo.usage.report import BillingSettings
from trinamo.world import system_random

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable

SANDBOXES_MAX: Final = 256  # four for each core of a large machine; each table costs memory on three nodes
CHECKPOINTS_MAX: Final = 32  # an adapter needs one for each level of nested suites
TTL_S: Final = 900.0  # longer than a pause in a debugger
SWEEP_S: Final = 1.0  # between two sweeps, which end idle sandboxes and remove left-over tables
SWEEP_MAX_S: Final = 10.0
_ACCOUNTS: Final = 10 ** (12 - len(SANDBOX_PREFIX)) - 1

_log = Logger("trinamo.sandboxes")


class NoSandbox(BadControlRequest):
    """The sandbox has ended, or has never existed."""


class Sandboxes:
    """The sandboxes of a process. Its public methods act on all processes, and raise `BadControlRequest`."""

    def __init__(self, cluster: SandboxedCluster) -> None:
        self.on_report: list[Callable[[Tree], None]] = []
        """Called with the report of each sandbox that is reset or ends."""
        self.has_exported_tables = False
        """Whether a client has fetched the initial tables, as pytest's chaos does for a cluster in its own process."""
        self._cluster = cluster
        self._keyring = cluster.permissions.entrance.keyring
        # Keys follow from `--seed` only if that is safe: with `--auth` they are secrets, and two processes must not draw the same.
        is_repeatable = cluster.config.auth is None and cluster.processes is None
        self._random = cluster.random if is_repeatable else system_random()
        self._number: int | None = None
        self._initial_tables: Sequence[InitialTable] = ()
        self._local = LocalSandboxes(cluster)
        self._everywhere = self._local.everywhere
        self._sandboxes = self._local.by_id
        self.around_engine = self._local.around_engine
        self.for_each_generation = self._local.for_each_generation
        self._triggers = SandboxTriggers(cluster, self._local)
        cluster.usage.pending = self._pending_settings

    def __repr__(self) -> str:
        return f"<Sandboxes {len(self._sandboxes)}>"

    def __contains__(self, id_: object) -> bool:
        return id_ in self._sandboxes

    def ids(self) -> list[str]:
        return list(self._sandboxes)

    def contents_of(self, id_: str) -> Contents:
        return self._find(id_).contents

    @property
    def initial_tables(self) -> Sequence["InitialTable"]:
        """All tables of `--init`, also the copies in us-east-1 that are not created because an alias has that address."""
        return self._initial_tables

    @initial_tables.setter
    def initial_tables(self, tables: Sequence["InitialTable"]) -> None:
        self._initial_tables = tables
        self.choose_seeds()

    def choose_seeds(self) -> None:
        """Choose the tables that new sandboxes get: the initial tables, without those whose address an alias has.

        An *alias* is a second address of an initial table in us-east-1, for clients that name no Region.
        """
        aliases = self._cluster.node_config.table_aliases.of_sandboxes
        self._local.seeds = Seeds(needed_tables(self._initial_tables, aliases))

    def with_pending_tables(self) -> dict[str, Contents]:
        """Return the contents of the sandboxes that have not used all their initial tables, by id."""
        return {id_: each.contents for id_, each in self._sandboxes.items() if each.contents.pending}

    def _pending_settings(self, account: str | None) -> Iterator[tuple[Resource, BillingSettings]]:
        """Yield the billing settings of pending tables, so that reports of usage include them. None means all sandboxes."""
        for id_ in self._sandboxes if account is None else {account} & self._sandboxes.keys():
            contents = self._sandboxes[id_].contents
            for address in contents.pending_tables():
                yield from contents.seeds.billing_of(address)

    async def create(
        self,
        *,
        name: str = "",
        ttl_s: float = TTL_S,
        advice: bool = True,
        region: str | None = None,
        triggers: bool = False,
    ) -> SandboxSpec:
        """Create a sandbox with a copy of the initial tables. It expires after `ttl_s` seconds without a request.

        With `triggers`, it also gets a copy of the triggers of the command line.
        """
        config = self._cluster.config
        if config.is_remote:
            raise BadControlRequest(
                "sandboxes do not work with --upstream or --compare, whose endpoint has one account"
            )
        if triggers and not config.triggers:
            raise BadControlRequest(
                "the server has no triggers to copy; start it with --trigger or --function"
            )
        # A `handler` is a function that the server loads and runs itself, in place of calling a URL.
        if triggers and config.auth is not None and any(each.handler for each in config.triggers):
            raise BadControlRequest(
                "with --auth, a sandbox cannot copy a handler, whose key belongs to another account; give the function a URL"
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
            copies_triggers=triggers,
        )
        await self._everywhere("add", spec=attrs.asdict(spec))
        try:
            async with self._held(spec.id, "create") as (sandbox, _):
                sandbox.contents.postpone(sandbox.contents.seeds.by_name)
                await self._provide_early(sandbox.contents)
                await self._triggers.start(sandbox)
        except BadControlRequest:
            await self._everywhere("remove", id_=spec.id)
            raise
        self._find(spec.id)  # the cluster may have been reset meanwhile
        return spec

    async def show(self) -> list[Tree]:
        """Return the `spec`, the number of `requests` and the `idle_s` of each sandbox, the oldest first."""
        found: dict[str, Tree] = {}
        # Each process lists every sandbox. Add up their requests, and take the latest use in any of them.
        for listed in [entry for process in await self._everywhere("list") for entry in process]:
            if (known := found.setdefault(listed["spec"]["id"], listed)) is not listed:
                known["requests"] += listed["requests"]
                known["idle_s"] = min(known["idle_s"], listed["idle_s"])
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
        """Return what has happened since the last reset.

        In a final report, a follow-up that the adviser still waits for, such as the request for a next page, is a
        finding. `outcome` and `test` are what the client says about the test that has ended.

        `keep` marks the report of a reset that leaves the tables as they are.
        """
        name = self._find(id_).spec.name
        parts = list(filter(None, await self._everywhere("report", id_=id_, is_final=is_final)))
        report: Tree = {"id": id_, "name": name, "test": test or name, "outcome": outcome}
        report |= await report_of(id_, parts, self._cluster.usage)
        if keep:
            report["keep"] = True
        if is_final:
            self._cluster.advising.end_tests(id_)
            for callback in self.on_report:
                callback(report)
        return report

    async def known_tables(self, id_: str) -> Tree:
        """Return the `tables` that a sandbox has had since its last reset, those that have had `streams`, and their `indexes`."""
        self._find(id_)
        # Only this process's own view is read, so that a test's faults and crashes cannot delay its end.
        records = live_node(self._cluster).view.owned_by(id_)
        # A deleted table is retired, and keeps its streams.
        created = [
            (each.spec.name, bool(each.streams)) for each in records if each.is_visible or each.is_retired
        ]
        initial = [
            (each.name, bool(each.creation.get("StreamSpecification", {}).get("StreamEnabled")))
            for each in self._initial_tables
        ]
        deleted = list(filter(None, await self._everywhere("deleted tables", id_=id_)))
        indexes = {each.name: index_names(each.creation) for each in self._initial_tables}
        for spec in (each.spec for each in records if each.is_visible):
            names = [index.name for index in (*spec.local_indexes, *spec.partitioned_indexes)]
            indexes[spec.name] = sorted({*names, *indexes.get(spec.name, ())})
        return known_tables([*created, *initial], deleted) | {"indexes": indexes}

    async def checkpoint(self, id_: str) -> int:
        """Keep the present tables for later resets, and return the number of this checkpoint."""
        async with self._held(id_, "checkpoint") as (sandbox, in_doubt):
            contents = sandbox.contents
            if sandbox.spec.checkpoint >= CHECKPOINTS_MAX:
                raise BadControlRequest(
                    f"the sandbox already has {CHECKPOINTS_MAX} checkpoints; a reset to an earlier checkpoint removes "
                    "the later checkpoints"
                )
            _require_checkpoint(sandbox, sandbox.spec.checkpoint)
            await contents.push(sandbox.spec.checkpoint)
            contents.distrust(in_doubt)
            await self._begin_generation(sandbox, checkpoint=contents.last)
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
        to: Checkpoint | None = None,
    ) -> Tree:
        """Return to a checkpoint, by default the last one. Returns the report. Faults, usage and findings begin again.

        With `keep`, the tables stay as they are. `to` is a checkpoint of a test run, which is not in the sandbox's stack.
        """
        if keep and checkpoint is not None:
            raise BadControlRequest("a reset takes either keep or checkpoint, not both")
        _require_checkpoint(self._find(id_), checkpoint or 0)  # a refused reset must not stop the triggers
        async with self._held(id_, "reset", keeps_tables=keep) as (sandbox, in_doubt):
            number = sandbox.spec.checkpoint if checkpoint is None else checkpoint
            _require_checkpoint(sandbox, number)
            # Without a quorum, this refuses the reset before anything has changed.
            await majority_node(self._cluster, will_write=False)
            report = await self.report(id_, is_final=True, outcome=outcome, test=test, keep=keep)
            in_doubt |= sandbox.generation.unsettled  # chaos goes on writing until it has the report
            # With throttling, replace all tables: reads spend capacity too, and only a new table has all of it again.
            sandbox.contents.distrust({ANYTHING} if self._cluster.config.throttling else in_doubt)
            may_revert = not self.keeps_old_items()
            await self._remove_faults(id_)
            if to is not None:
                await sandbox.contents.restore(to, may_revert=may_revert)
            elif not keep:
                await sandbox.contents.return_to(number, may_revert=may_revert)
            await self._provide_early(sandbox.contents)
            await self._cluster.usage.clear(id_)
            # Forget the recorded permission checks. Keys that were issued for the sandbox stay valid.
            await self._cluster.permissions.reset(id_, keep_keys=True)
            # A trigger that was added after the checkpoint ends with the reset.
            kept = [trigger for trigger in sandbox.spec.triggers if keep or trigger["checkpoint"] < number]
            sandbox.spec = attrs.evolve(sandbox.spec, triggers=kept)
            await self._triggers.start(sandbox)
            await self._begin_generation(sandbox, checkpoint=number, name=name, is_reset=True, triggers=kept)
            return report

    async def _begin_generation(self, sandbox: Sandbox, **changes: object) -> None:
        """Release a sandbox in all processes, with a new generation and these `changes` of its spec."""
        # `checkpoints_of` notes that this process has begun the generation, so its checkpoints are the current ones.
        number = sandbox.checkpoints_of = sandbox.spec.generation + 1
        await self._everywhere("release", id_=sandbox.spec.id, generation=number, **changes)

    async def _provide_early(self, contents: Contents) -> None:
        """Create all pending tables now, in the two cases in which they cannot wait for their first use.

        Other processes would not know that a table is pending. And a fault with a lag for all accounts would delay the
        initial items.
        """
        has_lag = any(
            "lag_ms" in fault.fields and "account" not in fault.fields
            for fault in self._cluster.faults.active
        )
        if has_lag or self._cluster.processes is not None:
            if contents.pending:
                await majority_node(self._cluster)
            await contents.provide(contents.pending)

    async def delete(self, id_: str, outcome: str | None = None, test: str | None = None) -> Tree:
        """End a sandbox and its keys, and return its report."""
        async with self._held(id_, "end"):
            report = await self.report(id_, is_final=True, outcome=outcome, test=test)
            await self._everywhere("remove", id_=id_)
        with suppress(BadControlRequest):  # the next sweep tries again
            await self._remove_remains(id_)
        return report

    async def expire(self, id_: str, *, at: float | None = None, after_s: float = 0.0) -> int:
        """Let TTL delete the items that expire up to a time, by default `after_s` from now. Return their number."""
        sandbox = self._find(id_)
        async with sandbox.control_lock:
            self._find(id_)
            until = self._cluster.wall_clock.now() + after_s if at is None else at
            await sandbox.contents.provide(sandbox.contents.pending)
            return await expire_items(self._cluster, id_, until)

    async def add_trigger(self, id_: str, members: Tree) -> str:
        """Add a trigger that gets all later changes, and return its name."""
        async with self._find(id_).control_lock:
            return await self._triggers.add(self._find(id_), members)

    def added_triggers(self, id_: str) -> dict[str, Tree]:
        """Return the members with which a sandbox's triggers were added, by name, the oldest first."""
        return {each["name"]: each["members"] for each in self._find(id_).spec.triggers}

    async def remove_trigger(self, id_: str, name: str) -> None:
        async with self._find(id_).control_lock:
            await self._triggers.remove(self._find(id_), name)

    async def wait_for_triggers(self, id_: str, limit_s: float, *, allow_discards: bool) -> None:
        await self._triggers.wait_for_client(self._find(id_), limit_s, allow_discards=allow_discards)

    async def poll_trigger(self, id_: str, name: str, ended: Tree) -> Tree:
        return await self._triggers.poll(self._find(id_), name, ended)

    def own_arn(self, id_: object, arn: str) -> str:
        """Return what the ARN of a table means in a sandbox. For any other account, return it as it is."""
        sandbox = self._sandboxes.get(id_) if isinstance(id_, str) else None
        return arn if sandbox is None else sandbox.arns.translate(arn)

    async def end_all(self) -> None:
        """End all sandboxes, for a reset of the cluster. That removes their tables, faults and usage."""
        for id_ in list(self._sandboxes):
            with suppress(NoSandbox):
                if self.on_report:
                    await self.report(id_, is_final=True)
                await self._everywhere("remove", id_=id_)

    async def catch_up(self) -> None:
        """Learn the sandboxes of the other processes, after this process has started again."""
        for listed in await self.show():
            await self._local.add(listed["spec"])
            # This process has forgotten the writes that it had in progress, so any table is in doubt.
            self._sandboxes[listed["spec"]["id"]].generation.in_doubt.add(ANYTHING)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run the triggers of sandboxes and the sweeps, until cancelled."""
        async with trio.open_nursery() as nursery:
            await nursery.start(self._triggers.run)
            task_status.started()
            await keep_running("sandboxes", self._keep_sweeping, self._cluster.clock)

    async def _keep_sweeping(self) -> None:
        """Let idle sandboxes expire, and remove tables that were left over."""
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
        # A process whose node reaches no quorum cannot remove tables.
        if not self._cluster.can_perform:
            return
        # Read these first. An account that any process still lists afterward keeps its tables.
        left_over = self._left_over()
        shown = {listed["spec"]["id"]: listed for listed in await self.show()}
        for id_, listed in shown.items():
            if id_ in self._sandboxes and listed["idle_s"] >= listed["spec"]["ttl_s"]:
                await self.delete(id_)
                _log.info("sandbox expired", sandbox=id_, name=listed["spec"]["name"])
        for account in sorted(left_over - shown.keys()):
            await self._remove_remains(account)

    def _left_over(self) -> set[str]:
        """Return the accounts of ended sandboxes that still have tables."""
        return set(filter(self._keyring.has_ended, self._accounts_with_tables()))

    def _accounts_with_tables(self) -> set[str]:
        records = (each for node in self._cluster.nodes for each in node.view.tables.values())
        return {each.owner for each in records if each.owner.startswith(SANDBOX_PREFIX)}

    def _next_account(self) -> str:
        """Return an unused account ID with the prefix of sandboxes. The first number is random, and later ones count up."""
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
    async def _held(
        self, id_: str, purpose: Purpose, *, keeps_tables: bool = False
    ) -> AsyncIterator[tuple[Sandbox, set[str]]]:
        """Hold back the requests of a sandbox, and other control requests for it. Also yield its tables in doubt.

        Triggers first catch up for a checkpoint, and are stopped for a reset or the end. With `keeps_tables`, they
        process their records before they stop.
        """
        sandbox, clock = self._find(id_), self._cluster.clock
        async with sandbox.control_lock:
            self._find(id_)
            # Functions send requests to the sandbox, so they must finish before the hold.
            if purpose == "checkpoint":
                await self._triggers.caught_up(sandbox)
            elif purpose != "create":
                await self._triggers.stop(sandbox, finishes=keeps_tables)
            try:
                with clock.cancel_scope(clock.monotonic() + HOLD_S) as limit:
                    yield sandbox, await self._local.hold_everywhere(id_, purpose)
                if limit.cancelled_caught:
                    raise BadControlRequest(f"the sandbox {id_} was not ready within {HOLD_S:.0f} seconds")
            except OperatingError as error:
                raise BadControlRequest(f"the {purpose} failed: {error}") from error
            finally:
                with trio.CancelScope(shield=True):
                    await self._everywhere("release", id_=id_)

    def keeps_old_items(self) -> bool:
        """Whether a fault could still show a test's items after a revert, so that a reset must replace the written tables.

        Stale reads could, and so could a GSI whose lag outlasts the reset.
        """
        return any(
            fault.name == "stale_reads" or (fault.name == "index_lag" and "account" not in fault.fields)
            for fault in self._cluster.faults.active
        )

    async def _remove_faults(self, id_: str) -> None:
        faults = self._cluster.faults
        if [faults.remove(each.id) for each in faults.active if each.fields.get("account") == id_]:
            await faults.share()

    async def _remove_remains(self, id_: str) -> None:
        """Remove what an ended sandbox has left in the cluster. It is safe to repeat this."""
        await self._remove_faults(id_)
        await self._cluster.usage.clear(id_)
        await self._cluster.permissions.reset(id_, keep_keys=False)
        await self._cluster.permissions.stop_acting(id_)
        await reset_catalog(self._cluster, id_)


def _require_checkpoint(sandbox: Sandbox, number: int) -> None:
    """Raise `BadControlRequest` unless this process can return to a checkpoint. Any process can return to checkpoint 0."""
    last = sandbox.spec.checkpoint
    if number > last:
        raise BadControlRequest(f"the last checkpoint of the sandbox is {last}, so there is no {number}")
    # Checkpoints stay in the process that took them. Those here are current only if this process has begun the present
    # generation.
    is_current = sandbox.checkpoints_of == sandbox.spec.generation and number <= sandbox.contents.last
    if number and not is_current:
        raise BadControlRequest(
            "the checkpoints were lost with the process that took them; reset to checkpoint 0"
        )
