"""What chaos reads from the cluster's clocks."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from trinamo.bugs.chaos.suite import Suite
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.testing.callers.stacks import ProjectSources
from trinamo.testing.chaos_adapter.passes.tap import Tap
from trinamo.testing.chaos_adapter.timing.waiting import WORK_SHARE, Waiting
from trinamo.world import SystemClock


class Machine(SystemClock):
    def __init__(self):
        self.now = 0.0
        self.monotonic = self.wall = lambda: self.now


async def test_a_stall_is_not_taken_for_a_test_that_advances_the_clock(nursery):
    machine, waiting = Machine(), Waiting(ProjectSources(Path(), []), skips_back_off=False)
    tap = Tap(Suite(), SimpleNamespace(extensions=SimpleNamespace(on_start=[])), None)
    tap.cluster = Cluster(Config(), clock=machine)
    await nursery.start(tap.cluster.clock.run)
    tap.seconds(waiting)
    machine.now += 3
    assert tap.seconds(waiting) == pytest.approx(3 * WORK_SHARE)
