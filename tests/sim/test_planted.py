"""A simulator that finds nothing proves nothing: each planted bug is found by the seed that is kept for it.

The seeds are in `found.json`, which `python -m sim.hunt --keep` writes. Bugs that show in a single partition take less than a second
each and are looked for in every run of the tests. Those that need a whole cluster take seconds each: `tools/test --all` hunts for
them.
"""

import pytest

from sim.hunt import UNPROVEN, found
from sim.planted import PLANTED, Planted
from sim.planted.planting import run_partition, run_plain

FOUND = found()
CASES = [
    pytest.param(name, seed, id=name, marks=() if PLANTED[name].run is run_partition else pytest.mark.soak)
    for name, seed in FOUND.items()
]


SEEDS = 30
"""Any change of the code changes the runs. If the kept seed no longer shows a bug, one of these does."""
PLAIN_SEEDS = 100
"""The same for the bugs that get no workload and no faults of their own."""


@pytest.mark.slow
@pytest.mark.parametrize(("name", "seed"), CASES)
def test_a_planted_bug_is_found(name: str, seed: int) -> None:
    others = range(PLAIN_SEEDS if PLANTED[name].run is run_plain else SEEDS)
    assert any(PLANTED[name].found_by(each) for each in (seed, *others))


@pytest.mark.soak
def test_every_planted_bug_is_found() -> None:
    assert list(FOUND) == [name for name in PLANTED if name not in UNPROVEN]


@pytest.mark.slow
def test_nothing_is_found_where_nothing_is_planted() -> None:
    seeds = {seed for name, seed in FOUND.items() if PLANTED[name].run is run_partition}
    for seed in sorted(seeds):
        assert run_partition(seed).failures == ()


@pytest.mark.parametrize("planted", PLANTED.values(), ids=PLANTED)
def test_a_bug_replaces_something_that_exists(planted: Planted) -> None:
    with planted.planted():
        pass
