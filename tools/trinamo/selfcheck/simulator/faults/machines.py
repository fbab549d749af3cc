"""Chaos: injects random crashes, partitions, network and disk faults until a given time, and then repairs everything.

Safety is checked all the time, liveness only after `repair`. Chaos injects only faults that the cluster must survive:

1. Most of the time a majority of nodes is connected. Otherwise no write would be acknowledged.
2. Machine crashes, which lose unsynced writes, are injected only if writes are synced. The exception is one `POWER_FAILURE`
   in a run whose workload allows for lost writes.
3. A disk that fails or is full works again after a while. Its node must then recover by itself.
"""

import random
from collections.abc import Awaitable, Callable, Sequence
from typing import Final, Protocol

import attrs
import trio

from trinamo.base import NodeId
from trinamo.sim.world.failpoints import FailpointPlan
from trinamo.sim.world.network import NO_FAULTS, Hub, NetworkFaults
from trinamo.sim.world.trace import Trace
from trinamo.supervisor.placement.replica_assignment import LATE_ASSIGNMENTS

PAUSE_MEAN_S: Final = 0.7  # about an election, so that some faults hit in the middle of one
FAULTS: Final = (
    *("crash", "crash", "restart all", "crash two", "quick restart", "crash during catch-up", "crash after answer"),
    *("crash at failpoint", "crash at failpoint", "isolate", "isolate", "partition pair", "partition one way"),
    *("network faults", "duplicate frames", "disk error", "disk full", "lose disk", "heal", "heal"),
)  # fmt: skip
"""The faults to choose from. A fault that is listed twice is twice as likely."""
JOINS_AND_LEAVES: Final = ("node joins", "node joins", "node leaves", "node leaves")
"""More faults, for a share of the seeds."""
POWER_FAILURE: Final = "power failure"
LEADER_RATE: Final = 0.6
WORST_CASE_RATE: Final = 0.75  # of the power failures
AWAY_MAX_S: Final = 6.0  # mostly longer than a node that starts waits for the most complete log
DOWN_MEAN_S: Final = 0.7
ALONE_MEAN_S: Final = 1.2  # longer than an election
CATCH_UP_MEAN_S: Final = 0.05
FAILPOINT_WAIT_S: Final = 2.0  # how long a crash point is armed
ANSWER_WAIT_S: Final = 0.5
MOVE_S: Final = 1.5  # enough for a move without faults, or for an election and some changes of members
DISK_ERROR_RATE: Final = 0.05  # of writes or of syncs
DISTURBANCES: Final = (
    NetworkFaults(delay_mean=0.01, slow_rate=0.05),
    NetworkFaults(loss_rate=0.05, slow_rate=0.02),
    NetworkFaults(duplication_rate=0.2, reordering_rate=0.2),
    NetworkFaults(loss_rate=0.1, duplication_rate=0.1, reordering_rate=0.1, slow_rate=0.1, slow_max=0.5),
    NetworkFaults(delay_min=0.05, delay_mean=0.05),
)
DUPLICATION: Final = NetworkFaults(duplication_rate=0.4, reordering_rate=0.3, slow_rate=0.05, slow_max=0.3)


class CrashableCluster(Protocol):
    """A cluster whose nodes can be crashed and restarted, and whose disks can fail."""

    @property
    def nodes(self) -> Sequence[NodeId]: ...

    @property
    def live(self) -> Sequence[NodeId]: ...

    def leader(self) -> NodeId | None:
        """The node that leads most partitions."""

    async def crash(self, node: NodeId, *, machine: bool) -> None:
        """Crash a node. Returns when all its tasks have ended."""

    async def restart(self, node: NodeId) -> None:
        """Start a node that is not running."""

    def fail_disk(self, node: NodeId, *, writes: float = 0.0, syncs: float = 0.0) -> None:
        """Make writes and syncs of a node's disk fail at these rates; 0 ends the fault."""

    def fill_disk(self, node: NodeId, *, full: bool) -> None:
        """Fill a node's disk, or free its space again."""

    def damage_disk(self, node: NodeId, *, damaged: bool) -> None:
        """Make a value on a node's disk unreadable, or make all readable again."""

    async def lose_disk(self, node: NodeId) -> bool:
        """Crash a node and give it an empty disk. Returns False, and does nothing, if the other nodes might not have all data."""

    async def add_node(self) -> None:
        """Add a node, unless there are many. It starts when the catalog has it."""

    async def remove_node(self, node: NodeId) -> None:
        """Begin to remove a node, if enough others are left."""

    def disk_failed(self, node: NodeId) -> bool:
        """True if the storage of a node refuses writes until the node is restarted."""


@attrs.define(eq=False)
class MachineChaos:
    """Injects faults into one cluster."""

    cluster: CrashableCluster
    hub: Hub
    seed: str
    trace: Trace
    failpoints: FailpointPlan
    machine_crashes: bool
    faults: Sequence[str] = FAULTS
    first: str | None = None
    """The fault that comes before all others."""
    pause_mean_s: float = PAUSE_MEAN_S
    counts: dict[str, int] = attrs.Factory(dict)
    """How often each fault was injected."""
    injected: list[str] = attrs.Factory(list)
    """All faults in order, those left out included."""
    without: frozenset[int] = frozenset()
    """Numbers of faults to leave out."""
    power_failed_at: float | None = None
    before_power_failure: Callable[[NodeId], None] = lambda _: None
    rng: random.Random = attrs.Factory(lambda self: random.Random(self.seed), takes_self=True)
    """The random numbers of the present fault. They do not depend on those of other faults."""

    def _faults(self) -> dict[str, Callable[[], Awaitable[None]]]:
        return {
            "crash": self._crash,
            "restart all": self._restart_all,
            "crash two": self._crash_two,
            "quick restart": self._quick_restart,
            "crash during catch-up": self._crash_during_catch_up,
            "crash after answer": self._crash_after_answer,
            "crash at failpoint": self._crash_at_failpoint,
            POWER_FAILURE: self._fail_power,
            "isolate": self._isolate,
            "partition pair": self._partition_pair,
            "partition one way": self._partition_one_way,
            "network faults": self._disturb_network,
            "duplicate frames": self._duplicate_frames,
            "disk error": self._fail_disk,
            "disk full": self._fill_disk,
            "lose disk": self._lose_disk,
            "damaged block": self._damage_disk,
            "heal": self._heal,
            "node joins": self.cluster.add_node,
            "node leaves": self._remove_node,
            "stale assignments": self._move_with_stale_assignments,
        }

    async def inject_faults(self, until: float) -> None:
        """Inject faults until the virtual time `until`, then repair everything."""
        faults = self._faults()
        self.failpoints.disabled = False
        while trio.current_time() < until:
            number = len(self.injected)
            self.rng = random.Random(f"{self.seed}/{number}")
            await trio.sleep(self.rng.expovariate(1 / self.pause_mean_s))
            name = self.first if self.first and not number else self.rng.choice(self.faults)
            self.injected.append(name)
            if number in self.without:
                continue
            self._count(name)
            self.trace.note(f"{trio.current_time():.6f} chaos: {name}")
            await faults[name]()
        await self.repair()

    async def repair(self) -> None:
        """Heal the network, make space on disks, and restart the nodes that are down or whose disk failed."""
        self.failpoints.disabled, self.failpoints.armed = True, None
        await self._heal()
        for node in self.cluster.nodes:
            self._repair_disk(node)
            await self.cluster.restart(node)
        self.trace.note(f"{trio.current_time():.6f} chaos: over")

    def _count(self, name: str) -> None:
        self.counts[name] = self.counts.get(name, 0) + 1

    # Crashes

    async def _crash(self) -> None:
        """Restart a node that is down; or crash one, and often another soon after."""
        live = self.cluster.live
        down = [node for node in self.cluster.nodes if node not in live]
        if down:
            await self.cluster.restart(self.rng.choice(down))
        elif live:
            await self._end(self._chosen(live))
            await trio.sleep(self.rng.expovariate(1 / DOWN_MEAN_S))
            if self.rng.random() < 0.7:
                await self._crash()

    async def _restart_all(self) -> None:
        for node in list(self.cluster.live):
            await self._end(node)
        await trio.sleep(self.rng.expovariate(1 / DOWN_MEAN_S))
        for node in self.cluster.nodes:
            await self.cluster.restart(node)

    async def _crash_two(self) -> None:
        """Two nodes crash at once, and return one after the other."""
        live = self.cluster.live
        if len(live) < 2:
            return
        both = self.rng.sample(live, 2)
        for node in both:
            await self._end(node)
        for node in both:
            await trio.sleep(self.rng.expovariate(1 / DOWN_MEAN_S))
            await self.cluster.restart(node)

    async def _quick_restart(self) -> None:
        """A node restarts at once, while others still act on what it has just sent."""
        live = self.cluster.live
        if live:
            node = self.rng.choice(live)
            await self._end(node)
            await self.cluster.restart(node)

    async def _crash_during_catch_up(self) -> None:
        """A leader is isolated for a while, returns, begins to catch up, and crashes."""
        leader = self.cluster.leader()
        if leader is None:
            return
        self.hub.isolate(leader, list(self.cluster.nodes))
        await trio.sleep(self.rng.expovariate(1 / ALONE_MEAN_S))
        self.hub.heal()
        await trio.sleep(self.rng.expovariate(1 / CATCH_UP_MEAN_S))
        if leader in self.cluster.live:
            await self._end(leader)
            await self.cluster.restart(leader)

    async def _crash_after_answer(self) -> None:
        """While one node is isolated, another answers the leader, crashes and restarts; then the leader is isolated instead.

        Then only the restarted node has the entries that the leader committed with that answer.
        """
        leader, live = self.cluster.leader(), self.cluster.live
        others = [node for node in live if node != leader]
        if leader is None or len(others) < 2:
            return
        away, voter = self.rng.sample(others, 2)
        nodes = list(self.cluster.nodes)
        self.hub.isolate(away, nodes)
        await trio.sleep(self.rng.expovariate(1 / CATCH_UP_MEAN_S))
        with trio.move_on_after(ANSWER_WAIT_S):
            await self.hub.wait_sent(voter, leader)
        if voter in self.cluster.live:
            await self._end(voter)
            await self.cluster.restart(voter)
        self.hub.heal()
        self.hub.isolate(leader, nodes)
        await trio.sleep(self.rng.expovariate(1 / ALONE_MEAN_S))
        self.hub.heal()

    async def _crash_at_failpoint(self) -> None:
        """The next node that reaches a crash point ends there, and is restarted after a while."""
        plan = self.failpoints
        points = list(plan.reached)
        if not points:
            return
        point = self.rng.choice(points)
        plan.arm(point, machine=self._draws_machine())
        with trio.move_on_after(FAILPOINT_WAIT_S):
            await plan.crashed.wait()
        if plan.armed is not None:
            plan.armed = None
            return
        self._count(f"crash at {point}")
        await trio.sleep(self.rng.expovariate(1 / DOWN_MEAN_S))
        for node in self.cluster.nodes:
            await self.cluster.restart(node)

    async def _fail_power(self) -> None:
        """One node loses the unsynced end of its log, once in a run.

        Often one other node lags before that, and the rest are away afterward. Then the two elect a leader that lacks entries.
        """
        live, nodes = self.cluster.live, list(self.cluster.nodes)
        if self.power_failed_at is not None or len(live) < 2:
            return
        victim = self._chosen(live)
        lagging = self.rng.choice([node for node in live if node != victim])
        is_worst_case = self.rng.random() < WORST_CASE_RATE
        if is_worst_case:
            await self._heal()
            self.hub.isolate(lagging, nodes)
            await trio.sleep(self.rng.uniform(0, 2 * ALONE_MEAN_S))
        if victim not in self.cluster.live:
            return
        self.before_power_failure(victim)
        self.power_failed_at = trio.current_time()
        self._count("log cut")
        await self.cluster.crash(victim, machine=True)
        if is_worst_case:
            self.hub.heal()
            self.hub.partition([victim, lagging], [node for node in nodes if node not in (victim, lagging)])
        await trio.sleep(self.rng.expovariate(1 / DOWN_MEAN_S))
        await self.cluster.restart(victim)
        if is_worst_case:
            await trio.sleep(self.rng.uniform(0, AWAY_MAX_S))
            self.hub.heal()

    async def _end(self, node: NodeId) -> None:
        await self.cluster.crash(node, machine=self._draws_machine())

    def _draws_machine(self) -> bool:
        return self.machine_crashes and self.rng.random() < 0.5

    # Nodes that join and leave

    async def _remove_node(self) -> None:
        """A node leaves, often while others join or crash."""
        await self.cluster.remove_node(self._chosen(self.cluster.nodes))

    async def _move_with_stale_assignments(self) -> None:
        """A new node replaces another, and of the old nodes only the leader follows the catalog. Then it is isolated.

        So the next leader of a group may have missed a whole move, and the replica that was removed still runs.
        """
        leader = self.cluster.leader()
        stale = [node for node in self.cluster.nodes if node != leader]
        if leader is None or not stale:
            return
        self.failpoints.forced[LATE_ASSIGNMENTS] = stale
        await self.cluster.add_node()
        await self.cluster.remove_node(self.rng.choice(stale))
        await trio.sleep(MOVE_S)
        self.hub.isolate(leader, list(self.cluster.nodes))
        await trio.sleep(MOVE_S)
        self.hub.heal()
        del self.failpoints.forced[LATE_ASSIGNMENTS]

    # The network

    async def _isolate(self) -> None:
        nodes = list(self.cluster.nodes)
        self.hub.isolate(self._chosen(nodes), nodes)

    def _chosen(self, nodes: Sequence[NodeId]) -> NodeId:
        """Choose one of `nodes`, often the leader, because faults of other nodes rarely have an effect."""
        chosen, leader = self.rng.choice(nodes), self.cluster.leader()
        if leader is not None and leader in nodes and self.rng.random() < LEADER_RATE:
            return leader
        return chosen

    async def _partition_pair(self) -> None:
        """Two nodes cannot reach each other; all others reach both."""
        one, other = self.rng.sample(list(self.cluster.nodes), 2)
        self.hub.cut(one, other)
        self.hub.cut(other, one)

    async def _partition_one_way(self) -> None:
        source, target = self.rng.sample(list(self.cluster.nodes), 2)
        self.hub.cut(source, target)

    async def _disturb_network(self) -> None:
        self.hub.network_faults = self.rng.choice(DISTURBANCES)

    async def _duplicate_frames(self) -> None:
        """Frames arrive twice, and late."""
        self.hub.network_faults = DUPLICATION

    async def _heal(self) -> None:
        self.hub.heal()
        self.hub.network_faults = NO_FAULTS

    # Disks

    async def _fail_disk(self) -> None:
        """Some writes or syncs of a node fail for a while. The node recovers by itself."""
        node = self._chosen(self.cluster.nodes)
        if self.rng.random() < 0.5:
            self.cluster.fail_disk(node, writes=DISK_ERROR_RATE)
        else:
            self.cluster.fail_disk(node, syncs=DISK_ERROR_RATE)
        await trio.sleep(self.rng.expovariate(1 / DOWN_MEAN_S))
        self._repair_disk(node)

    async def _fill_disk(self) -> None:
        """A node's disk is full for a while."""
        node = self._chosen(self.cluster.nodes)
        self.cluster.fill_disk(node, full=True)
        await trio.sleep(self.rng.expovariate(1 / DOWN_MEAN_S))
        self._repair_disk(node)

    async def _damage_disk(self) -> None:
        """Some values on a node's disk become unreadable. The node must then rebuild its store from the other nodes."""
        node = self._chosen(self.cluster.nodes)
        for _ in range(self.rng.randrange(1, 20)):
            self.cluster.damage_disk(node, damaged=True)

    async def _lose_disk(self) -> None:
        """A node returns with an empty disk, often while another is down that has to decide with it."""
        node = self._chosen(self.cluster.nodes)
        if not await self.cluster.lose_disk(node):
            return
        self._count("disk lost")
        if self.rng.random() < 0.5:
            await self._crash()
        await trio.sleep(self.rng.expovariate(1 / DOWN_MEAN_S))
        await self.cluster.restart(node)

    def _repair_disk(self, node: NodeId) -> None:
        self.cluster.fail_disk(node)
        self.cluster.fill_disk(node, full=False)
        self.cluster.damage_disk(node, damaged=False)
