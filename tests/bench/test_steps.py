"""`trinamo bench testing --steps`, and the plugins of the measured runs."""

import json

import pytest
from click.testing import CliRunner
from rich.console import Console

from figures.tables import BENCHMARKS
from trinamo.selfcheck.bench import report
from trinamo.selfcheck.bench.benchmarks import seeded, suites
from trinamo.selfcheck.bench.cli import bench

SUITE_THAT_CHECKS_PLUGINS = """
def test_plugins(pytestconfig):
    loaded = pytestconfig.pluginmanager.list_plugin_distinfo()
    assert sorted(distribution.project_name for _, distribution in loaded) == {}
"""


@pytest.mark.parametrize(("system", "packages"), [("--trinamo", ["anyio", "trinamo"]), ("moto", [])])
@pytest.mark.soak
def test_a_run_loads_the_plugins_that_its_system_installs(system, packages, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setattr(suites, "_SUITE", SUITE_THAT_CHECKS_PLUGINS.format(packages))
    assert suites._time_suite(system, None, 1)["wall"] > 0


@pytest.mark.soak
def test_further_tests_are_timed_for_each_number_of_tables(monkeypatch):
    for name in ("WARMUP_TESTS", "FURTHER_TESTS", "TABLES", "REPETITIONS", "RUNS_PER_ROUND"):
        monkeypatch.setattr(suites, name, 1)
    monkeypatch.setattr(suites, "TABLES_PER_TEST", (1, 2))
    result = CliRunner().invoke(bench, ["testing", "--steps", "--rounds", "1", "--json"])
    assert result.exit_code == 0, result.output
    found = json.loads(result.stdout)
    for system in "--trinamo", "moto":
        times = found["further_test_ms"][system]
        assert {count: milliseconds > 0 for count, [milliseconds] in times.items()} == {"1": True, "2": True}
    assert "| Each further test with 2 tables |" in BENCHMARKS["testing"].render(found)


@pytest.mark.soak
def test_the_reset_of_a_seeded_table_is_measured_beside_moto(monkeypatch):
    monkeypatch.setattr(seeded, "SEEDS", 30)
    monkeypatch.setattr(seeded, "TESTS", 1)
    result = CliRunner().invoke(bench, ["testing", "--seeded", "--rounds", "1", "--json"])
    assert result.exit_code == 0, result.output
    found = json.loads(result.stdout)
    times = found["cpu_ms"]
    assert times["trinamo"].keys() - times["moto"].keys() == {"30 items and a trigger"}
    assert all(milliseconds > 0 for each in times.values() for milliseconds in each.values())
    assert "| 30 items and a stream |" in BENCHMARKS["seeded"].render(found)


def test_further_tests_are_shown_with_their_ratio_to_moto():
    steps = suites.Steps(
        one_test_ms={"--trinamo": 3000, "moto": 2000},
        further_test_ms={"--trinamo": {5: [100, 150, 900]}, "moto": {5: [300, 300, 200]}},
        calls={"trinamo": {"GetItem": 1.5}, "moto": {"GetItem": 2.0}},
        dev={"trinamo": {"ready_ms": 300, "first_put_ms": 320}},
    )
    console = Console(record=True, width=80)
    report.show_steps(steps, console)
    lines = [" ".join(line.split()) for line in console.export_text().splitlines()]
    assert "pytest with one test 3,000 2,000 1.50" in lines
    assert "further test, tables: 5 150 300 0.50" in lines


@pytest.mark.parametrize("flag", ["--unedited", "--large-project", "--seeded", "--only-suites"])
def test_steps_are_not_combined_with_another_part(flag):
    result = CliRunner().invoke(bench, ["testing", "--steps", flag])
    assert (result.exit_code, flag in result.stderr) == (2, True)
