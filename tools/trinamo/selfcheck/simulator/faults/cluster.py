"""The faults of a whole cluster, besides those of `faults/machines.py`: late messages, old catalogs, splits, dead nodes.

1. Messages are late for some seconds, while other faults happen.
2. Requests to the system partition are only late for a node whose catalog lags, and only reads. So a change of the catalog
   whose client has given up takes effect soon, or never.
3. Nodes stay dead only as long as every partition in force has a majority without them, and enough nodes are left for all
   replicas. The cluster must then replace them, and end all its splits and moves.
4. The new partition of a split may lose its majority before it is in force, and the split must still end. Dead nodes must
   be replaced within a minute.
"""

import enum
import math
import random
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress
from functools import cache, partial
from itertools import combinations
from typing import Any, Final

import attrs
import trio

from trinamo.base import NodeId, OperatingError, PartitionId, StorageError
from trinamo.cluster import SYSTEM_PARTITION, CatalogView
from trinamo.cluster.records import CatalogChanged, NodeState
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableStatus
from trinamo.partition import Replica
from trinamo.partition.evaluation.registry import EVALUATORS
from trinamo.partition.messages.indexes import ApplyIndexChanges
from trinamo.partition.messages.requests import CompareAndSwap, PartitionRequest
from trinamo.raft.messages import Append
from trinamo.selfcheck.simulator.checks.quiescence import unfinished
from trinamo.selfcheck.simulator.faults.busy import keep_busy
from trinamo.selfcheck.simulator.faults.foreign_store import try_foreign_store
from trinamo.selfcheck.simulator.faults.held_frames import HELD_FRAMES, HoldFrames
from trinamo.selfcheck.simulator.faults.machines import ALONE_MEAN_S, MOVE_S, MachineChaos
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.delays import Delay, Rule, Sent
from trinamo.sim.world.processor import Processor
from trinamo.supervisor.splits.split_points import find_split_key

CLUSTER_FAULTS: Final = (
    *("late requests", "late requests", "late requests", "late requests", "slow commits", "bursts"),
    *("collisions", "collisions", "collisions", "collisions"),
    *("stalled index", "stalled index", "splits", "splits", "stale leader", "stale leader", "slow link", "bridge"),
)  # fmt: skip
BLACKOUT: Final = "all nodes lose power"
BLACKOUT_AFTER_MAX_S: Final = 1.0  # so that the logs have unsynced ends
STAY_DEAD: Final = "nodes stay dead"
RESTART_IN_MOVE: Final = "server restarts in a move"
STOPPED_IN_MOVE: Final = "stopped in a move"
"""Counted if the newest catalog has an unfinished move when all nodes have stopped."""
FOREIGN_STORE: Final = "foreign store"
SMALL_DISK: Final = "small disk"
SPARE_BYTES: Final = (0, 2_000, 20_000, 200_000)  # of a small disk
FLUSHES_LATE_MAX_S: Final = 3.0
STOP_WITHIN_S: Final = 4 * MOVE_S
START_WITHIN_S: Final = 10.0  # several elections, and less than a node waits for a partition without a leader
LATE_MEAN_S: Final = 5.0  # how long messages are late
KINDS_RATE: Final = 0.5  # of the types of requests are late together
DELAYS_MAX_S: Final = (0.05, 0.2, 0.2, 1.5, 4.5)  # a commit, an election, the recovery of a transaction
BURST_S: Final = 0.001  # less than a commit
APART_S: Final = 0.003  # more than a frame takes
COLLISION_MAX_S: Final = 0.5  # a request waits so long for another one
SLOW_READ_MAX_S: Final = 0.03
SLOW_COPY: Final = "read: slices of one"
SPLIT_MAX_S: Final = 3.0
PARTITIONS_MAX: Final = 6  # of a table or index that this splits; each costs processor time until the end
ITEMS_MIN: Final = 5  # of a partition that can be halved twice
STALE_S: Final = 2.0  # of an old catalog
HANDOVER_RATE: Final = 0.3  # of the writes of workers are held, while the node with that catalog takes over
NEWS_S: Final = 0.005  # until all nodes have heard of a change of the catalog
WHOLE_WITHIN_S: Final = 5.0
REPLACED_WITHIN_S: Final = 60.0
POLL_S: Final = 0.1


class Lateness(enum.Enum):
    """The messages that are late all the time. A fault of a few seconds seldom meets a request that a split sends once."""

    NONE = enum.auto()
    REQUESTS = enum.auto()
    """Some of all requests, and the first writes of each type to a partition collide with those of clients."""
    WORKERS = enum.auto()
    """All reads, so that workers take long between two writes, and the changes of some partitions to their indexes."""


@attrs.define(eq=False, kw_only=True)
class ClusterChaos(MachineChaos):
    """Injects faults into a whole cluster. `failed` is called if it does not survive nodes that stay dead."""

    cluster: SimulatedCluster
    failed: Callable[[str], None]
    lateness: Lateness = Lateness.NONE
    has_busy_machines: bool = False

    def _faults(self) -> dict[str, Callable[[], Awaitable[None]]]:
        return super()._faults() | {
            "late requests": self._delay_requests,
            "collisions": self._collide_requests,
            "bursts": self._send_in_bursts,
            "slow commits": self._delay_commits,
            "stalled index": self._stall_indexes,
            "splits": self._split,
            "stale leader": self._lead_with_old_catalog,
            "slow link": self._slow_link,
            "bridge": self._partition_with_bridge,
            RESTART_IN_MOVE: self._restart_in_move,
            FOREIGN_STORE: self._start_with_foreign_store,
            SMALL_DISK: self._shrink_disk,
            BLACKOUT: self._fail_all_power,
            STAY_DEAD: self._kill_for_good,
            **{name: partial(self._hold_frames, hold) for name, hold in HELD_FRAMES.items()},
        }

    async def inject_faults(self, until: float) -> None:
        self._keep_delaying()
        async with trio.open_nursery() as nursery:
            if self.has_busy_machines:
                self._count("busy machines")
                nursery.start_soon(keep_busy, random.Random(f"{self.seed}/busy"), self._processors)
            await super().inject_faults(until)
            nursery.cancel_scope.cancel()

    def _processors(self) -> list[Processor]:
        """Return the processors that may stall now. A repaired cluster is judged by its usual speed."""
        return [] if self.failpoints.disabled else [self.hub.processors[node] for node in self.cluster.nodes]

    async def repair(self) -> None:
        self.cluster.delays.release()
        self.failpoints.forced.clear()
        await super().repair()

    # Late messages

    def _own_rng(self) -> random.Random:
        """Return random numbers for what goes on after the present fault."""
        return random.Random(self.rng.random())

    def _add_rule(self, rule: Rule) -> None:
        self.cluster.delays.add(rule, self.rng.uniform(0, 2 * LATE_MEAN_S))

    async def _delay_requests(self) -> None:
        """Requests of some types are often late. If their senders give up, they arrive after their repetitions."""
        rng, max_s = self._own_rng(), self.rng.choice(DELAYS_MAX_S)
        rate, given_up_rate = self.rng.choice((0.2, 0.5)), self.rng.choice((0.0, 0.3, 0.8))
        is_late = cache(lambda _kind: rng.random() < KINDS_RATE)
        kind = self.rng.choice(("__name__", "__module__"))  # a module has the requests of one protocol

        def rule(sent: Sent) -> Delay | None:
            if not isinstance(sent.message, PartitionRequest) or sent.name == SYSTEM_PARTITION:
                return None
            if not is_late(getattr(type(sent.message), kind)) or rng.random() >= rate:
                return None
            return Delay(rng.random() * max_s, rng.random() < given_up_rate)

        self._add_rule(rule)

    async def _send_in_bursts(self) -> None:
        """Requests pile up, and arrive together in any order, some with their repetitions. All are proposed before one is applied."""
        rng, period_s, given_up_rate = (
            self._own_rng(),
            self.rng.uniform(0.03, 0.2),
            self.rng.choice((0.0, 0.5)),
        )

        def rule(sent: Sent) -> Delay | None:
            message = sent.message
            if not isinstance(message, PartitionRequest) or sent.name == SYSTEM_PARTITION:
                return None
            seconds = period_s - trio.current_time() % period_s + rng.random() * BURST_S
            is_write = type(message) in EVALUATORS
            return Delay(seconds, message.IDEMPOTENT and rng.random() < given_up_rate) if is_write else None

        self._add_rule(rule)

    async def _collide_requests(self) -> None:
        """Most writes of some types collide with those of clients."""
        rng, given_up_rate = self._own_rng(), self.rng.choice((0.1, 0.5))
        is_chosen = cache(lambda _kind: rng.random() < 0.7)

        def is_held(sent: Sent) -> bool:
            return is_chosen(type(sent.message).__name__) and rng.random() >= 0.15

        self._add_rule(self._collisions(rng, is_held, given_up_rate))

    def _keep_delaying(self) -> None:
        """Make messages late until the repair."""
        rng = random.Random(f"{self.seed}/always/{len(self.injected)}")
        if self.lateness is Lateness.REQUESTS:
            self._keep_requests_late(rng)
        elif self.lateness is Lateness.WORKERS:
            self._keep_workers_slow(rng)

    def _keep_workers_slow(self, rng: random.Random) -> None:
        def rule(sent: Sent) -> Delay | None:
            is_read = isinstance(sent.message, PartitionRequest) and type(sent.message) not in EVALUATORS
            return (
                Delay(rng.random() * SLOW_READ_MAX_S) if is_read and sent.name != SYSTEM_PARTITION else None
            )

        self.cluster.delays.add(rule, math.inf)
        self.cluster.delays.add(self._stalls(rng), math.inf)

    def _keep_requests_late(self, rng: random.Random) -> None:
        counts = Counter[object]()

        def is_held(sent: Sent) -> bool:
            key = type(sent.message).__name__, sent.name
            counts[key] += 1
            return counts[key] <= 2

        def rule(sent: Sent) -> Delay | None:
            is_late = isinstance(sent.message, PartitionRequest) and sent.name != SYSTEM_PARTITION
            return Delay(rng.random() * 0.15, rng.random() < 0.12) if is_late and rng.random() < 0.2 else None

        self.cluster.delays.add(rule, math.inf)
        self.cluster.delays.add(self._collisions(rng, is_held, 0.0), math.inf)

    def _collisions(self, rng: random.Random, is_held: Callable[[Sent], bool], given_up_rate: float) -> Rule:
        """Return a rule by which writes of workers and coordinators wait for a client's write to their partition. They
        arrive just before or after it, and nothing is committed in between."""
        waiting: dict[object, trio.Event] = {}
        slow_until: dict[object, float] = {}

        def rule(sent: Sent) -> Delay | None:
            message, now = sent.message, trio.current_time()
            if isinstance(message, Append) and now < slow_until.get(sent.name, 0.0):
                return Delay(3 * APART_S)
            if type(message) not in EVALUATORS or sent.name == SYSTEM_PARTITION:
                return None
            assert isinstance(message, PartitionRequest)
            if message.IDEMPOTENT:
                if not is_held(sent):
                    return None
                next_write, after_s = (
                    waiting.setdefault(sent.name, trio.Event()),
                    rng.choice((0, 2 * APART_S)),
                )
                return Delay(COLLISION_MAX_S, rng.random() < given_up_rate, next_write, after_s)
            if sent.name not in waiting:
                return None
            waiting.pop(sent.name).set()
            slow_until[sent.name] = now + 3 * APART_S
            return Delay(APART_S)

        return rule

    async def _delay_commits(self) -> None:
        """The entries of some groups reach the followers late, so leaders evaluate much on top of what is not applied."""
        rng, delay = self._own_rng(), Delay(self.rng.uniform(0.03, 0.3))
        is_slow = cache(lambda partition: partition != SYSTEM_PARTITION and rng.random() < 0.5)
        self._add_rule(
            lambda sent: delay if isinstance(sent.message, Append) and is_slow(sent.name) else None
        )

    async def _stall_indexes(self) -> None:
        rule = self._stalls(self._own_rng())
        self.cluster.delays.add(rule, self.rng.uniform(0, 4 * LATE_MEAN_S))  # no client waits for it

    def _stalls(self, rng: random.Random) -> Rule:
        """Return a rule by which the changes of some partitions take seconds to reach their global indexes."""
        catalog = self.cluster.catalog
        is_stalled = cache(lambda _source: rng.random() < 0.5)

        def rule(sent: Sent) -> Delay | None:
            if not isinstance(sent.message, ApplyIndexChanges):
                return None
            partition = PartitionId(int(sent.name))
            table = catalog.tables_of.get(partition)
            is_index = table is not None and table.index_of(partition) is not None
            return Delay(rng.uniform(0.5, 2.5)) if is_index and is_stalled(sent.message.source) else None

        return rule

    # The network

    async def _slow_link(self) -> None:
        """Frames between two nodes take longer than an election. Often one hands its partitions to the other meanwhile."""
        one = self._chosen(self.cluster.nodes)
        other = self.rng.choice([node for node in self.cluster.nodes if node != one])
        self.hub.slow_down(one, other, self.rng.uniform(0.3, 0.9))
        if self.rng.random() < 0.7:
            self._transfer(self.cluster.groups(), other)
        await trio.sleep(self.rng.uniform(0, 2 * ALONE_MEAN_S))
        self.hub.slow_down(one, other, 0.0)

    async def _hold_frames(self, hold: HoldFrames) -> None:
        await hold(self.hub, self.rng.sample(list(self.cluster.nodes), 3), self.rng)

    async def _partition_with_bridge(self) -> None:
        """Two groups of nodes cannot reach each other, and one node reaches both."""
        _, *others = self.rng.sample(list(self.cluster.nodes), len(self.cluster.nodes))
        middle = self.rng.randrange(1, len(others))
        self.hub.partition(others[:middle], others[middle:])
        await trio.sleep(self.rng.expovariate(1 / ALONE_MEAN_S))
        self.hub.heal()

    def _transfer(self, partitions: Iterable[PartitionId], target: NodeId) -> None:
        async def transfer(replica: Replica) -> None:
            node = replica.host.node
            is_running = (
                node in self.cluster.live and replica in self.cluster.node(node).host.replica_actors.values()
            )
            if is_running and replica.core.leads:
                with suppress(OperatingError):
                    replica.transfer(target)

        groups = self.cluster.groups()
        for partition in partitions:
            for node, replica in groups.get(partition, {}).items():
                if replica.core.leads and node != target:
                    self.cluster.spawn(transfer, replica)

    # Splits

    async def _split(self) -> None:
        """A table or an index is split several times in a row, often with a copy that takes one item at a time."""
        found = self._splittable()
        if found:
            arguments = self.rng.choice(found), self.rng.randint(2, 4), self.rng.random() < 0.4
            self.cluster.spawn(self._split_in_a_row, *arguments)

    def _splittable(self) -> list[dict[str, Any]]:
        """Return the requests that split the tables and indexes with few partitions."""
        found: list[dict[str, Any]] = []
        limit = max(PARTITIONS_MAX, self.cluster.knobs.partitions + 3)
        for table in self.cluster.catalog.tables.values():
            if table.is_visible and table.status is TableStatus.ACTIVE:
                request = {"table": table.spec.name} | ({"region": table.region} if table.member else {})
                found += [request] * 2 if len(table.partitions) < limit else []
                indexes = [each for each in table.indexes if len(each.partitions) < limit]
                found += [request | {"index": index.name} for index in indexes]
        return found

    async def _split_in_a_row(self, request: dict[str, Any], count: int, slow: bool) -> None:
        forced = self.failpoints.forced
        if slow:
            forced[SLOW_COPY] = self.cluster.nodes
        with trio.move_on_after(SPLIT_MAX_S), suppress(ApiError):
            for _ in range(count):
                await self.cluster.control("split", request)
        forced.pop(SLOW_COPY, None)

    def _split_one_partition(self) -> None:
        """Begin to split one partition again and again, with a slow copy. The control API cannot name a partition."""
        catalog, groups = self.cluster.catalog, self.cluster.groups()
        large = [
            route.partition
            for table in catalog.tables.values()
            if table.is_visible and not table.splits and len(table.partitions) < 2 * PARTITIONS_MAX
            for route in table.partitions
            if any(
                each.state.applied.counts[0] >= ITEMS_MIN for each in groups.get(route.partition, {}).values()
            )
        ]
        if large:
            self.cluster.spawn(self._split_again_and_again, self.rng.choice(large))

    async def _split_again_and_again(self, partition: PartitionId) -> None:
        cluster, catalog = self.cluster, self.cluster.catalog
        self.failpoints.forced[SLOW_COPY] = cluster.nodes
        with trio.move_on_after(SPLIT_MAX_S), suppress(ApiError, OperatingError):
            for _ in range(3):
                table = catalog.tables_of.get(partition)
                if table is None or not cluster.gateways:
                    break
                node, within = cluster.node(cluster.gateways[0]), not table.spec.local_indexes
                start = await find_split_key(
                    node.router, catalog.partitions[partition], within_collections=within
                )
                if start is None:
                    break
                await node.catalog.begin_split(table.table_id, start)
                while any(source == partition for source, _ in _work(catalog)):
                    await catalog.wait_change()
        self.failpoints.forced.pop(SLOW_COPY, None)

    # An old catalog

    async def _lead_with_old_catalog(self) -> None:
        """A node hears no more of the catalog while work is in progress. It gets the partitions in the middle of new work."""
        cluster = self.cluster
        self._split_one_partition()
        with trio.move_on_after(ALONE_MEAN_S):
            while not _work(cluster.catalog):
                await cluster.catalog.wait_change()
        await trio.sleep(NEWS_S)
        known, groups = _work(cluster.catalog), cluster.groups()
        replicas = [each for partition, _ in known for each in groups.get(partition, {}).items()]
        # Control requests use the first node.
        followers = [node for node, replica in replicas if not replica.core.leads and node != cluster.live[0]]
        if not followers:
            return
        stale = self.rng.choice(followers)
        rng, until = self._own_rng(), trio.current_time() + STALE_S

        def rule(sent: Sent) -> Delay | None:
            message = sent.message
            partition = _worked_on(sent)
            is_chosen = partition is not None and sent.sender != stale and rng.random() < HANDOVER_RATE
            new = [work[0] for work in _work(cluster.catalog) if work not in known] if is_chosen else []
            if partition is not None and partition in new:
                self._transfer([partition], stale)
                return Delay(2 * STALE_S)
            is_read = sent.name == SYSTEM_PARTITION and isinstance(message, PartitionRequest)
            is_read = is_read and not isinstance(message, CompareAndSwap) and sent.sender == stale
            is_news = isinstance(message, CatalogChanged) and sent.target == stale
            return Delay(until - trio.current_time()) if is_read or is_news else None

        cluster.delays.add(rule, STALE_S)
        await trio.sleep_until(until)

    # The start of a server

    async def _restart_in_move(self) -> None:
        """The server stops while a node joins or leaves, and often while partitions are split. It must start again."""
        cluster, catalog = self.cluster, self.cluster.catalog
        if cluster.dead:
            return
        await self.repair()
        if self.rng.random() < 0.3:
            await self._split()
        if len(cluster.nodes) > catalog.topology.replication_factor and self.rng.random() < 0.8:
            await cluster.remove_node(cluster.nodes[0])  # the node for which a start waits
        else:
            await cluster.add_node()
        moments = self._wait_move, self._wait_move, self._wait_catalog_moved, self._wait_other_nodes
        with trio.move_on_after(STOP_WITHIN_S):
            await self.rng.choice(moments)()
        await cluster.stop(self._draws_machine)
        if any(catalog.moving):
            self._count(STOPPED_IN_MOVE)
        if any(split for table in catalog.tables.values() for split in table.all_splits):
            self._count("stopped in a split")
        await self._start_server()

    async def _start_with_foreign_store(self) -> None:
        if self.cluster.dead:
            return
        await self.repair()
        await self.cluster.stop(self._draws_machine)
        if wrong := await try_foreign_store(self.cluster, self.rng.choice(self.cluster.nodes), self.rng):
            self.failed(wrong)
        await self._start_server()

    async def _shrink_disk(self) -> None:
        """The disk of all nodes is small, and their flushes are late. What they accept must still fit."""
        spare, seconds = self.rng.choice(SPARE_BYTES), self.rng.uniform(0, FLUSHES_LATE_MAX_S)
        if excess := await self.cluster.small_disk.shrink(spare, seconds):
            self.failed(f"accepted writes need {excess} bytes more than the disk has")

    async def _fail_all_power(self) -> None:
        """All nodes lose power at once. Each log keeps another part of its unsynced end."""
        await trio.sleep(self.rng.uniform(0, BLACKOUT_AFTER_MAX_S))
        for node in self.cluster.live:
            self.before_power_failure(node)
        self.power_failed_at = trio.current_time()
        await self.cluster.stop(lambda: True)
        await self._start_server()

    async def _start_server(self) -> None:
        begin = trio.current_time()
        try:
            await self.cluster.start_again()
        except (OSError, StorageError) as error:
            self.failed(f"the server did not start again: {error}")
        else:
            if (seconds := trio.current_time() - begin) > START_WITHIN_S:
                self.failed(f"the server needed {seconds:.1f} s to start again")
        self.failpoints.disabled = False
        self._keep_delaying()

    async def _wait_move(self) -> None:
        """Return at some moment of a move."""
        catalog = self.cluster.catalog
        while not any(catalog.moving):
            await catalog.wait_change()
        with trio.move_on_after(self.rng.uniform(0, MOVE_S / 2)):
            while len(list(catalog.moving)) > 1:
                await catalog.wait_change()
            await trio.sleep(self.rng.uniform(0, POLL_S))

    async def _wait_catalog_moved(self) -> None:
        catalog = self.cluster.catalog
        before = set(catalog.topology.system.replicas)
        while before <= set(catalog.topology.system.replicas):
            await catalog.wait_change()

    async def _wait_other_nodes(self) -> None:
        """Return when the catalog has gained or lost a node, and no store has recorded that yet."""
        catalog = self.cluster.catalog
        before = catalog.topology.node_ids
        while catalog.topology.node_ids == before:
            await catalog.wait_change()
        self._count("stopped at a change of nodes")

    # Nodes that stay dead

    async def _kill_for_good(self) -> None:
        """As many nodes as the cluster can lose die and do not return, while partitions are split and nodes join."""
        cluster = self.cluster
        if len(cluster.nodes) <= cluster.catalog.topology.replication_factor:
            return
        await self.repair()
        with trio.move_on_after(WHOLE_WITHIN_S):
            while cluster.nodes_change:  # noqa: ASYNC110  # virtual time
                await trio.sleep(POLL_S)
        if self.rng.random() < 0.3:
            await cluster.add_node()
            await trio.sleep(self.rng.uniform(0, 0.3))
        for request in self._splittable():
            cluster.spawn(self._split_in_a_row, request, 3, True)
        victims: tuple[NodeId, ...] = ()
        with trio.move_on_after(SPLIT_MAX_S / 2):  # the worst moment: a split loses its majority
            while not _takes_a_majority(cluster.catalog, victims):
                await cluster.catalog.wait_change()
                victims = self._victims()
        victims = self._victims()
        if victims:
            cluster.dead += victims
            for node in victims:
                await self._end(node)
            for request in self._splittable():
                cluster.spawn(self._split_in_a_row, request, 2, False)
            await self._wait_replaced(victims)
        self.failpoints.disabled = False
        self._keep_delaying()

    def _victims(self) -> tuple[NodeId, ...]:
        """Return one of the largest sets of nodes that the cluster can lose."""
        topology = self.cluster.catalog.topology
        staying = [each.node for each in topology.nodes if each.state is not NodeState.LEAVING]
        nodes = [node for node in self.cluster.live if node in staying]
        for count in range(min(2, len(nodes) - topology.replication_factor), 0, -1):
            possible = list(filter(self._survives, combinations(nodes, count)))
            if possible:
                worst = [each for each in possible if _takes_a_majority(self.cluster.catalog, each)]
                return self.rng.choice(worst or possible)
        return ()

    def _survives(self, dead: Collection[NodeId]) -> bool:
        """Whether every partition in force has a majority without these nodes.

        The new partition of a split is in force from the moment on at which the range of the old one ends.
        """
        catalog, groups = self.cluster.catalog, self.cluster.groups()
        routes = {SYSTEM_PARTITION: catalog.topology.system, **catalog.partitions}
        for table in catalog.tables.values():
            for split in table.all_splits:
                sources = groups.get(split.source, {}).values()
                if all(replica.state.end != split.partition.start for replica in sources):
                    del routes[split.partition.partition]
        for partition, route in routes.items():
            replicas = groups.get(partition, {})
            newest = max(replicas.values(), key=lambda replica: replica.core.commit, default=None)
            voters = route.replicas if newest is None else newest.core.membership.voters
            rejoining = partial(self._is_rejoining, partition)
            left = [
                node for node in voters if node not in (*dead, *self.cluster.dead) and not rejoining(node)
            ]
            if 2 * len(left) <= len(voters):
                return False
        return True

    def _is_rejoining(self, partition: PartitionId, node: NodeId) -> bool:
        """Whether a node has lost its replica with its disk, so that it does not vote."""
        if node not in self.cluster.live:
            return False
        store = self.cluster.node(node).store
        record = store.find_record(partition)
        return store.is_older(partition) if record is None else bool(record.rejoining)

    async def _wait_replaced(self, dead: Collection[NodeId]) -> None:
        """Return when the catalog needs these nodes no more. If the cluster cannot survive their loss after all, they return."""
        cluster = self.cluster
        with trio.move_on_after(REPLACED_WITHIN_S):
            while self._survives(dead):
                if not _needs(cluster.catalog, dead):
                    self._count("nodes replaced")
                    return
                await trio.sleep(POLL_S)
            for node in dead:
                cluster.dead.remove(node)
                await cluster.restart(node)
            return
        left = "; ".join([*unfinished(cluster.catalog, cluster.members()), *cluster.differences()])
        self.failed(f"{', '.join(dead)} died {REPLACED_WITHIN_S:g} s ago, and are not replaced: {left}")


def _takes_a_majority(catalog: CatalogView, nodes: Collection[NodeId]) -> bool:
    """Whether these nodes have most replicas of the new partition of some split."""
    new = [split.partition.replicas for table in catalog.tables.values() for split in table.all_splits]
    return any(2 * sum(node in nodes for node in replicas) > len(replicas) for replicas in new)


def _needs(catalog: CatalogView, nodes: Collection[NodeId]) -> bool:
    """Whether one of these nodes has a replica, or may get one."""
    topology = catalog.topology
    used = {node for route in (topology.system, *catalog.partitions.values()) for node in route.replicas}
    used |= {record.node for record in topology.nodes if record.state is not NodeState.DOWN}
    return not used.isdisjoint(nodes)


def _worked_on(sent: Sent) -> PartitionId | None:
    """Return the partition whose worker sends a write, None for all other messages."""
    message = sent.message
    if isinstance(message, ApplyIndexChanges):
        return PartitionId(int(message.source.removeprefix("p")))
    is_write = isinstance(message, PartitionRequest) and type(message) in EVALUATORS and message.IDEMPOTENT
    return PartitionId(int(sent.name)) if is_write else None


def _work(catalog: CatalogView) -> list[tuple[PartitionId, object]]:
    """Return the splits, moves and backfills in progress, each with the partition whose leader works on it."""
    found: list[tuple[PartitionId, object]] = []
    for table in catalog.tables.values():
        found += [(split.source, split.consumer) for split in table.all_splits]
        found += [(route.partition, route.move) for route in table.all_partitions if route.move is not None]
        filling = [index.index_id for index in table.indexes if index.backfilling]
        found += [(route.partition, index) for route in table.partitions for index in filling]
    return found
