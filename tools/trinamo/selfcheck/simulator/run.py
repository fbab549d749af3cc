"""Running one seed: a simulated cluster, workloads with their clients, faults, and checks.

    set up the workloads → clients act while faults are injected → repair → the cluster answers → replicas are equal
    → the workloads check what they saw → all work ends → the idle cluster is checked → one node stays away

1. Everything that a run does follows from its seed: the same seed gives the same trace hash, whatever PYTHONHASHSEED
   is.
2. An exception that leaves the cluster fails the seed, and so does a logged error, except the storage errors of a node
   whose disk was made to fail. So does an error response without a cause (`trinamo.selfcheck.simulator.checks.errors`).
3. A run that hangs fails too (`trinamo.selfcheck.simulator.watchdog`).
4. A run ends at its first failure.
"""

import math
import random
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from functools import partial
from typing import Any, Final, Protocol, TextIO

import attrs
import orjson
import trio

from trinamo.base import NodeId
from trinamo.base.collector import pause_collector, resume_collector
from trinamo.model.requests.errors import ApiError
from trinamo.selfcheck.simulator.availability import Absence, failed_on_slow_link, unserved
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND, is_allowed, reports_storage_failure
from trinamo.selfcheck.simulator.checks.invariants import InvariantChecker, ObservedCluster, Observer
from trinamo.selfcheck.simulator.checks.partition_invariants import PartitionInvariants
from trinamo.selfcheck.simulator.checks.quiescence import (
    frames_when_idle,
    locked,
    undecided,
    unfinished,
    unfinished_splits,
    violations,
)
from trinamo.selfcheck.simulator.checks.rare_states import RareStates
from trinamo.selfcheck.simulator.checks.split_progress import SplitProgress
from trinamo.selfcheck.simulator.faults.cluster import STAY_DEAD, ClusterChaos, Lateness
from trinamo.selfcheck.simulator.faults.machines import FAULTS, PAUSE_MEAN_S, CrashableCluster, MachineChaos
from trinamo.selfcheck.simulator.mix import (
    LATE_WRITE_FAULTS,
    ONE_MACHINE_FAULTS,
    REPLICAS,
    FaultMix,
    draw_busy,
    draw_expiry,
    draw_full_streams,
    draw_many_partitions,
    draw_nodes,
    draw_workloads,
    lateness_of,
    may_have_one_node,
)
from trinamo.selfcheck.simulator.watchdog import Watchdog
from trinamo.selfcheck.simulator.workloads.layers.sandboxes import INITIAL
from trinamo.selfcheck.simulator.workloads.metrics import Metrics
from trinamo.selfcheck.simulator.workloads.registry import WORKLOADS
from trinamo.selfcheck.simulator.workloads.requests import WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.full_streams import FullStreams
from trinamo.selfcheck.simulator.workloads.workload import Workload
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.knobs import Knobs
from trinamo.sim.logs import logs_to
from trinamo.sim.member import Member
from trinamo.sim.names import REGION
from trinamo.sim.world.clock import EPOCH, SharedWall, SimulatedClock
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.sim.world.failpoints import FailpointPlan
from trinamo.sim.world.machine import Machine
from trinamo.sim.world.network import Hub
from trinamo.sim.world.rng import TaskRandom
from trinamo.sim.world.trace import Trace
from trinamo.world import Durability, SharedTimeline

RECOVERY_S: Final = 15.0
"""Virtual seconds for a repaired cluster to answer every request, and for its replicas to become equal."""
AFTERMATH_S: Final = 5.0
"""Virtual seconds after the repair in which requests may still fail, even if the replicas are equal: the router's time limit."""
MOVE_S: Final = 0.25
"""Further virtual seconds for each partition, if a node still joins or leaves. Only a few replicas move at a time."""
CHECK_S: Final = 60.0
"""Virtual seconds for the final checks of a workload, which limits its own waits."""
FINISH_S: Final = 60.0
"""Virtual seconds for all work in progress to end. The tables of an abandoned restore are removed after 30 s."""
HANG_S: Final = 600.0
"""Virtual seconds after the faults until a run counts as hanging: more than the limits of all its phases together."""
POLL_S: Final = 0.1
WHOLE_S: Final = 60.0  # of chaos: a whole seed (docs/design/simulation.md, rule 5)
OPERATIONS_MAX: Final = 2_000
REPLACE_AFTER_S: Final = 2.0  # in the seeds with nodes that stay dead
WAVES_RATE: Final = 1 / 3
REALISTIC_RATE: Final = 0.5  # of the seeds whose workload judges clusters in realistic mode
WHOLE_LOSS_RATES: Final = (
    0.3,
    1.0,
)  # of a seed's crashes; all replicas must lose their data together sometimes
DRIFT_MAX: Final = 0.05  # RaftConfig.drift_max, the bound that leases count on
LAGGING_BRANCHES: Final = (
    "link: breaks",
    "mailbox: full",
    "replica: batches of one",
    "follower: campaigns",
    "leader: steps aside",
)
"""The rare branches after which a replica must catch up."""
LOSS_REPORTS: Final = ("acknowledged writes are lost", "lost what it acknowledged")


@attrs.frozen
class RunSettings:
    """The size of a run. A whole seed has 60 virtual seconds and up to 2,000 operations (docs/design/simulation.md, rule 5)."""

    seed: int
    nodes: int | None = None
    """None: drawn from the seed: one, or three to seven."""
    partitions: int | None = None
    """Of each new table and GSI. None: drawn from the seed."""
    chaos_s: float = 8.0
    clients: int = 6
    keys: int = 3
    operations_max: int = OPERATIONS_MAX
    think_mean_s: float = 0.07
    faults: Sequence[str] | None = None
    """None: those that the seed mixes."""
    pause_mean_s: float = PAUSE_MEAN_S
    workload: str | None = None
    """One of `WORKLOADS`; None: those that the seed mixes."""
    without: frozenset[int] = frozenset()
    """Numbers of the faults to leave out."""
    muted: frozenset[int] = frozenset()
    """Numbers of the clients that do nothing."""
    busy: bool | None = None
    """Whether the machines are busy. None: drawn from the seed, unless `faults` are given."""
    full_streams: bool | None = None
    """Whether the stream workload is `FullStreams`. None: drawn from the seed, unless `faults` are given."""


@attrs.frozen
class Report:
    """The result of a run."""

    seed: int
    workload: str
    """The names of the workloads, with a + between them."""
    digest: str
    metrics: Metrics
    faults: dict[str, int]
    failures: tuple[str, ...]
    recent: tuple[str, ...]
    """The last events of the trace."""
    virtual_s: float = 0.0
    elections: int = 0
    settings: RunSettings = RunSettings(0)
    injected: tuple[str, ...] = ()
    """All faults in order, those left out included."""
    nodes: int = 3
    buggified: dict[str, int] = attrs.Factory(dict)
    """How many times each rare branch was taken."""
    reached: dict[str, int] = attrs.Factory(dict)
    """How many times each rare state was reached."""

    def __str__(self) -> str:
        faults = " ".join(f"{name}={count}" for name, count in sorted(self.faults.items()))
        state = "FAILED" if self.failures else "passed"
        return (
            f"seed {self.seed} {state}: trace {self.digest}, {self.nodes} nodes, {self.workload}: {self.metrics.operations} operations, "
            f"{self.metrics.unknown} of unknown outcome; {faults}"
        )

    @property
    def reproducing(self) -> str:
        """The command that reproduces the run."""
        settings = self.settings
        parts = [f"python -m trinamo.selfcheck.simulator --seed {self.seed}"]
        if settings.workload is not None:
            parts.append(f"--workload {settings.workload}")
        if settings.chaos_s != WHOLE_S:
            parts.append(f"--minutes {settings.chaos_s / 60:.6g}")
        for option, numbers in (("--without", settings.without), ("--mute", settings.muted)):
            if numbers:
                parts.append(f"{option} {','.join(map(str, sorted(numbers)))}")
        if settings.operations_max != OPERATIONS_MAX:
            parts.append(f"--operations {settings.operations_max}")
        return " ".join(parts)


class SystemUnderTest(CrashableCluster, ObservedCluster, Protocol):
    """A cluster on simulated machines."""

    @property
    def gateways(self) -> Sequence[NodeId]:
        """The running nodes that clients use. They use none that leaves the cluster: it soon answers no more."""

    async def run(self, task_status: trio.TaskStatus[None]) -> None:
        """Start the nodes, report that, and run until cancelled. Exceptions of a node are raised here."""

    async def perform(
        self, node: NodeId, operation: str, parameters: dict[str, Any], region: str = REGION
    ) -> bytes:
        """Perform an operation of the API on a node. Raises `ApiError`."""

    async def control(self, name: str, body: dict[str, Any]) -> dict[str, Any]:
        """Do what `POST /_trinamo/<name>` does. Raises `ApiError`."""

    def delivered(self, stream_arn: str) -> Sequence[bytes]:
        """The records that a Kinesis data stream received."""

    def differences(self) -> list[str]:
        """Describe how replicas differ that should be equal."""


DIRECT_RATE: Final = 0.25
"""The share of seeds in which nodes pass frames by function calls, as those of one process do."""

Build = Callable[[Sequence[Machine], Knobs], SystemUnderTest]


def run_seed(settings: RunSettings, build: Build, written: TextIO | None = None) -> Report:
    """Run one seed. Its trace is written to `written`, one event per line."""
    pause_collector()  # it would take a tenth of the time
    try:
        return run_deterministically(f"trinamo/{settings.seed}", _Run(settings, build, Trace(written)).play)
    finally:
        resume_collector()


def _choose_workloads(settings: RunSettings) -> dict[str, type[Workload]]:
    names = [settings.workload] if settings.workload else draw_workloads(settings.seed)
    has_full_streams = settings.full_streams
    if has_full_streams is None:
        has_full_streams = settings.faults is None and draw_full_streams(settings.seed)
    if has_full_streams and names[0] == "stream":
        return {"stream": FullStreams}  # the streams of other workloads must lose nothing
    return {name: WORKLOADS[name] for name in names}


class _Run:
    """One run, with all its parts."""

    def __init__(self, settings: RunSettings, build: Build, trace: Trace) -> None:
        self._settings = settings
        seed = f"trinamo/{settings.seed}"
        traits = random.Random(f"{seed}/traits")
        self._trace = trace
        chosen = _choose_workloads(settings)
        self._names, kinds = list(chosen), list(chosen.values())
        self._has_one_machine = kinds[0].has_one_machine
        self._judges_late_writes = kinds[0].judges_late_writes
        direct = random.Random(f"{seed}/direct").random() < DIRECT_RATE
        self._hub = Hub(random.Random(f"{seed}/network"), self._trace, direct=direct)
        self._failpoints = FailpointPlan(seed)
        is_mixed = settings.faults is None and build is SimulatedCluster and not self._has_one_machine
        self._has_absence = is_mixed
        nodes = draw_nodes(settings.seed, may_be_one=is_mixed and may_have_one_node(self._names[0]))
        nodes = settings.nodes or (REPLICAS if self._has_one_machine else nodes)
        busy = (is_mixed and draw_busy(settings.seed, nodes)) if settings.busy is None else settings.busy
        durability = traits.choice((Durability.OS, Durability.FSYNC))
        if kinds[0].may_lose_writes:
            durability = Durability.OS
        self._wall_offset_max_s = random.Random(f"{seed}/skew").choice(kinds[0].wall_offsets_s)
        wall = self._shared_wall = SharedWall() if kinds[0].steers_clock else None
        shared = None if wall is None else (wall, SharedTimeline(SimulatedClock(shared=wall)))
        whole_loss_rate = random.Random(f"{seed}/loss").choice(WHOLE_LOSS_RATES)
        machines = [
            Machine.built(
                NodeId(f"n{number}"),
                seed,
                self._hub,
                durability=durability,
                drift_max=DRIFT_MAX,
                wall_offset_max=self._wall_offset_max_s,
                failpoints=self._failpoints,
                shared=shared,
                whole_loss_rate=whole_loss_rate,
            )
            for number in range(1, nodes + 1)
        ]
        realistic = traits.random() < REALISTIC_RATE and all(kind.judges_realistic for kind in kinds)
        knobs = attrs.evolve(Knobs.draw(random.Random(f"{seed}/knobs")), settled=not realistic)
        knobs = attrs.evolve(knobs, partition_limit=kinds[0].partition_limit, feed_bytes=kinds[0].feed_bytes)
        knobs = attrs.evolve(knobs, history_bytes=kinds[0].history_bytes or knobs.history_bytes)
        knobs = attrs.evolve(knobs, transaction_conflicts=kinds[0].transaction_conflicts)
        knobs = knobs.with_bounds_of_regions(random.Random(f"{seed}/regions"))
        knobs = attrs.evolve(knobs, waves=random.Random(f"{seed}/waves").random() < WAVES_RATE)
        knobs = knobs.with_expiry(writes_expire=draw_expiry(settings.seed, self._names[0]))
        many = settings.partitions or draw_many_partitions(settings.seed, self._names)
        knobs = attrs.evolve(knobs, partitions=many or knobs.partitions)
        mix = self._choose_faults(seed, kinds[0], nodes)
        if self._has_one_machine:
            knobs = self._share_one_machine(machines, knobs)
        if STAY_DEAD in mix.faults:
            knobs = attrs.evolve(knobs, replace_after_s=REPLACE_AFTER_S)
        if mix.first == STAY_DEAD:  # with many partitions, any two nodes have the majority of one
            knobs = attrs.evolve(knobs, partitions=1)
        cluster = self._cluster = build(machines, knobs)
        self._whole = cluster if isinstance(cluster, SimulatedCluster) else None
        if self._whole is not None:
            self._whole.service.sandboxes.initial_tables = INITIAL
        self._workloads = [self._make_workload(kind, kinds, knobs) for kind in kinds]
        self._failures: list[str] = []
        self._rare_states: RareStates | None = None
        self._stop: Callable[[], None] = lambda: None
        self._ended = 0.0
        self._healthy_since = math.inf if self._whole is None else 0.0
        chaos: dict[str, Any] = {
            "hub": self._hub,
            "seed": f"{seed}/chaos",
            "trace": self._trace,
            "failpoints": self._failpoints,
            "machine_crashes": durability is Durability.FSYNC,
            "without": settings.without,
            "pause_mean_s": settings.pause_mean_s,
            "before_power_failure": self._expect_lost_entries,
        }
        observers: Sequence[Observer] = ()
        if self._whole is None:
            self._chaos = MachineChaos(cluster=cluster, faults=settings.faults or FAULTS, **chaos)
        else:
            has_late_requests = settings.faults is None and not self._judges_late_writes
            self._chaos = ClusterChaos(
                cluster=self._whole,
                faults=mix.faults,
                first=mix.first,
                failed=self._fail,
                lateness=lateness_of(settings.seed) if has_late_requests else Lateness.NONE,
                has_busy_machines=busy,
                **chaos,
            )
            self._rare_states = RareStates(self._whole, self._failpoints)
            self._partitions = PartitionInvariants(self._whole.catalog)
            observers = self._partitions, self._rare_states
        self._invariants = InvariantChecker(cluster, observers, lambda: self._stop())  # it is set later

    def _choose_faults(self, seed: str, kind: type[Workload], nodes: int) -> FaultMix:
        given = self._settings.faults
        if kind.has_one_machine:
            return FaultMix(given or ONE_MACHINE_FAULTS)
        if given is not None:
            return FaultMix(given)
        if kind.judges_late_writes:
            return FaultMix(LATE_WRITE_FAULTS)
        mix = FaultMix.draw(random.Random(f"{seed}/faults"), nodes)
        return mix.with_power_failure() if kind.may_lose_writes else mix

    def _share_one_machine(self, machines: Sequence[Machine], knobs: Knobs) -> Knobs:
        """Make the cluster like that of `trinamo dev --data DIR --durability os`, where no replica lags. Returns its knobs."""
        self._hub.direct = self._hub.instant = True
        self._failpoints.rates.update(dict.fromkeys(LAGGING_BRANCHES, 0.0))
        for machine in machines:
            machine.disk.faults.data_outruns_log = False
        return Knobs(partitions=knobs.partitions, spread_leaders=knobs.spread_leaders, waves=knobs.waves)

    def _make_workload(self, kind: type[Workload], kinds: Sequence[type[Workload]], knobs: Knobs) -> Workload:
        """Return one of the run's workloads, which share its requests."""
        settings, position = self._settings, kinds.index(kind)
        # In realistic mode, a new table is not found at first.
        expected = kind.expected_errors if knobs.settled else (*kind.expected_errors, NOT_FOUND)
        context = WorkloadContext(
            perform=partial(self._perform, expected, kind.region),
            perform_in=lambda region: partial(self._perform, expected, region),
            skew_s=lambda: self._wall_offset_max_s + trio.current_time() * DRIFT_MAX / 2,
            control=self._control,
            add_trigger=None if self._whole is None else self._whole.add_trigger,
            read_object=None if self._whole is None else self._whole.read_object,
            live=lambda: self._cluster.gateways,
            rng=TaskRandom(f"trinamo/{settings.seed}/clients" + "+" * position),
            now=trio.current_time,
            sleep=trio.sleep,
            wall=self._wall,
            shared_wall=self._shared_wall,
            note=self._note,
            clients=settings.clients,
            keys=settings.keys,
            operations_max=settings.operations_max // len(kinds),
            think_mean_s=settings.think_mean_s * (2 * len(kinds) - 1),
            delivered=self._cluster.delivered,
            muted=settings.muted,
            settled=knobs.settled,
            waves=knobs.waves,
            wall_error_s=0.5 + (settings.chaos_s + 60) * DRIFT_MAX / 2,
            clock_may_jump=not any(each.needs_steady_clock for each in kinds),
            peers_detach_early=knobs.bounds.peer_backlog_share < Knobs().bounds.peer_backlog_share,
            histories_overflow=knobs.history_bytes < Knobs().history_bytes,
            leaders_and_partitions=self._leaders_and_partitions,
            index_wait_timeouts=lambda: 0 if self._whole is None else self._whole.index_wait_timeouts(),
            power_failed_at=lambda: self._chaos.power_failed_at,
            units_used=lambda: 0.0 if self._whole is None else self._whole.units_used(),
        )
        return kind(context)

    def _wall(self) -> float:
        machine = EPOCH + trio.current_time() if self._shared_wall is None else self._shared_wall.now()
        return machine + (self._whole.clock_offset_s if self._whole else 0.0)

    def _leaders_and_partitions(self, table: str) -> tuple[int, int]:
        assert self._whole is not None, "only a whole cluster has tables"
        [record] = [each for each in self._whole.catalog.tables.values() if each.spec.name == table]
        first = record.partitions[0].partition
        group, replicas = self._invariants.groups.get(first), self._whole.groups().get(first, {})
        terms = {
            replica.core.term for replica in replicas.values() if replica.core.leads
        }  # perhaps not checked yet
        return len(terms.union(() if group is None else group.leaders)), len(record.partitions)

    async def play(self) -> Report:
        trio.lowlevel.add_instrument(self._invariants)
        watchdog = Watchdog(self._settings.chaos_s + HANG_S)
        self._stop = watchdog.stop
        try:
            with logs_to(self._trace, self._on_error_logged), watchdog.watching():
                await self._run_cluster()
        except Exception as error:  # noqa: BLE001  # any exception of the cluster fails the seed
            self._failures += [f"the cluster failed: {each!r}" for each in _leaves(error)]
        finally:
            trio.lowlevel.remove_instrument(self._invariants)
        self._failures += self._invariants.violations
        if watchdog.failure is not None:
            self._failures.append(watchdog.failure)
        self._ended = trio.current_time()
        return self._report()

    def _fail(self, *failures: str) -> None:
        self._failures += [failure for failure in failures if failure not in self._failures]
        if failures:
            self._stop()

    def _note(self, event: str) -> None:
        self._trace.note(event)
        for workload in self._workloads:
            self._fail(*workload.violations)

    def _expect_lost_entries(self, node: NodeId) -> None:
        self._invariants.expect_lost_entries(node)
        self._partitions.expect_lost_entries(of_all_nodes=self._has_one_machine)

    def _on_error_logged(self, line: str) -> None:
        """An error is a failure of the seed, unless it is a storage error of a node whose disk was made to fail.

        After the power failure of one node, replicas may report lost entries. The count `loss reported` says how many did.
        """
        may_diverge = self._chaos.power_failed_at is not None and not self._has_one_machine
        if may_diverge and any(text in line for text in LOSS_REPORTS):
            self._chaos.counts["loss reported"] = self._chaos.counts.get("loss reported", 0) + 1
            return
        for node in self._cluster.nodes:
            if self._cluster.disk_failed(node) and reports_storage_failure(line, node):
                return
        self._fail(f"logged an error: {line}")

    async def _run_cluster(self) -> None:
        async with trio.open_nursery() as nursery:
            await nursery.start(self._cluster.run)
            await self._run_phases()
            nursery.cancel_scope.cancel()

    async def _run_phases(self) -> None:
        for workload in self._workloads:
            await self._within(RECOVERY_S, "no table could be created", workload.setup)
        until = trio.current_time() + self._settings.chaos_s
        self._healthy_since = math.inf
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._chaos.inject_faults, until)
            for workload in self._workloads:
                workload.start(nursery, until)
        repaired_at = trio.current_time()
        for workload in self._workloads:
            await self._within(RECOVERY_S, "a repaired cluster does not respond", workload.responds)
        whole = self._whole
        moving = len(whole.catalog.partitions) if whole is not None and whole.is_rebalancing else 0
        await self._settle(RECOVERY_S + MOVE_S * moving, "replicas differ", self._cluster.differences)
        self._healthy_since = repaired_at + AFTERMATH_S
        for name, workload in zip(self._names, self._workloads, strict=True):
            await self._within(
                CHECK_S, f"the {name} workload cannot be checked", partial(self._check, workload)
            )
        await self._within(RECOVERY_S, "items are locked", partial(self._until_empty, locked))
        await self._within(FINISH_S, "transactions are undecided", self._until_decided)
        await self._settle(FINISH_S, "work is unfinished", self._unfinished)
        frames = await frames_when_idle(self._hub, list(self._cluster.members()), SplitProgress(whole))
        self._fail(*violations(frames, self._cluster.members()))
        await self._settle(RECOVERY_S, "replicas differ in an idle cluster", self._cluster.differences)
        self._invariants.check_at_end()
        for name, workload in zip(self._names, self._workloads, strict=True):
            await self._within(
                CHECK_S,
                f"the last check of the {name} workload does not end",
                partial(self._check_last, workload),
            )
        if whole is not None and len(whole.gateways) >= REPLICAS and self._has_absence:
            if self._judges_late_writes:
                await self._within(
                    CHECK_S, "writes on a slow link do not end", partial(self._slow_down_link, whole)
                )
            await self._within(CHECK_S, "no node could be kept away", partial(self._keep_node_away, whole))

    async def _slow_down_link(self, cluster: SimulatedCluster) -> None:
        rng = random.Random(f"trinamo/{self._settings.seed}/slow link")
        self._trace.note(f"{trio.current_time():.6f} chaos: a link is only slow")
        self._fail(*await failed_on_slow_link(cluster, self._hub, rng))

    async def _keep_node_away(self, cluster: SimulatedCluster) -> None:
        rng = random.Random(f"trinamo/{self._settings.seed}/absence")
        absence = rng.choice(list(Absence))
        self._chaos.counts[f"a node {absence.value}"] = 1
        self._trace.note(f"{trio.current_time():.6f} chaos: a node {absence.value}")
        self._fail(*await unserved(cluster, self._hub, absence, rng))

    async def _perform(
        self, expected: Collection[str], region: str, node: NodeId, operation: str, parameters: dict[str, Any]
    ) -> dict[str, Any]:
        is_healthy = trio.current_time() >= self._healthy_since
        try:
            response = await self._cluster.perform(node, operation, parameters, region)
        except ApiError as error:
            if not is_allowed(operation, parameters, error, expected, is_healthy=is_healthy):
                self._fail(
                    f"{operation} {parameters} through {node} got {error.code} without a cause: {error}"
                )
            raise
        tree: dict[str, Any] = orjson.loads(response)
        return tree

    async def _control(self, name: str, body: dict[str, Any]) -> dict[str, Any]:
        if name != "snapshot":
            return await self._cluster.control(name, body)
        before = self._partitions.prepared(self._cluster.members(), body.get("region"))
        answer = await self._cluster.control(name, body)
        for partition, transaction in sorted(
            before & self._partitions.prepared(self._cluster.members(), None)
        ):
            self._fail(
                f"a snapshot was taken while {transaction.hex()} had locks in p{partition} all the time"
            )
        return answer

    async def _check(self, workload: Workload) -> None:
        self._fail(*await workload.check(), *workload.violations)

    async def _check_last(self, workload: Workload) -> None:
        self._fail(*await workload.check_last())

    def _unfinished(self) -> list[str]:
        return [] if self._whole is None else list(unfinished(self._whole.catalog, self._cluster.members()))

    async def _within(self, seconds: float, failure: str, work: Callable[[], Awaitable[None]]) -> None:
        with trio.move_on_after(seconds) as scope:
            await work()
        await self._end_phase(scope, seconds, failure)

    async def _settle(self, seconds: float, failure: str, find: Callable[[], Collection[str]]) -> None:
        """Wait until `find` finds nothing. The time limit begins again whenever splits make progress."""
        splits = SplitProgress(self._whole)
        with trio.move_on_after(seconds) as scope:
            while find():
                if splits.has_advanced():
                    scope.deadline = trio.current_time() + seconds
                await trio.sleep(POLL_S)
        await self._end_phase(scope, seconds, failure)

    async def _end_phase(self, scope: trio.CancelScope, seconds: float, failure: str) -> None:
        if scope.cancelled_caught:
            # Splits come first, because they also make replicas differ.
            splits = () if self._whole is None else unfinished_splits(self._whole.catalog)
            found = [
                *splits,
                *self._cluster.differences(),
                *locked(self._cluster.members()),
                *self._unfinished(),
            ]
            self._fail(f"{failure} within {seconds:g} s {'; '.join(dict.fromkeys(found))}")
        if self._failures:
            await trio.sleep_forever()  # until the watchdog has stopped the run

    async def _until_empty(self, find: Callable[[Iterable[Member]], Collection[Any]]) -> None:
        """Wait until `find` finds nothing in the nodes."""
        while True:
            if not find(self._cluster.members()):
                return
            await trio.sleep(POLL_S)

    async def _until_decided(self) -> None:
        """Wait until the ledger has forgotten all transactions whose coordinators failed. It is cleaned once a minute."""
        if undecided(self._cluster.members()):
            await self._cluster.control("clock", {"advance": "1m"})
        await self._until_empty(undecided)

    def _report(self) -> Report:
        return Report(
            seed=self._settings.seed,
            workload="+".join(self._names),
            digest=self._trace.digest(),
            metrics=sum((workload.metrics() for workload in self._workloads), Metrics()),
            faults=self._chaos.counts,
            failures=tuple(self._failures),
            recent=tuple(self._trace.recent),
            virtual_s=self._ended,
            elections=self._invariants.elections,
            settings=self._settings,
            injected=tuple(self._chaos.injected),
            nodes=len(self._cluster.nodes),
            buggified=self._failpoints.buggified,
            reached={} if self._rare_states is None else self._rare_states.counts(),
        )


def _leaves(error: BaseException) -> list[BaseException]:
    if isinstance(error, BaseExceptionGroup):
        return [leaf for each in error.exceptions for leaf in _leaves(each)]
    return [error]
