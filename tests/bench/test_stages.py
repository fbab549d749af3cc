"""How samples are divided into stages."""

import fnmatch
from pathlib import Path

import pytest

from trinamo.selfcheck.bench import report
from trinamo.selfcheck.bench.benchmarks.stages import STAGES, Recording

SAMPLES = [
    "0.004 trinamo.model.values.sizes trinamo.partition.evaluation.writes trinamo.partition.replica.replica trio._core._run",
    "0.002 trinamo.gateway.http.server trio._core._run",
    "0.001 trinamo.gateway.http.server trio._core._run",
    "0.001 gc",
]
PROFILE = Recording(SAMPLES, requests=100, seconds=1.0, server_us=10_000).profile("trinamo", "put")


def test_a_sample_belongs_to_the_innermost_module_with_a_stage() -> None:
    times = {stage: sum(modules.values()) for stage, modules in PROFILE.stages.items() if modules}
    assert times == pytest.approx(
        {"HTTP": 30, "evaluation": 40, "garbage collection": 10, "other threads": 20}
    )


def test_modules_are_shown_under_their_stage() -> None:
    names, times = report.profile_table([PROFILE], with_modules=True).columns
    rows = list(zip(names.cells, times.cells, strict=True))
    assert rows[:2] == [("HTTP", "30.0"), ("  gateway.http.server", "30.0")]
    assert ("total", "100.0") in rows


@pytest.mark.slow
def test_every_pattern_matches_a_module() -> None:
    modules = ["gc", "trio._socket"] + [
        ".".join(path.relative_to(package).with_suffix("").parts)
        for package in Path(__file__).parents[2].glob("*/trinamo")
        for path in package.rglob("*.py")
    ]
    assert [each for each in " ".join(STAGES.values()).split() if not fnmatch.filter(modules, each)] == []
