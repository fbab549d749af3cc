"""The choice of even leaders."""

from collections import Counter
from itertools import product

from hypothesis import given
from hypothesis import strategies as st

from trinamo.ring import even_leaders, place, rebalance, token_of

nodes = st.sampled_from("abcde")
replicas = st.lists(nodes, min_size=1, max_size=3, unique=True).map(tuple)


def unevenness(leaders):
    return sum(count**2 for count in Counter(leaders).values())


@given(st.lists(replicas, max_size=6), st.lists(nodes).map(Counter))
def test_no_other_choice_is_more_even_and_an_even_one_stays(placed, elsewhere):
    result = even_leaders(placed, elsewhere)
    assert list(map(sorted, result)) == list(map(sorted, placed))
    assert unevenness(each[0] for each in result) == min(map(unevenness, product(*placed)))
    assert even_leaders(result, elsewhere) == result


@given(st.integers(1, 16), st.integers(1, 50), st.integers())
def test_no_node_leads_more_than_its_share_of_a_new_table(count, partitions, seed):
    tokens = [token_of(f"{seed}/{number}".encode()) for number in range(partitions)]
    placed = place(tokens, [f"n{number}" for number in range(count)], 3, evenly=True)
    led = Counter(each[0] for each in even_leaders(placed, Counter()))
    assert max(led.values()) == -(-partitions // count)


def test_nodes_that_join_one_by_one_can_lead_their_share_of_each_table():
    tokens, owners = (
        [token_of(bytes([number])) for number in range(48)],
        [range(at, at + 12) for at in range(0, 48, 12)],
    )
    members = ["n1", "n2", "n3"]
    placed = place(tokens, members, 3)
    for number in range(4, 13):
        members.append(f"n{number}")
        placed = rebalance(
            list(zip(tokens, placed, strict=True)), members, 3, joining=members[-1:], owners=owners
        )
    for positions in owners:
        leaders = [each[0] for each in even_leaders([placed[at] for at in positions], Counter())]
        assert sorted(leaders) == sorted(members)
