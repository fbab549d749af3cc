"""The benchmark of a hot partition."""

import itertools
import json
import random
from collections import Counter

import pytest
from click.testing import CliRunner
from rich.console import Console

from trinamo.selfcheck.bench.benchmarks import hot
from trinamo.selfcheck.bench.cli import bench
from trinamo.selfcheck.bench.harness import readings
from trinamo.selfcheck.bench.harness.generator import Sample
from trinamo.selfcheck.bench.harness.rounds import Measurement


def period(before: int, after: int, error: str = "") -> hot.Period:
    return hot.Period(
        (before, after), Measurement(Sample(100, 2.0, 1.0, 2.0, int(bool(error)), error, 0.0), 50.0, 5.0)
    )


def test_the_share_of_a_partition_key_is_inverse_to_its_rank() -> None:
    numbers = itertools.islice(hot.zipf(10, random.Random(0)), 5_000)
    counts = Counter(number // readings.PER_SENSOR for number in numbers)
    assert [counts[0] / counts[sensor] for sensor in range(10)] == pytest.approx(range(1, 11), rel=0.2)


def test_periods_with_the_same_partitions_are_shown_together(capsys: pytest.CaptureFixture[str]) -> None:
    phases = hot.phases([period(1, 1), period(1, 1, "503: no leader"), period(1, 2), period(2, 2)])
    assert [phase.speed.errors for phase in phases] == [1, 0, 0]
    hot.show(hot.HotTable(phases, ["n1", "n2"], phases[0].speed, phases[2].speed, 1.0), Console())
    shown = capsys.readouterr().out
    assert all(text in shown for text in ("1, for 4 s", "1 → 2, for 2 s", "503: no leader"))


@pytest.mark.soak  # a partition must be hot for 10 seconds
def test_a_hot_partition_is_split_without_errors() -> None:
    result = CliRunner().invoke(
        bench, ["hot", "--items=1000", "--split-heat=50", "--seconds=30", "--rounds=1", "--json"]
    )
    assert result.exit_code == 0, result.output
    found = json.loads(result.stdout)
    assert len(set(found["leaders"])) > 1
    assert not any(phase["speed"]["errors"] for phase in found["phases"])
