"""A load's CPU time includes the work that it leaves behind, but not the heartbeats of many processes."""

import itertools
from types import SimpleNamespace

import pytest

from trinamo.selfcheck.bench.harness import rounds
from trinamo.selfcheck.bench.harness.rounds import used_until_idle
from trinamo.selfcheck.bench.harness.systems import System

TICK = 0.01001  # so that two ticks never round to less than 0.02 s


def reading(processes, interval, busy_intervals):
    """Each process uses 1.25 ticks in an interval, at its own phase. The first one also has work left."""
    ticks = [int(1.25 * interval + pid / processes) for pid in range(processes)]
    ticks[0] += 15 * min(interval, busy_intervals)
    return {pid: count * TICK for pid, count in enumerate(ticks)}


@pytest.mark.parametrize(("processes", "busy_intervals", "ticks"), [(19, 0, 0), (19, 8, 120), (1, 8, 131)])
def test_remaining_work_counts(processes, busy_intervals, ticks):
    readings = [reading(processes, interval, busy_intervals) for interval in range(100)]
    used = next(filter(None, (used_until_idle(readings[:end]) for end in range(2, 100))))
    assert sum(used.values()) == pytest.approx(ticks * TICK)


@pytest.mark.parametrize(("pid", "step", "warns"), [(1, 1, True), (1, 0, False), (None, 1, False)])
def test_only_a_server_that_stays_busy_causes_a_warning(monkeypatch, capsys, pid, step, warns):
    used, clock = itertools.count(1, step), itertools.count()
    monkeypatch.setattr(rounds, "seconds_by_process", lambda pid: {pid: next(used)})
    monkeypatch.setattr(rounds, "time", SimpleNamespace(monotonic=clock.__next__, sleep=lambda _: None))
    rounds.wait_until_idle(System("trinamo", "127.0.0.1", 0, pid))
    out, err = capsys.readouterr()
    assert not out, "stdout may hold JSON"
    assert ("Warning: trinamo did not become idle within 20 seconds" in err) == warns
