"""What a seed mixes: its workloads, and its faults.

Each seed has only some of them, and many of each: what is always there hides what needs its absence (Groce et al., Swarm
Testing, 2012). While nodes crash all the time, few transactions end, and each new leader repairs what the last one forgot.
While clients write all the time, the next write repairs a stale index.
"""

import random
from collections.abc import Sequence
from typing import Final

import attrs

from trinamo.selfcheck.simulator.faults.cluster import (
    BLACKOUT,
    CLUSTER_FAULTS,
    FOREIGN_STORE,
    RESTART_IN_MOVE,
    SMALL_DISK,
    STAY_DEAD,
    Lateness,
)
from trinamo.selfcheck.simulator.faults.held_frames import HELD_FRAMES
from trinamo.selfcheck.simulator.faults.machines import FAULTS, JOINS_AND_LEAVES, POWER_FAILURE
from trinamo.selfcheck.simulator.workloads.registry import WORKLOADS

TURNS: Final = sorted(name for name, kind in WORKLOADS.items() if kind.takes_turns)
COMPANIONS: Final = ("funds", "stock")
"""The workloads that run beside others. They bring transactions, splits, backfills, expiry, snapshots and restores."""
COMPANION_RATE: Final = 0.65
FULL_STREAMS_RATE: Final = 1 / 3  # of the seeds of the stream workload
NODES_CHANGE_RATE: Final = 0.4  # of the seeds have nodes that join and leave
DIRECTORY_FAULT_RATE: Final = 0.3  # of the seeds, for each fault of the data directory
DEATH_RATE: Final = 0.7  # of the seeds with more nodes than replicas have nodes that stay dead
MANY_PARTITIONS: Final = (5, 8, 16)  # more than a settled read of a GSI asks one by one
MANY_PARTITIONS_RATE: Final = 0.1  # of the seeds; each partition costs processor time until the end
MANY_INDEXED_RATE: Final = 0.6  # of the seeds of the workload `index`
REPLICAS: Final = 3
ONE_MACHINE_FAULTS: Final = (*[BLACKOUT] * 8, "splits", "stalled index")
"""None of them makes a replica lag, after which a power failure may tear the database (docs/design/raft.md, rule 9)."""
LATE_WRITE_FAULTS: Final = (
    *(*HELD_FRAMES, "held link", "held link", "broken link", "broken link"),
    *("slow link", "bridge", "partition one way", "network faults", "splits", "heal", "heal"),
)
"""No crashes and no late requests: both report an unknown outcome without waiting for the expiry."""
EXPIRY_RATE: Final = 1 / 3  # of the other seeds have links as between processes
NODES: Final = (3, 3, 3, 4, 5, 5, 7)
ONE_NODE_RATE: Final = 0.2  # of the seeds; only there the leader's own sync commits every entry
ONE_NODE_FAULTS: Final = (
    *("splits", "splits", "splits", "collisions", "collisions", "bursts", "late requests", "stalled index"),
    *("quick restart", "crash at failpoint", "disk error", "disk full", SMALL_DISK),
)
BUSY_SEEDS_RATE: Final = 1 / 3
BUSY_ONE_NODE_RATE: Final = 0.8  # a single node has no network that would vary its schedule
LATENESS: Final = (Lateness.NONE, Lateness.REQUESTS, Lateness.WORKERS, Lateness.REQUESTS, Lateness.WORKERS)


def draw_workloads(seed: int) -> list[str]:
    """Return the names of a seed's workloads. Consecutive seeds take turns with the first one."""
    first = TURNS[seed % len(TURNS)]
    if WORKLOADS[first].needs_whole_cluster:
        return [first]
    rng = random.Random(f"trinamo/{seed}/companions")
    return [first, *(name for name in COMPANIONS if rng.random() < COMPANION_RATE and name != first)]


def draw_nodes(seed: int, *, may_be_one: bool) -> int:
    """Return the number of nodes that a seed begins with."""
    if may_be_one and random.Random(f"trinamo/{seed}/one node").random() < ONE_NODE_RATE:
        return 1
    return random.Random(f"trinamo/{seed}/nodes").choice(NODES)


def has_one_node(seed: int) -> bool:
    """Return whether a seed runs one node if it also chooses its workloads and faults."""
    return draw_nodes(seed, may_be_one=may_have_one_node(draw_workloads(seed)[0])) == 1


def may_have_one_node(workload: str) -> bool:
    kind = WORKLOADS[workload]
    return not (kind.may_lose_writes or kind.judges_late_writes)


def draw_expiry(seed: int, workload: str) -> bool:
    """Return whether the writes of a seed expire."""
    is_drawn = random.Random(f"trinamo/{seed}/expiry").random() < EXPIRY_RATE
    return is_drawn or WORKLOADS[workload].judges_late_writes


def draw_full_streams(seed: int) -> bool:
    """Return whether a seed of the stream workload has two tables and a small `--stream-bytes`."""
    return random.Random(f"trinamo/{seed}/full streams").random() < FULL_STREAMS_RATE


def draw_busy(seed: int, nodes: int) -> bool:
    """Return whether the machines of a seed are busy."""
    rate = BUSY_ONE_NODE_RATE if nodes == 1 else BUSY_SEEDS_RATE
    return random.Random(f"trinamo/{seed}/busy").random() < rate


def draw_many_partitions(seed: int, workloads: Sequence[str]) -> int | None:
    """Return the number of partitions of each table and GSI, if a seed has many.

    The companions create many tables, so their seeds get the smallest of these numbers.
    """
    rng = random.Random(f"trinamo/{seed}/partitions")
    rate = MANY_INDEXED_RATE if workloads[0] == "index" else MANY_PARTITIONS_RATE
    if rng.random() >= rate or WORKLOADS[workloads[0]].needs_whole_cluster:
        return None
    return MANY_PARTITIONS[0] if set(COMPANIONS) & set(workloads) else rng.choice(MANY_PARTITIONS)


def lateness_of(seed: int) -> Lateness:
    """Return what is late all the time in a seed. It changes with each turn of the workloads, so each meets all."""
    return LATENESS[seed // len(TURNS) % len(LATENESS)]


@attrs.frozen
class FaultMix:
    """The faults of a seed. One that is listed twice is twice as likely."""

    faults: Sequence[str]
    first: str | None = None
    """The fault that comes before all others."""

    def with_power_failure(self) -> FaultMix:
        """Return a mix in which a third of the faults are a power failure, and no other node loses its data."""
        kept = [fault for fault in self.faults if fault not in ("lose disk", STAY_DEAD)]
        return FaultMix([*kept, *[POWER_FAILURE] * (len(kept) // 2 + 1)])

    @staticmethod
    def draw(rng: random.Random, nodes: int) -> FaultMix:
        """A quarter of the seeds have all faults of machines and networks, and a third almost none."""
        if nodes == 1:
            return FaultMix(["splits", *(fault for fault in ONE_NODE_FAULTS if rng.random() < 0.7)])
        share = rng.choice((1.0, 1.0, 1.0, 0.4, 0.4, 0.4, 0.4, 0.4, 0.0, 0.0, 0.0, 0.0))
        kinds: list[str] = [kind for kind in dict.fromkeys(FAULTS) if rng.random() < share]
        faults: list[str] = [fault for fault in FAULTS if fault in kinds]
        faults += ["heal"] * 3 if 0 < share < 1 else []
        kinds = [kind for kind in dict.fromkeys(CLUSTER_FAULTS) if rng.random() < 0.8]
        faults += [fault for fault in CLUSTER_FAULTS if fault in kinds] if share < 1 else kinds
        faults += [*JOINS_AND_LEAVES[1:3], RESTART_IN_MOVE] if rng.random() < NODES_CHANGE_RATE else []
        nodes_die = nodes > REPLICAS and rng.random() < DEATH_RATE
        faults.append(STAY_DEAD if nodes_die else "heal")
        faults += [fault for fault in (FOREIGN_STORE, SMALL_DISK) if rng.random() < DIRECTORY_FAULT_RATE]
        if nodes_die and rng.random() < 0.7:
            return FaultMix(
                faults, STAY_DEAD
            )  # at first there are so few partitions that two nodes can be lost
        # As one of many faults, a restart would be rare in short seeds.
        return FaultMix(faults, RESTART_IN_MOVE if RESTART_IN_MOVE in faults else None)
