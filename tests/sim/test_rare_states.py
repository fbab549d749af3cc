"""The plain seeds of `trinamo sim` reach every rare state, and take turns with all workloads."""

import pytest

from trinamo.selfcheck.simulator.checks.rare_states import RARE_STATES
from trinamo.selfcheck.simulator.mix import draw_workloads
from trinamo.selfcheck.simulator.run import WHOLE_S, RunSettings, run_seed
from trinamo.selfcheck.simulator.workloads.registry import WORKLOADS
from trinamo.sim.cluster import SimulatedCluster

SEEDS = 100
RICH = (12, 9)
"""Seeds that reached most states when this was written. They are tried first, which only saves time."""


@pytest.mark.soak
def test_every_rare_state_is_reached_within_the_first_seeds():
    missing = set(RARE_STATES)
    for seed in dict.fromkeys((*RICH, *range(SEEDS))):
        missing -= run_seed(RunSettings(seed, chaos_s=WHOLE_S), SimulatedCluster).reached.keys()
        if not missing:
            break
    assert missing == set()


@pytest.mark.parametrize("first", [0, 1_798_252_631_024])
def test_consecutive_seeds_have_all_workloads(first):
    seeds = range(first, first + len(WORKLOADS))
    assert {name for seed in seeds for name in draw_workloads(seed)} == set(WORKLOADS) - {
        "background",
        "conflicts",
        "discard",
        "rewinds",
        "snapshots",
    }
