"""The clock of `trinamo node` counts a sleep of its machine. Otherwise a lease would outlast that sleep."""

import sys

import pytest

from dynamodb.support.server import wait_until
from recovery.machines import Machines
from recovery.test_processes import RETURN_SECONDS_MAX

# Runs `python -m ...`. Once a file exists, the clocks show what they would after an hour of sleep.
SLEEPER = """
import os, runpy, sys, time
marker, read = sys.argv[1], time.clock_gettime
time.clock_gettime = lambda clock: read(clock) + 3600 * (clock == time.CLOCK_BOOTTIME and os.path.exists(marker))
sys.argv = sys.argv[4:]
runpy.run_module(sys.argv[0], run_name="__main__")
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has this clock")
def test_a_duration_ends_while_the_machine_sleeps(tmp_path):
    slept = tmp_path / "slept"
    with Machines(tmp_path, None, [sys.executable, "-c", SLEEPER, str(slept)]).running("n1") as node:
        node.change("faults", verb="throttle", seconds=1800)
        assert node.view("faults")["faults"]
        slept.touch()
        wait_until(lambda: not has_faults(node), "the fault has ended", RETURN_SECONDS_MAX)


def has_faults(node):
    try:
        return bool(node.view("faults")["faults"])
    except OSError:  # the hour has also ended this connection's time
        return True
