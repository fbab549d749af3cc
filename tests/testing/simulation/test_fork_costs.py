"""Forked runs do not repeat the work that their parent can do once."""

import pytest

from testing.simulation.test_under_pytest import run

SCRIPT = """
import os, sys
from trinamo.testing import simulate

parent = os.getpid()
sys.addaudithook(lambda event, _: event == "gc.get_referrers" and os.getpid() != parent and print("SEARCH"))

@simulate(fixtures=True, runs=3)
def test(sim):
    import wave
    sim.together(lambda: print("in a child:", os.getpid() != parent))

test()
"""


@pytest.mark.slow
def test_children_do_not_search_the_heap_after_an_import(tmp_path):
    _, output = run(tmp_path, "-c", SCRIPT)
    assert (output.count("in a child: True"), output.count("SEARCH")) == (3, 0), output
