"""What pytest shows of the output of a simulated test."""

import pytest

from testing.simulation.test_under_pytest import run_pytest

PROJECT = """
import logging, sys
from trinamo.testing import simulate

def test_talks():
    print("before the search")
    logging.warning("before the search")
    runs = []

    @simulate(runs=9)
    def talk(sim):
        runs.append(1)
        print("said in run", len(runs))
        print("said in run", len(runs), file=sys.stderr)
        logging.warning("said in run %d", len(runs))
        sim.together(lambda: None)

    talk()
    assert not runs
"""


@pytest.mark.slow
def test_a_failure_shows_the_output_of_the_last_run_only(tmp_path):
    (tmp_path / "test_talk.py").write_text(PROJECT)
    _, output = run_pytest(tmp_path)
    assert output.count("said in run") == output.count("said in run 9") == 3
    assert output.count("before the search") == 2
