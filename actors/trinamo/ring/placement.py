"""Placement: which nodes hold the replicas of each partition.

The replicas of a partition are on the first nodes of its token's preference list that are not full. This is consistent
hashing with bounded loads (Mirrokni, Thorup, Zadimoghaddam, 2016). With few partitions, the ring alone would often give
one node twice as many replicas as another.

Let P partitions with R replicas each be left to place, and let c be the remaining capacity of a node. They can be
placed iff Σ min(c, P) ≥ R·P. The difference is the slack. A node with c ≥ P is critical: each partition that does not
use it reduces the slack by 1.

Invariants:

1. The nodes of a partition are distinct. There are R of them, or all nodes if there are fewer.
2. No node has more than ⌈(1 + ¼) · P · R / nodes⌉ replicas, or more than P. With `evenly`, the ¼ is 0.
3. The slack is never negative, so 2 can always be kept.
4. The result depends only on the tokens and their order, the set of nodes, and R.
"""

from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Final

from trinamo.base import NodeId
from trinamo.ring.hash_ring import HashRing
from trinamo.ring.tokens import Token

REPLICATION_FACTOR: Final = 3  # the default, as in DynamoDB: three copies, a quorum of two


def place(
    partition_tokens: Sequence[Token], nodes: Iterable[NodeId], replicas: int, *, evenly: bool = False
) -> list[tuple[NodeId, ...]]:
    """Return the nodes of each partition's replicas, in the order of its token's preference list."""
    ring = _ring_of(frozenset(nodes))
    assert ring.nodes, "replicas need nodes"
    assert replicas >= 1, "a partition has at least one replica"
    replicas = min(replicas, len(ring.nodes))
    average = -(-len(partition_tokens) * replicas // len(ring.nodes))
    limit = average if evenly else load_max(len(partition_tokens), len(ring.nodes), replicas)
    capacity = dict.fromkeys(ring.nodes, limit)
    placed: list[tuple[NodeId, ...]] = []
    for number, token in enumerate(partition_tokens):
        preferred = ring.preference_list(token, len(ring.nodes))
        chosen = _choose(preferred, capacity, len(partition_tokens) - number, replicas)
        for node in chosen:
            capacity[node] -= 1
        placed.append(chosen)
    return placed


@lru_cache(4)  # the nodes rarely change, and a ring takes a hundred times as long to build as to use
def _ring_of(nodes: frozenset[NodeId]) -> HashRing:
    return HashRing(nodes)


def load_max(partitions: int, nodes: int, replicas: int) -> int:
    """Return the maximum number of replicas of a node."""
    # A quarter more than the average: with less, a change of nodes would move many more replicas (in proportion to 1/ε²).
    return min(partitions, -(-5 * partitions * replicas // (4 * nodes)))


def _choose(
    preferred: Sequence[NodeId], capacity: dict[NodeId, int], remaining: int, replicas: int
) -> tuple[NodeId, ...]:
    slack = sum(min(capacity[node], remaining) for node in preferred) - replicas * remaining
    assert slack >= 0
    critical = [node for node in preferred if capacity[node] >= remaining]
    chosen = set(critical[: max(0, len(critical) - slack)])
    for node in preferred:
        if len(chosen) == replicas:
            break
        if capacity[node] > 0:
            chosen.add(node)
    assert len(chosen) == replicas
    return tuple(node for node in preferred if node in chosen)
