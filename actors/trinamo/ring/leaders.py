"""Even leaders: which replica of each partition comes first. Where leaders are spread, the first replica leads.

A node can pass a leadership only to another replica of that partition, which may pass on one of its own in turn. If no such chain
ends at a node with two leaderships fewer, the leaders are as even as the replicas allow (an optimal semi-matching; Harvey, Ladner,
Lovász, Tamir, 2003).

1. Only the order of a partition's replicas changes.
2. The partitions of one table or index are made even first. Then the leaderships of other tables decide who gets the remainder.
3. Leaders that are even stay where they are.
"""

from collections import Counter
from collections.abc import Sequence

from trinamo.base import NodeId

Replicas = tuple[NodeId, ...]
_Chain = list[tuple[int, NodeId]]
"""Partitions by their positions, each with its new leader."""


def even_leaders(placed: Sequence[Replicas], led_elsewhere: Counter[NodeId]) -> list[Replicas]:
    """Return the replicas of the partitions of a table or index, each with its leader first."""
    result = list(placed)
    while chain := _find_chain(result, led_elsewhere):
        for position, leader in chain:
            result[position] = (leader, *(node for node in result[position] if node != leader))
    return result


def _find_chain(placed: Sequence[Replicas], led_elsewhere: Counter[NodeId]) -> _Chain:
    """Return transfers that together move one leadership to a node with less load, or an empty list."""
    led: dict[NodeId, list[int]] = {node: [] for replicas in placed for node in replicas}
    for position, replicas in enumerate(placed):
        led[replicas[0]].append(position)

    def load(node: NodeId, added: int = 0) -> tuple[int, int]:
        return len(led[node]) + added, led_elsewhere[node]

    for giver in sorted(led, key=load, reverse=True):
        chains: dict[NodeId, _Chain] = {giver: []}
        reached = [giver]
        for node in reached:  # breadth first, so the chains are short
            for position in led[node]:
                for follower in placed[position]:
                    if follower not in chains:
                        chains[follower] = [*chains[node], (position, follower)]
                        reached.append(follower)
        taker = min(reached, key=load)
        if load(taker, 1) < load(giver):
            return chains[taker]
    return []
