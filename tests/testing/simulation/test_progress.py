"""A search shows that it works, ends when its seconds are used up, and says how far it has come."""

import itertools
import signal
from unittest import mock

import pytest

from testing.simulation.support import Runner, add, fails, passes, plan_in, read
from testing.simulation.test_under_pytest import run
from trinamo.testing import simulate
from trinamo.testing.simulation.reports import progress


@pytest.fixture
def seconds_per_run(monkeypatch):
    """Return a test that takes four seconds of the search's clock."""
    runs = []
    monkeypatch.setattr(progress, "_real_seconds", lambda: 4.0 * len(runs))
    return lambda sim: (runs.append(1), sim.together(add))


@pytest.mark.slow
def test_seconds_cut_a_search_short(seconds_per_run, capsys):
    summary = passes(seconds_per_run, seconds=21)
    assert summary.startswith("passed 6 runs: the sweep is INCOMPLETE, so raise seconds=")
    assert "seconds=21 has CUT THE SEARCH SHORT" in summary
    first, second = capsys.readouterr().err.splitlines()
    assert "has searched for 8 s: no failure in 2 runs" in first
    assert "has searched for 24 s: no failure in 6 runs" in second


@pytest.mark.slow
def test_seconds_cut_the_random_runs_short(seconds_per_run):
    summary = passes(seconds_per_run, faults=[], seconds=20)
    assert "runs: 3 random runs" in summary
    assert "CUT THE SEARCH SHORT" in summary


def test_a_mock_of_the_clock_is_left_to_the_test():
    with mock.patch("time.perf_counter") as clock:
        progress.Progress(print).tick()
    clock.assert_not_called()


@pytest.mark.parametrize("seconds", [0, -1, "5", True, float("nan")])
def test_wrong_seconds(seconds):
    with pytest.raises(ValueError, match="seconds of simulate must be a number above 0"):
        simulate(seconds=seconds)


@pytest.mark.slow
def test_an_interruption_keeps_a_failure_that_was_found(capsys):
    failures = itertools.count(1)

    def test(sim):
        sim.together(add)
        if read("counter")["n"] > 1 and next(failures) == 2:
            raise KeyboardInterrupt
        assert read("counter")["n"] == 1

    with pytest.raises(KeyboardInterrupt):
        passes(test, faults=["lost_answer"])
    line = capsys.readouterr().err
    assert "was INTERRUPTED" in line
    assert plan_in(fails(test, runner=Runner(line.split()[-1]))) == "A1:lost_answer"


@pytest.mark.slow
def test_the_sweep_tries_the_writes_first():
    def test(sim):
        [caller] = sim.together(lambda: [*map(read, "abcdef"), add()])
        assert not caller.killed

    report = fails(test, faults=["kill"])
    assert "run 3 failed" in report
    assert plan_in(report) == "A7:kill"


@pytest.mark.slow
def test_callers_that_stop_sending_are_reported():
    allowance = [1] * 2
    summary = passes(lambda sim: sim.together(lambda: allowance and (allowance.pop(), add())), runs=4)
    assert "IN RUN 3, NO CALLER HAS SENT A REQUEST ANY MORE" in summary


TERMINATED = """
import os, signal
from trinamo.testing import simulate
runs = []

@simulate()
def test(sim):
    runs.append(sim.together(int))
    if len(runs) == 4:
        os.kill(os.getpid(), signal.SIGTERM)

test()
"""


@pytest.mark.slow
def test_a_terminated_search_says_how_far_it_came(tmp_path):
    status, output = run(tmp_path, "-c", TERMINATED)
    assert status == -signal.SIGTERM
    assert "was INTERRUPTED" in output
