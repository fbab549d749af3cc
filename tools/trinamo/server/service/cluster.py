"""`Cluster` builds the parts of the service, connects them, and runs them.

A client's request takes this way:

    handle → layers (sandboxes, permissions, adviser, chaos) → tracking of open requests → engine

The service's own requests, such as the reads of triggers, use `ask` and skip the layers. Most parts get the `Cluster`
itself and find each other through it, so the order in `__init__` matters.

An *alias* is a second address of an `--init` table in us-east-1, for clients that name no Region
(`trinamo.access.aliases`). The table in runs.py says what `Cluster.reset` ends.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext
from functools import partial
from typing import Any

import orjson
import trio

from trinamo.actor import keep_running
from trinamo.base import NodeId
from trinamo.cluster import Tables
from trinamo.cluster.records import TableRecord
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http.keyring import initial_account
from trinamo.gateway.http.protocol import Handle
from trinamo.model.tables.specs import TableAddress, table_address
from trinamo.node.node import Node
from trinamo.partition.replica.bounds import Bounds
from trinamo.server.calls import call
from trinamo.server.checkpoints.losses import Losses
from trinamo.server.checkpoints.rewinds import Rewinds
from trinamo.server.config import Config
from trinamo.server.control.catching_up import wait_for_stream
from trinamo.server.control.live_cluster import everywhere, has_quorum_contact, live_node, needs_nodes
from trinamo.server.control.open_requests import OpenRequests
from trinamo.server.control.quiescence import work_ended
from trinamo.server.control.request_barrier import RequestBarrier
from trinamo.server.control.stream_holds import hold_shard
from trinamo.server.control.usage import ClusterUsage
from trinamo.server.control.wall_clock import WallClock
from trinamo.server.copies import needed_triggers
from trinamo.server.layers.advice.advising import Advising
from trinamo.server.layers.authorization.permissions import Permissions
from trinamo.server.layers.chain import Layers
from trinamo.server.nodes.cluster_faults import ClusterFaults
from trinamo.server.nodes.engine import Nodes
from trinamo.server.nodes.fault_injector import FaultInjector
from trinamo.server.nodes.machines import Machines
from trinamo.server.nodes.node_slot import NodeSlot
from trinamo.server.nodes.rpc_methods import functions_of_process
from trinamo.server.nodes.single_node import SingleNode
from trinamo.server.sandboxes.sandboxes import Sandboxes
from trinamo.server.service.engine import ServiceEngine
from trinamo.server.service.open_work import OpenWork
from trinamo.server.triggers.checkpoints import CHECKPOINT_TABLE, Checkpoints
from trinamo.server.triggers.first_process import run_in_first_process
from trinamo.server.triggers.local_handlers import LocalHandlers
from trinamo.server.triggers.shard_reader import RemoteStreams, TriggerContext
from trinamo.server.triggers.triggers import Triggers, TriggerSpec
from trinamo.server.triggers.unprocessed import UnprocessedRecords
from trinamo.world import Clock, Random, SystemClock, seeded_random, system_random
from trinamo.world.stalls import ActiveClock


def _active_clock(machine: Clock, config: Config, single: SingleNode | None) -> ActiveClock | None:
    """Return a clock that leaves out stalls, if all nodes can share it.

    A stall is a time in which the process was stopped or starved. Virtual time has no stalls.
    """
    if single is not None:
        return single.clock
    # The simulator has its own kind of clock, and Trio's `MockClock` is recognized by its method `jump`.
    is_virtual = not isinstance(machine, SystemClock) or hasattr(trio.lowlevel.current_clock(), "jump")
    if is_virtual or config.upstream is not None:
        return None
    return ActiveClock.of_one_process(machine)


class Cluster:
    """Answers requests with the `ServiceEngine` that `engine` makes. By default, that is `Nodes`.

    `single` is given if this process runs only one node of the cluster. `machines` provides the machines on which the
    nodes run otherwise.
    """

    def __init__(
        self,
        config: Config,
        *,
        bounds: Bounds = Bounds(),
        single: SingleNode | None = None,
        clock: Clock | None = None,
        machines: Machines | None = None,
        engine: Callable[[Cluster], ServiceEngine] | None = None,
    ) -> None:
        self.config = config
        # With `--shared`, all accounts have the same tables, so the accounts of `--auth` do not matter here.
        self.account = initial_account({} if config.auth is None or config.shared else config.auth)
        """The account of `--init` and of triggers."""
        self.machine_clock = clock or SystemClock()
        """Measures the durations that users see. Unlike `clock`, it includes stalls."""
        self._active_clock = _active_clock(self.machine_clock, config, single)
        self.clock: Clock = self._active_clock or self.machine_clock
        self.random = system_random() if config.seed is None else seeded_random(config.seed)
        self._restarted = single is not None and single.restarted
        # A node is `alone` if it was started by hand, with `trinamo node`, and not as one of `--processes`.
        alone = single is not None and not config.processes
        self.node_config = config.node_config(
            alone=alone,
            bounds=bounds,
            consumed=lambda since: self.usage.consumed(since),
            held_items=config.make_held_items(self.clock),
        )
        self.aliases = self.node_config.table_aliases
        self.aliases.declared = {each.name: each for each in config.aliases}
        self.wall_clock = WallClock(self, settled=self.node_config.settled)
        self.usage: ClusterUsage = ClusterUsage(
            self, self.wall_clock, config.prices, self.node_config.sandboxes.known
        )
        self.meter = self.usage.meter
        self.load_initial: Callable[[], Awaitable[list[str]]] | None = None
        """Creates the tables of `--init` again, if the server has any, and returns notes. Raises `BadControlRequest`."""
        self.barrier = RequestBarrier()
        self.injector = FaultInjector(
            self.clock, self.chaos_random(), lambda: self.nodes, lambda: bool(self.sandboxes.ids())
        )
        if config.aliases:
            self.injector.lag_faults.regions.aliases_of = self._aliases_of
        self.faults = ClusterFaults(self, self.injector, lambda id_: id_ in self.sandboxes)
        ask = partial(self.ask, background=True)  # Lambda reads streams for free
        # These checkpoints are the positions of triggers in their streams. With `ask` they are stored in a table, so
        # that they outlast this process.
        checkpoints = Checkpoints(None if config.data is None and single is None else ask)
        self.stream_delay_s: Callable[[], float] = lambda: 0.0
        """Returns how long the engine may take to publish a change in a stream. An upstream replaces it."""
        remote = None if config.upstream is None else RemoteStreams(lambda: self.stream_delay_s())
        replicated = partial(wait_for_stream, self)
        self.local_handlers = LocalHandlers(self.clock, self.account, config.region, config.auth)
        trigger_context = TriggerContext(
            ask,
            self.clock,
            self.wall_clock.now,
            self.random,
            checkpoints,
            remote,
            replicated,
            self._table_id_of,
            hold_shard=partial(hold_shard, self) if remote is None else None,
        )
        self.triggers = Triggers(trigger_context, self.local_handlers)
        self.open_requests = OpenRequests(self.clock)
        self.open_work = OpenWork(
            self.open_requests,
            self.triggers,
            self.node_config.namespace,
            self.account,
            is_remote=config.is_remote,
        )
        # The functions that `everywhere` can call in this process, by name.
        self.functions = {**functions_of_process(self), **self.usage.functions, **self.open_work.functions}
        self.functions |= UnprocessedRecords(
            self.triggers,
            trigger_context,
            lambda: live_node(self).handle,
            (self.account, config.region),
            lambda: any(each.is_visible for each in self.records_of(CHECKPOINT_TABLE, None, None)),
            declared=bool(config.triggers),
        ).functions
        self.functions |= {
            "add aliases": self._add_aliases,
            "end aliases": self._end_aliases,
            "put back aliases": self._put_back_aliases,
        }
        self.layers = Layers()
        self.losses: Losses = Losses(self)
        self.rewinds: Rewinds = Rewinds(self)
        self.engine: ServiceEngine = Nodes(self, single, machines) if engine is None else engine(self)
        # The parts below get the bare engine for now. The last line wraps it, once the sandboxes exist.
        self.layers.set_engine(self.engine.answer)
        self.own_nodes = self.engine.own_nodes
        self.processes = None if self.own_nodes is None else self.own_nodes.processes
        self.snapshots = self.engine.snapshots
        # Starts a simple request on the fast path, which skips the layers. Only our own nodes have that path.
        self.start_fast = self.engine.router.start_fast if isinstance(self.engine, Nodes) else None
        self.handle: Handle = self.layers.handle
        """Answers a request of a client, even if nodes crash meanwhile."""
        self.advising = Advising(self)
        self.permissions = Permissions(self, authenticates=config.auth is not None)
        self.sandboxes: Sandboxes = Sandboxes(self)
        answer = partial(self.open_requests.answer, self.engine.answer)
        self.layers.set_engine(partial(self.sandboxes.around_engine, answer))

    def __repr__(self) -> str:
        return f"<Cluster {self.config.summary(len(self.slots))}>"

    @property
    def nodes(self) -> Sequence[Node]:
        """The nodes of this process that are alive, in order."""
        return [slot.node for slot in self.slots if slot.node is not None and slot.node.alive]

    @property
    def slots(self) -> Sequence[NodeSlot]:
        """The nodes of this process in order, crashed ones included."""
        return () if self.own_nodes is None else self.own_nodes.slots

    @property
    def node_ids(self) -> Sequence[NodeId]:
        """All nodes of the cluster in order, also those of other processes."""
        return () if self.own_nodes is None else self.own_nodes.node_ids

    @property
    def can_perform(self) -> bool:
        """Whether a node of this process is alive and has contact to a quorum."""
        return has_quorum_contact(self)

    def chaos_random(self) -> Random:
        """Return a source for one part that disturbs requests. With `--seed`, nothing else draws from it."""
        return self.random if self.config.chaos_seed is None else seeded_random(self.config.chaos_seed)

    def require_nodes(self, what: str = "this") -> Nodes:
        """Return `own_nodes`. Raises `NeedsNodes` with an upstream."""
        if self.own_nodes is None:
            raise needs_nodes(what)
        return self.own_nodes

    def without_nodes(self) -> BadControlRequest:
        """Return the error for a request that needs a live node, when this process has none."""
        return needs_nodes() if self.own_nodes is None else BadControlRequest("no node is alive")

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Start the engine and run until cancelled. Reports `started` when it can serve requests."""
        async with self.engine.open(), trio.open_nursery() as nursery:
            if self._active_clock is not None:
                await nursery.start(self._active_clock.run)
            nursery.start_soon(keep_running, "fault injector", self.injector.run, self.clock)
            if not self.config.aliases:
                nursery.start_soon(self._run_triggers)
            await self.engine.start(nursery)
            if self.config.aliases:  # only the catalog tells which triggers have a table of their own
                await self._choose_aliases()
                nursery.start_soon(self._run_triggers)
            await nursery.start(self.sandboxes.run)
            task_status.started()
            await trio.sleep_forever()  # even if no node is alive, since one may be restarted

    def stored_tables(self) -> Tables:
        """Return the tables in the latest catalog that a node of this process knows."""
        views = [node.view for node in self.nodes]
        return max(views, key=lambda view: view.version).tables if views else {}

    def _table_id_of(
        self, table: str, stream_arn: str, *, account: str | None, region: str | None
    ) -> str | None:
        """Return the ID of the table that has a stream. That table may be deleted.

        A restored table may have the same stream ARN as the table that it replaces. It counts only when the restore has
        filled it.
        """
        label = stream_arn.rpartition("/")[2]
        for record in self.records_of(table, account, region):
            if any(each.label == label for each in record.streams) and not record.is_restoring:
                return record.table_id
        return None

    def records_of(self, table: str, account: str | None, region: str | None) -> list[TableRecord]:
        """Return the records with a table's name or ARN, also hidden ones, such as that of a deleted table."""
        tables = self.stored_tables()
        named = table_address(table, account or self.account, region or self.config.region)
        address = self.aliases.resolve(self.node_config.namespace.locate(named), tables)
        return [record for record in list(tables.values()) if record.user_address == address]

    def _aliases_of(self, table: TableAddress) -> dict[str, TableAddress]:
        return self.aliases.of_global_table(table, self.stored_tables())

    async def _choose_aliases(self) -> None:
        """Put the configured aliases in force, except where the data directory already has a table at the alias's address.

        Such a table stays separate until the server stops, even if it is deleted.
        """
        stored = self.stored_tables()
        self.aliases.declared = {
            alias.name: alias
            for alias in self.config.aliases
            if TableAddress(self.account, self.config.region, alias.name) not in stored
        }
        self.sandboxes.choose_seeds()
        await self._add_aliases({})

    async def _add_aliases(self, _: dict[str, Any]) -> None:
        self.aliases.add(self.account, self.config.region, self.aliases.declared.values())

    async def _end_aliases(self, parameters: dict[str, Any]) -> None:
        self.aliases.remove(parameters["account"], parameters["region"])

    async def _put_back_aliases(self, parameters: dict[str, Any]) -> None:
        for alias, target in parameters["ended"]:
            self.aliases.targets[TableAddress(*alias)] = TableAddress(*target)

    async def _run_triggers(self) -> None:
        specs = self._initial_triggers()
        # Every process has the same triggers, but only one may run them at a time.
        if specs and self.config.processes and self.processes is not None:
            await run_in_first_process(self.triggers, specs, self.processes, self.clock, self._restarted)
        else:
            await self.triggers.run(specs)

    def _initial_triggers(self) -> list[TriggerSpec]:
        """Return the triggers of the command line that must run.

        The trigger for a stack's own account is left out if that account has no separate table. It would repeat each
        record.

        A template's stack may name an account, and a trigger with an `account` reads the copy of the table there.
        """
        return [
            spec
            for spec in needed_triggers(self.config.triggers, self.aliases.declared)
            if spec.account is None or (spec.account != self.account and not self.config.is_remote)
        ]

    async def add_node(self) -> str:
        self.config.require_several_nodes("adding a node", BadControlRequest)
        return await self.require_nodes().add_node()

    async def remove_node(self, name: str) -> None:
        self.config.require_several_nodes("removing a node", BadControlRequest)
        await self.permissions.adopt_seen(name)
        await self.require_nodes().remove_node(name)

    async def reset(
        self,
        account: str | None = None,
        region: str | None = None,
        *,
        snapshot: str | None = None,
        keeps_keys: bool = False,
    ) -> None:
        """Remove all tables, sandboxes, faults, snapshots, triggers and usage, and set the clock offset to 0.

        With an account or Region, only remove its tables. With a snapshot, keep all snapshots, and restore that one at
        the end. A snapshot or `keeps_keys` keeps the issued keys and the snapshots. Raises `BadControlRequest`.

        The removal of the tables can fail, so all else is removed after it, or put back.
        """
        if snapshot is not None:
            await self.snapshots.require(snapshot)  # before anything is removed
        everything = account is None and region is None
        keeps_keys |= snapshot is not None
        async with AsyncExitStack() as hold:
            async with self._ending_faults() if everything else nullcontext():
                await hold.enter_async_context(
                    work_ended(self, [(account, region)], ends_triggers=everything)
                )
                async with self._ending_aliases(account or self.account, region):
                    await self.engine.remove_tables(account, region)
            await self._remove_the_rest(account, region, keeps_keys=keeps_keys)
            if snapshot is not None:
                try:
                    await self.snapshots.restore(snapshot)
                except BadControlRequest as error:
                    raise BadControlRequest(f"the tables were removed, but {error}") from error

    @asynccontextmanager
    async def _ending_faults(self) -> AsyncIterator[None]:
        """Remove all faults, since they could hinder the block. If it fails, put them back."""
        removed = self.injector.clear()
        await self.faults.share()
        try:
            yield
        except BadControlRequest:
            self.injector.put_back(removed)
            await self.faults.share()
            raise

    @asynccontextmanager
    async def _ending_aliases(self, account: str, region: str | None) -> AsyncIterator[None]:
        """End the aliases of a Region, since they lead to tables that other Regions keep. If the block fails, put them back."""
        ended = [
            [list(alias), list(target)]
            for alias, target in self.aliases.targets.items()
            if (alias.account, alias.region) == (account, region)
        ]
        if self.config.aliases and region is not None:
            await everywhere(self, "end aliases", account=account, region=region)
        try:
            yield
        except BadControlRequest:
            if ended:
                await everywhere(self, "put back aliases", ended=ended)
            raise

    async def _remove_the_rest(self, account: str | None, region: str | None, *, keeps_keys: bool) -> None:
        if account is not None or region is not None:
            await self.usage.clear(account, region)
            return
        await everywhere(self, "reset triggers")
        if self.config.aliases:
            await everywhere(self, "add aliases")
        await self.sandboxes.end_all()  # their last reports need the usage
        if not keeps_keys:
            await self.snapshots.clear_everywhere()
        await self.usage.clear()
        await everywhere(self, "free memory")
        await self.permissions.reset(keep_keys=keeps_keys)

    async def ask(
        self,
        operation: str,
        parameters: dict[str, Any],
        region: str | None = None,
        *,
        account: str | None = None,
        background: bool = False,
    ) -> dict[str, Any]:
        """Perform an operation of the API, by default for `self.account`, past the layers. Parameters and result are JSON trees.

        A request in the `background` is no usage. Raises `ApiError`.
        """
        body: dict[str, Any] = orjson.loads(orjson.dumps(parameters))  # a copy: operations change it
        sender = account or self.account, region or self.config.region
        return await call(self.layers.engine, operation, body, sender, background=background)
