"""Claims about the placement after nodes have joined or left."""

import time
from collections import Counter
from collections.abc import Sequence

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trinamo.base import NodeId
from trinamo.ring import HashRing, Placed, load_max, rebalance, token_of

REPLICAS = 3
SIZES = [(3, 1_000), (10, 1_000), (100, 2_000)]
LARGE = [(3, 100_000), (10, 100_000), (100, 100_000), (1_000, 100_000)]


def named(count: int) -> list[NodeId]:
    return [NodeId(f"n{number}") for number in range(1, count + 1)]


def placed(partitions: int, nodes: int) -> list[Placed]:
    tokens, ring = [token_of(f"{number}".encode()) for number in range(partitions)], HashRing(named(nodes))
    return [(token, ring.preference_list(token, REPLICAS)) for token in tokens]


def moved(present: Sequence[Placed], wanted: Sequence[tuple[NodeId, ...]]) -> int:
    """Return how many replicas are on nodes that had none of the partition."""
    return sum(len({*after} - {*before}) for (_, before), after in zip(present, wanted, strict=True))


def loads(wanted: Sequence[tuple[NodeId, ...]]) -> Counter[NodeId]:
    return Counter(node for nodes in wanted for node in nodes)


@pytest.mark.parametrize(
    ("nodes", "partitions"), [*SIZES, *(pytest.param(*size, marks=pytest.mark.soak) for size in LARGE)]
)
def test_a_joining_node_takes_over_its_share_and_nothing_else_moves(nodes: int, partitions: int) -> None:
    present = placed(partitions, nodes)
    grown, newest = named(nodes + 1), NodeId(f"n{nodes + 1}")
    begin = time.perf_counter()
    wanted = rebalance(present, grown, REPLICAS, joining=[newest])
    seconds = time.perf_counter() - begin
    held, share = loads(wanted), partitions * REPLICAS // (nodes + 1)
    highest = max(held.values()) / (partitions * REPLICAS / (nodes + 1))
    print(
        f"{nodes} nodes, {partitions} partitions: a join moves {moved(present, wanted) / (partitions * REPLICAS):.2%} of the "
        f"replicas; the fullest node has {highest:.2f} times the average; {seconds:.2f} s"
    )
    assert moved(present, wanted) == held[newest] == share
    assert max(held.values()) <= max(loads([before for _, before in present]).values())


def test_only_the_replicas_of_a_node_that_leaves_move() -> None:
    present = placed(1_000, 10)
    wanted = rebalance(present, [node for node in named(10) if node != "n4"], REPLICAS)
    assert moved(present, wanted) == loads([nodes for _, nodes in present])[NodeId("n4")]
    highest = max(loads([nodes for _, nodes in present]).values())
    assert max(loads(wanted).values()) <= max(load_max(1_000, 9, REPLICAS), highest)


def test_a_silent_node_keeps_its_replicas_and_gets_none() -> None:
    present = placed(100, 5)
    wanted = rebalance(present, [node for node in named(5) if node != "n4"], REPLICAS, silent=[NodeId("n1")])
    assert loads(wanted)[NodeId("n1")] == loads([nodes for _, nodes in present])[NodeId("n1")]


def test_partitions_get_more_replicas_when_a_small_cluster_grows() -> None:
    present = placed(50, 1)
    assert all(set(nodes) == set(named(3)) for nodes in rebalance(present, named(3), REPLICAS))


@pytest.mark.slow
@given(st.integers(0, 40), st.integers(1, 6), st.sets(st.integers(1, 9), min_size=1), st.data())
def test_replicas_are_distinct_and_the_result_is_final(
    partitions: int, before: int, after: set[int], draw: st.DataObject
) -> None:
    present = placed(partitions, before)
    nodes = [NodeId(f"n{number}") for number in sorted(after)]
    joining = draw.draw(st.lists(st.sampled_from(nodes), unique=True))
    wanted = rebalance(present, nodes, REPLICAS, joining=joining)
    for chosen in wanted:
        assert len(chosen) == len(set(chosen)) == min(REPLICAS, len(nodes))
        assert set(chosen) <= set(nodes)
    again = [(token, chosen) for (token, _), chosen in zip(present, wanted, strict=True)]
    assert rebalance(again, nodes, REPLICAS, joining=joining) == wanted
