"""Bugs that are planted on purpose, to test the simulator. Each breaks one rule of the protocols by replacing a function for a while.

`python -m sim.hunt` (with `tests/` on the path) searches for the first seed that finds each of them, and prints a table. `--keep` writes the seeds to
`found.json`; the tests run that one seed for each bug.
"""

from sim.planted import (
    backups,
    disks,
    feed,
    idle,
    indexes,
    kinesis,
    modes,
    moves,
    queries,
    regions,
    replication,
    splits,
    strong,
    tables,
    throttling,
    transactions,
    triggers,
    undirected,
)
from sim.planted.planting import PLANTED, Planted

__all__ = [
    "PLANTED",
    "Planted",
    "backups",
    "disks",
    "feed",
    "idle",
    "indexes",
    "kinesis",
    "modes",
    "moves",
    "queries",
    "regions",
    "replication",
    "splits",
    "strong",
    "tables",
    "throttling",
    "transactions",
    "triggers",
    "undirected",
]
