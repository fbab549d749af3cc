"""The commands of `trinamo bench`."""

import json
import platform
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner
from rich.console import Console

from trinamo.cli.common.control import control_request
from trinamo.selfcheck.bench import report
from trinamo.selfcheck.bench.benchmarks import memory, project, stages, suites
from trinamo.selfcheck.bench.cli import bench
from trinamo.selfcheck.bench.harness.rounds import Plan, Workload, prepare
from trinamo.selfcheck.bench.harness.selection import SystemSelection
from trinamo.selfcheck.bench.harness.systems import TRINAMO

pytestmark = pytest.mark.slow

SHORT = [
    "http",
    "--no-lifecycle",
    "--operations",
    "put",
    "--connections",
    "1",
    "--seconds",
    "0.1",
    "--rounds",
    "1",
]


@pytest.mark.usefixtures("without_wrk")
def test_peers_that_are_not_installed_are_skipped(tmp_path: Path) -> None:
    result = CliRunner().invoke(
        bench, [*SHORT, "--peers", "dynalite,dynoxide", "--cache", str(tmp_path), "--json"]
    )
    assert result.exit_code == 0, result.output
    found = json.loads(result.stdout)
    assert [row["system"] for row in found["rows"]] == [TRINAMO]
    assert [word.split()[0] for word in found["skipped"]] == ["dynalite", "dynoxide"]
    assert found["lifecycle"] is None


@pytest.mark.usefixtures("without_wrk")
@pytest.mark.soak
def test_two_checkouts_are_compared(tmp_path: Path) -> None:
    other = tmp_path / "older"
    other.symlink_to(Path(__file__).parents[2])
    result = CliRunner().invoke(bench, [*SHORT, "--also", str(other)])
    assert result.exit_code == 0, result.output
    for title in ("requests/s", "p50 ms", "p99 ms", "CPU µs", "trinamo ÷"):
        assert title in result.stdout
    assert "trinamo@" in result.stdout


@pytest.mark.usefixtures("without_wrk")
@pytest.mark.soak
def test_queries_are_compared_across_numbers_of_items() -> None:
    short = ["query", "--items", "20,200", "--seconds", "0.1", "--rounds", "1"]
    result = CliRunner().invoke(bench, [*short, "--json"])
    assert result.exit_code == 0, result.output
    rows = json.loads(result.stdout)["rows"]
    assert [(row["items"], row["system"], row["errors"]) for row in rows] == [
        (20, TRINAMO, 0),
        (200, TRINAMO, 0),
    ]
    assert rows[0]["growth"] == 1
    assert rows[1]["growth"] > 0
    shown = CliRunner().invoke(bench, short)
    assert shown.exit_code == 0, shown.output
    assert "p50 ÷ 20" in shown.stdout


@pytest.mark.parametrize("items", ["1", "10,many", "2000000"])
def test_invalid_numbers_of_items_are_an_error(items: str) -> None:
    assert CliRunner().invoke(bench, ["query", "--items", items]).exit_code == 2


@pytest.mark.parametrize(
    "flags",
    [
        ["--peers", "mysql"],
        ["--also", "/"],
        ["--operations", "scan"],
        ["--operations", "append"],
        ["--connections", "0"],
        ["--connections", "9999"],
        ["--seconds", "900"],
    ],
)
def test_invalid_options_are_an_error(flags: list[str]) -> None:
    assert CliRunner().invoke(bench, ["http", *flags]).exit_code == 2


def test_a_workload_is_measured_and_checked() -> None:
    result = CliRunner().invoke(bench, ["workload", "counter", "--seconds", "0.5", "--json"])
    assert result.exit_code == 0, result.output
    found = json.loads(result.stdout)
    assert (found["workload"], found["faults"]) == ("counter", [])
    assert found["latencies"]["UpdateItem"]["count"] > 0
    shown = CliRunner().invoke(bench, ["workload", "--seconds", "0.2"])
    assert shown.exit_code == 0, shown.output
    assert "workload register" in shown.stdout


@pytest.mark.soak
def test_the_time_of_a_test_suite_is_measured(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(suites, "TESTS", 3)
    monkeypatch.setattr(suites, "STARTS", 4)
    monkeypatch.setattr(suites, "TABLES", 4)
    monkeypatch.setattr(suites, "UNUSED_TABLES", 1)
    monkeypatch.setattr(suites, "REPETITIONS", 1)
    monkeypatch.setattr(suites, "RUNS_PER_ROUND", 1)
    result = CliRunner().invoke(bench, ["testing", "--rounds", "1", "--json"])
    assert result.exit_code == 0, result.output
    found = json.loads(result.stdout)
    assert [row["system"] for row in found["rows"]] == ["trinamo", "moto", "--trinamo", "one node"]
    assert (
        found["calls"]["trinamo"].keys()
        == found["calls"]["moto"].keys()
        >= {"GetItem", "4th table of a process"}
    )
    calls = found["calls"]["trinamo"]
    assert calls["CreateTable with an index plus the first PutItem"] > calls["CreateTable with an index"]
    assert f"Measured with CPython {platform.python_version()}" in result.stderr
    assert 0 < found["dev"]["trinamo"]["ready_ms"] < found["dev"]["trinamo"]["first_put_ms"]
    assert all(milliseconds > 0 for milliseconds in found["fixtures"].values())
    assert all(milliseconds > 0 for milliseconds in found["declared"].values())


@pytest.mark.soak
def test_a_large_project_is_measured_beside_moto(monkeypatch: pytest.MonkeyPatch) -> None:
    for name, size in {"FILES": 3, "TESTS_PER_FILE": 2, "TABLES": 2, "JOBS": 50, "QUERIES": 10}.items():
        monkeypatch.setattr(project, name, size)
    result = CliRunner().invoke(bench, ["testing", "--large-project", "--rounds", "1", "--json"])
    assert result.exit_code == 0, result.output
    times = json.loads(result.stdout)["cpu_ms"]
    assert (
        times["trinamo"].keys() == times["moto"].keys() >= {"3 of 6 tests", "backward Query after 50 deletes"}
    )
    assert all(milliseconds > 0 for each in times.values() for milliseconds in each.values())
    refused = CliRunner().invoke(bench, ["testing", "--large-project", "--peers", "dynalite"])
    assert "no peer but moto" in refused.stderr


def test_the_times_of_tests_are_shown_with_their_ratio_to_each_peer() -> None:
    rows = [
        suites.Row("trinamo", 3000, 10, 900),
        suites.Row("moto", 12000, 70, 1000, 10000),
        suites.Row("--trinamo", 5000, 20, 1500, 4000),
        suites.Row("dynalite", 6000, 30, 450),
    ]
    calls = {"trinamo": {"GetItem": 1.5}, "moto": {"GetItem": 2.0}}
    dev = {"trinamo": {"ready_ms": 300, "first_put_ms": 320}}
    console = Console(record=True, width=80)
    report.show_suites(
        suites.Results(rows, calls, dev, suites.Fixtures(1, 1, 1, 1), [], suites.DeclaredTables(8, 10)),
        console,
    )
    lines = [" ".join(line.split()) for line in console.export_text().splitlines()]
    assert "GetItem 1.5 2.0 0.75" in lines
    assert "test with a declared table 10.0 8.0 1.25" in lines
    assert "suite of 150 tests 3,000 12,000 0.25 6,000 0.50" in lines
    assert "CPU time of that suite 4,000 10,000 0.40" in lines


@pytest.mark.soak
def test_every_client_runs_the_same_program() -> None:
    result = CliRunner().invoke(bench, ["client", "--operations", "20", "--rounds", "1", "--json"])
    assert result.exit_code == 0, result.output
    found = json.loads(result.stdout)
    assert found["skipped"] == []
    clients = [row["client"] for row in found["rows"] if row["callers"] == 1]
    trinamo_system = [
        f"trinamo, {way}, {backend}" for way in ("tcp", "http") for backend in ("trio", "asyncio")
    ]
    assert clients == ["trinamo, in process", *trinamo_system, "aiobotocore", "boto3"]
    assert all(row["writes"] > 0 and row["reads"] > 0 for row in found["rows"])


def measured(*arguments: str) -> Any:
    result = CliRunner().invoke(bench, [*arguments, "--seconds", "0.2", "--rounds", "1", "--json"])
    assert result.exit_code == 0, result.output
    return json.loads(result.stdout)["rows"]


@pytest.mark.usefixtures("without_wrk")
@pytest.mark.parametrize(
    "flags", [[], pytest.param(["--variant", "--processes --data {tmp}"], marks=pytest.mark.soak)]
)
def test_a_server_under_load_is_sampled(flags: list[str]) -> None:
    profile = measured("stages", "--operations", "put", *flags)[-1]
    assert profile["system"] == " ".join([TRINAMO, *flags[1:]])
    assert any(profile["stages"][stage] for stage in stages.STAGES)


@pytest.mark.soak
@pytest.mark.usefixtures("without_wrk")
def test_trades_are_measured_at_several_rates() -> None:
    (curve,) = measured("latency", "--operations", "trade", "--grow", "500")
    assert {(row["errors"], row["lacks_stream"]) for row in curve["points"].values()} == {(0, False)}
    assert curve["growth"]["writes"] >= 500
    assert curve["growth"]["is_stream_full"] is False


@pytest.mark.soak
@pytest.mark.usefixtures("without_wrk")
def test_trades_on_disk_meet_a_full_stream_at_fixed_rates_beside_the_disk() -> None:
    variant = ["--no-trinamo", "--variant", "--data {tmp} --stream-bytes 300KiB"]
    (curve,) = measured("latency", "--operations", "trade", "--grow", "2000", *variant)
    assert curve["growth"]["is_stream_full"] is True
    assert list(curve["points"]) == list(curve["disk"]) == ["250", "500", "1000", "2000"]
    assert all(each["p99_ms"] >= each["p50_ms"] > 0 for each in curve["disk"].values())


@pytest.mark.slow
@pytest.mark.usefixtures("without_wrk")
def test_one_server_can_be_prepared_twice() -> None:
    plan = Plan((Workload("trade", items=50),), (1,), 0.1, 1)
    with SystemSelection().running() as ([system], _):
        assert [prepare(system, plan, lambda _: None) for _ in range(2)] == [[], []]


@pytest.mark.soak
@pytest.mark.usefixtures("without_wrk")
def test_numbers_of_replicas_are_compared() -> None:
    rows = measured("scaling", "replicas", "--operations", "put")
    assert [(row["system"], row["errors"]) for row in rows] == [(f"replicas: {n}", 0) for n in (1, 3, 5)]


@pytest.mark.slow
@pytest.mark.usefixtures("without_wrk")
@pytest.mark.soak
def test_node_processes_are_measured_one_by_one(monkeypatch):
    monkeypatch.setattr("trinamo.selfcheck.bench.benchmarks.nodes.PROCESSES", (3,))
    result = CliRunner().invoke(
        bench, ["scaling", "nodes", "--operations", "get-flat", "--rounds", "1", "--seconds", "0.5"]
    )
    assert (result.exit_code, "errors" in result.stdout) == (0, False), result.output
    [row] = [line for line in result.stdout.splitlines() if line.startswith("get-flat")]
    processes, rate, total, busiest, projected = map(int, row.replace(",", "").split()[1:])
    assert (processes, rate > 0) == (3, True)
    assert total / 4 < busiest < total
    assert projected == pytest.approx(1e6 / busiest, rel=0.1)
    assert "is a projection" in result.stdout


def test_memory_is_measured_before_and_after_writes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(memory, "LAYOUTS", ((2, 3),))
    monkeypatch.setattr(memory, "PASSES", 2)
    result = CliRunner().invoke(bench, ["scaling", "memory", "--json"])
    assert result.exit_code == 0, result.output
    [row] = json.loads(result.stdout)["rows"]
    assert (row["tables"], row["partitions"]) == (2, 3)
    assert row["written_bytes"] > row["empty_bytes"] + memory.ITEMS * memory.ITEM_BYTES


def test_an_option_that_does_not_apply_to_memory_is_refused() -> None:
    result = CliRunner().invoke(bench, ["scaling", "memory", "--seconds", "1"])
    assert (result.exit_code, "--seconds does not apply to memory" in result.output) == (2, True)


@pytest.mark.parametrize("file", ["plot.txt", "missing/plot.svg"])
def test_a_plot_that_cannot_be_written_is_refused_before_the_measurement(file: str) -> None:
    assert CliRunner().invoke(bench, ["latency", "--plot", file]).exit_code == 2


@pytest.mark.soak
def test_sandboxes_measures_a_file_and_both_resets(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("trinamo.selfcheck.bench.benchmarks.sandboxes.ITEMS", 2)
    result = CliRunner().invoke(bench, ["sandboxes", "--others", "2", "--rounds", "1", "--json"])
    rows = json.loads(result.stdout)[TRINAMO]
    assert list(rows) == ["file of 5 tests on 3 tables", "reset alone", "reset beside 2 sandboxes"]
    assert rows["file of 5 tests on 3 tables"] > 0


def test_a_variant_can_set_an_environment_variable() -> None:
    with SystemSelection(
        variants=("TRINAMO_STORAGE_ENGINE=portable --nodes 1",), with_trinamo=False
    ).running() as (
        [system],
        _,
    ):
        found = control_request(f"http://{system.host}:{system.port}", None, "GET", "cluster")
    assert [node["storage_engine"] for node in found["nodes"]] == ["portable"]
