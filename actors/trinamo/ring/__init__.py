"""Placement of replicas: tokens, the hash ring, and the nodes of each partition.

It may import `base` and `wire`.
"""

from trinamo.ring.hash_ring import VIRTUAL_NODES, HashRing
from trinamo.ring.leaders import even_leaders
from trinamo.ring.placement import REPLICATION_FACTOR, load_max, place
from trinamo.ring.rebalancing import Placed, rebalance
from trinamo.ring.tokens import TOKEN_SIZE, Bounds, Token, split_evenly, token_of

__all__ = [
    "REPLICATION_FACTOR",
    "TOKEN_SIZE",
    "VIRTUAL_NODES",
    "Bounds",
    "HashRing",
    "Placed",
    "Token",
    "even_leaders",
    "load_max",
    "place",
    "rebalance",
    "split_evenly",
    "token_of",
]
