"""Rebalancing: which replicas move when nodes have joined or left.

The present placement is the input, so only what must move does:

1. A replica on a node that is gone moves to the first node of its partition's preference list that has room.
2. A joining node takes over replicas until it has the average number: first those of partitions whose preference list has it
   among the first nodes, as consistent hashing would do. It takes them from nodes with more than the average.
   If leaders are spread, it begins with its share of each table and index, so that it can lead its share of each.
3. No other replica moves. So the share that moves when one of n nodes joins is at most 1/n.
4. A partition that has too few replicas, because there were too few nodes, gets more.
5. The result depends only on the arguments. If it is carried out in part, the next result continues with the rest.
"""

from collections import Counter
from collections.abc import Collection, Sequence

from trinamo.base import NodeId
from trinamo.ring.hash_ring import HashRing
from trinamo.ring.placement import load_max
from trinamo.ring.tokens import Token

Placed = tuple[Token, tuple[NodeId, ...]]
"""The token of a partition, and the nodes of its replicas, the preferred one first."""


def rebalance(
    present: Sequence[Placed],
    nodes: Collection[NodeId],
    replicas: int,
    *,
    joining: Collection[NodeId] = (),
    silent: Collection[NodeId] = (),
    avoided: Sequence[NodeId] = (),
    owners: Sequence[Sequence[int]] = (),
) -> list[tuple[NodeId, ...]]:
    """Return the wanted nodes of each partition's replicas.

    `nodes` are all that may have replicas. Those in `joining` get their share, and those in `silent` keep what they have but get
    nothing, because they do not answer at present. Those in `avoided` replace a replica only if no other node can, the
    first of them first. If leaders are spread, `owners` has the positions of the partitions of each table and index.
    """
    receiving = [node for node in nodes if node not in silent]
    replicas = min(replicas, len(nodes))
    if not receiving or not present:
        return [placed for _, placed in present]
    return _Rebalancing(present, nodes, receiving, replicas).result(joining, avoided, owners)


class _Rebalancing:
    def __init__(
        self, present: Sequence[Placed], nodes: Collection[NodeId], receiving: Sequence[NodeId], replicas: int
    ) -> None:
        self._ring = HashRing(receiving)
        self._replicas = replicas
        self._load_max = load_max(len(present), len(nodes), replicas)
        self._average = len(present) * replicas // len(nodes)
        self._tokens = [token for token, _ in present]
        self._loads = dict.fromkeys(nodes, 0)
        self._placed: list[list[NodeId | None]] = []
        for _, placed in present:
            self._placed.append([node if node in self._loads else None for node in placed])
            for node in placed:
                if node in self._loads:
                    self._loads[node] += 1

    def result(
        self, joining: Collection[NodeId], avoided: Sequence[NodeId], owners: Sequence[Sequence[int]]
    ) -> list[tuple[NodeId, ...]]:
        for number, placed in enumerate(self._placed):
            if None in placed or len(placed) < self._replicas:
                self._replace_missing(number, placed, avoided)
        for node in filter(joining.__contains__, self._ring.nodes):
            for positions in owners:
                self._give_share(node, [self._placed[position] for position in positions], joining)
        needy = [node for node in self._ring.nodes if node in joining and self._loads[node] < self._average]
        for preferred in (True, False) if needy else ():
            self._fill(needy, preferred=preferred)
        return [tuple(node for node in placed if node is not None) for placed in self._placed]

    def _replace_missing(self, number: int, placed: list[NodeId | None], avoided: Sequence[NodeId]) -> None:
        """Choose nodes for the replicas that a partition lacks."""
        placed += [None] * (self._replicas - len(placed))
        others = self._ring.preference_list(self._tokens[number], len(self._loads))
        candidates = [node for node in others if node not in placed]
        for at, node in enumerate(placed):
            if node is None and candidates:
                usable = [each for each in candidates if each not in avoided]
                usable = usable or [min(candidates, key=avoided.index)]
                with_room = (each for each in usable if self._loads[each] < self._load_max)
                chosen = next(with_room, None) or min(usable, key=lambda each: self._loads[each])
                candidates.remove(chosen)
                placed[at] = chosen
                self._loads[chosen] += 1

    def _give_share(
        self, node: NodeId, partitions: list[list[NodeId | None]], joining: Collection[NodeId]
    ) -> None:
        """Give a joining node its share of one table's replicas, from the nodes that have the most of them."""
        loads, held = self._loads, Counter(each for placed in partitions for each in placed)
        share = held.total() // len(loads)
        while held[node] < share and loads[node] < self._average:
            # Two joining nodes must not take replicas from each other forever.
            donors = [each for each in loads if each not in joining or loads[each] > self._average]
            donor = max(donors, key=lambda each: (held[each], loads[each]), default=node)
            if held[donor] <= share:
                return
            placed = next(each for each in partitions if donor in each and node not in each)
            placed[placed.index(donor)] = node
            for counts in held, loads:
                counts[donor] -= 1
                counts[node] += 1

    def _fill(self, needy: list[NodeId], *, preferred: bool) -> None:
        """Give replicas to joining nodes. With `preferred`, only those of partitions whose preference list begins with them."""
        loads, average = self._loads, self._average
        for number, placed in enumerate(self._placed):
            if not needy:
                return
            first = self._ring.preference_list(self._tokens[number], self._replicas) if preferred else needy
            for node in [each for each in needy if each in first and each not in placed]:
                donor = max((each for each in placed if each is not None), key=lambda each: loads[each])
                if loads[donor] <= average:
                    break
                placed[placed.index(donor)] = node
                loads[donor] -= 1
                loads[node] += 1
                if loads[node] >= average:
                    needy.remove(node)
